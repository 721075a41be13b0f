// The TypeScript client in a user's tests with fake time, under the real test runners.
import { afterAll, beforeAll, expect, test } from "bun:test";
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { startProcess } from "../kit/cli/serve-kit.ts";
import { BINARY } from "../process/processes.ts";
import { installNpmPackages, type Runner, RUNNERS } from "./test-nodes/runners.ts";

const TIMEOUT_MS = 300_000;
const CASES = await Bun.file(join(import.meta.dir, "fake-timers/cases.mjs")).text();

const timeOf = (tool: string) => `const time = {
  fake: () => ${tool}.useFakeTimers(),
  advance: (ms) => ${tool}.advanceTimersByTime(ms),
  setDate: (ms) => ${tool}.setSystemTime(ms),
  restore: () => ${tool}.useRealTimers(),
};`;

const NODE_TEST: Runner = {
  ...RUNNERS.Vitest,
  async prepare(folder, source) {
    await Bun.write(join(folder, "app.test.mjs"), source);
    return ["node", "--test", "--test-timeout=120000", "app.test.mjs"];
  },
};
const NODE_TIME = `import { mock, test } from "node:test";
const time = {
  fake: () => mock.timers.enable(),
  advance: (ms) => mock.timers.tick(ms),
  setDate: (ms) => mock.timers.setTime(ms),
  restore: () => mock.timers.reset(),
};`;

let project = "";
beforeAll(async () => {
  project = await mkdtemp(join(tmpdir(), "hedgerow-fake-timers-"));
  await installNpmPackages(project);
}, TIMEOUT_MS);
afterAll(() => rm(project, { recursive: true, force: true }), TIMEOUT_MS);

async function expectPasses(runner: Runner, source: string, ...flags: string[]): Promise<void> {
  const folder = await mkdtemp(join(project, "app-"));
  const command = [...(await runner.prepare(folder, source)), ...flags];
  const tests = startProcess(command, folder, { HEDGEROW_BINARY: BINARY }, []);
  expect(await tests.ended(), tests.stdout + tests.stderr).toBe(0);
}

/** The cases, with a client that is imported between these statements. */
function withLateImport(before: string, after = ""): string {
  const imports = /^import (.*) from ("hedgerow.*");$/gm;
  const late = (CASES.match(imports) ?? [])
    .join("\n")
    .replace(imports, "const $1 = await import($2);");
  return [before, late, after, CASES.replace(imports, "")].join("\n");
}

const BUN_TIME = `import { jest, test } from "bun:test";\n${timeOf("jest")}`;

test.each<[string, Runner, string, ...string[]]>([
  ["Vitest", RUNNERS.Vitest, timeOf("vi") + CASES],
  ["Vitest, from before the import", RUNNERS.Vitest, withLateImport(`${timeOf("vi")}time.fake();`)],
  ["Jest", RUNNERS["Jest with CommonJS"], timeOf("jest") + CASES],
  [
    "Jest, from before the import",
    RUNNERS["Jest with CommonJS"],
    timeOf("jest") + CASES,
    '--fakeTimers={"enableGlobally":true}',
  ],
  ["bun:test", RUNNERS["bun test"], BUN_TIME + CASES],
  [
    "bun:test, from before the import",
    RUNNERS["bun test"],
    withLateImport(`${BUN_TIME}time.fake();`),
  ],
  ["node:test", NODE_TEST, NODE_TIME + CASES],
  [
    "node:test, at the import and again after a call in real time",
    NODE_TEST,
    withLateImport(
      `${NODE_TIME}time.fake();`,
      'time.restore(); await connect("http://127.0.0.1:1", { timeoutMs: 1 }).get("k").catch(() => {});',
    ),
  ],
])(
  "fake time of %s does not reach the client",
  (_, runner, source, ...flags) => expectPasses(runner, source, ...flags),
  TIMEOUT_MS,
);
