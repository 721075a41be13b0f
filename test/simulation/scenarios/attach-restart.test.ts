// Rolling restarts of pods. Each pod is a node, and a service that runs the real client for attaching.
import { expect, setDefaultTimeout, test } from "bun:test";
import { AttachedMember } from "../../../src/client/attach/attached-member.ts";
import { HedgerowError } from "../../../src/errors.ts";
import { silentLogger } from "../../../src/observe/logger.ts";
import { sleep } from "../../../src/runtime/operation.ts";
import { NodeLink } from "../attach/node-link.ts";
import { STEPPED_TEST_TIMEOUT_MS } from "../timeout.ts";
import type { SimulatedNode } from "../world/cluster.ts";
import { Machine } from "../world/machine.ts";
import { SHARDING } from "./attach-kit.ts";
import { Story } from "./world.ts";

setDefaultTimeout(STEPPED_TEST_TIMEOUT_MS);

const LEASE_MS = 5_000;
/** Just within the half second that a planned stop gives a handler. */
const MAX_HANDLER_MS = 480;
const KEYS = Array.from({ length: 12 }, (_, i) => `key-${i}`);

interface Pod {
  readonly node: SimulatedNode;
  readonly machine: Machine;
  readonly link: NodeLink;
  readonly member: AttachedMember;
}

class RollingRestart {
  /** Failed messages, and evidence of expired leases. */
  readonly violations = new Set<string>();
  replies = 0;
  readonly #story = new Story({
    nodes: 0,
    leaseMs: LEASE_MS,
    attach: () => true,
    configure: () => ({
      sharding: SHARDING,
      logger: { ...silentLogger, warn: (message) => void this.violations.add(message) },
    }),
  });
  readonly #prng = this.#story.cluster.prng.fork();
  #isOver = false;

  /** Replaces three pods in turn. A node without a service sends to the leader and to the owners of keys. */
  run(end: "close" | "kill"): void {
    const story = this.#story;
    const sender = story.cluster.add("10.0.1.1:8080");
    const pods = [this.#addPod(), this.#addPod(), this.#addPod()];
    story.pass(LEASE_MS);
    const { messaging, owners } = sender.core;
    const load = [
      this.#repeat(sender, "the leader", () => messaging.send("x")),
      ...KEYS.map((key) => this.#repeat(sender, key, () => owners.messages.send(key, "x"))),
    ];
    for (const { node, machine, link, member } of pods) {
      this.#addPod();
      story.pass(1_000);
      if (end === "close") story.value(member.close());
      link.closeConnections();
      machine.kill();
      story.cluster.stop(node);
      story.until("the node has stopped", 4 * LEASE_MS, () => !node.machine.alive);
    }
    story.pass(2 * LEASE_MS);
    this.#isOver = true;
    story.value(Promise.all(load));
    expect(story.wrong).toEqual([]);
  }

  #addPod(): Pod {
    const { cluster } = this.#story;
    const node = cluster.add(`10.0.0.${cluster.nodes.length}:8080`);
    const machine = new Machine(cluster.scheduler);
    const name = `process at ${node.address}`;
    const link = new NodeLink(cluster, node, { name, machine }, this.#prng.fork());
    const handle = async (data: Uint8Array, { signal }: { readonly signal: AbortSignal }) => {
      await sleep(machine, this.#prng.between(0, MAX_HANDLER_MS), signal);
      return data;
    };
    const member = new AttachedMember({
      runtime: { clock: machine, random: this.#prng.fork() },
      logger: silentLogger,
      calls: link,
      handlers: { onSend: handle, onKey: handle },
      process: name,
    });
    this.#story.value(member.start({ timeoutMs: 30_000 }));
    return { node, machine, link, member };
  }

  async #repeat({ machine }: SimulatedNode, to: string, send: () => Promise<unknown>) {
    while (!this.#isOver) {
      const sentAt = this.#story.now;
      await send().then(
        () => this.replies++,
        (error: unknown) =>
          this.violations.add(`a message to ${to} failed: ${HedgerowError.from(error).code}`),
      );
      if (this.#story.now - sentAt > LEASE_MS / 2)
        this.violations.add(`${to} had no holder for half a lease`);
      await sleep(machine, 10);
    }
  }
}

test("a rolling restart that closes each service first lets no lease expire, and fails no message", () => {
  const restart = new RollingRestart();
  restart.run("close");
  expect([...restart.violations]).toEqual([]);
  expect(restart.replies).toBeGreaterThan(100);
});

test("control: if the services are killed instead, leases expire and messages fail", () => {
  const restart = new RollingRestart();
  restart.run("kill");
  for (const violation of [/no holder for half a lease/, /^a message to .* failed/])
    expect([...restart.violations]).toContainEqual(expect.stringMatching(violation));
});
