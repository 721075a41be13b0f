import type { OwnedKey } from "../../../src/api/owners.ts";
import { HedgerowError } from "../../../src/errors.ts";
import type { NodeConfig } from "../../../src/node/config.ts";
import { sleep } from "../../../src/runtime/operation.ts";
import type { StoredEntry } from "../../../src/store/ports.ts";
import type { SimulatedCluster, SimulatedNode } from "./cluster.ts";
import type { Machine } from "./machine.ts";
import type { Prng } from "./prng.ts";
import type { Tempo } from "./tempo.ts";

export const DOCUMENTS = ["document 1", "document 2", "document 3"] as const;

/**
 * Senders on all nodes update documents through their owners, and many give up while a handler runs. A handler reads
 * its document, waits, and writes a version with its fence. The version's value is the id of the version that it read.
 */
export class OwnerWorkload {
  readonly #violations: string[] = [];
  /** Ids of the versions that a sender got as its reply. */
  readonly acknowledged = new Set<string>();
  /** Number of senders that gave up. */
  gaveUp = 0;
  /** Ids of the versions whose handlers saw their puts succeed. */
  readonly #written = new Set<string>();
  /** Keys with a running handler, by process. */
  readonly #running = new WeakMap<Machine, Set<string>>();
  #versions = 0;
  #stopped = false;

  /** `cluster` is first called after the nodes were configured. */
  constructor(private readonly cluster: () => SimulatedCluster) {}

  readonly configure = (address: string): Partial<NodeConfig> => ({
    sharding: { shards: 7, placement: "rendezvous" },
    onKey: (data, owned) => {
      const node = this.cluster().nodes.find((each) => each.address === address) as SimulatedNode;
      return this.#update(node, owned, Number(new TextDecoder().decode(data)));
    },
  });

  start(untilMs: number, senders: number, tempo: Tempo): void {
    const cluster = this.cluster();
    const { scheduler } = cluster;
    const prng = cluster.prng.fork();
    const next = () => {
      if (this.#stopped || scheduler.now >= untilMs) return;
      void this.#sendRandom(prng.pick(cluster.nodes), prng);
      scheduler.after(tempo.pause(prng.between(50, 800)), next);
    };
    for (let i = 0; i < senders; i++) scheduler.after(prng.between(0, 500), next);
    this.#restartFailedNodes();
  }

  /** Starts no more random messages, and sends one from each node to each document, which must succeed. */
  finish(): void {
    this.#stopped = true;
    for (const { core } of this.cluster().nodes) {
      for (const key of DOCUMENTS) {
        core.owners.messages.send(key, "0").catch((error: unknown) => {
          this.#violations.push(`${key} after recovery: ${HedgerowError.from(error).message}`);
        });
      }
    }
  }

  /** Returns all violations. `stored` has the versions of each document, newest first. */
  check(stored: ReadonlyMap<string, readonly StoredEntry[]>): string[] {
    const all = DOCUMENTS.map((key) => stored.get(key) ?? []);
    const ids = new Set(all.flat().map(({ id }) => id));
    const missing = [...this.acknowledged.difference(ids)].map((id) => `update ${id} is missing`);
    return [...this.#violations, ...missing, ...all.flatMap((each) => this.#overwritten(each))];
  }

  /** A put of unknown outcome may arrive after its handler has ended. Only `ifVersion` prevents that. */
  #overwritten(versions: readonly StoredEntry[]): string[] {
    return versions.flatMap(({ id, value: read }, index) => {
      const before = versions[index + 1]?.id ?? "";
      const isLost = read !== before && this.acknowledged.has(before) && this.#written.has(id);
      return isLost ? [`acknowledged update ${before} is overwritten by ${id}`] : [];
    });
  }

  /** A node with shards ends if the store does not answer at its start. Restarts such nodes, as Kubernetes does. */
  #restartFailedNodes(): void {
    if (this.#stopped) return;
    const cluster = this.cluster();
    for (const node of cluster.nodes) {
      const hasFailed = HedgerowError.is(node.startError, "timeout", "unavailable");
      if (hasFailed && !node.machine.alive) cluster.restart(node);
    }
    cluster.scheduler.after(500, () => this.#restartFailedNodes());
  }

  async #sendRandom({ core, machine }: SimulatedNode, prng: Prng): Promise<void> {
    if (!machine.alive || machine.paused) return;
    const workMs = prng.chance(0.3) ? prng.between(300, 900) : prng.between(0, 30);
    const timeoutMs = prng.chance(0.3) ? prng.between(20, 300) : 4_000;
    const sender = new AbortController();
    if (prng.chance(0.2)) machine.schedule(prng.between(0, 300), () => sender.abort());
    try {
      const call = { timeoutMs, signal: sender.signal };
      const reply = await core.owners.messages.send(prng.pick(DOCUMENTS), `${workMs}`, call);
      this.acknowledged.add(new TextDecoder().decode(reply));
    } catch (error) {
      const { code, message } = HedgerowError.from(error);
      if (code === "timeout" || code === "canceled") this.gaveUp++;
      if (code === "internal") this.#violations.push(`internal error: ${message}`);
    }
  }

  async #update({ core, machine, address }: SimulatedNode, owned: OwnedKey, workMs: number) {
    const { key } = owned;
    const running = this.#running.get(machine) ?? new Set();
    this.#running.set(machine, running);
    if (running.has(key)) this.#violations.push(`two handlers of ${key} at once on ${address}`);
    running.add(key);
    // The last messages must succeed, even behind a commit from the time of the faults.
    const call = this.#stopped ? {} : { timeoutMs: 1_000 };
    try {
      const [read] = await core.log.get(key, call);
      await sleep(machine, workMs);
      const id = `update-${++this.#versions}`;
      await core.log.put(key, read?.id ?? "", { ...call, id, fence: owned });
      this.#written.add(id);
      return id;
    } finally {
      running.delete(key);
    }
  }
}
