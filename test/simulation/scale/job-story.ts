import { expect } from "bun:test";
import { sleep } from "../../../src/runtime/operation.ts";
import { defineSchedule } from "../../../src/schedules/schedule-definition.ts";
import type { Store } from "../../../src/store/ports.ts";
import type { SimulatedNode } from "../world/cluster.ts";
import { ScaleStory } from "./scale-story.ts";

/** The wall clocks start at 22:13:20, so the job is due once, 40 s later. */
const CRON = "14 22 * * *";
const DUE_AT_MS = 40_000;
const OPTIONS = { timeZone: "UTC" };

export type Kind = "library" | "client";

/** A cluster in which each pod declares the job: in its node's program, or as a client of its node. */
export class JobStory extends ScaleStory {
  /** The pod of each attempt. */
  readonly attempts: SimulatedNode[] = [];
  /** Pods whose clients have crashed. */
  readonly crashedClients = new Set<SimulatedNode>();
  readonly #counts: { lockReads: number };

  constructor(nodes: number, kind: Kind, jobMs: number) {
    const counts = { lockReads: 0 };
    const store = (real: Store): Store => {
      const read = real.lock.read.bind(real.lock);
      real.lock.read = (name, call) => {
        if (name.includes("schedule/")) counts.lockReads++;
        return read(name, call);
      };
      return real;
    };
    super({ nodes, watches: 0, subscribes: false, store });
    this.#counts = counts;
    for (const node of this.running) {
      const job = ({ signal }: { signal: AbortSignal }) => {
        this.attempts.push(node);
        return jobMs === 0 ? undefined : sleep(node.machine, jobMs, signal);
      };
      if (kind === "client") void this.#runClient(node, jobMs);
      else node.core.schedules.add("job", CRON, job, OPTIONS);
    }
    this.pass(DUE_AT_MS - 1_000 - this.now);
  }

  /** Reads of the job's lock, without those of the leader's. */
  get lockReads(): number {
    return this.#counts.lockReads;
  }

  /** Passes time until the job has run for a while. Returns its pod. */
  untilRunning(): SimulatedNode {
    this.pass(6_000);
    expect(this.attempts).toHaveLength(1);
    return this.attempts[0] as SimulatedNode;
  }

  untilTakeover(withinMs: number): void {
    this.poll("the second attempt", withinMs, () => this.attempts.length === 2);
  }

  /** Calls as the clients of all languages and releases do. */
  async #runClient(node: SimulatedNode, jobMs: number): Promise<void> {
    const { clients } = node.core.schedules;
    const definition = defineSchedule("job", CRON, OPTIONS);
    for (let isDeclared = false; ;) {
      const request = { definition, worker: "client", isDeclared, waitMs: 20_000 };
      const { leased, ...response } = await clients.acquire(request, {});
      isDeclared ||= response.isDeclared;
      if (leased === null) continue;
      this.attempts.push(node);
      for (let ranMs = 0; ranMs < jobMs; ranMs += 1_000) {
        await sleep(node.machine, 1_000);
        if (this.crashedClients.has(node)) return;
        await clients.renew("job", leased.token, {});
      }
      await clients.finish("job", leased.token, { outcome: "ok" }, {});
    }
  }
}
