// The programs of the last release's manual, with today's clients and node. types.test.ts has those in TypeScript.
import { expect, test } from "bun:test";
import { symlink, writeFile } from "node:fs/promises";
import { basename, join } from "node:path";
import { RUNNERS } from "../../interop/test-nodes/runners.ts";
import { temporaryFolder } from "../../kit/at-end.ts";
import { PROGRAM } from "../../kit/cli/process-kit.ts";
import { startProcess } from "../../kit/cli/serve-kit.ts";
import { LONG } from "../../kit/long.ts";
import { LAST_RELEASE } from "../../kit/released.ts";
import { mypyProblems, tscProblems, vetProblems } from "../../repo/docs/checkers.ts";
import { ROOT } from "../../repo/docs/manual.ts";

/** The first test of a language may install or compile its packages. */
const TIMEOUT_MS = 600_000;
/** Programs that need further packages. */
const LEFT_OUT = /^examples\/(documents|frameworks|protocol|subscriptions|tic-tac-toe)\//;
const DJANGO_PROJECT = "examples/django/";
const EXAMPLES = LAST_RELEASE.files("examples").filter((path) => !LEFT_OUT.test(path));

/** The guide's tests. In the short form only those of alarms, which use both an offline actor and a node. */
const TESTS = EXAMPLES.filter(
  (path) => path.startsWith("examples/testing/") && (LONG || path.includes("alarms")),
);

test.each([
  [".py", RUNNERS.pytest],
  [".go", RUNNERS["go test"]],
  [".mjs", RUNNERS["bun test"]],
])(
  "the released tests in files with the ending %s pass",
  async (ending, runner) => {
    const paths = TESTS.filter((path) => path.endsWith(ending));
    expect(paths).not.toBeEmpty();
    for (const path of paths) {
      const folder = await temporaryFolder();
      const binary = join(folder, "hedgerow-command");
      await writeFile(binary, `#!/bin/sh\nexec '${PROGRAM.join("' '")}' "$@"\n`, { mode: 0o755 });
      await symlink(join(ROOT, "node_modules"), join(folder, "node_modules"));
      const command = await runner.prepare(folder, LAST_RELEASE.text(path));
      // Go ignores a module in the temporary folder itself.
      const env = { HEDGEROW_BINARY: binary, TMPDIR: await temporaryFolder() };
      const tests = startProcess([], folder, env, command);
      expect(await tests.ended(), `${path}: ${tests.stdout}${tests.stderr}`).toBe(0);
    }
  },
  TIMEOUT_MS,
);

function programsWith(ending: string): [path: string, source: string][] {
  const paths = EXAMPLES.filter((path) => path.endsWith(ending));
  expect(paths.length).toBeGreaterThan(15);
  return paths.map((path) => [path, LAST_RELEASE.text(path)]);
}

test(
  "the released programs in JavaScript pass tsc --strict",
  async () => {
    const vitest = { "vitest.d.ts": 'declare module "vitest" { export * from "bun:test"; }' };
    expect(await tscProblems({ ...Object.fromEntries(programsWith(".mjs")), ...vitest })).toEqual(
      [],
    );
  },
  TIMEOUT_MS,
);

/** Other programs import the auction by its file's name, and the Django project's files import each other. */
function moduleOf(path: string): string {
  if (path.startsWith(DJANGO_PROJECT)) return path.slice(DJANGO_PROJECT.length);
  return path.endsWith("/auction.py") ? basename(path) : path.replace(/[/-]/g, "_");
}

// In CI, released-names.test.ts compares the names of these two clients.
if (LONG) {
  test(
    "the released programs in Python pass mypy --strict",
    async () => {
      const programs = programsWith(".py").map(([path, source]) => [moduleOf(path), source]);
      expect(await mypyProblems(Object.fromEntries(programs))).toEqual([]);
    },
    TIMEOUT_MS,
  );

  test(
    "the released programs in Go pass go vet",
    async () => {
      const programs = programsWith(".go").map(([path, source]) => [
        path,
        source.replace('"examples/', '"example.com/manual/examples/'),
      ]);
      expect(await vetProblems(Object.fromEntries(programs))).toEqual([]);
    },
    TIMEOUT_MS,
  );
}
