// The worker loop with the real renewal groups, against scripted calls and a manual clock.
import { describe, expect, test } from "bun:test";
import { create, type MessageInitShape } from "@bufbuild/protobuf";
import { durationFromMs, durationMs } from "@bufbuild/protobuf/wkt";
import type { ActivityDeclaration } from "../../../../src/api/activities.ts";
import { localAttemptLocks } from "../../../../src/client/lease/attempt-locks.ts";
import { rejectedError } from "../../../../src/errors.ts";
import {
  type AcquireActivitiesRequest,
  AcquireActivitiesResponseSchema,
  type FinishedAttempt,
} from "../../../../src/gen/hedgerow/v1/hedgerow_pb.ts";
import {
  type Activity,
  actor,
  HedgerowError,
  Integer,
  type LogFields,
  method,
  Rejected,
  silentLogger,
} from "../../../../src/index.ts";
import { ActivityWorker } from "../../../../src/portable/activities/activity-worker.ts";
import { webRandom } from "../../../../src/runtime/web.ts";
import { ManualClock } from "../../../kit/manual-clock.ts";
import { stepRunnerOf } from "../../../kit/step-runner.ts";

const LEASE_MS = 8_000;
const settle = () => new Promise((resolve) => setImmediate(resolve));
const never = () => new Promise(() => {});
const aborted = ({ signal }: Activity) =>
  new Promise((resolve) => signal.addEventListener("abort", resolve));

type Response = MessageInitShape<typeof AcquireActivitiesResponseSchema>;

/** A started worker with the activity `work`. The test plays the nodes. */
function workerOf(work: ActivityDeclaration<object>, graceMs?: number) {
  const clock = new ManualClock();
  const runtime = { clock, random: webRandom() };
  const polls: { request: AcquireActivitiesRequest; response: PromiseWithResolvers<Response> }[] =
    [];
  const nodes = {
    stored: [] as FinishedAttempt[],
    batches: [] as number[],
    renewals: [] as number[],
    silentRequests: 0,
    renewal: LEASE_MS as number | HedgerowError,
    finishError: (_attempts: FinishedAttempt[]): HedgerowError | null => null,
  };
  const warnings: (LogFields & { message: string })[] = [];
  const Jobs = actor({
    prefix: "a/",
    initial: {},
    methods: { go: method(() => {}) },
    activities: { work },
  });
  const worker = new ActivityWorker({
    runtime,
    graceMs,
    logger: {
      ...silentLogger,
      warn: (message, fields) => void warnings.push({ ...fields, message }),
    },
    activities: stepRunnerOf({ actors: [Jobs] }).offeredActivities(),
    process: "pod/1",
    node: () => null,
    runHandler: (_traceparent, handler) => handler(),
    keepLock: localAttemptLocks(runtime, async (locks) => {
      nodes.renewals.push(locks.length);
      return locks.map(() => nodes.renewal);
    }),
    calls: {
      async acquire(request, { signal }) {
        const response = Promise.withResolvers<Response>();
        polls.push({ request, response });
        signal.addEventListener("abort", () => response.reject(signal.reason));
        return create(AcquireActivitiesResponseSchema, await response.promise);
      },
      async finish({ attempts }, { timeoutMs }) {
        if (nodes.silentRequests-- > 0) {
          await new Promise((resolve) => clock.schedule(timeoutMs, () => resolve(null)));
          throw new HedgerowError("timeout", "the node is silent");
        }
        const error = nodes.finishError(attempts);
        if (error !== null) throw error;
        nodes.batches.push(attempts.length);
        nodes.stored.push(...attempts);
      },
    },
  });
  worker.start();
  const poll = () => polls.at(-1) as (typeof polls)[number];
  const pass = async (ms: number) => {
    for (let left = ms; left > 0; left -= 100) {
      clock.pass(Math.min(100, left));
      await settle();
    }
  };
  const respond = async (response: Response) => {
    const lease = durationFromMs(LEASE_MS);
    poll().response.resolve({ lease, heldFor: lease, ...response });
    await settle();
  };
  let given = 0;
  /** Gives an attempt for each input. Their ids count from "1", and so do their tokens. */
  const give = (inputs: unknown[] = [null], response: Response = {}) =>
    respond({
      attempts: inputs.map((input) => {
        const id = String(++given);
        return {
          prefix: "a/",
          key: "a/7",
          name: "work",
          id,
          input: JSON.stringify(input),
          attempt: 1,
          fence: { name: `lock/${id}`, token: id },
        };
      }),
      ...response,
    } as Response);
  const outcomes = () =>
    nodes.stored.map(({ outcome }) =>
      outcome.value === true ? outcome.case : [outcome.case, outcome.value],
    );
  const capacity = () => poll().request.offers[0]?.capacity;
  return { worker, clock, nodes, polls, poll, pass, respond, give, outcomes, capacity, warnings };
}

const tooLarge = (text: string) => [
  "rejection",
  expect.objectContaining({
    code: "hedgerow.result_too_large",
    text: expect.stringContaining(text),
  }),
];

describe("the outcome of a handler", () => {
  const throwing = (thrown: unknown) => () => Promise.reject(thrown);
  const failure = (text: string) => ["failure", expect.stringContaining(text)];
  test.each<[string, ActivityDeclaration<object>, unknown]>([
    ["returns", { run: (_, input) => [input] }, ["result", '["in"]']],
    ["returns nothing", { run() {} }, ["result", "null"]],
    ["returns no JSON", { run: () => ({ at: new Date() }) }, failure('Date in the field "at"')],
    ["returns too much", { run: () => "é".repeat(32_768) }, tooLarge("the limit is 65536")],
    [
      "returns another type",
      { result: Integer, run: () => "1" },
      failure("result of the activity work does not fit"),
    ],
    [
      "gets another type",
      { input: Integer, run() {} },
      failure("input of the activity work does not fit"),
    ],
    [
      "throws Rejected",
      { run: throwing(new Rejected("no", "never")) },
      ["rejection", expect.objectContaining({ code: "no", text: "never" })],
    ],
    [
      "passes on a call's rejection",
      { run: throwing(rejectedError(new Rejected("no"))) },
      failure("no"),
    ],
    ["throws a value without a text", { run: throwing(Object.create(null)) }, failure("")],
  ])("that %s", async (_, work, outcome) => {
    const { give, outcomes } = workerOf(work);
    await give(["in"]);
    expect<unknown>(outcomes()).toEqual([outcome]);
  });

  test("that throws is logged with its stack, once in ten seconds", async () => {
    const { give, warnings } = workerOf({ run: throwing(new Error("down")) });
    await give([1, 2, 3]);
    expect(warnings).toEqual([
      {
        message: "an activity has failed",
        key: "a/7",
        activity: "work",
        id: "1",
        attempt: 1,
        error: "down",
        stack: expect.stringContaining("worker.test.ts"),
      },
    ]);
  });

  test("that returns after a cancellation is its result, and one that obeys logs nothing", async () => {
    const { give, respond, poll, outcomes, warnings } = workerOf({
      async run(activity, obeys) {
        await aborted(activity);
        if (obeys) activity.signal.throwIfAborted();
        return "charged";
      },
    });
    await give([false, true, false]);
    await respond({ canceled: ["1 1", "2 2", "9 3"] });
    expect(outcomes()).toContainEqual(["result", '"charged"']);
    expect(outcomes()).toContainEqual(failure("canceled"));
    expect([outcomes().length, warnings, poll().request.knownCanceled]).toEqual([
      2,
      [],
      ["1 1", "2 2", "9 3"],
    ]);
  });

  test("that returns or throws aborts its signal, which ends the work that it has left running", async () => {
    const signals: AbortSignal[] = [];
    const { give, outcomes } = workerOf({
      run({ signal }, fails) {
        signals.push(signal);
        if (fails) throw new Error("down");
      },
    });
    await give([false, true]);
    expect(outcomes()).toContainEqual(["result", "null"]);
    expect(outcomes()).toContainEqual(failure("down"));
    expect(signals.map(({ aborted }) => aborted)).toEqual([true, true]);
  });

  test("that returns after its timeout is a failure", async () => {
    const { give, pass, outcomes } = workerOf({
      timeoutMs: 500,
      run: (activity) => aborted(activity).then(() => 1),
    });
    await give();
    await pass(499);
    expect(outcomes()).toEqual([]);
    await pass(1);
    expect(outcomes()).toEqual([failure("not done within 500 ms")]);
  });

  test("that ignores its signal is sent after 5 s, and the handler keeps its capacity", async () => {
    const end = Promise.withResolvers<void>();
    const { give, respond, pass, outcomes, capacity } = workerOf({
      timeoutMs: 100,
      maxConcurrent: 3,
      run: () => end.promise,
    });
    await give();
    await pass(5_000);
    expect(outcomes()).toEqual([]);
    await pass(100);
    await respond({});
    expect([outcomes(), capacity()]).toEqual([[failure("not done within")], 2]);
    end.resolve();
    await settle();
    await respond({});
    await pass(100);
    expect([outcomes().length, capacity()]).toEqual([1, 3]);
  });

  test.each([
    ["is revoked", new HedgerowError("claim_lost", "revoked"), 1_000],
    ["expires in an outage", new HedgerowError("unavailable", "down"), LEASE_MS],
  ])("whose lock %s is interrupted, even if it returns", async (_, error, ms) => {
    const { give, pass, nodes, outcomes } = workerOf({
      run: (activity) => aborted(activity).then(() => 1),
    });
    await give();
    nodes.renewal = error;
    await pass(ms - 1);
    expect(outcomes()).toEqual([]);
    await pass(1);
    expect(outcomes()).toEqual(["interrupted"]);
  });

  test("whose lock expires in a blocked process is a crash", async () => {
    const { give, clock, outcomes } = workerOf({ run: aborted });
    await give();
    clock.block(LEASE_MS);
    await settle();
    expect(outcomes()).toEqual(["crashed"]);
  });
});

test("an attempt with less than half of its lease, or with an unknown name, is refused", async () => {
  let runs = 0;
  const { give, respond, clock, outcomes } = workerOf({ run: () => void runs++ });
  clock.pass(LEASE_MS / 2 + 1);
  await give();
  await respond({ attempts: [{ prefix: "a/", name: "other", fence: { token: "1" } }] });
  expect([outcomes(), runs]).toEqual([["refused", "refused"], 0]);
});

test("failed calls are listed for a minute, and cause one warning if they last", async () => {
  const { poll, pass, respond, warnings } = workerOf({ run() {} });
  const failFor = async (seconds: number) => {
    for (let second = 0; second < seconds; second++) {
      poll().response.reject(new HedgerowError("not_supported", "update the node"));
      await settle();
      await pass(1_000);
    }
  };
  await failFor(3);
  expect([poll().request.sequence, poll().request.failedSequences, warnings]).toEqual([
    4,
    [1, 2, 3],
    [],
  ]);
  await failFor(30);
  expect(warnings).toMatchObject([{ message: "activities cannot begin: trying again" }]);
  await pass(58_500);
  await respond({});
  expect(poll().request.failedSequences).toEqual([33]);
});

test("a node that responds at once causes no busy loop", async () => {
  const { respond, polls } = workerOf({ run() {} });
  for (let i = 0; i < 5; i++) await respond({});
  expect(polls).toHaveLength(2);
});

test("an outcome is retried through an outage, and its lock is renewed until it is stored", async () => {
  const { give, pass, nodes, outcomes } = workerOf({ run: () => 1 });
  nodes.finishError = () => new HedgerowError("unavailable", "down");
  await give();
  await pass(10_000);
  expect([outcomes(), nodes.renewals.length]).toEqual([[], 10]);
  nodes.finishError = () => null;
  await pass(1_000);
  nodes.renewals = [];
  await pass(3_000);
  expect([outcomes(), nodes.renewals]).toEqual([[["result", "1"]], []]);
});

test("a result that a proxy refuses ends its activity, and the others of its request are stored", async () => {
  const { give, pass, nodes, outcomes } = workerOf({ run: (_, length) => "x".repeat(length) });
  nodes.finishError = (attempts) =>
    JSON.stringify(attempts).length > 2_000 ? new HedgerowError("too_large", "413") : null;
  await give([1, 5_000, 2]);
  await pass(1_000);
  expect(outcomes().sort()).toEqual([tooLarge("proxy"), ["result", '"x"'], ["result", '"xx"']]);
});

test("10,000 attempts share ten renewals, and their outcomes share requests of at most 256", async () => {
  const end = Promise.withResolvers<void>();
  const { give, pass, nodes, capacity } = workerOf({
    maxConcurrent: 10_000,
    run: () => end.promise,
  });
  for (let i = 0; i < 40; i++) await give(Array(250).fill(null));
  await pass(1_000);
  expect([capacity(), nodes.renewals]).toEqual([0, Array(10).fill(1_000)]);
  end.resolve();
  await settle();
  expect([nodes.stored.length, nodes.batches.length, Math.max(...nodes.batches)]).toEqual([
    10_000, 40, 256,
  ]);
});

test("a close withdraws the open call, keeps the results of its grace, and then interrupts the rest", async () => {
  const end = Promise.withResolvers<string>();
  const handlers = { quick: () => end.promise, obeys: aborted, stuck: never };
  const { worker, give, poll, pass, outcomes, capacity } = workerOf(
    { run: (activity, kind: keyof typeof handlers) => handlers[kind](activity) },
    3_000,
  );
  await give(["quick", "obeys", "stuck"]);
  let isClosed = false;
  void worker.close().then(() => (isClosed = true));
  await settle();
  const { failedSequences, wait } = poll().request;
  expect([capacity(), failedSequences, wait && durationMs(wait)]).toEqual([0, [2], 0]);
  await give(["quick"]);
  await pass(2_999);
  end.resolve("done");
  await settle();
  expect([outcomes(), capacity()]).toEqual([["refused", ["result", '"done"']], 0]);
  await pass(1);
  expect([outcomes().slice(2), isClosed]).toEqual([["interrupted"], false]);
  await pass(1_000);
  expect([outcomes().slice(2), isClosed]).toEqual([["interrupted", "interrupted"], true]);
});

test("a close retries an outcome for its whole grace, which outlasts a failover", async () => {
  const { worker, give, pass, nodes, outcomes } = workerOf({ run: () => 1 });
  nodes.finishError = () => new HedgerowError("no_leader", "down");
  await give();
  const closed = worker.close();
  await pass(15_000);
  nodes.finishError = () => null;
  await pass(1_000);
  await closed;
  expect(outcomes()).toEqual([["result", "1"]]);
});

test("the outcomes at the end of a grace are retried in time if a node is silent", async () => {
  const { worker, give, pass, nodes, outcomes } = workerOf({ run: aborted }, 1_000);
  await give();
  nodes.silentRequests = 1;
  void worker.close();
  await pass(worker.maxCloseMs);
  expect(outcomes()).toEqual(["interrupted"]);
});

test("a close in an outage ends in time, warns of the lost outcomes, and leaves no timer", async () => {
  const { worker, give, pass, nodes, clock, warnings } = workerOf({ run: () => 1 }, 0);
  nodes.finishError = () => new HedgerowError("unavailable", "down");
  await give();
  let isClosed = false;
  void worker.close().then(() => (isClosed = true));
  await pass(worker.maxCloseMs);
  expect([isClosed, clock.timers.size]).toEqual([true, 0]);
  expect(warnings).toMatchObject([
    { message: expect.stringContaining("may run again"), activities: 1 },
  ]);
});
