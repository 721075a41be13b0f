// Writes of one key that begin in one turn of the event loop, as the calls of a client's batch do.
import { describe, expect, setDefaultTimeout, test } from "bun:test";
import type { PutResult } from "../../../src/api/keys.ts";
import type { Log } from "../../../src/keys/log.ts";
import { LOG_FORMAT_SETTING, raiseFormatSetting } from "../../../src/store/format-setting.ts";
import { settingRow } from "../../../src/store/reserved-names.ts";
import { STEPPED_TEST_TIMEOUT_MS } from "../timeout.ts";
import { withGoReaders } from "../world/go-readers.ts";
import type { ClusterOptions } from "../world/cluster.ts";
import { Story } from "./world.ts";

setDefaultTimeout(STEPPED_TEST_TIMEOUT_MS);

type KeyWrite = (log: Log, key: string) => Promise<PutResult>;

const WRITES: Readonly<Record<string, KeyWrite>> = {
  "a delete": (log, key) => log.writer.remove("delete", key),
  "a purge": (log, key) => log.writer.remove("purge", key),
  "a put with a ttl": (log, key) => log.put(key, "second", { ttl: "1h" }),
  "the node's first ephemeral put": (log, key) => log.put(key, "second", { ephemeral: true }),
  "a noAppend put": (log, key) => log.put(key, "second", { noAppend: true }),
  "a transaction": (log, key) =>
    log.writer.transact({ put: [{ key: "other", value: "second" }], delete: [key] }),
};

/** A cluster whose messages arrive in their order, as on a link. */
function start(options: Partial<ClusterOptions> = {}): Story {
  const story = new Story(options);
  Object.assign(story.cluster.network.faults, { minDelayMs: 1, maxDelayMs: 1 });
  return story;
}

/** Begins a put, `second` and another put without awaiting. Expects them to be committed in this order. */
function expectOrder(story: Story, log: Log, second: KeyWrite): void {
  const writes = [log.put("key", "first"), second(log, "key"), log.put("key", "last")];
  const timestamps = story.value(Promise.all(writes)).map(({ timestamp }) => timestamp);
  expect(timestamps).toEqual(timestamps.toSorted((a, b) => a - b));
  expect(story.value(log.get("key")).map(({ value }) => value)).toEqual(["last"]);
}

describe.each([
  ["the leader", 0],
  ["a follower", 1],
] as const)("at %s", (_, index) => {
  test.each(Object.entries(WRITES))("a later put does not overtake %s", (_, write) => {
    const story = start();
    expectOrder(story, story.leaderFirst()[index].core.log, write);
  });

  test("a later put does not overtake a delete that waits for a read of the format", () => {
    const story = start({ store: withGoReaders });
    const { database } = story.cluster;
    database.deleteLockRow(settingRow(LOG_FORMAT_SETTING));
    const { log } = story.leaderFirst()[index].core;
    story.value(raiseFormatSetting(database.connect().settings, false, {}));
    expectOrder(story, log, WRITES["a delete"] as KeyWrite);
  });
});

test("a write that waits delays no other key", () => {
  const story = start();
  const { log } = story.settledLeader().core;
  const writes = [log.put("waiting", "v", { ephemeral: true }), log.put("other", "v")] as const;
  const [waiting, other] = story.value(Promise.all(writes));
  expect(other.timestamp).toBeLessThan(waiting.timestamp);
});

test("an ephemeral put beside a silent leader holds back its key for only a second", () => {
  const story = start();
  const [leader, { core }] = story.leaderFirst();
  story.cluster.pause(leader);
  const done: string[] = [];
  void core.log.put("key", "first", { ephemeral: true }).then(() => done.push("ephemeral"));
  void core.log.put("key", "last", { directWrite: true }).then(() => done.push("direct"));
  story.pass(1_200);
  expect(done).toContain("direct");
});

test("a write that is canceled while it waits is not written, and the others keep their order", () => {
  const story = start();
  const { log } = story.settledLeader().core;
  const caller = new AbortController();
  const writes = [
    log.put("key", "first", { ephemeral: true }),
    log.put("key", "canceled", { signal: caller.signal }),
    log.put("key", "last"),
  ];
  caller.abort();
  expect(story.value(Promise.allSettled(writes))).toMatchObject([
    { status: "fulfilled" },
    { reason: { code: "canceled" } },
    { status: "fulfilled" },
  ]);
  const history = story.value(log.get("key", { limit: -1 }));
  expect(history.map(({ value }) => value)).toEqual(["last", "first"]);
});
