// Checks a change: `bun run check [STEP...]`. All steps run even if one fails. The exit code is then 1.
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";

const root = join(import.meta.dir, "..");
const bin = (name: string) => join(root, "node_modules/.bin", name);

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

/** Compares the committed code in src/gen with new output of the generators. */
async function checkGenerated(): Promise<Outcome> {
  const fresh = await mkdtemp(join(tmpdir(), "hedgerow-generated-"));
  try {
    const generated = await run([bin("buf"), "generate", "--output", fresh]);
    if (!generated.ok) return generated;
    const packaged = await run([process.execPath, "scripts/generate-package.ts", fresh]);
    if (!packaged.ok) return packaged;
    const compared = await run(["diff", "-ru", join(fresh, "src/gen"), join(root, "src/gen")]);
    if (compared.ok) return compared;
    return { ok: false, output: `${compared.output}fix: bun run generate\n` };
  } finally {
    await rm(fresh, { recursive: true, force: true });
  }
}

const STEPS: Readonly<Record<string, () => Promise<Outcome>>> = {
  // --no-script: Bun's own command, not this script.
  types: () => run([process.execPath, "check", "--no-script"]),
  format: () => run([process.execPath, "fmt", "--no-script", "--check"]),
  lint: () => run([bin("biome"), "lint", "--error-on-warnings"]),
  proto: () => run([bin("buf"), "lint"]),
  generated: checkGenerated,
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
