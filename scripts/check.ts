// Checks a change: `bun run check [STEP...]`. All steps run even if one fails. The exit code is then 1.
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";

const root = join(import.meta.dir, "..");
const bin = (name: string) => join(root, "node_modules/.bin", name);
const PYTHON_TOOL = [process.execPath, "scripts/python.ts"];

interface Outcome {
  readonly ok: boolean;
  readonly output: string;
}

async function run(command: readonly string[]): Promise<Outcome> {
  const child = Bun.spawn([...command], {
    cwd: root,
    stdin: "ignore",
    stdout: "pipe",
    stderr: "pipe",
  });
  const [stdout, stderr, exitCode] = await Promise.all([
    new Response(child.stdout).text(),
    new Response(child.stderr).text(),
    child.exited,
  ]);
  return { ok: exitCode === 0, output: stdout + stderr };
}

const GENERATED_FOLDERS = ["src/gen", "clients/go/hedgerowv1", "clients/python/src/hedgerow/_gen"];

/** Compares the committed generated code with new output of the generators. */
async function checkGenerated(): Promise<Outcome> {
  const fresh = await mkdtemp(join(tmpdir(), "hedgerow-generated-"));
  try {
    const generators = [
      [bin("buf"), "generate", "--output", fresh],
      [bin("buf"), "generate", "--output", fresh, "--template", "clients/go/buf.gen.yaml"],
      PYTHON_TOOL,
      [bin("buf"), "generate", "--output", fresh, "--template", "clients/python/buf.gen.yaml"],
      [process.execPath, "scripts/generate-package.ts", fresh],
    ];
    for (const generator of generators) {
      const generated = await run(generator);
      if (!generated.ok) return generated;
    }
    for (const folder of GENERATED_FOLDERS) {
      const folders = [join(fresh, folder), join(root, folder)];
      const compared = await run(["diff", "-ru", "--exclude", "__pycache__", ...folders]);
      if (!compared.ok) return { ok: false, output: `${compared.output}fix: bun run generate\n` };
    }
    return { ok: true, output: "" };
  } finally {
    await rm(fresh, { recursive: true, force: true });
  }
}

/** Checks format, lint and types of the Python client, and of the programs that use it. */
async function checkPython(): Promise<Outcome> {
  const programs = [
    ...new Bun.Glob("{bench/contenders,examples/sidecar,test/interop/client-trial}/*.py").scanSync(
      root,
    ),
  ];
  const paths = ["src", "tests", ...programs.map((path) => join(root, path))];
  const outcomes = [
    await run([...PYTHON_TOOL, "ruff", "format", "--diff", ...paths]),
    await run([...PYTHON_TOOL, "ruff", "check", ...paths]),
    await run([...PYTHON_TOOL, "mypy", ...paths]),
  ];
  return {
    ok: outcomes.every(({ ok }) => ok),
    output: outcomes.map(({ output }) => output).join(""),
  };
}

const STEPS: Readonly<Record<string, () => Promise<Outcome>>> = {
  // --no-script: Bun's own command, not this script.
  types: () => run([process.execPath, "check", "--no-script"]),
  format: () => run([process.execPath, "fmt", "--no-script", "--check"]),
  lint: () => run([bin("biome"), "lint", "--error-on-warnings"]),
  proto: () => run([bin("buf"), "lint"]),
  generated: checkGenerated,
  python: checkPython,
  // Import directions, banned globals, exact dependency versions.
  house: () => run([process.execPath, "test", "--timeout", "30000", "test/repo/house"]),
  tests: () => run([process.execPath, "run", "test"]),
};

async function main(wanted: readonly string[]): Promise<boolean> {
  const unknown = wanted.find((name) => !Object.hasOwn(STEPS, name));
  if (unknown !== undefined) {
    const steps = Object.keys(STEPS).join(", ");
    console.error(
      `unknown step ${unknown}: use ${steps}, or bun check --no-script for types alone`,
    );
    return false;
  }
  let ok = true;
  for (const [name, step] of Object.entries(STEPS)) {
    if (wanted.length > 0 && !wanted.includes(name)) continue;
    const started = performance.now();
    const outcome = await step();
    const seconds = ((performance.now() - started) / 1000).toFixed(1);
    if (!outcome.ok) process.stdout.write(outcome.output);
    console.log(`${outcome.ok ? "ok    " : "FAILED"} ${name.padEnd(10)} ${seconds} s`);
    ok &&= outcome.ok;
  }
  return ok;
}

process.exitCode = (await main(process.argv.slice(2))) ? 0 : 1;
