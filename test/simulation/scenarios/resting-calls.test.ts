// An owner retries only three calls of those that wait for the same method. The others depend on these probes.
import { expect, test } from "bun:test";
import { Rejected } from "../../../src/errors.ts";
import type { KeyStateRunner } from "../../../src/portable/actors/run-step.ts";
import { UNKNOWN_METHOD } from "../../../src/portable/values/actor-arguments.ts";
import { stepRunnerOf } from "../../kit/step-runner.ts";
import { WorkerStory } from "../workers/worker-story.ts";
import type { SimulatedNode } from "../world/cluster.ts";
import { PREFIX } from "./step-story.ts";

/** One node whose worker lacks the method of all calls until `hasMethod` is set. */
class RestingStory extends WorkerStory {
  hasMethod = false;

  constructor() {
    super({ nodes: 1, hasInbox: true });
    this.addWorker(this.#steps());
  }

  /** Queues a call for each key, and passes time until it rests. The first three become the probes. */
  queueEach(keys: readonly string[]): string[] {
    return keys.map((key) => {
      const row = this.cluster.inbox.queue(key, "{}");
      this.until(`the call of ${key} rests`, 1_000, () => row.dueAt === "rests");
      return row.id;
    });
  }

  /** Returns the milliseconds until all calls have run. */
  addMethod(): number {
    this.hasMethod = true;
    return this.until("all calls have run", 60_000, () => this.cluster.inbox.waiting.length === 0);
  }

  #steps(): KeyStateRunner {
    const onMessage = () => {
      if (!this.hasMethod) throw new Rejected(UNKNOWN_METHOD, "no such method");
    };
    return stepRunnerOf({ keyStates: { [PREFIX]: { initial: {}, onMessage } } });
  }
}

test("if the keys of all probes move to another node, the other calls still run 2 s after their method has come", () => {
  const other = new RestingStory();
  const newOwner = other.cluster.add("10.0.0.2:8080");
  other.pass(3_000);
  const moving = other.keysOf(newOwner, 3);
  const staying = other.keysOf(other.cluster.nodes[0] as SimulatedNode, 5);

  const story = new RestingStory();
  story.queueEach([...moving, ...staying]);
  story.cluster.add("10.0.0.2:8080");
  story.pass(3_000);
  expect(moving.map((key) => story.ownerOf(key).address)).toEqual(
    moving.map(() => newOwner.address),
  );
  expect(story.addMethod()).toBeLessThan(2_500);
});

test("if an operator discards all probes, other calls take their place", () => {
  const story = new RestingStory();
  const ids = story.queueEach(story.keysOf(story.cluster.nodes[0] as SimulatedNode, 8));
  for (const id of ids.slice(0, 3)) story.cluster.inbox.discard(id);
  story.pass(8_000);
  expect(story.addMethod()).toBeLessThan(2_500);
});
