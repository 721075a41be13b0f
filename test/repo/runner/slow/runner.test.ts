// The extended suite, with parts that have small test files of their own.
import { expect, test } from "bun:test";
import { existsSync, readFileSync } from "node:fs";
import { join, relative } from "node:path";
import { root } from "../../../../scripts/bun.ts";
import type { Part } from "../../../../scripts/runner/part.ts";
import { temporaryFolder } from "../../../kit/at-end.ts";
import { startProcess } from "../../../kit/cli/serve-kit.ts";
import { until } from "../../../kit/wait.ts";

const PASSES = 'test("passes", () => {});';

const suiteOf = (...sources: string[]) => suiteWith({}, sources);

/** Writes a test file for each source, and a program that runs them one after another as the part `only`. */
async function suiteWith(settings: Partial<Part>, sources: readonly string[]) {
  const folder = await temporaryFolder();
  const startsFile = join(folder, "starts");
  const testFiles: string[] = [];
  for (const [i, source] of sources.entries()) {
    const path = join(folder, `${i}.test.ts`);
    const start = `require("node:fs").appendFileSync("${startsFile}", \`${i}:\${process.env.TEST_SEED} \`);`;
    await Bun.write(
      path,
      `import { test } from "bun:test"; const folder = "${folder}"; ${start} ${source}`,
    );
    testFiles.push(relative(root, path));
  }
  const parts = { only: { files: testFiles, lanes: 1, needs: [], ...settings } };
  await Bun.write(
    join(folder, "run.ts"),
    `import { exitOnInterruption } from "${root}/scripts/runner/job.ts";
    import { ExtendedSuite } from "${root}/scripts/runner/extended-suite.ts";
    const run = new ExtendedSuite({ ...${JSON.stringify({ parts, testFiles })}, folderOf: () => "${folder}/results", seed: Number(process.argv[2]) });
    exitOnInterruption(() => console.log(run.summary()));
    await run.continuePart("only");
    console.log(run.summary());
    process.exit(run.hasPassed("only") ? 0 : 1);`,
  );
  const start = (seed: number) =>
    startProcess([`${seed}`], folder, {}, [process.execPath, "run.ts"]);
  return {
    folder,
    start,
    /** Each start of a test file so far, as FILE:SEED. */
    starts: () => readFileSync(startsFile, "utf8").trim(),
    async finish(seed = 1) {
      const run = start(seed);
      return { exitCode: await run.ended(), output: run.stdout };
    },
  };
}

test("all tests pass: the last lines name the part, count tests, and list inconclusive runs", async () => {
  const inconclusive = `import { reportInconclusive } from "${root}/test/kit/real-time.ts";
    test("is repeated", () => reportInconclusive("a stall"));`;
  const { exitCode, output } = await (await suiteOf(PASSES, inconclusive)).finish();
  expect(output).toMatch(
    /\ninconclusive in \S+\.test\.ts: a stall\npassed: only \(.* min\)\nfailed: none\nstill to run: none\n2 tests passed, 0 failed, 1 runs were inconclusive\n$/,
  );
  expect(exitCode).toBe(0);
});

test.each([
  ["a failed test", `${PASSES} test("fails", () => { throw new Error(); });`],
  ["a skipped test", `${PASSES} test.skipIf(true)("is skipped", () => {});`],
  ["no test", ""],
  ["an exit before the summary", `${PASSES} test("exits", () => process.exit(0));`],
  ["a crash", `${PASSES} test("dies", () => process.kill(process.pid, "SIGKILL"));`],
])("a file with %s fails its part, and the next file still runs", async (_, source) => {
  const run = await suiteOf(source, PASSES);
  const { exitCode, output } = await run.finish(7);
  expect(output).toMatch(
    /replay: bun run accept only --seed 7 .*\npassed: none\nfailed: only .*\nstill to run: none\n.* 1 failed/,
  );
  expect([exitCode, run.starts()]).toEqual([1, "0:7 1:7"]);
});

const PARTLY_TIMED = `import * as kit from "${root}/test/kit/real-time.ts";
  const note = (name) => () => require("node:fs").appendFileSync(folder + "/starts", name + " ");
  test("is plain", note("plain"));
  kit.markTimed(() => test("is marked", note("marked")));
  kit.realTimeTests(60_000)("is repeated", note("repeated"));
  kit.describeTimed("only timed", () => test("is described", note("described")));`;
const ANY_FILE = ["../**", "**"];

test.each<[string, Partial<Part>, string]>([
  ["a timed part", { isTimed: true }, "marked repeated described"],
  ["wholeFiles", { isTimed: true, wholeFiles: ANY_FILE }, "plain marked repeated described"],
  ["an untimed part", {}, "plain marked repeated"],
  ["withoutTimedTests", { withoutTimedTests: ANY_FILE }, "plain"],
])("%s selects its tests, and the others do not count as skipped", async (_, settings, tests) => {
  const run = await suiteWith(settings, [PARTLY_TIMED]);
  expect([(await run.finish()).exitCode, run.starts()]).toEqual([0, `0:1 ${tests}`]);
});

test("a file without a timed test fails a timed part", async () => {
  const { exitCode, output } = await (await suiteWith({ isTimed: true }, [PASSES])).finish();
  expect([exitCode, output]).toEqual([1, expect.stringContaining("matched 0 tests")]);
});

test("a process that a test leaves behind ends with its job", async () => {
  const leaves = `test("leaves a process", async () => {
    const child = Bun.spawn(["sleep", "600"]);
    child.unref();
    await Bun.write(folder + "/pid", String(child.pid));
  });`;
  const waits = `test("waits for its end", async () => {
    const pid = await Bun.file(folder + "/pid").text();
    while (require("node:fs").existsSync(\`/proc/\${pid}/cwd\`)) await Bun.sleep(10);
  });`;
  expect((await (await suiteOf(leaves, waits)).finish()).exitCode).toBe(0);
});

test.each([
  ['throw new Error("at import");', "error: at import"],
  ['process.kill(process.pid, "SIGKILL");', "error: ended by SIGKILL"],
])("the last lines give the cause of a failure outside a test: %s", async (source, cause) => {
  const { output } = await (await suiteOf(source)).finish();
  expect(output).toContain(`0.test.ts: ${cause}\n  output: `);
});

test("a file that has failed does not run again, although it would pass", async () => {
  const run = await suiteOf(
    'test("fails once", () => { if (process.env.TEST_SEED === "1") throw new Error(); });',
  );
  await run.finish(1);
  expect([(await run.finish(2)).exitCode, run.starts()]).toEqual([1, "0:1"]);
});

test.each(["SIGINT", "SIGKILL"] as const)(
  "after %s no test process is left, and the next run continues with the interrupted file",
  async (signal) => {
    const hangs = `test("hangs once", async () => {
    if (process.env.TEST_SEED !== "1") return;
    await Bun.write(folder + "/pid", String(Bun.spawn(["sleep", "600"]).pid));
    await Bun.sleep(600_000);
  });`;
    const run = await suiteOf(PASSES, hangs, PASSES);
    const first = run.start(1);
    const pidFile = join(run.folder, "pid");
    const pid = await until(() => existsSync(pidFile) && readFileSync(pidFile, "utf8"));
    first.child.kill(signal);
    expect(await first.ended()).toBe(signal === "SIGINT" ? 130 : null);
    if (signal === "SIGINT")
      expect(first.stdout).toContain("failed: none\nstill to run: only\n1 tests passed");
    // A process that nobody has reaped has no working directory.
    await until("the test's child has ended", () => !existsSync(`/proc/${pid}/cwd`));

    expect([(await run.finish(2)).exitCode, run.starts()]).toEqual([0, "0:1 1:1 1:2 2:2"]);
  },
);
