// Faults in the middle of a stream between two clients.
import { describe, expect, test } from "bun:test";
import { until } from "../kit/wait.ts";
import type { Node } from "../process/processes.ts";
import { BulkDriver } from "./bulk-trial/bulk-driver.ts";
import { PAIRS } from "./bulk-trial/drivers.ts";
import {
  beginEndlessStream,
  startAttachNodes,
  startBalancer,
  startHandler,
  startLeadingHandler,
  TIMEOUT_MS,
} from "./bulk-trial/scene.ts";

interface Stream {
  readonly sender: BulkDriver;
  readonly handler: BulkDriver;
  readonly senderNode: Node;
  readonly leader: Node;
}

interface Fault {
  readonly name: string;
  readonly inject: (stream: Stream) => unknown;
  /** The sender's error; null: the sender is killed. */
  readonly senderCode: string | null;
  readonly killsHandler?: true;
}

const FAULTS: Fault[] = [
  { name: "a killed sender", inject: ({ sender }) => sender.kill(), senderCode: null },
  {
    name: "a killed handler",
    inject: ({ handler }) => handler.kill(),
    senderCode: "outcome_unknown",
    killsHandler: true,
  },
  {
    name: "a killed node of the sender",
    inject: ({ senderNode }) => senderNode.signal("SIGKILL"),
    senderCode: "outcome_unknown",
  },
  {
    name: "a killed leader",
    inject: ({ leader }) => leader.signal("SIGKILL"),
    senderCode: "outcome_unknown",
  },
  {
    name: "a step-down",
    inject: async ({ leader }) => {
      const answer = await until("the leader has heard of another node's process", async () => {
        const answer = await leader.call("StepDown", {});
        return answer.ok || !answer.message.startsWith("no other member has a process")
          ? answer
          : null;
      });
      expect(answer).toMatchObject({ ok: true });
    },
    senderCode: "not_leader",
  },
];

describe.each(PAIRS)("from %s to %s", (senderLanguage, handlerLanguage) => {
  test.each(FAULTS)(
    "$name ends each remaining side with an error",
    async ({ name, inject, senderCode, killsHandler }) => {
      const cluster = await startAttachNodes("10s");
      const { handler, leader, followers } = await startLeadingHandler(handlerLanguage, cluster);
      // The stream must not move to these.
      const successors = await Promise.all(followers.map((node) => startHandler("Go", node)));
      const balancer = await startBalancer(followers);
      const sender = await BulkDriver.start(senderLanguage, balancer.url);
      await beginEndlessStream(sender, handler);
      const opener = balancer.targetsOf("OpenStream").at(-1);
      const senderNode = followers.find(({ place }) => place.http === opener) as Node;
      expect([sender.has("returned"), handler.has("handled")]).toEqual([false, false]);

      const since = performance.now();
      const errorOf = async (role: string, driver: BulkDriver, event: string) => {
        const { code } = await driver.next(event);
        const ms = Math.round(performance.now() - since);
        console.log(`${name}: the ${role} in ${driver.language} has ${code} after ${ms} ms`);
        return code;
      };
      const [senderError, handlerError] = await Promise.all([
        senderCode === null ? null : errorOf("sender", sender, "returned"),
        killsHandler ? null : errorOf("handler", handler, "handled"),
        inject({ sender, handler, senderNode, leader }),
      ]);
      expect(senderError).toBe(senderCode);
      if (!killsHandler) expect(handlerError).toBeString();
      expect(successors.filter((each) => each.has("began"))).toEqual([]);
    },
    TIMEOUT_MS,
  );
});
