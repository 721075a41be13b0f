import { afterEach, expect, setDefaultTimeout, test } from "bun:test";
import type { MemberInfo } from "../../../src/api/members.ts";
import { STEPPED_TEST_TIMEOUT_MS } from "../timeout.ts";
import type { SimulatedNode } from "../world/cluster.ts";
import { Story } from "./world.ts";

setDefaultTimeout(STEPPED_TEST_TIMEOUT_MS);

let story: Story;
afterEach(() => expect(story.wrong).toEqual([]));

const stateOf = (at: SimulatedNode, of: SimulatedNode) =>
  at.core.members().find(({ address }) => address === of.address)?.state;

test("halves that know each other only by the lock's row become one cluster again", () => {
  story = new Story({ nodes: 5 });
  story.settledLeader();
  const { nodes, network } = story.cluster;
  story.cluster.partition(nodes.slice(0, 2), false);
  story.until("each half has dropped the other", 20_000, () =>
    nodes.every(({ core }) => core.members().length <= 3),
  );
  network.healAll();
  story.until("all nodes know all", 10_000, () =>
    nodes.every(({ core }) => core.members().length === 5),
  );
});

test("a node can start as a viewer, and a change of its state resolves when others know it", () => {
  story = new Story({ configure: () => ({ state: "viewer" }) });
  const [other, node] = story.leaderFirst();
  const change = (state: "viewer" | "participant" | "terminating") =>
    story.outcome(node.core.changeState(state)).error;
  expect(stateOf(other, node)).toBe("viewer");
  expect(change("terminating")?.message).toMatch(/VIEWER.*TERMINATING/);
  expect(change("participant")).toBeNull();
  expect(stateOf(other, node)).toBe("participant");
  expect(change("viewer")?.code).toBe("invalid_argument");
  expect(change("king" as "viewer")?.code).toBe("invalid_argument");
});

test("a single node changes its state at once, and a stopped node cannot", () => {
  story = new Story({ nodes: 1, configure: () => ({ state: "viewer" }) });
  const { core } = story.settledLeader();
  expect(story.outcome(core.changeState("participant")).error).toBeNull();
  story.value(core.stop());
  expect(story.outcome(core.changeState("terminating")).error?.code).toBe("stopped");
});

test("observers are called when a member terminates, leaves and joins again", () => {
  story = new Story({ nodes: 2 });
  const [leader, follower] = story.leaderFirst();
  const states: string[] = [];
  const counts: number[] = [];
  const stateIn = (members: readonly MemberInfo[]) =>
    members.find(({ address }) => address === follower.address)?.state ?? "gone";
  leader.core.observe((members) => states.push(stateIn(members)));
  leader.core.observe((members) => counts.push(members.length), { participantsOnly: true });
  expect(story.outcome(follower.core.changeState("terminating")).error).toBeNull();
  story.cluster.stop(follower);
  story.until("the follower has left", 5_000, () => states.at(-1) === "gone");
  story.cluster.restart(follower);
  story.until("the follower participates", 5_000, () => states.at(-1) === "participant");
  const changes = states.filter((state, i) => state !== states[i - 1] && state !== "viewer");
  expect(changes).toEqual(["terminating", "gone", "participant"]);
  expect(counts.length).toBe(2);
});

test("observers are called when a member becomes suspect, and when it is trusted again", () => {
  story = new Story();
  const [leader, follower] = story.leaderFirst();
  const suspicions: boolean[] = [];
  leader.core.observe((members) => suspicions.push(members.some(({ suspect }) => suspect)));
  story.cluster.pause(follower);
  story.until("the follower is suspect", 5_000, () => suspicions.at(-1) === true);
  story.cluster.resume(follower);
  story.until("the follower is trusted", 5_000, () => suspicions.at(-1) === false);
  expect(leader.core.members().length).toBe(3);
});

test("a leader restarts and leads again while the others keep calling it: it knows them within seconds", () => {
  story = new Story({ configure: () => ({ onBroadcast: (data) => data }) });
  const [leader, ...followers] = story.leaderFirst();
  const { cluster } = story;
  const call = () => {
    // Responses make probes needless, and the new process has no address to join.
    for (const { core } of followers)
      void Array.fromAsync(core.messaging.broadcast("hello", { timeoutMs: 100 }));
    cluster.scheduler.after(50, call);
  };
  call();
  cluster.scheduler.runUntil(cluster.scheduler.now + 3_000);
  cluster.storeFaults.cutOff = new Set(followers.map(({ address }) => address));
  cluster.crash(leader);
  cluster.restart(leader);
  story.until("the new process leads", 10_000, () => leader.core.isLeader);
  cluster.storeFaults.cutOff = new Set();
  story.until("it knows all members", 5_000, () => leader.core.members().length === 3);
});
