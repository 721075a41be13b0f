// `bun run accept`, in a repository that has the scripts, a gate of one small test, and one other part.
import { expect, test } from "bun:test";
import { existsSync } from "node:fs";
import { cp } from "node:fs/promises";
import { join } from "node:path";
import { root } from "../../../../scripts/bun.ts";
import { temporaryFolder } from "../../../kit/at-end.ts";
import { startProcess } from "../../../kit/cli/serve-kit.ts";
import { until } from "../../../kit/wait.ts";

const FILES = {
  ".gitignore": ".tmp/\n",
  "README.md": "first",
  "bench/cluster.ts": "",
  "pages/read.md": "first",
  "src/claims/locks/lock.ts": "",
  "src/spill/spill.ts": "",
  "test/kit/released.ts": 'export const LAST_RELEASE = { name: "released" };',
  "test/kit/wait.ts": "",
  "test/plan/extended.ts": `export const EXTENDED_PARTS = {
    only: { files: ["test/a.test.ts"], lanes: 1, needs: [] },
    bulk: { files: ["test/bulk/b.test.ts"], dependsOn: ["src/spill/**", "pages/named.md"], lanes: 1, needs: [] },
    old: { files: ["test/old/c.test.ts"], dependsOn: [], lanes: 1, needs: ["postgres18"] },
  };`,
  "test/a.test.ts": `import { test } from "bun:test";
    test("waits", async () => {
      await Bun.write(".tmp/begun", await Bun.file("pages/read.md").text());
      while (!(await Bun.file(".tmp/continue").exists())) await Bun.sleep(10);
    });`,
  "test/bulk/b.test.ts": `import { test } from "bun:test"; import "./helper.ts"; import "../kit/wait.ts";
    import "../../bench/cluster.ts";
    test("passes", () => {});`,
  "test/bulk/helper.ts": "",
  "test/old/c.test.ts": "",
};

/** A repository whose last commit is its last release. */
async function repository() {
  const folder = await temporaryFolder();
  await cp(join(root, "scripts"), join(folder, "scripts"), { recursive: true });
  const write = (path: string, text = "// changed") => Bun.write(join(folder, path), text);
  for (const [path, text] of Object.entries(FILES)) await write(path, text);
  const commit = (tag: string) =>
    Bun.$`git init -q && git add -A && git -c user.name=test -c user.email=test@example.com commit -qm test && git tag ${tag}`.cwd(
      folder,
    );
  await commit("released");
  const start = (...flags: string[]) =>
    startProcess(flags, folder, {}, [process.execPath, "scripts/accept.ts"]);
  const outcomeOf = async (run = start()) => [await run.ended(), run.stderr];
  return {
    folder,
    write,
    commit,
    start,
    outcomeOf,
    accept: (...flags: string[]) => outcomeOf(start(...flags)),
    async outputOf(...flags: string[]) {
      const run = start(...flags);
      await run.ended();
      return run.stdout;
    },
  };
}

/** Starts the extended suite, and returns while the gate's test waits. */
async function waitingRun() {
  const repo = await repository();
  const first = repo.start();
  await until("the test has begun", () => existsSync(join(repo.folder, ".tmp/begun")));
  return {
    ...repo,
    async finish() {
      await repo.write(".tmp/continue");
      return repo.outcomeOf(first);
    },
  };
}

test("a second run in the same clone is refused, and the first one passes", async () => {
  const { accept, finish } = await waitingRun();
  expect(await accept()).toEqual([
    2,
    expect.stringContaining("another run of the extended suite uses this clone"),
  ]);
  expect(await finish()).toEqual([0, ""]);
});

test.each(["src/claims/locks/lock.ts", "pages/read.md"] as const)(
  "an edit of %s stops the gate, and the interrupted file counts for neither version",
  async (path) => {
    const { write, accept, finish } = await waitingRun();
    await write(path);
    expect(await finish()).toEqual([2, expect.stringContaining("the code has changed")]);
    expect(await accept("--status")).toEqual([1, ""]);
    await write(path, FILES[path]);
    expect(await accept("--status")).toEqual([1, ""]);
  },
);

test("an edit of a page that no test reads neither stops the gate nor voids its results", async () => {
  const { write, outputOf, finish } = await waitingRun();
  await write("README.md", "second");
  expect(await finish()).toEqual([0, ""]);
  await write("README.md", "third");
  expect(await outputOf("gate", "--status")).toMatch(/\nthe gate has passed in [\d.]+ min\n$/);
  await write("src/claims/locks/lock.ts");
  expect(await outputOf("gate", "--status")).toMatch(/still to run: only\n0 tests passed.*\n$/);
});

test.each([
  ["src/spill/spill.ts", "is due: src/spill/spill.ts"],
  ["src/spill/new.ts", "is due: src/spill/new.ts"],
  ["src/launcher/pinned-bun.ts", "is due: src/launcher/pinned-bun.ts"],
  ["test/bulk/helper.ts", "is due: test/bulk/helper.ts"],
  ["bench/cluster.ts", "is due: bench/cluster.ts"],
  ["pages/named.md", "is due: pages/named.md"],
  ["src/spill/DESIGN.md", "is not due"],
  ["src/claims/locks/lock.ts", "is not due"],
  ["test/kit/wait.ts", "is not due"],
])("after a change of %s, a part that depends on src/spill %s", async (path, verdict) => {
  const { write, outputOf } = await repository();
  await write(path);
  expect(await outputOf("due", "--status")).toContain(`\nbulk ${verdict}\n`);
});

test("a new version of a program makes only the parts due that need it", async () => {
  const { folder, write, outputOf } = await repository();
  const tools = await Bun.file(join(folder, "scripts/runner/tools.ts")).text();
  await write("scripts/runner/tools.ts", tools.replace('"postgresql=18"', '"postgresql=19"'));
  expect(await outputOf("due", "--status")).toContain(
    "\nbulk is not due\nold is due: postgresql=19\n",
  );
});

test("a due part's result lasts until its own inputs change, and --base counts from another commit", async () => {
  const { write, commit, accept, outputOf } = await repository();
  await write("src/spill/spill.ts");
  expect(await outputOf("due")).toContain("\npassed: bulk ");
  await write("src/claims/locks/lock.ts");
  expect(await accept("due", "--status")).toEqual([0, ""]);
  await write("src/spill/spill.ts", "// changed again");
  expect(await accept("due", "--status")).toEqual([1, ""]);
  await commit("later");
  expect(await accept("due", "--status", "--base", "later")).toEqual([0, ""]);
  expect(await accept("due", "--base", "none")).toEqual([2, expect.stringContaining("no commit")]);
  expect(await accept("gate", "--base", "later")).toEqual([
    2,
    expect.stringContaining("--base only"),
  ]);
});

test("a seed for a part with results is refused without --again", async () => {
  const { accept, finish } = await waitingRun();
  await finish();
  expect(await accept("--seed", "5")).toEqual([2, expect.stringContaining("add --again")]);
  expect(await accept("--seed", "5", "--again")).toEqual([0, ""]);
});
