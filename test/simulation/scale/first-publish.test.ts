// What a node's first message costs, which it announces to the members.
import { expect, setDefaultTimeout, test } from "bun:test";
import { TopicService } from "../../../src/gen/hedgerow/v1/topics_pb.ts";
import { publish, TopicStory } from "../scenarios/topic-kit.ts";
import { STEPPED_TEST_TIMEOUT_MS } from "../timeout.ts";
import { ScaleStory } from "./scale-story.ts";

setDefaultTimeout(STEPPED_TEST_TIMEOUT_MS);

test.each([
  { nodes: 4, subscribes: true },
  { nodes: 12, subscribes: true },
  { nodes: 12, subscribes: false },
])("the first message of each node opens no connection: %j", ({ nodes, subscribes }) => {
  const configure = () => ({ sharding: undefined });
  const story = new ScaleStory({ nodes, subscribes, watches: 0, configure });
  const costs = story.measure(() => {
    for (const node of story.running) publish(node, node.address);
    story.pass(100);
  });
  expect(costs.total("connections")).toBe(0);
  expect(costs.total("calls", "AnnounceRing")).toBe(subscribes ? 0 : nodes * (nodes - 1));
  for (const node of story.running)
    expect(story.serviceAt(node).messages).toHaveLength(subscribes ? nodes : 0);
});

test("a node announces to eight members at a time, and to the others at once when it stops", () => {
  const story = new TopicStory({ nodes: 12 });
  const [, publisher] = story.nodes;
  const announced = new Set<string>();
  for (const { address, machine, core } of story.nodes) {
    const neverRespond = () => new Promise<never>(() => void announced.add(address));
    const routes = core.routes.map((route) =>
      route.method === TopicService.method.announceRing
        ? { ...route, handle: neverRespond }
        : route,
    );
    story.cluster.network.listen(address, machine, routes);
  }
  publish(publisher, "first");
  story.pass(100);
  expect(announced.size).toBe(8);
  story.cluster.stop(publisher);
  story.pass(100);
  expect(announced.size).toBe(11);
});
