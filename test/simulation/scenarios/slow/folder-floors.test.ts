// Which cursors an erasure expires.
import { afterEach, expect, setDefaultTimeout, test } from "bun:test";
import { lockRowName } from "../../../../src/lease/row-name.ts";
import { STEPPED_TEST_TIMEOUT_MS } from "../../timeout.ts";
import type { SimulatedNode } from "../../world/cluster.ts";
import { HOUR_MS, LONG_LEASE_MS, MINUTE_MS } from "../lifetime-kit.ts";
import { PrefixWatcher } from "../prefix-watcher.ts";
import { StateStory, twoStateClusters } from "../state-history-kit.ts";

setDefaultTimeout(STEPPED_TEST_TIMEOUT_MS);

const ALARM = "__alarms/games/1";
const AUDIT = "audit/2=a,audit/2 deleted";
const ERASED_MS = HOUR_MS + 3 * MINUTE_MS;

let story: StateStory;
let cursor = "";
afterEach(() => expect(story.wrong).toEqual([]));

/** Takes a cursor. Then a key of `audit/` is deleted, whose tombstone stays, and an alarm fires. */
function begin(node: SimulatedNode): void {
  cursor = String(story.put(node, "audit/1", "a").timestamp);
  story.put(node, "audit/2", "a");
  story.delete(node, "audit/2");
  story.put(node, ALARM, '{"error":"failed"}');
  story.delete(node, ALARM);
}

function startAndErase(): SimulatedNode {
  story = new StateStory({}, { nodes: 1 });
  const node = story.settledLeader();
  begin(node);
  story.pass(ERASED_MS);
  expect(story.history(ALARM)).toEqual([]);
  return node;
}

/** The changes that a watch gets after the cursor, or its error. */
function resume(node: SimulatedNode, prefix: string, from = cursor): string {
  const watcher = new PrefixWatcher(node, prefix, from);
  story.until("the watch responds", 10_000, () => watcher.synced || watcher.error !== null);
  watcher.end();
  return watcher.error?.code ?? watcher.changes.join();
}

/** An older release takes a lock, and erases `audit/2`. The floor is above that tombstone, so it writes nothing. */
function eraseAsOlderLeader(lockName: string): void {
  const { lock } = story.cluster.database.connect();
  const name = lockRowName(lockName);
  const expectedToken = story.value(lock.read(name))?.token ?? null;
  story.value(
    lock.acquire({ name, writer: "older:1", leaseMs: LONG_LEASE_MS, expectedToken, minAgeMs: 0 }),
  );
  story.value(story.log.trim([{ key: "audit/2", before: story.floor }], 0, 100, null));
  expect(story.history("audit/2")).toEqual([]);
}

test("a fired alarm expires only the cursors that cover it, also right after a restart", () => {
  const node = startAndErase();
  const prefixes = ["audit/", "aud", "games/", "__alarms/orders/", "__alarms/games/", "__al", ""];
  const expected = [AUDIT, AUDIT, "", "", "expired", "expired", "expired"];
  expect(prefixes.map((prefix) => resume(node, prefix))).toEqual(expected);
  story.cluster.crash(node);
  story.cluster.storeFaults.lateMs = (_, what) => (what === "commit" ? 1_000 : 0);
  story.cluster.restart(node);
  story.settledLeader(60_000);
  expect(prefixes.map((prefix) => resume(node, prefix))).toEqual(expected);
});

test("deleted states, expired keys, purges and keepVersions spare other cursors and page tokens", () => {
  story = new StateStory({}, { nodes: 1 });
  const node = story.settledLeader();
  for (const key of ["app/audit/1", "app/audit/2"]) story.put(node, key, "a");
  const list = (pageToken = "") =>
    node.core.log.reader.list({ prefix: "app/audit/", limit: 1, pageToken });
  const first = story.value(list());
  cursor = first.cursor;
  story.put(node, "app/sessions/1", "a", { ttl: 1_000 });
  for (const key of ["games/1", "user:alice"]) story.put(node, key, "{}");
  story.delete(node, "games/1");
  story.purge(node, "user:alice");
  story.pass(ERASED_MS);
  expect(["app/audit/", "usage:"].map((prefix) => resume(node, prefix))).toEqual(["", ""]);
  for (const prefix of ["app/", "app/sessions/1", "games/", "user:"])
    expect(resume(node, prefix)).toBe("expired");
  expect(story.value(list(first.nextPageToken as string)).entries).toMatchObject([
    { key: "app/audit/2" },
  ]);
  expect(JSON.stringify(story.cluster.database.logRows())).not.toMatch(/alice|user:/);

  story = new StateStory({ retention: { keepVersions: 1, keepAgeMs: null } }, { nodes: 1 });
  const cleaning = story.settledLeader();
  begin(cleaning);
  story.pass(ERASED_MS + 10 * MINUTE_MS);
  expect(["audit/", "other/"].map((prefix) => resume(cleaning, prefix))).toEqual(["expired", ""]);
});

test("after a term of an older release, all cursors below the floor expire, and later ones are spared again", () => {
  const node = startAndErase();
  story.cluster.crash(node);
  eraseAsOlderLeader("simulated");
  story.cluster.restart(node);
  story.settledLeader(60_000);
  story.pass(1_000);
  expect(resume(node, "audit/")).toBe("expired");
  const former = cursor;
  begin(node);
  story.pass(ERASED_MS);
  expect(story.floor).toBeGreaterThan(Number(cursor));
  expect([resume(node, "audit/"), resume(node, "audit/", former)]).toEqual([AUDIT, "expired"]);
});

test("while another cluster has a leader of an older release, all cursors below the floor expire", () => {
  const node = startAndErase();
  eraseAsOlderLeader("older");
  expect(resume(node, "audit/")).toBe("expired");
});

test("with two clusters, the first erasure of one spares the cursors at both", () => {
  story = twoStateClusters();
  const [first] = story.cluster.nodes as [SimulatedNode];
  story.value(first.core.log.statePrefixes.add("games/"));
  begin(first);
  story.pass(ERASED_MS);
  expect(story.history(ALARM)).toEqual([]);
  for (const node of story.cluster.nodes)
    expect([resume(node, "audit/"), resume(node, "__alarms/")]).toEqual([AUDIT, "expired"]);
});
