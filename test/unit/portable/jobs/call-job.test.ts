import { expect, test } from "bun:test";
import type { ScheduleRules } from "../../../../src/api/checks/schedules.ts";
import { callJob, failedResult, LINGER_MS } from "../../../../src/portable/jobs/call-job.ts";
import { ProgramWaits } from "../../../../src/portable/work/program-waits.ts";
import { ManualClock } from "../../../kit/manual-clock.ts";

test.each(["ok", "failed"] as const)(
  "the signal of a job that ends as %s aborts, and the outcome stays",
  async (outcome) => {
    const { signal } = new AbortController();
    const reasons: unknown[] = [];
    const result = await callJob(
      new ManualClock(),
      {
        definition: { timeoutMs: null, graceMs: 0 } as ScheduleRules,
        stopping: signal,
        closing: signal,
        waits: new ProgramWaits(new ManualClock(), signal, "closed"),
        job: (run) => {
          run.signal.addEventListener("abort", () => reasons.push(run.signal.reason));
          if (outcome === "failed") throw new Error("no paper");
        },
      },
      { run: { time: 0, attempt: 1 }, held: { name: "schedule/a", token: "1", signal } },
    );
    expect(result?.outcome).toBe(outcome);
    expect(reasons).toMatchObject([{ code: "canceled", message: "the job has ended" }]);
  },
);

test("an error with a cause has its own message for the history, and both stacks for the log", () => {
  const { error, stack } = failedResult(new Error("no paper", { cause: new Error("refused") }));
  expect(error).toBe("no paper");
  expect(stack).toMatch(/^Error: no paper\n +at .*\ncaused by: Error: refused\n +at /s);
});

test("an AggregateError without a message names its inner errors", () => {
  const { error, stack } = failedResult(new AggregateError([new Error("refused a"), "refused b"]));
  expect(error).toBe("AggregateError; refused a; refused b");
  expect(stack).toMatch(/caused by: Error: refused a\n.*caused by: refused b$/s);
});

test("circular causes and many long errors give a bounded stack", () => {
  const circular = new Error("again");
  circular.cause = circular;
  expect(failedResult(circular).stack).not.toContain("caused by");
  const many = Array.from({ length: 1_000 }, () => new Error("x".repeat(10_000)));
  expect(failedResult(new AggregateError(many)).stack?.length).toBeLessThan(20_000);
});

test("a job without a grace that returns in the same tick as a close from outside is interrupted", async () => {
  const closing = new AbortController();
  const { signal } = new AbortController();
  const shutdown = Promise.withResolvers<void>();
  const result = callJob(
    new ManualClock(),
    {
      definition: { timeoutMs: null, graceMs: 0 } as ScheduleRules,
      stopping: closing.signal,
      closing: closing.signal,
      waits: new ProgramWaits(new ManualClock(), signal, "closed"),
      job: () => shutdown.promise,
    },
    { run: { time: 0, attempt: 1 }, held: { name: "schedule/a", token: "1", signal } },
  );
  shutdown.resolve();
  closing.abort(new Error("the client is closed"));
  expect(await result).toEqual({ outcome: "interrupted", error: "the client is closed" });
});

test("a job that was given up, and returns during a later close, ends no waits of other work", async () => {
  const [clock, closing] = [new ManualClock(), new AbortController()];
  const { signal } = new AbortController();
  const waits = new ProgramWaits(clock, signal, "closed");
  const job = Promise.withResolvers<void>();
  const result = callJob(
    clock,
    {
      definition: { timeoutMs: 1_000, graceMs: 0 } as ScheduleRules,
      stopping: closing.signal,
      closing: closing.signal,
      waits,
      job: () => job.promise,
    },
    { run: { time: 0, attempt: 1 }, held: { name: "schedule/a", token: "1", signal } },
  );
  clock.pass(1_000);
  clock.pass(LINGER_MS);
  expect((await result)?.outcome).toBe("timed_out");
  closing.abort(new Error("the client is closed"));
  job.resolve();
  await new Promise(setImmediate);
  clock.pass(LINGER_MS);
  expect(waits.signal.aborted).toBe(false);
});
