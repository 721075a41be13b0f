import { expect, test } from "bun:test";
import { Liveness, toWire } from "../../../../src/members/member.ts";
import { detect, falseDeaths, heal, idle } from "../../../simulation/swarm/experiments.ts";
import { memberAt, ping, runningSwarm, timing } from "../kit.ts";

// `bun run bench gossip` runs the long versions of the first tests.

/** Real time for a large simulation. One needs up to 17 s alone, and five times as long beside other tests. */
const LARGE_TIMEOUT_MS = 180_000;

test.each([
  { nodes: 151, crashes: 10, withinMs: 5_000, codecEvery: 1 },
  { nodes: 1_000, crashes: 3, withinMs: 8_000, codecEvery: 97 },
])(
  "all of $nodes nodes know of a crash within $withinMs ms",
  ({ nodes, crashes, withinMs, codecEvery }) => {
    const { ms, falseDeaths: wrong } = detect({ seed: 1, nodes, timing, codecEvery }, crashes);
    expect(ms.length).toBe(crashes);
    expect(Math.max(...ms)).toBeLessThan(withinMs);
    expect(wrong).toEqual([]);
  },
  LARGE_TIMEOUT_MS,
);

test("at 1% message loss no member is declared dead", () => {
  expect(falseDeaths({ seed: 2, nodes: 151, timing }, 0.01, 120_000)).toEqual([]);
});

test("at 10% message loss no member of a small cluster is declared dead", () => {
  expect(falseDeaths({ seed: 2, nodes: 7, timing }, 0.1, 600_000)).toEqual([]);
});

test("short partitions of one node after another remove no member of five", () => {
  const removals: string[] = [];
  for (let seed = 1; seed <= 100; seed++) {
    const swarm = runningSwarm(seed, 5);
    swarm.onNote = (node, { left }) => {
      for (const { address } of left) removals.push(`${seed}: ${node.address} removed ${address}`);
    };
    for (let cuts = 0; cuts < 30; cuts++) {
      swarm.partition([swarm.prng.pick(swarm.nodes)]);
      swarm.pass(swarm.prng.between(50, 250));
      swarm.heal();
      swarm.pass(swarm.prng.between(0, 100));
    }
    swarm.pass(6_000);
  }
  expect(removals).toEqual([]);
});

test("a suspicion whose first messages were all lost is sent again, and refuted", () => {
  for (let seed = 1; seed <= 20; seed++) {
    const swarm = runningSwarm(seed, 3);
    const [accuser, { address }] = [swarm.node(0), swarm.node(1)];
    const record = memberAt(accuser, address);
    const suspicion = toWire({
      ...record,
      liveness: Liveness.SUSPECT,
      accusers: [accuser.address],
    });
    swarm.partition([accuser]);
    void ping(accuser, memberAt(swarm.node(2)), { updates: [suspicion] });
    swarm.pass(300);
    swarm.heal();
    swarm.pass(300);
    expect(memberAt(accuser, address).version).toBeGreaterThan(record.version);
  }
});

test(
  "two halves of 151 nodes are one cluster within 10 s after their partition ends",
  () => {
    expect(heal({ seed: 3, nodes: 151, timing }, 30_000, 10_000)).toBeLessThan(10_000);
  },
  LARGE_TIMEOUT_MS,
);

test("an idle cluster of 151 sends at most 50 B/s per node besides its probes", () => {
  const traffic = idle({ seed: 4, nodes: 151, timing }, 60_000);
  expect(traffic.besides).toBeLessThanOrEqual(50);
  expect(traffic.probes).toBeLessThan(200);
});

test("one of three nodes that is cut off is dropped within 6 s, even just after another partition", () => {
  for (let seed = 1; seed <= 20; seed++) {
    const swarm = runningSwarm(seed, 3, 3_000);
    for (let i = 0; i < 6; i++) {
      const victim = swarm.prng.pick(swarm.nodes);
      const others = swarm.nodes.filter((node) => node !== victim);
      swarm.partition([victim]);
      const isDropped = () => others.every(({ members }) => !members.has(victim.address));
      expect(swarm.until(6_000, isDropped)).toBeLessThan(6_000);
      swarm.pass(4_000);
      swarm.heal();
      expect(swarm.until(6_000, () => swarm.isWhole())).toBeLessThan(6_000);
      swarm.pass(1_000 * swarm.prng.next());
    }
  }
});

test("a restarted node replaces its former incarnation, even if its clock is an hour behind", () => {
  const swarm = runningSwarm(5, 20);
  const { address, gossip: former } = swarm.node(3);
  swarm.crash(swarm.node(3));
  swarm.pass(100);
  const { gossip } = swarm.restart(address, -3_600_000);
  const renewed = () =>
    gossip.incarnation > former.incarnation &&
    swarm.living.every((node) => memberAt(node, address).incarnation === gossip.incarnation);
  expect(swarm.until(3_000, renewed)).toBeLessThan(3_000);
  swarm.pass(20_000);
  expect(swarm.isWhole()).toBe(true);
});

test("another cluster's node now has a member's address: the member is dropped, the foreign node learns nothing", () => {
  const swarm = runningSwarm(7, 10);
  const { address } = swarm.node(3);
  swarm.crash(swarm.node(3));
  const stranger = swarm.place(address, "another");
  stranger.gossip.start();
  const gone = () =>
    swarm.living.every(({ members, label }) => label === "another" || !members.has(address));
  expect(swarm.until(5_000, gone)).toBeLessThan(5_000);
  void stranger.gossip.sync(swarm.node(0).address).catch(() => {});
  swarm.pass(10_000);
  expect(stranger.gossip.members().map((member) => member.address)).toEqual([address]);
  expect(gone()).toBe(true);
});

test("a node whose event loop is blocked for a second declares no member dead, and stays a member", () => {
  const swarm = runningSwarm(9, 20);
  const { machine, address, members } = swarm.node(3);
  swarm.pass(2_000);
  machine.pause();
  swarm.pass(1_000);
  machine.resume();
  swarm.pass(5_000);
  expect(swarm.falseDeaths).toEqual([]);
  machine.pause();
  swarm.pass(30_000);
  machine.resume();
  // Only the member itself could refute this.
  expect(swarm.falseDeaths.every((line) => line.endsWith(`gave ${address} up`))).toBe(true);
  swarm.until(5_000, () => swarm.isWhole());
  expect(swarm.isWhole()).toBe(true);
  expect(members.size).toBe(20);
  expect(swarm.falseDeaths.filter((line) => line.includes(`${address} gave`))).toEqual([]);
});

test(
  "when a hundred nodes are replaced one by one, no member is lost",
  () => {
    const swarm = runningSwarm(10, 100);
    for (let i = 0; i < 100; i++) {
      const old = swarm.node(i);
      swarm.join(swarm.add(100 + i));
      swarm.pass(200);
      void old.gossip.leave().then(() => old.machine.kill());
      swarm.pass(300);
    }
    expect(swarm.until(5_000, () => swarm.isWhole())).toBeLessThan(5_000);
    expect(swarm.living.length).toBe(100);
    const lost = swarm.falseDeaths.filter((line) => !/ gave 10\.0\.0\.(\d{1,2}|100):/.test(line));
    expect(lost).toEqual([]);
  },
  LARGE_TIMEOUT_MS,
);

test("all leave and start again at once: none stays missing, and the updates end", () => {
  const swarm = runningSwarm(12, 30, 2_000);
  const old = swarm.nodes;
  for (const { gossip, machine } of old) void gossip.leave().then(() => machine.kill());
  for (const { address } of old) {
    swarm.pass(20);
    swarm.join(swarm.restart(address), swarm.node(0));
  }
  expect(swarm.until(15_000, () => swarm.isWhole())).toBeLessThan(15_000);
  swarm.pass(10_000);
  expect(swarm.isWhole()).toBe(true);
  expect(Math.max(...swarm.living.map(({ gossip }) => gossip.gauges.queuedUpdates))).toBe(0);
});

test("a third of 60 nodes crashes at once: the others know within 10 s, and declare no other dead", () => {
  const swarm = runningSwarm(11, 60, 2_000);
  for (let i = 0; i < 20; i++) swarm.crash(swarm.node(3 * i));
  expect(swarm.until(10_000, () => swarm.isWhole())).toBeLessThan(10_000);
  expect(swarm.falseDeaths).toEqual([]);
});
