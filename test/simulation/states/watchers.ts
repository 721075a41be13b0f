import { HedgerowError } from "../../../src/errors.ts";
import { sleep } from "../../../src/runtime/operation.ts";
import { isUp, type SimulatedCluster, type SimulatedNode } from "../world/cluster.ts";
import type { Machine } from "../world/machine.ts";
import type { Prng } from "../world/prng.ts";
import { KEYS } from "./handlers.ts";
import type { StateTable } from "./state-table.ts";

const RESUME_EVERY_MS = 1_000;
/** The errors of a watch that faults explain. Trimming ends none. */
const EXPECTED_CODES: readonly string[] = ["unavailable", "timeout", "stopped"];

interface Watcher {
  readonly key: string;
  /** The last version that it has got; "" before the first. */
  lastId: string;
  /** The machine on which its watch runs; null if none runs. */
  machine: Machine | null;
  /** The moment before which it takes no further version. */
  sleepsUntil: number;
}

/** One viewer for each key. When its watch ends, it resumes at any node. It must get each version that still exists. */
export class StateWatchers {
  readonly violations: string[] = [];
  /** Versions that the watchers have got, and trimmed versions that they have skipped. */
  readonly counts = { seen: 0, skipped: 0 };
  readonly #watchers = KEYS.map((key): Watcher => ({
    key,
    lastId: "",
    machine: null,
    sleepsUntil: 0,
  }));
  readonly #prng: Prng;

  constructor(
    private readonly cluster: SimulatedCluster,
    private readonly table: StateTable,
  ) {
    this.#prng = cluster.prng.fork();
    this.#resumeAll();
  }

  /** Makes the viewers of the first two keys fall behind until a moment. */
  delaySome(untilMs: number): void {
    for (const watcher of this.#watchers.slice(0, 2)) watcher.sleepsUntil = untilMs;
  }

  /** Names the watchers that lack the newest version. */
  behind(): string[] {
    return this.#watchers
      .filter(({ key, lastId }) => lastId !== (this.table.versionsOf(key).at(-1)?.id ?? ""))
      .map(({ key, lastId }) => `43 not watched: ${key}: its watcher has nothing after ${lastId}`);
  }

  #resumeAll(): void {
    const { nodes, scheduler } = this.cluster;
    for (const watcher of this.#watchers.filter(({ machine }) => machine?.alive !== true)) {
      const node = this.#prng.pick(nodes);
      if (isUp(node) && node.core.running) void this.#watch(watcher, node);
    }
    scheduler.after(RESUME_EVERY_MS, () => this.#resumeAll());
  }

  async #watch(watcher: Watcher, { core, machine }: SimulatedNode): Promise<void> {
    const { scheduler } = this.cluster;
    watcher.machine = machine;
    try {
      for await (const { id } of core.log.watch(watcher.key, { fromId: watcher.lastId })) {
        this.#receive(watcher, id);
        const sleepsMs = watcher.sleepsUntil - scheduler.now;
        if (sleepsMs > 0) await sleep(machine, sleepsMs);
      }
    } catch (error) {
      const { code, message } = HedgerowError.from(error);
      if (!EXPECTED_CODES.includes(code))
        this.violations.push(`43 watch ended: ${watcher.key}: ${code}: ${message}`);
    }
    watcher.machine = null;
  }

  #receive(watcher: Watcher, id: string): void {
    const { key, lastId } = watcher;
    const versions = this.table.versionsOf(key);
    const next = versions.findIndex((version) => version.id === lastId) + 1;
    const index = versions.findIndex((version) => version.id === id);
    const skipped = versions.slice(next, index);
    if (index < next) this.violations.push(`43 watched twice: ${key}: ${id} follows ${lastId}`);
    if (skipped.some(({ trimmedAt }) => trimmedAt === Infinity))
      this.violations.push(`43 not watched: ${key}: a version between ${lastId} and ${id}`);
    watcher.lastId = id;
    this.counts.seen++;
    this.counts.skipped += skipped.length;
  }
}
