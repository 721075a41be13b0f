// A step's way from its owner through a home to a worker. The workers run the real client.
import { expect, setDefaultTimeout, test } from "bun:test";
import { STEPPED_TEST_TIMEOUT_MS } from "../timeout.ts";
import { WorkerStory } from "../workers/worker-story.ts";
import type { Game } from "./step-story.ts";

setDefaultTimeout(STEPPED_TEST_TIMEOUT_MS);

test("one worker behind a balancer runs the messages and alarms of all owners", () => {
  const story = new WorkerStory();
  story.addWorker();
  const keys = story.cluster.nodes.map((node) => story.keyOf(node));
  expect(keys.map((key) => story.send(key, "move alarm:500"))).toEqual(["1", "1", "1"]);
  story.pass(1_500);
  for (const key of keys) expect(story.read<Game>(key)).toEqual({ moves: 1, rings: 1 });
  expect(story.wrong).toEqual([]);
});
