import { expect, test } from "bun:test";
import {
  MAX_NOTICE_BYTES,
  noticeFromWire,
  Notices,
  noticeToWire,
} from "../../../src/members/notices.ts";
import { MAX_MEMBERS, MAX_NOTICES } from "../../../src/members/timing.ts";
import { failureOf } from "../../kit/wait.ts";
import type { Swarm, SwarmNode } from "../../simulation/swarm/swarm.ts";
import { memberAt, ping, runningSwarm } from "./kit.ts";

const WALL = 1_700_000_000_000_000;
const LIMIT = 4;

const noticesOf = (self = "self", wall = () => WALL) => new Notices(self, wall);
const bodyOf = (text: string) => new TextEncoder().encode(text);
const notice = (name: string, stamp: number, text = "") => ({ name, stamp, body: bodyOf(text) });
const told = (notices: Notices, name: string) =>
  notices.all().find((one) => one.name === name) ?? notice("nobody", 0);

test("the newest notice of a member counts, in any order of arrival, and is reported once", () => {
  const notices = noticesOf();
  notices.merge(notice("b", 2, "two"), true);
  notices.merge(notice("b", 1, "one"), true);
  notices.merge(notice("b", 2, "another two"), true);
  expect(notices.takeFresh()).toEqual([notice("b", 2, "two")]);
  notices.merge(notice("b", 3, "three"), true);
  expect(notices.takeFresh()).toEqual([notice("b", 3, "three")]);
  expect(notices.takeFresh()).toEqual([]);
  expect(notices.all()).toEqual([notice("b", 3, "three")]);
});

test("a message has a maximum number of notices, each is sent a limited number of times, the newest first", () => {
  const notices = noticesOf();
  const count = MAX_NOTICES + 10;
  for (let i = 0; i < count; i++) notices.merge(notice(`n${i}`, i + 1), true);
  const first = notices.nextUpdates(MAX_NOTICES, LIMIT);
  expect(first.map(({ name }) => name)).toEqual(
    Array.from({ length: MAX_NOTICES }, (_, i) => `n${count - 1 - i}`),
  );
  let times = first.length;
  while (notices.hasUpdates) times += notices.nextUpdates(MAX_NOTICES, LIMIT).length;
  expect(times).toBe(count * LIMIT);
  expect(notices.nextUpdates(MAX_NOTICES, LIMIT)).toEqual([]);
});

test("responses omit notices that were just received, and do not count as sent", () => {
  const notices = noticesOf();
  notices.merge(notice("a", 1), true);
  notices.merge(notice("b", 1), true);
  notices.merge(notice("c", 5), true);
  const heard = [notice("a", 1), notice("b", 2), notice("c", 4)];
  for (let times = 0; times < 2 * LIMIT; times++) {
    expect(notices.responseUpdates(MAX_NOTICES, heard)).toEqual([notice("c", 5)]);
  }
  expect(notices.lackingIn([notice("c", 9)])).toEqual([notice("a", 1), notice("b", 1)]);
});

test("notices for a new node are no updates, and those of gone members are dropped", () => {
  const notices = noticesOf();
  notices.merge(notice("b", 1), false);
  expect([notices.hasUpdates, notices.takeFresh().length]).toEqual([false, 1]);
  notices.merge(notice("c", 1), true);
  notices.forget("b");
  notices.forget("c");
  expect([notices.all(), notices.nextUpdates(MAX_NOTICES, LIMIT)]).toEqual([[], []]);
  notices.publish(bodyOf("mine"));
  notices.forget("self");
  expect(notices.all()).toHaveLength(1);
});

test("stamps grow even if the clock stops, and after a restart with a clock that is behind", () => {
  let wall = WALL;
  const before = noticesOf("self", () => wall);
  before.publish(bodyOf("before"));
  const ghost = told(before, "self");
  expect(before.stamp()).toBeGreaterThan(ghost.stamp);
  expect(before.stamp()).toBe(ghost.stamp + 2);
  wall -= 3_600_000_000;
  const after = noticesOf("self", () => wall);
  after.publish(bodyOf("after"));
  expect(told(after, "self").stamp).toBeLessThan(ghost.stamp);
  after.merge(ghost, true); // from the list that a joining node receives
  expect(told(after, "self").stamp).toBeGreaterThan(ghost.stamp);
  expect(told(after, "self").body).toEqual(bodyOf("after"));
  expect(after.takeFresh()).toEqual([]);
});

test("a foreign notice in this node's name is outbid; its own and old ones are not", () => {
  const notices = noticesOf();
  notices.publish(bodyOf("true"));
  const own = told(notices, "self");
  while (notices.hasUpdates) notices.nextUpdates(MAX_NOTICES, LIMIT);
  notices.merge(own, true);
  notices.merge(notice("self", own.stamp - 1, "old"), true);
  expect(notices.hasUpdates).toBe(false);
  for (const forged of [notice("self", own.stamp, "lie"), notice("self", own.stamp + 1e9, "lie")]) {
    notices.merge(forged, true);
    expect(told(notices, "self")).toEqual({ ...own, stamp: told(notices, "self").stamp });
    expect(told(notices, "self").stamp).toBeGreaterThan(forged.stamp);
    expect(notices.hasUpdates).toBeTrue();
  }
});

test("impossible notices are rejected, and a too large one is an error", () => {
  const sound = noticeToWire(notice("b", 1, "x"));
  expect(noticeFromWire(sound)).toEqual(notice("b", 1, "x"));
  for (const wrong of [
    { name: "" },
    { name: "x".repeat(2_000) },
    { stamp: 0n },
    { stamp: 2n ** 53n },
    { body: new Uint8Array(MAX_NOTICE_BYTES + 1) },
  ]) {
    expect(() => noticeFromWire({ ...sound, ...wrong })).toThrow("malformed");
  }
  expect(() => noticesOf().publish(new Uint8Array(MAX_NOTICE_BYTES + 1))).toThrow("64 bytes");
});

/** Number of living nodes with the member's latest notice. */
function heardBy(swarm: Swarm, { address }: SwarmNode, text: string): number {
  return swarm.living.filter((node) => node.notices.get(address) === text).length;
}

test("all of 151 nodes know a notice within a second, and then send nothing more", () => {
  const swarm = runningSwarm(1, 151, 5_000);
  const [speaker] = swarm.nodes as [SwarmNode];
  speaker.gossip.publish(bodyOf("room"));
  expect(swarm.until(1_000, () => heardBy(swarm, speaker, "room") === 150)).toBeLessThan(1_000);
  swarm.pass(5_000);
  const bytes = swarm.transport.bytes.Ping ?? 0;
  swarm.pass(5_000);
  const quiet = (swarm.transport.bytes.Ping ?? 0) - bytes;
  expect(quiet / 5 / 151).toBeLessThan(200); // only probes
  expect(swarm.transport.bytes.Sync ?? 0).toBeGreaterThan(0);
});

test("notices change no list, and cause no comparison of lists", () => {
  const swarm = runningSwarm(2, 20, 5_000);
  const syncs = swarm.transport.bytes.Sync ?? 0;
  for (let i = 0; i < 20; i++) {
    for (const node of swarm.nodes) node.gossip.publish(bodyOf(`${node.address} ${i}`));
    swarm.pass(1_000);
  }
  expect(swarm.transport.bytes.Sync).toBe(syncs);
  expect(swarm.falseDeaths).toEqual([]);
  swarm.pass(2_000);
  for (const node of swarm.nodes) expect(heardBy(swarm, node, `${node.address} 19`)).toBe(19);
});

test("a new member gets all notices at once", () => {
  const swarm = runningSwarm(3, 10);
  for (const node of swarm.nodes) node.gossip.publish(bodyOf("old"));
  swarm.pass(3_000);
  const joiner = swarm.add(10);
  joiner.gossip.publish(bodyOf("joined"));
  swarm.join(joiner);
  swarm.pass(10); // time for the reply of the first node
  expect(joiner.notices.size).toBe(10);
  expect(swarm.until(1_000, () => heardBy(swarm, joiner, "joined") === 10)).toBeLessThan(1_000);
});

test.each([1, 2, 3, 4, 5, 6, 7, 8])(
  "halves of a healed partition exchange all their notices (seed %d)",
  (seed) => {
    const swarm = runningSwarm(seed, 10);
    for (const node of swarm.nodes) node.gossip.publish(bodyOf("old"));
    swarm.pass(3_000);
    swarm.partition(swarm.nodes.slice(0, 5));
    swarm.pass(30_000);
    for (const node of swarm.nodes) node.gossip.publish(bodyOf("new"));
    swarm.pass(2_000);
    swarm.heal();
    const allHeard = () => swarm.nodes.every((node) => heardBy(swarm, node, "new") === 9);
    expect(swarm.until(10_000, allHeard)).toBeLessThan(10_000);
  },
);

test("a forged notice is outbid; one from the next century or of an unknown member is ignored", async () => {
  const swarm = runningSwarm(4, 5);
  const [victim, told, other] = swarm.nodes as [SwarmNode, SwarmNode, SwarmNode];
  victim.gossip.publish(bodyOf("true"));
  swarm.pass(2_000);
  const now = told.machine.wallMicros();
  const from = memberAt(other);
  const forge = (name: string, stamp: number) =>
    ping(told, from, { notices: [{ name, stamp: BigInt(stamp), body: bodyOf("lie") }] });
  await forge(victim.address, Math.floor(now + 200 * 365 * 86_400e6));
  await forge("10.9.9.9:1", now + 1e9);
  expect(heardBy(swarm, victim, "true")).toBe(4);
  await forge(victim.address, Math.floor(now + 50 * 365 * 86_400e6));
  expect(told.notices.get(victim.address)).toBe("lie");
  const isTrue = () => heardBy(swarm, victim, "true") === 4;
  expect(swarm.until(3_000, isTrue)).toBeLessThan(3_000);
  for (const node of swarm.nodes) expect([...node.notices.keys()]).not.toContain("10.9.9.9:1");
  const notices = Array(MAX_MEMBERS + 1).fill({ name: "x", stamp: 1n });
  expect(await failureOf(ping(told, from, { notices }))).toMatchObject({
    code: "invalid_argument",
  });
});
