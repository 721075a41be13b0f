import { expect, test } from "bun:test";
import { checkTasks, type Reading, type TaskHistory } from "./checks.ts";

const killed = { order: 1, run: "a", beganAt: 1, mayRepeat: true };
const last = { order: 1, run: "b", beganAt: 2, mayRepeat: false };
const running: Reading = { id: "one", status: "RUNNING", readAt: 2 };
const result: Reading = { id: "one", status: "SUCCESSFUL", value: "b", readAt: 3 };
const missing: Reading = { id: "two", status: "MISSING", readAt: 4 };

/** The first task runs again after its worker's kill, and the second has rolled back. */
const CORRECT: TaskHistory = {
  tasks: [
    { order: 1, id: "one", ends: "SUCCESSFUL" },
    { order: 2, id: "two", ends: "SUCCESSFUL" },
  ],
  committed: new Set([1]),
  runs: [last, killed],
  readings: [running, result, result, missing],
};

test("a correct history has no violation", () => {
  expect(checkTasks(CORRECT)).toEqual([]);
});

test.each<[string, Partial<TaskHistory>]>([
  ["is lost", { readings: [running, missing] }],
  ["is lost", { runs: [] }],
  ["ran after a rollback", { runs: [last, { ...last, order: 2 }] }],
  ["has a result after a rollback", { readings: [result, { ...missing, status: "READY" }] }],
  ["has changed its result", { readings: [result, { ...result, value: "a" }, missing] }],
  ["has changed its result", { readings: [result, running, result, missing] }],
  ["ran again without a cause", { runs: [{ ...killed, mayRepeat: false }, last] }],
  ["ran after its result", { runs: [killed, { ...last, beganAt: 4 }] }],
  ["has the wrong status", { readings: [{ ...result, status: "FAILED" }, missing] }],
  ["lacks its last run's result", { readings: [{ ...result, value: "a" }, missing] }],
])("negative control: the checker finds a task that %s", (problem, change) => {
  expect(checkTasks({ ...CORRECT, ...change })).toEqual([expect.stringMatching(`^${problem}: `)]);
});
