// Runs the checker of a language on programs of the manual: tsc, mypy or go vet, once for all.
import { mkdir, mkdtemp, rm } from "node:fs/promises";
import { join } from "node:path";
import { $ } from "bun";
import { atEnd } from "../../kit/at-end.ts";
import { ROOT } from "./manual.ts";
import { installedPython } from "./test-program.ts";

/** Sources by their paths. */
export type Programs = Readonly<Record<string, string>>;

/** The settings of a new project with `strict`. Bun's types include Node's. */
const COMPILER_OPTIONS = {
  strict: true,
  target: "esnext",
  module: "preserve",
  moduleDetection: "force",
  types: ["bun"],
  allowJs: true,
  checkJs: true,
  jsx: "react-jsx",
  skipLibCheck: true,
  noEmit: true,
};
/** A parameter without a type, also a destructured one. Plain JavaScript cannot give it one. */
const UNTYPED_PARAMETER = /\.m?js\(\d+,\d+\): error TS(7006|7031):/;

const ANNOTATION = /^ *(async )?def .*(\) ->|\w: \w)/m;
/** Leaves out only the demands for annotations. mypy still checks each line. */
const WITHOUT_ANNOTATIONS =
  '# mypy: allow-untyped-defs, allow-untyped-calls, disable-error-code="var-annotated"\n';
/** Stays between runs: mypy then checks only what has changed. */
const MYPY_CACHE = join(ROOT, "node_modules/.cache/manual-mypy");

/** Requiring the examples pins the versions of their dependencies. */
const GO_MODULE = `module example.com/manual

go 1.27.0

require examples v0.0.0

replace hedgerow => ${JSON.stringify(join(ROOT, "clients/go"))}

replace examples => ${JSON.stringify(join(ROOT, "examples"))}
`;

/** Writes the files into a new folder, which is removed when the test ends. Within the repository they find its packages. */
async function writeProject(files: Programs, parent = join(ROOT, ".tmp")): Promise<string> {
  await mkdir(parent, { recursive: true });
  const folder = await mkdtemp(join(parent, "checked-"));
  atEnd(() => rm(folder, { recursive: true }));
  for (const [path, text] of Object.entries(files)) await Bun.write(join(folder, path), text);
  return folder;
}

/** Returns all lines of a checker's output, except those that continue a message. */
async function problemsOf(checker: $.ShellPromise): Promise<string[]> {
  const { stdout, stderr } = await checker.quiet().nothrow();
  return `${stdout}${stderr}`.split("\n").filter((line) => /^\S/.test(line));
}

/** Returns the errors of `tsc --strict`. `packages` is a folder with further node_modules. */
export async function tscProblems(programs: Programs, packages?: string): Promise<string[]> {
  const tsconfig = JSON.stringify({ compilerOptions: COMPILER_OPTIONS });
  const folder = await writeProject({ ...programs, "tsconfig.json": tsconfig }, packages);
  const problems = await problemsOf($`${join(ROOT, "node_modules/.bin/tsc")}`.cwd(folder));
  return problems.filter((line) => !UNTYPED_PARAMETER.test(line));
}

/** Returns the errors of `mypy --strict`. `packages` is a folder with further packages. */
export async function mypyProblems(programs: Programs, packages = ""): Promise<string[]> {
  const files = Object.entries(programs).map(([path, source]) => [
    path,
    ANNOTATION.test(source) ? source : source + WITHOUT_ANNOTATIONS,
  ]);
  const folder = await writeProject(Object.fromEntries(files));
  const cache = join(MYPY_CACHE, Bun.hash(packages).toString(16));
  const flags = [
    "--strict",
    "--no-error-summary",
    "--explicit-package-bases",
    "--cache-dir",
    cache,
  ];
  const mypy = $`${await installedPython()} -m mypy ${flags} ${Object.keys(programs)}`;
  return problemsOf(mypy.cwd(folder).env({ ...process.env, PYTHONPATH: packages }));
}

/** Returns the findings of `go vet`. Each program needs a folder of its own. */
export async function vetProblems(programs: Programs): Promise<string[]> {
  const folder = await writeProject({ ...programs, "go.mod": GO_MODULE });
  await $`go mod tidy`.cwd(folder).quiet();
  const problems = await problemsOf($`go vet ./...`.cwd(folder));
  return (
    problems
      .filter((line) => !line.startsWith("# ")) // the names of packages
      // Go's cache repeats a finding with the folder of the run that made it.
      .map((line) => line.replace(/^.*\/checked-\w+\//, ""))
  );
}
