import { expect, test } from "bun:test";
import * as fc from "fast-check";
import {
  fromWire,
  Liveness,
  MAX_VERSION,
  type MemberRecord,
  PeerState,
  toWire,
} from "../../../src/members/member.ts";
import { MemberTable } from "../../../src/members/table.ts";
import { FAST_PROFILE, suspicionMs } from "../../../src/members/timing.ts";
import { recordOf } from "../../simulation/swarm/swarm.ts";

function record(name: string, change: Partial<MemberRecord> = {}): MemberRecord {
  return { ...recordOf(`${name}:1`, 1_000, name), ...change };
}

const tableOf = (name = "self") => new MemberTable(record(name), FAST_PROFILE, 0);
const names = (table: MemberTable) => table.present().map((member) => member.name);

test("a suspect stays a member until its time is over, and a refutation ends the suspicion", () => {
  const table = tableOf();
  table.merge(record("b"), 0);
  table.suspect("b", ["self"], 100);
  expect(names(table)).toEqual(["b", "self"]);
  table.merge(record("b", { version: 1 }), 200);
  table.expire(100 + suspicionMs(FAST_PROFILE, 2, 1));
  expect(table.find("b")?.liveness).toBe(Liveness.ALIVE);
});

/** A table of three members that has sent all updates. The suspect "b" is due at 1,000 ms. */
function tableWithSuspect(accuser: string): MemberTable {
  const table = tableOf();
  for (const name of ["b", "c"]) table.merge(record(name), 0);
  table.suspect("b", [accuser], 0);
  while (table.hasUpdates) table.nextUpdates(10);
  return table;
}

test.each([
  ["self", 1, true],
  ["c", 499, false],
  ["c", 500, true],
])("a suspicion by %s is sent again after %d ms: %p", (accuser, now, isSent) => {
  const table = tableWithSuspect(accuser);
  table.repeatSuspicions(now);
  expect(table.isUpdate("b")).toBe(isSent);
});

test("the response to a refuted suspicion has the refutation, also when that is no update any more", () => {
  const table = tableWithSuspect("c");
  const suspicion = record("b", { liveness: Liveness.SUSPECT });
  expect(table.responseUpdates(10, [suspicion])).toEqual([]);
  table.merge(record("b", { version: 1 }), 100);
  while (table.hasUpdates) table.nextUpdates(10);
  expect(table.responseUpdates(10, [suspicion])).toEqual([record("b", { version: 1 })]);
});

test("a suspect gets more time while no other member responds", () => {
  const table = tableWithSuspect("c");
  table.noteResponse(799);
  expect([table.nextDeath(), table.expire(1_500)]).toEqual([2_000, 0]);
  table.noteResponse(1_500);
  expect(table.expire(1_500)).toBe(1);
});

test("a suspect that does not refute is dead, and forgotten in the end", () => {
  const table = tableOf();
  table.merge(record("b"), 0);
  table.suspect("b", ["self"], 100);
  const deadAt = 100 + suspicionMs(FAST_PROFILE, 2, 1);
  expect(table.nextDeath()).toBe(deadAt);
  table.expire(deadAt - 1);
  expect(names(table)).toEqual(["b", "self"]);
  table.expire(deadAt);
  expect(names(table)).toEqual(["self"]);
  const forgottenAt = deadAt + FAST_PROFILE.tombstoneMs;
  expect(table.lost(forgottenAt - 1).map(({ name }) => name)).toEqual(["b"]);
  expect(table.lost(forgottenAt)).toEqual([]);
  expect(table.find("b")).toBeUndefined();
});

test("an address has not left while a member is there, even one whose clock is behind", () => {
  const table = tableOf();
  table.merge(record("b"), 0);
  table.merge(record("b", { liveness: Liveness.LEFT }), 0);
  expect(table.hasLeft("b:1")).toBe(true);
  table.merge(record("successor", { address: "b:1", incarnation: 999 }), 10);
  expect(names(table)).toContain("successor");
  expect(table.hasLeft("b:1")).toBe(false);
});

test("a node refutes records about itself: suspicion, death, another state", () => {
  for (const said of [
    record("self", { liveness: Liveness.SUSPECT }),
    record("self", { liveness: Liveness.DEAD, version: 5 }),
    record("self", { state: PeerState.TERMINATING }),
  ]) {
    const table = tableOf();
    expect(table.merge(said, 10)).toBe(true);
    expect(table.self).toMatchObject({ liveness: Liveness.ALIVE, state: PeerState.PARTICIPANT });
    expect(table.self.version).toBeGreaterThan(said.version);
    expect(table.nextUpdates(10)).toContainEqual(table.self);
  }
});

test("after a forged record with the maximum version, a node uses a new incarnation", () => {
  const table = tableOf();
  expect(table.merge(record("self", { version: MAX_VERSION }), 10)).toBe(true);
  expect(table.self).toMatchObject({ incarnation: 1_001, liveness: Liveness.ALIVE });
  expect(fromWire(toWire(table.self))).toEqual(table.self);
});

test("a new process at an address replaces the former one, which is reported as left, and the new one as joined", () => {
  const table = tableOf();
  table.merge(record("b"), 0);
  table.takeChange();
  table.merge(record("b", { incarnation: 2_000 }), 10);
  const change = table.takeChange();
  expect(change?.left).toEqual([record("b")]);
  expect(change?.joined).toEqual([record("b", { incarnation: 2_000 })]);
  expect(table.merge(record("b", { liveness: Liveness.DEAD, version: 9 }), 20)).toBe(false);
  expect(names(table)).toEqual(["b", "self"]);
});

test("a node takes a greater incarnation if its former process had a clock that was ahead", () => {
  const table = tableOf();
  table.merge(record("self", { incarnation: 5_000 }), 10);
  expect(table.self.incarnation).toBe(5_001);
});

test("an old list removes no new member, and brings none back", () => {
  const table = tableOf();
  const stale = [record("b"), record("c")];
  table.merge(record("d"), 0);
  table.merge(record("b", { liveness: Liveness.LEFT, version: 1 }), 0);
  for (const said of [record("b"), ...stale]) table.merge(said, 10);
  table.merge(record("b", { liveness: Liveness.LEFT, version: 1 }), 20);
  expect(names(table)).toContain("d");
  table.suspect("c", ["self"], 25);
  table.merge(record("c", { liveness: Liveness.DEAD }), 25 + suspicionMs(FAST_PROFILE, 4, 3));
  table.merge(record("c"), 10_000);
  expect(names(table)).not.toContain("c");
});

test("dead and left members keep their latest record, and are forgotten in the end", () => {
  for (const liveness of [Liveness.DEAD, Liveness.LEFT]) {
    const table = tableOf();
    table.merge(record("b"), 0);
    table.merge(record("b", { version: 1, liveness: Liveness.LEFT }), 1);
    table.merge(record("b", { incarnation: 1_010, liveness }), 2);
    // A record from between those two would bring the gone member back.
    expect(table.merge(record("b", { incarnation: 1_002 }), 3)).toBe(false);
    expect(names(table)).toEqual(["self"]);
    table.lost(2 + FAST_PROFILE.tombstoneMs);
    expect(table.find("b")).toBeUndefined();
  }
});

test("a member that joins and leaves between two reports is in both lists", () => {
  const table = tableOf();
  table.takeChange();
  table.merge(record("b"), 0);
  table.merge(record("b", { liveness: Liveness.LEFT, version: 1 }), 1);
  const change = table.takeChange();
  expect(change?.joined.map(({ name }) => name)).toEqual(["b"]);
  expect(change?.left.map(({ name }) => name)).toEqual(["b"]);
});

test("a suspicion and its end are reported as changes of trust only", () => {
  const table = tableOf();
  table.merge(record("b"), 0);
  table.takeChange();
  const doubt = { joined: [], left: [], vacated: [], onlyLiveness: true };
  table.suspect("b", ["self"], 1);
  expect(table.takeChange()).toEqual(doubt);
  table.merge(record("b", { version: 1 }), 2);
  expect(table.takeChange()).toEqual(doubt);
  table.merge(record("b", { version: 2 }), 3);
  expect(table.takeChange()).toBeNull();
  table.suspect("b", ["self"], 4);
  table.merge(record("c"), 5);
  expect(table.takeChange()).toMatchObject({ joined: [record("c")], onlyLiveness: false });
});

test("an address is vacated when its process has gone, not when its old record is declared dead", () => {
  const table = tableOf();
  table.takeChange();
  const address = "10.0.0.9:8080";
  const vacated = (name: string, change: Partial<MemberRecord>) => {
    table.merge(record(name, { address, ...change }), 0);
    return table.takeChange()?.vacated;
  };
  const gone = { liveness: Liveness.LEFT, version: 1 };
  expect(vacated("pod-a", { incarnation: 1_000 })).toEqual([]);
  expect(vacated("pod-a", { incarnation: 2_000 })).toEqual([address]);
  expect(vacated("pod-b", { incarnation: 3_000 })).toEqual([address]);
  expect(vacated("pod-a", { incarnation: 2_000, ...gone })).toEqual([]);
  expect(vacated("pod-0", { incarnation: 1_000 })).toEqual([]); // a late record of a former process
  expect(vacated("pod-0", { incarnation: 1_000, ...gone })).toEqual([]);
  expect(vacated("pod-b", { incarnation: 3_000, ...gone })).toEqual([address]);
});

test("states go viewer, participant, terminating, and no other way: the error names both", () => {
  const table = new MemberTable(record("self", { state: PeerState.VIEWER }), FAST_PROFILE, 0);
  expect(() => table.changeState(PeerState.TERMINATING, 0)).toThrow(/VIEWER.*TERMINATING/);
  table.changeState(PeerState.PARTICIPANT, 0);
  table.changeState(PeerState.TERMINATING, 0);
  expect(() => table.changeState(PeerState.PARTICIPANT, 0)).toThrow(/TERMINATING.*PARTICIPANT/);
});

test("records received in any order, any number of times, give the same list", async () => {
  const statement = fc.record({
    name: fc.constantFrom("b", "c"),
    incarnation: fc.integer({ min: 1, max: 3 }),
    version: fc.integer({ min: 0, max: 3 }),
    liveness: fc.constantFrom(Liveness.ALIVE, Liveness.SUSPECT),
  });
  const viewOf = (said: MemberRecord[]) => {
    const table = tableOf();
    for (const one of said) table.merge(one, 0);
    return table.all().sort((a, b) => (a.name < b.name ? -1 : 1));
  };
  await fc.assert(
    fc.property(fc.array(statement), fc.integer(), (statements, seed) => {
      const said = statements.map((one) => record(one.name, one));
      const shuffled = [...said, ...said].sort((a, b) => hash(a, seed) - hash(b, seed));
      expect(viewOf(shuffled)).toEqual(viewOf(said));
    }),
  );
});

function hash(member: MemberRecord, seed: number): number {
  return Number(Bun.hash(JSON.stringify(member), seed) & 0xffffn);
}
