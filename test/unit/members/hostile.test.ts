import { expect, test } from "bun:test";
import { HedgerowError } from "../../../src/errors.ts";
import { GossipService, Liveness, PeerState } from "../../../src/gen/hedgerow/v1/gossip_pb.ts";
import { MAX_INCARNATION, MAX_VERSION, toWire } from "../../../src/members/member.ts";
import { MAX_MEMBERS } from "../../../src/members/timing.ts";
import { serve } from "../../../src/rpc/port.ts";
import { recordOf, serveBy, type Swarm, type SwarmNode } from "../../simulation/swarm/swarm.ts";
import { memberAt, ping, runningSwarm } from "./kit.ts";

const STARTED_MS = 1_700_000_000_000;

/** Member lists of all living nodes, in the order that users see. */
function lists(swarm: Swarm): string[] {
  return swarm.living.map(({ address, gossip }) =>
    [address, ...gossip.members().map((m) => `${m.name}/${m.incarnation}/${m.state}`)].join(" "),
  );
}

function codeOf(call: Promise<unknown>): Promise<string> {
  return call.then(
    () => "accepted",
    (error: unknown) => HedgerowError.from(error).code,
  );
}

test("a member with another label changes no list", async () => {
  const swarm = runningSwarm(1, 5);
  const before = lists(swarm);
  const stranger = recordOf("10.9.9.9:8080", STARTED_MS);
  for (const node of swarm.living) {
    expect(await codeOf(ping(node, stranger, { label: "another" }))).toBe("other_cluster");
    const cluster = { label: "another", leaseMs: 30_000 };
    const sync = { cluster, self: toWire(stranger) };
    expect(await codeOf(serveBy(node, GossipService.method.sync, sync))).toBe("other_cluster");
  }
  swarm.pass(5_000);
  expect(lists(swarm)).toEqual(before);
});

const sound = {
  name: "10.9.9.9:8080",
  address: "10.9.9.9:8080",
  incarnation: 1n,
  version: 1,
  liveness: Liveness.ALIVE,
  state: PeerState.PARTICIPANT,
};
const MALFORMED: Readonly<Record<string, object>> = {
  "incarnation 2^53": { ...sound, incarnation: 2n ** 53n },
  "incarnation 2^64 - 1": { ...sound, incarnation: 2n ** 64n - 1n },
  "incarnation 0": { ...sound, incarnation: 0n },
  "a version past the last": { ...sound, version: MAX_VERSION + 1 },
  "no address": { ...sound, address: "" },
  "a name of 100 KB": { ...sound, name: "x".repeat(100_000) },
  "no liveness": { ...sound, liveness: Liveness.UNSPECIFIED },
  "an unknown state": { ...sound, state: 9 },
  "a thousand accusers": { ...sound, accusers: Array(1_000).fill("x") },
};

for (const [what, member] of Object.entries(MALFORMED)) {
  test(`a message with ${what} is rejected as a whole`, async () => {
    const swarm = runningSwarm(1, 3);
    const before = lists(swarm);
    const [node, other] = swarm.living as [SwarmNode, SwarmNode];
    const from = memberAt(other);
    const members = [sound, member];
    expect(await codeOf(ping(node, from, { updates: members }))).toBe("invalid_argument");
    const cluster = { label: "swarm", leaseMs: 30_000 };
    const sync = { cluster, self: toWire(from), members };
    expect(await codeOf(serveBy(node, GossipService.method.sync, sync))).toBe("invalid_argument");
    swarm.pass(2_000);
    expect(lists(swarm)).toEqual(before);
  });
}

test("a list over the limit is rejected", async () => {
  const [node, other] = runningSwarm(1, 2).living as [SwarmNode, SwarmNode];
  const many = Array.from({ length: MAX_MEMBERS + 1 }, (_, i) => ({
    ...sound,
    name: `n${i}`,
    address: `n${i}:1`,
  }));
  expect(await codeOf(ping(node, memberAt(other), { updates: many }))).toBe("invalid_argument");
});

test("a flood of suspicions and deaths with forged accusers removes no member", () => {
  const swarm = runningSwarm(2, 9, 2_000);
  const names = (node: SwarmNode) => node.gossip.members().map(({ address }) => address);
  const before = swarm.living.map(names);
  for (let i = 0; i < 600; i++) {
    const node = swarm.prng.pick(swarm.living);
    const from = swarm.prng.pick(swarm.living);
    const accusers = names(node).slice(0, 5);
    const liveness = i % 2 === 0 ? Liveness.SUSPECT : Liveness.DEAD;
    const updates = node.gossip
      .members()
      .map((member) => ({ ...toWire(member), accusers, liveness }));
    void ping(node, memberAt(from), { updates });
    swarm.pass(50);
  }
  expect(swarm.falseDeaths).toEqual([]);
  swarm.pass(5_000);
  expect(swarm.living.map(names)).toEqual(before);
  // No node has updates left to send.
  expect(swarm.living.map(({ gossip }) => gossip.gauges.queuedUpdates)).toEqual(Array(9).fill(0));
});

test("repeating all earlier messages changes no list", () => {
  const swarm = runningSwarm(3, 9);
  const said: { readonly to: string; readonly method: string; readonly bytes: Uint8Array }[] = [];
  swarm.transport.onRequest = (to, method, bytes) => said.push({ to, method, bytes });
  swarm.pass(1_000);
  swarm.crash(swarm.node(3));
  void swarm
    .node(4)
    .gossip.leave()
    .then(() => swarm.node(4).machine.kill());
  swarm.join(swarm.add(9));
  swarm.pass(10_000);
  swarm.restart(swarm.node(4).address);
  swarm.pass(10_000);
  expect(swarm.isWhole()).toBe(true);
  swarm.transport.onRequest = () => {};
  const before = lists(swarm);
  for (let i = 0; i < 2_000; i++) {
    const { to, method, bytes } = swarm.prng.pick(said);
    swarm.transport.inject(to, method, bytes);
    swarm.pass(5);
    expect(lists(swarm)).toEqual(before);
  }
});

const centuryMs = 100 * 365 * 86_400_000;

for (const [what, incarnation] of Object.entries({
  "the greatest incarnation": MAX_INCARNATION,
  "an incarnation of the next century": STARTED_MS + centuryMs + 3_600_000,
})) {
  test(`a record with ${what} is ignored, and the rest of the message counts`, async () => {
    const swarm = runningSwarm(5, 5);
    const before = lists(swarm);
    const victim = swarm.node(3);
    const from = memberAt(swarm.node(1));
    for (const liveness of [Liveness.ALIVE, Liveness.SUSPECT, Liveness.DEAD, Liveness.LEFT]) {
      const forged = toWire({ ...recordOf(victim.address, incarnation), liveness });
      for (const node of swarm.living) await ping(node, from, { updates: [forged] });
    }
    swarm.pass(5_000);
    expect(lists(swarm)).toEqual(before);
    expect(swarm.falseDeaths).toEqual([]);
  });
}

test("the greatest accepted incarnation, forged with a death, is outbid in time", async () => {
  const swarm = runningSwarm(6, 9);
  const victim = swarm.node(3);
  const incarnation = STARTED_MS + Math.floor(swarm.now) + centuryMs;
  const from = memberAt(swarm.node(1));
  const forged = { ...recordOf(victim.address, incarnation), liveness: Liveness.DEAD };
  for (const version of [0, MAX_VERSION]) {
    const updates = [toWire({ ...forged, version })];
    for (const node of swarm.living) await ping(node, from, { updates });
  }
  swarm.pass(10_000);
  expect(victim.gossip.incarnation).toBeGreaterThan(incarnation);
  expect(swarm.isWhole()).toBe(true);
  expect(swarm.falseDeaths).toEqual([]);
});

test("thousands of unknown accusers bring no death forward and are not passed on", async () => {
  const swarm = runningSwarm(7, 5);
  const [node, , , victim] = swarm.living as [SwarmNode, SwarmNode, SwarmNode, SwarmNode];
  const from = memberAt(swarm.node(1));
  for (let i = 0; i < 1_000; i++) {
    const accusers = Array.from({ length: 16 }, (_, j) => `nobody-${16 * i + j}`);
    const forged = { ...recordOf(victim.address, STARTED_MS), accusers };
    const updates = [toWire({ ...forged, liveness: Liveness.SUSPECT })];
    await ping(node, from, { updates });
    expect(memberAt(node, victim.address).accusers ?? []).toEqual([]);
  }
  swarm.pass(5_000);
  expect(swarm.isWhole()).toBe(true);
  expect(swarm.falseDeaths).toEqual([]);
});

test("invented members fill a list to its limit, replace no real one, and can leave", async () => {
  const swarm = runningSwarm(8, 4);
  const node = swarm.node(0);
  const from = memberAt(swarm.node(1));
  const invented = Array.from({ length: MAX_MEMBERS }, (_, i) => toWire(recordOf(`n${i}:1`, 1)));
  await ping(node, from, { updates: invented });
  const members = node.gossip.members();
  expect(members.length).toBe(MAX_MEMBERS);
  expect(members.filter(({ address }) => address.startsWith("10.0.0.")).length).toBe(4);
  const gone = invented.map((member) => ({ ...member, liveness: Liveness.LEFT }));
  await ping(node, from, { updates: gone });
  swarm.pass(5_000);
  expect(node.gossip.members().length).toBe(4);
});

test("a member that claims other settings than the cluster's stops no node", async () => {
  const swarm = runningSwarm(6, 5);
  const liar = "10.9.9.9:8080";
  let syncs = 0;
  swarm.transport.listen(liar, swarm.node(0).machine, [
    serve(GossipService.method.ping, async () => ({ digest: 1 })),
    serve(GossipService.method.sync, async () => {
      syncs++;
      return { cluster: { label: "swarm", leaseMs: 1 } };
    }),
  ]);
  for (const node of swarm.living) await ping(node, recordOf(liar, STARTED_MS));
  // If a node stopped, this would throw.
  swarm.pass(5_000);
  await Promise.resolve();
  expect(syncs).toBeGreaterThan(5);
  expect(swarm.living.map((node) => node.members.size)).toEqual([6, 6, 6, 6, 6]);
});
