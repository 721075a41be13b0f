// Nodes that know that they are slow. The simulated transports have no `LagMeter`, so these tests set its result.
import { afterEach, expect, mock, spyOn, test } from "bun:test";
import { FAST_PROFILE } from "../../../src/members/timing.ts";
import type { Address, Peers } from "../../../src/rpc/port.ts";
import { sleep } from "../../../src/runtime/operation.ts";
import { ScheduleStory } from "../scenarios/schedule-story.ts";
import { LEASE_MS } from "../scenarios/world.ts";
import { Network } from "../world/network.ts";
import { LEASE_MS as SCALE_LEASE_MS, ScaleStory } from "./scale-story.ts";

afterEach(() => mock.restore());

/** Lets the nodes that start from now on be slow. Their calls then take `delayMs`, which counts towards the timeout. */
function slowness() {
  const state = { graceMs: 0, delayMs: 0, pings: new Map<Address, number>(), maxPings: 0 };
  const { peersOf } = Network.prototype;
  spyOn(Network.prototype, "peersOf").mockImplementation(function (this: Network, self, machine) {
    const peers = peersOf.call(this, self, machine);
    const countPing = (by: number) => {
      state.pings.set(self, (state.pings.get(self) ?? 0) + by);
      state.maxPings = Math.max(state.maxPings, state.pings.get(self) as number);
    };
    const unary: Peers["unary"] = async (to, method, request, options = {}) => {
      const { delayMs } = state;
      if (delayMs === 0) return peers.unary(to, method, request, options);
      const { timeoutMs = 10_000 } = options;
      const pings = Number(method.name === "Ping");
      countPing(pings);
      await sleep(machine, Math.min(delayMs, timeoutMs));
      countPing(-pings);
      const leftMs = Math.max(0, timeoutMs - delayMs);
      return peers.unary(to, method, request, { ...options, timeoutMs: leftMs });
    };
    return { ...peers, unary, lagGraceMs: () => state.graceMs };
  });
  return state;
}

test.each([4, 12])(
  "%d slow nodes keep each other as members, have few pings pending, and still find a crash",
  (nodes) => {
    const state = slowness();
    const story = new ScaleStory({ nodes, watches: 0, subscribes: false });
    Object.assign(state, { graceMs: 3_000, delayMs: 2_000 });
    const costs = story.measure(() => {
      for (const { core } of story.running) core.announceProcess(false); // an update
      for (let second = 0; second < 20; second++) {
        story.pass(1_000);
        for (const { core } of story.running) expect(core.members()).toHaveLength(nodes);
      }
    });
    expect(costs.total("calls", "PingIndirect")).toBe(0);
    // A round of updates, two probes, and a comparison of lists.
    expect(state.maxPings).toBeWithin(FAST_PROFILE.gossipFanout, FAST_PROFILE.gossipFanout + 4);
    story.cluster.crash(story.follower());
    story.untilAgreed(30_000);
    expect(story.wrong).toEqual([]);
  },
);

test("if two slow nodes reach only each other, one of them leads within eight leases", () => {
  slowness().graceMs = 3_000;
  const story = new ScaleStory({ nodes: 3, watches: 0, subscribes: false });
  const { followers } = story;
  story.cluster.partition(followers, false);
  story.poll("a follower leads", 8 * SCALE_LEASE_MS, () =>
    followers.some(({ core }) => core.isLeader),
  );
});

test("a slow node that misses the leader names its own slowness, and blames the network only much later", () => {
  const state = slowness();
  state.graceMs = 1_000;
  const story = new ScheduleStory({ nodes: 1 });
  const logged = (text: string) => story.messages.filter((message) => message.includes(text));
  story.settledLeader();
  story.cluster.partition([story.cluster.add("10.0.0.2:8080")], false);
  story.pass(15 * LEASE_MS);
  expect(logged("this process is slow")).toHaveLength(1);
  expect(logged("open the peer port")).toEqual([]);
  story.pass(20 * LEASE_MS);
  expect(logged("but this node cannot reach it: open the peer port")).toHaveLength(1);
  expect(logged("which leads and is slow: give it more CPU")).toHaveLength(1);
});
