// Expiry and erasure where the only node is a script that runs for a moment.
import { expect, setDefaultTimeout, test } from "bun:test";
import type { Clock } from "../../../src/runtime/runtime.ts";
import type { Log } from "../../../src/keys/log.ts";
import { STEPPED_TEST_TIMEOUT_MS } from "../timeout.ts";
import type { ClusterOptions, SimulatedNode } from "../world/cluster.ts";
import { changed } from "../world/changed-store.ts";
import { HOUR_MS, LifetimeStory, MINUTE_MS } from "./lifetime-kit.ts";

setDefaultTimeout(STEPPED_TEST_TIMEOUT_MS);

let story: LifetimeStory;

function start(options: Partial<ClusterOptions> = {}): void {
  story = new LifetimeStory({}, { nodes: 1, ...options });
  story.cluster.crash(story.cluster.nodes[0] as SimulatedNode);
}

/** After a pause, starts the node, makes the call at once, and stops the node. */
function run<T>(pauseMs: number, call: (log: Log) => Promise<T>): T {
  const node = story.cluster.nodes[0] as SimulatedNode;
  story.pass(pauseMs);
  story.cluster.restart(node);
  story.until("the node runs", 10_000, () => node.core.running);
  const result = story.value(call(node.core.log));
  story.cluster.stop(node);
  story.until("the node has stopped", 10_000, () => !node.machine.alive);
  return result;
}

const idle = async () => {};
const LIFETIMES = [{ ttl: "1s" }, { ephemeral: true }];

test.each(LIFETIMES)(
  "each run finds the last run's key with %j absent in its condition",
  (lifetime) => {
    start();
    for (const value of ["a", "b", "c"])
      run(3_000, (log) => log.put("key", value, { ifVersion: "", ...lifetime }));
  },
);

test.each(LIFETIMES)(
  "no read shows the last run's key with %j, and each has purged it",
  (lifetime) => {
    start();
    const reads: ((log: Log) => Promise<readonly unknown[]>)[] = [
      (log) => log.get("key"),
      async (log) => (await log.reader.getPage("key")).entries,
      async (log) => (await log.reader.list()).entries,
      async (log) => (await log.reader.keys()).keys,
    ];
    for (const read of reads) {
      run(3_000, (log) => log.put("key", "a", lifetime));
      const seen = run(3_000, async (log) => [await read(log), story.history().at(-1)]);
      expect(seen).toEqual([[], "purged"]);
    }
  },
);

test("a key that no run reads stays for its ttl, and is purged by the next run", () => {
  start();
  run(0, (log) => log.put("key", "a", { ttl: "10s" }));
  expect(run(3_000, (log) => log.get("key"))).toHaveLength(1);
  run(8_000, idle);
  expect(story.history()).toEqual(["a", "purged"]);
});

test("the leader needs no look at the store for a key that is not due", () => {
  story = new LifetimeStory({}, { nodes: 1 });
  const leader = story.settledLeader();
  for (const lifetime of [{ ttl: "1h" }, { ephemeral: true }]) {
    story.put(leader, "key", "a", lifetime);
    story.pass(500);
    const { key, leader: column, timestamp } = story.value(story.log.read("key", 0))[0] ?? {};
    const seen = { key: key as string, leader: column as string, timestamp: timestamp as number };
    expect(leader.core.log.expiry?.purgeDue([seen])).toBeNull();
  }
});

test("while commits fail, a get shows the due key", () => {
  start();
  run(0, (log) => log.put("key", "a", { ttl: "1s" }));
  story.cluster.storeFaults.appendError = "store_failed";
  expect(run(3_000, (log) => log.get("key"))).toMatchObject([{ value: "a" }]);
});

function onNewMachines(): Partial<ClusterOptions> {
  const bootIds = new Map<Clock, string>();
  const bootIdOf = (clock: Clock) => bootIds.getOrInsert(clock, `boot ${bootIds.size}`);
  return {
    clock: (clock) =>
      changed(clock, {
        bootId: bootIdOf(clock),
        now: () => clock.now(),
        wallMicros: () => clock.wallMicros(),
        schedule: (ms, call) => clock.schedule(ms, call),
      }),
  };
}

function purgeSecret(): void {
  run(0, async (log) => {
    await log.put("key", "secret");
    await log.writer.remove("purge", "key");
  });
}

const MACHINES = [
  ["one machine", () => ({})],
  ["a new machine each time", onNewMachines],
] as const;

test.each(MACHINES)(
  "runs on %s erase a purge after a minute, and its key after an hour",
  (_, options) => {
    start(options());
    purgeSecret();
    for (let i = 0; i < 5; i++) run(10_000, idle);
    expect(story.history()).toEqual(["secret", "purged"]);
    run(11_000, idle);
    run(HOUR_MS / 2, idle);
    expect(story.history()).toEqual(["purged"]);
    run(HOUR_MS / 2, idle);
    expect(story.rows).toEqual([]);
  },
);

test.each(MACHINES)(
  "the database's clock jumps between runs on %s: no erasure is early",
  (_, options) => {
    start(options());
    purgeSecret();
    story.jumpDatabaseClock(2 * HOUR_MS);
    for (let i = 0; i < 5; i++) run(10_000, idle);
    expect(story.history()).toEqual(["secret", "purged"]);
    run(MINUTE_MS, idle);
    expect(story.history()).toEqual(["purged"]);
  },
);
