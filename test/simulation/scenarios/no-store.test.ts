// Nodes without a store.
import { expect, setDefaultTimeout, spyOn, test } from "bun:test";
import type { MembersChange } from "../../../src/api/members.ts";
import { FAST_PROFILE } from "../../../src/members/timing.ts";
import type { NodeConfig } from "../../../src/node/config.ts";
import { STEPPED_TEST_TIMEOUT_MS } from "../timeout.ts";
import { Story } from "./world.ts";

setDefaultTimeout(STEPPED_TEST_TIMEOUT_MS);

const addressOf = (number: number) => `10.0.0.${number}:8080`;
const FIRST = addressOf(1);

const knowing = ({ cluster }: Story, count: number) =>
  cluster.nodes.every(({ machine, core }) => !machine.alive || core.members().length === count);

/** Nodes that know each other. */
function storyOf(nodes: number, configure: (address: string) => Partial<NodeConfig> = () => ({})) {
  const story = new Story({
    nodes,
    stored: false,
    configure: (address) => ({ join: [FIRST], ...configure(address) }),
  });
  story.until("all nodes know all", 60_000, () => knowing(story, nodes));
  const [first, second] = story.cluster.nodes;
  if (first === undefined || second === undefined) throw new Error("two nodes are needed");
  return { story, first, second };
}

test("halves that have forgotten each other become one cluster again, with the same owners", () => {
  const { story } = storyOf(6, () => ({ gossip: { ...FAST_PROFILE, tombstoneMs: 10_000 } }));
  const { nodes, network } = story.cluster;
  story.cluster.partition(nodes.slice(0, 3), false);
  story.until("each half has dropped the other", 20_000, () => knowing(story, 3));
  story.pass(60_000); // after the tombstones no node probes a dead one
  const owners = () =>
    nodes.map(({ core }) => ["a", "b", "c", "d"].map((key) => core.sharder.owner(key).name).join());
  expect(new Set(owners()).size).toBe(2);
  network.healAll();
  story.until("all nodes know all", 600_000, () => knowing(story, 6));
  expect(new Set(owners()).size).toBe(1);
});

test("a stopping node leaves the other lists at once, and reports no changes", () => {
  const reported: string[] = [];
  const onMembersChanged = ({ left }: MembersChange) =>
    void reported.push(...left.map(({ address }) => address));
  const { story, first, second } = storyOf(3, (address) =>
    address === FIRST ? { onMembersChanged } : {},
  );
  story.value(first.core.stop());
  expect(second.core.members().length).toBe(2);
  expect(story.outcome(first.core.ready()).error?.code).toBe("stopped");
  story.pass(10_000);
  expect(reported).toEqual([]);
});

test("all steps of a stop run even if the first ones fail", () => {
  const { story, first, second } = storyOf(3);
  spyOn(second.core.spill, "stop").mockRejectedValue(new Error("disk"));
  expect(story.outcome(second.core.stop()).error?.message).toContain("disk");
  expect(first.core.members().length).toBe(2);
  const stopped = story.outcome(second.core.changeState("terminating")).error;
  expect(stopped?.code).toBe("stopped");
});

test("a node that is stopped during its start neither starts nor stays in a list", () => {
  const { story, first, second } = storyOf(2, () => ({ join: [FIRST, addressOf(2)] }));
  const late = addressOf(3);
  story.cluster.network.cut(late, second.address);
  const node = story.cluster.add(late);
  story.until("the node has joined the first one", 1_000, () => node.core.members().length > 1);
  expect(node.core.running).toBe(false);
  story.value(node.core.stop());
  expect(first.core.members().length).toBe(2);
  story.until("the start has ended", 5_000, () => node.startError !== null);
  expect(node.startError?.code).toBe("stopped");
  expect(node.core.running).toBe(false);
});

test("a process with another name at a dead member's address gets each message once, and outlasts the member", () => {
  const names = ["pod-0", "pod-1", "pod-2"];
  const heard: string[] = [];
  const { story, first, second } = storyOf(2, () => {
    const name = names.shift() ?? "none";
    return { name, onBroadcast: () => void heard.push(name) };
  });
  const { core } = first;
  const vacated = spyOn(core.spill, "addressVacated");
  story.cluster.crash(second);
  story.cluster.restart(second);
  story.until("both names are members", 2_000, () => core.members().length === 3);
  expect(vacated.mock.calls).toEqual([[second.address]]);
  const broadcast = () => story.value(Array.fromAsync(core.messaging.broadcast("hello")));
  expect(broadcast()).toHaveLength(2);
  expect(heard.sort()).toEqual(["pod-0", "pod-2"]);
  // Responses of the new process do not prove that the former one lives.
  for (let calls = 0; calls < 100 && core.members().length > 2; calls++) {
    broadcast();
    story.pass(100);
  }
  expect(core.members().map(({ name }) => name)).toEqual(["pod-0", "pod-2"]);
  expect(vacated.mock.calls).toEqual([[second.address]]);
});
