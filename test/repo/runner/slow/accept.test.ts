// The guards of `bun run accept`, in a repository that has the scripts and one small test.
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
  "test/plan/extended.ts":
    'export const EXTENDED_PARTS = { only: { files: ["test/a.test.ts"], lanes: 1, needs: [] } };',
  "test/a.test.ts": `import { test } from "bun:test";
    test("waits", async () => {
      await Bun.write(".tmp/begun", "");
      while (!(await Bun.file(".tmp/continue").exists())) await Bun.sleep(10);
    });`,
};

/** Starts the extended suite, and returns while its test waits. */
async function waitingRun() {
  const folder = await temporaryFolder();
  await cp(join(root, "scripts"), join(folder, "scripts"), { recursive: true });
  for (const [path, text] of Object.entries(FILES)) await Bun.write(join(folder, path), text);
  await Bun.$`git init -q && git add -A && git -c user.name=test -c user.email=test@example.com commit -qm test`.cwd(
    folder,
  );
  const start = (...flags: string[]) =>
    startProcess(flags, folder, {}, [process.execPath, "scripts/accept.ts"]);
  const outcomeOf = async (run = start()) => [await run.ended(), run.stderr];
  const first = start();
  await until("the test has begun", () => existsSync(join(folder, ".tmp/begun")));
  return {
    folder,
    accept: (...flags: string[]) => outcomeOf(start(...flags)),
    async finish() {
      await Bun.write(join(folder, ".tmp/continue"), "");
      return outcomeOf(first);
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

test("an edit stops the run, and the interrupted file counts for neither version", async () => {
  const { folder, accept, finish } = await waitingRun();
  await Bun.write(join(folder, "README.md"), "second");
  expect(await finish()).toEqual([2, expect.stringContaining("the code has changed")]);
  expect(await accept("--status")).toEqual([1, ""]);
  await Bun.write(join(folder, "README.md"), "first");
  expect(await accept("--status")).toEqual([1, ""]);
});

test("a seed for a part with results is refused without --again", async () => {
  const { accept, finish } = await waitingRun();
  await finish();
  expect(await accept("--seed", "5")).toEqual([2, expect.stringContaining("add --again")]);
  expect(await accept("--seed", "5", "--again")).toEqual([0, ""]);
});
