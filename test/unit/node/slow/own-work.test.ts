// The library's side of test/client-rules/cases/closing.ts: the waits of signaled work, and work that ends itself.
import { expect, test } from "bun:test";
import {
  type Hedgerow,
  type HedgerowOptions,
  keyState,
  type ScheduledJob,
  type ScheduleOptions,
  silentLogger,
  textOf,
} from "../../../../src/index.ts";
import { testFolder } from "../../../kit/cli/process-kit.ts";
import { aborted } from "../../../kit/cluster-suite/assertions.ts";
import { STALL_PROOF, start } from "../../../kit/started.ts";
import { failureOf, until } from "../../../kit/wait.ts";

const LEAP_DAY = "30 2 29 2 *";
const LONG = { leaseMs: 120_000 };

/** Starts two nodes. `other` leads. */
async function startTwo(own: HedgerowOptions = {}, other: HedgerowOptions = {}) {
  const store = `sqlite:${await testFolder()}/hedgerow.db`;
  const shared = {
    ...STALL_PROOF,
    store,
    address: "127.0.0.1:0",
    tls: "none",
    logger: silentLogger,
  } as const;
  const leader = await start({ ...shared, ...other });
  await until("the first node leads", () => leader.isLeader);
  const second = await start({ ...shared, ...own });
  await until("both know both", () =>
    [leader, second].every((node) => node.members().length === 2),
  );
  return { own: second, other: leader };
}

/** Declares a schedule, and starts its job. */
async function run(
  node: Hedgerow,
  name: string,
  job: (end: () => void) => ScheduledJob,
  options?: ScheduleOptions,
) {
  const begun = Promise.withResolvers<void>();
  const end = node.schedule(
    name,
    LEAP_DAY,
    (attempt) => {
      begun.resolve();
      return job(end)(attempt);
    },
    options,
  );
  await until("the schedule", async () =>
    (await node.schedules()).some((each) => each.name === name),
  );
  const requested = node.runSchedule(name).catch(() => {}); // a job that stops its node may end this call
  await Promise.all([begun.promise, requested]);
}

async function outcomeOf(node: Hedgerow, name: string): Promise<string | undefined> {
  const newest = async () => (await node.runs(name))[0]?.outcome ?? undefined;
  await until("the outcome", async () => ![undefined, "running"].includes(await newest()));
  return await newest();
}

async function holdersOf(node: Hedgerow, name: string): Promise<number> {
  return (await node.locks({ name })).locks[0]?.holders.length ?? 0;
}

test("a stop ends each kind of wait in a job, and releases the schedule's lock", async () => {
  const { own, other } = await startTwo(
    {},
    { onStream: (_, { signal }) => aborted(signal).then(() => undefined) },
  );
  await other.lock("orders", LONG).acquire();
  await other.semaphore("orders", 1).acquire();
  const waits: Record<string, () => Promise<unknown>> = {
    lock: () => own.withLock("orders", () => {}, LONG),
    permit: () => own.semaphore("orders", 1).withPermit(() => {}),
    watch: () => Array.fromAsync(own.watch("k")),
    prefix: () => Array.fromAsync(own.watch({ prefix: "k/" })),
    subscription: async () => Array.fromAsync(await own.subscribe("t")),
    stream: () => Array.fromAsync(own.streamToLeader([])),
  };
  const names = Object.keys(waits);
  await Promise.all(Object.entries(waits).map(([name, wait]) => run(own, name, () => wait)));
  await own.stop();
  const ends = names.map(async (name) => [
    name,
    await outcomeOf(other, name),
    await holdersOf(other, `schedule/${name}`),
  ]);
  expect(await Promise.all(ends)).toEqual(names.map((name) => [name, "interrupted", 0]));
});

test("a stop ends the watch of a task, and releases its lock", async () => {
  const { own, other } = await startTwo();
  const begun = Promise.withResolvers<void>();
  const task = () => {
    begun.resolve();
    return Array.fromAsync(own.watch("k"));
  };
  own.whileLocked("task", task, LONG);
  await begun.promise;
  await own.stop();
  expect(await holdersOf(other, "task")).toBe(0);
});

test("a job that ends its schedule as its last step is ok", async () => {
  const { own, other } = await startTwo();
  await run(own, "once", (end) => end);
  expect(await outcomeOf(other, "once")).toBe("ok");
});

test("a job that ends its schedule after an await is ok", async () => {
  const { own, other } = await startTwo();
  await run(own, "once", (end) => async () => {
    await Bun.sleep(1);
    end();
  });
  expect(await outcomeOf(other, "once")).toBe("ok");
});

test("a job that stops its node and throws has failed", async () => {
  const { own, other } = await startTwo();
  await run(own, "once", () => async () => {
    await own.stop();
    throw new Error("no paper");
  });
  expect(await outcomeOf(other, "once")).toBe("failed");
});

/** Each ends the job "report", and calls `setFlag`, at which that job returns. */
const SHUTDOWNS: Record<string, (node: Hedgerow, end: () => void, setFlag: () => void) => unknown> =
  {
    "the program ends its schedule": (_, end, setFlag) => [setFlag(), end()],
    "the program stops a node with http": (node, _, setFlag) => [setFlag(), node.stop()],
    "another job stops the node": (node, _, setFlag) =>
      run(node, "last", () => async () => {
        setFlag();
        await node.stop();
      }),
  };

test.each(Object.entries(SHUTDOWNS))(
  "if %s, a job that returns early for the program's flag is interrupted",
  async (_, shutDown) => {
    const { own, other } = await startTwo({ http: "127.0.0.1:0" });
    const flag = Promise.withResolvers<void>();
    let endReport = () => {};
    await run(own, "report", (end) => {
      endReport = end;
      return () => flag.promise;
    });
    await shutDown(own, endReport, flag.resolve);
    expect(await outcomeOf(other, "report")).toBe("interrupted");
  },
);

test("a stuck job ends no wait of a job within its grace", async () => {
  const { own, other } = await startTwo();
  const held = await other.lock("orders", LONG).acquire();
  await run(own, "stuck", () => () => Array.fromAsync(own.watch("k")));
  await run(own, "graceful", () => () => own.withLock("orders", () => {}, LONG), {
    graceMs: 60_000,
  });
  const stopped = own.stop();
  await Bun.sleep(3_500);
  await held.release();
  await stopped;
  const outcomes = [await outcomeOf(other, "graceful"), await outcomeOf(other, "stuck")];
  expect(outcomes).toEqual(["ok", "interrupted"]);
});

test("while a node serves for its shutdown delay, a slow job ends no wait of the program", async () => {
  const { own } = await startTwo({ http: { listen: "127.0.0.1:0", shutdownDelayMs: 4_500 } });
  const mayReturn = Promise.withResolvers<void>();
  await run(own, "slow", () => () => mayReturn.promise);
  const watched = Array.fromAsync(own.watch("k")).catch(() => "ended");
  const stopped = own.stop();
  expect(await Promise.race([watched, Bun.sleep(3_500)])).toBeUndefined();
  mayReturn.resolve();
  await stopped;
});

test("a task that awaits the stop of another node waits for that node's task", async () => {
  const { own, other } = await startTwo();
  const [begun, holders] = [Promise.withResolvers<void>(), Promise.withResolvers<number>()];
  const slowTask = async ({ signal }: { signal: AbortSignal }) => {
    begun.resolve();
    await aborted(signal);
    await Bun.sleep(300);
  };
  own.whileLocked("second", slowTask, LONG);
  await begun.promise;
  const stoppingTask = async () => {
    await own.stop();
    holders.resolve(await holdersOf(other, "second"));
  };
  other.whileLocked("first", stoppingTask, LONG);
  expect(await holders.promise).toBe(0);
});

test("a job that ends its schedule and ignores its signal keeps its lock until it returns", async () => {
  const { own, other } = await startTwo();
  const mayReturn = Promise.withResolvers<void>();
  await run(own, "once", (end) => async () => {
    end();
    await mayReturn.promise;
  });
  await Bun.sleep(6_000);
  expect((await other.runs("once"))[0]?.outcome).not.toBe("interrupted");
  mayReturn.resolve();
  expect(await outcomeOf(other, "once")).toBe("interrupted");
});

test("a job that awaits the stop of its node is ok", async () => {
  const { own, other } = await startTwo();
  await run(own, "last", () => async () => await own.stop());
  await own.stop();
  expect([await outcomeOf(other, "last"), await holdersOf(other, "schedule/last")]).toEqual([
    "ok",
    0,
  ]);
});

test("a job that starts the stop of its node as its last step is ok", async () => {
  const { own, other } = await startTwo();
  await run(own, "last", () => async () => {
    await Bun.sleep(1);
    void own.stop();
  });
  expect(await outcomeOf(other, "last")).toBe("ok");
});

test("a stop that a job starts without awaiting it resolves only after that job's outcome is stored", async () => {
  const { own, other } = await startTwo();
  const stopped = Promise.withResolvers<void>();
  const job = async () => {
    void own.stop().then(stopped.resolve);
    await Bun.sleep(500);
  };
  await run(own, "last", () => job, { graceMs: 60_000 });
  await stopped.promise;
  expect((await other.runs("last"))[0]?.outcome).toBe("ok");
});

test("a task that awaits the stop of its node has its lock released", async () => {
  const { own, other } = await startTwo();
  own.whileLocked("task", async () => await own.stop(), LONG);
  await until("the stop has begun", async () =>
    failureOf(own.listMembers()).then(
      () => true,
      () => false,
    ),
  );
  await own.stop();
  expect(await holdersOf(other, "task")).toBe(0);
});

test("the sender gets the reply of a handler that awaits the stop of its node", async () => {
  const { other } = await startTwo(
    {
      async onBroadcast(_, { node }) {
        await node.stop();
        return "bye";
      },
    },
    { onBroadcast() {} },
  );
  const replies = await other.broadcast("stop", { skipSelf: true });
  expect(replies.map((reply) => ("data" in reply ? textOf(reply.data) : reply.error))).toEqual([
    "bye",
  ]);
});

test("a step that awaits the stop of its node is stored", async () => {
  const counters = keyState({
    initial: { count: 0 },
    async onMessage(state, _, { node }) {
      state.count++;
      await (node as Hedgerow).stop();
      return "bye";
    },
  });
  const { own, other } = await startTwo(
    { shards: 7, keyStates: { "counters/": counters } },
    { shards: 7, keyStates: { "counters/": counters } },
  );
  const keys = Array.from({ length: 100 }, (_, n) => `counters/${n}`);
  await until("the second node owns a key", () => keys.some((key) => own.owned(key) !== null));
  const key = keys.find((each) => own.owned(each) !== null) as string;
  expect(textOf(await other.sendToOwner(key, "stop"))).toBe("bye");
  expect((await other.getEntry(key))?.value).toBe('{"count":1}');
});
