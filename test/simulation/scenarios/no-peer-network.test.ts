// Nodes that share a database, but cannot reach each other or have one address.
import { afterEach, expect, setDefaultTimeout, test } from "bun:test";
import { checkYieldRequests } from "../../../src/cli/doctor/yield-requests.ts";
import { leaseTiming } from "../../../src/lease/timing.ts";
import { prometheusText } from "../../../src/observe/prometheus.ts";
import { STEPPED_TEST_TIMEOUT_MS } from "../timeout.ts";
import type { SimulatedNode } from "../world/cluster.ts";
import { withOwnAges } from "../world/postgres.ts";
import { MINUTE_MS, ScheduleStory } from "./schedule-story.ts";
import { LEASE_MS } from "./world.ts";

setDefaultTimeout(STEPPED_TEST_TIMEOUT_MS);

let story: ScheduleStory;
afterEach(() => expect(story.wrong).toEqual([]));

/** Starts a leader, then nodes that reach only the database. Returns the leader first. */
function startIsolated(count: number): [SimulatedNode, SimulatedNode, SimulatedNode] {
  story = new ScheduleStory({ nodes: 1 });
  const { cluster } = story;
  for (let n = 2; n <= count; n++) cluster.partition([cluster.add(`10.0.0.${n}:8080`)], false);
  return [...cluster.nodes] as [SimulatedNode, SimulatedNode, SimulatedNode];
}

const problemOf = ({ core }: SimulatedNode) => story.outcome(core.ready()).error?.message ?? "";
const logged = (text: string) => story.messages.filter((message) => message.includes(text));

async function gaugeOf({ core }: SimulatedNode, name: string): Promise<string | undefined> {
  return new RegExp(`^${name} (.*)$`, "m").exec(prometheusText(await core.metrics()))?.[1];
}

/** The failed checks of a `doctor` that has only the database, and reads it for the first time. */
function doctor({ address, machine }: SimulatedNode): string[] {
  const { database, postgres } = story.cluster;
  const { lock } = postgres ? withOwnAges(database.connect(), machine) : database.connect();
  const asked = { lockName: "simulated", holder: address };
  const findings = story.value(checkYieldRequests(lock, asked, leaseTiming(LEASE_MS), machine));
  return findings.map(({ check, says }) => `${check}: ${says}`);
}

test.each([2, 3])(
  "of %d nodes that reach only the database, one stays leader, and all name the cause",
  async (count) => {
    const [leader, follower] = startIsolated(count);
    story.pass(15 * LEASE_MS);
    expect(story.observer.tokens.length).toBe(1);
    const cause = `the leader ${leader.address} renews its lease, but this node cannot reach it`;
    expect(problemOf(follower)).toStartWith(`${cause}: open the peer port`);
    expect(logged(`${cause}: open the peer port`)).toHaveLength(count - 1);
    expect(logged("cannot reach this node, which leads: open")).toHaveLength(count - 1);
    const sent = follower.core.messaging.sendToLeader("hello", { timeoutMs: LEASE_MS });
    expect(story.outcome(sent).error?.message).toContain(cause);
    expect(doctor(leader)).toEqual([
      expect.stringMatching(
        /^leader: \S+ leads, but 10.0.0.2:8080.* cannot reach it: .*--peer-addr/,
      ),
    ]);
    expect(await gaugeOf(follower, "hedgerow_leader_unreachable")).toBe("1");

    story.cluster.network.healAll();
    story.settledLeader();
    story.pass(LEASE_MS);
    expect([problemOf(follower), doctor(leader)]).toEqual(["", []]);
    expect(await gaugeOf(follower, "hedgerow_leader_unreachable")).toBe("0");
  },
);

test("a follower that reaches only the database writes with noAppend from its start on, and runs a schedule", () => {
  const [, follower] = startIsolated(2);
  story.until("the follower runs", 10_000, () => follower.core.running);
  story.value(follower.core.log.put("key", "value", { noAppend: true }));
  story.declare({}, [follower]);
  story.untilCalls(1, MINUTE_MS + 5_000);
});

test("followers that have never met, and reach each other but not the leader, make it yield", () => {
  story = new ScheduleStory({ nodes: 1 });
  const former = story.settledLeader();
  const others = [story.cluster.add("10.0.0.2:8080"), story.cluster.add("10.0.0.3:8080")];
  story.cluster.partition([former], false);
  story.untilAnotherLeads(former, 6 * LEASE_MS);
  story.pass(10 * LEASE_MS);
  expect(story.observer.tokens.length).toBe(2);
  expect(others.map(problemOf)).toEqual(["", ""]);
});

test.each([false, true])(
  "a node with the leader's address names the address and the flag, as do the leader and doctor (PostgreSQL: %p)",
  async (postgres) => {
    story = new ScheduleStory({ nodes: 1, postgres });
    const leader = story.settledLeader();
    const second = story.cluster.add(leader.address);
    const cause = `two nodes have the address ${leader.address}, and one of them leads: give each node its own --peer-addr`;
    story.pass(2 * LEASE_MS);
    expect(problemOf(second)).toStartWith(cause);
    story.pass(10 * LEASE_MS);
    expect(logged(cause)).toHaveLength(2);
    expect(problemOf(second)).toStartWith(cause);
    expect(doctor(leader)).toEqual([expect.stringContaining(`address: ${cause}`)]);
    expect(await gaugeOf(second, "hedgerow_address_shared")).toBe("1");
    expect(story.observer.tokens.length).toBe(1);

    story.cluster.crash(second);
    story.pass(LEASE_MS);
    expect(doctor(leader)).toEqual([]);
  },
);

test("a leader that restarts at its address reports no shared address", () => {
  story = new ScheduleStory({ nodes: 1, postgres: true });
  const leader = story.settledLeader();
  story.cluster.crash(leader);
  story.cluster.restart(leader);
  story.settledLeader();
  story.pass(3 * LEASE_MS);
  expect(story.messages).toEqual([]);
});

test("two followers with one address name it in their logs", () => {
  story = new ScheduleStory({ nodes: 2 });
  const { address } = story.follower();
  story.cluster.add(address);
  const cause = `another node keeps announcing this node's address ${address}: give each node its own --peer-addr`;
  story.until("a node logs the cause", MINUTE_MS, () => logged(cause).length > 0);
});

test.each([0, 0.2, 0.4, 0.6, 0.8])(
  "on PostgreSQL, a leader that crashes at %d of a lease is not taken for one that is cut off",
  (share) => {
    story = new ScheduleStory({ postgres: true });
    const leader = story.settledLeader();
    story.pass((3 + share) * LEASE_MS);
    story.cluster.crash(leader);
    story.untilAnotherLeads(leader, 3 * LEASE_MS);
    expect(logged("renews its lease")).toEqual([]);
  },
);
