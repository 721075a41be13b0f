import { HedgerowError } from "../../../src/errors.ts";
import type { StoredEntry } from "../../../src/store/ports.ts";
import type { SimulatedCluster, SimulatedNode } from "./cluster.ts";

interface Watcher {
  readonly key: string;
  readonly fromId: string | undefined;
  readonly node: SimulatedNode;
  /** The node's process when the watch began. */
  readonly core: SimulatedNode["core"];
  readonly seen: StoredEntry[];
  /** The code of the watch's error, or "ended" after its signal; null while it runs. */
  outcome: string | null;
}

/** The versions of each key in the database, newest first. */
type History = ReadonlyMap<string, readonly StoredEntry[]>;

/** Valid outcomes: the caller ended the watch, the store was unreachable at its start, or the node stopped. */
const EXPECTED = new Set(["ended", "unavailable", "timeout", "stopped"]);

/** Callers on all nodes that watch keys for a while. Some of them are slow. */
export class WatchWorkload {
  readonly #watchers: Watcher[] = [];
  #stopped = false;

  constructor(private readonly cluster: SimulatedCluster) {}

  /** The number of versions that all watchers received. */
  get seen(): number {
    return this.#watchers.reduce((sum, { seen }) => sum + seen.length, 0);
  }

  start(untilMs: number, watchers: number): void {
    const { scheduler, nodes } = this.cluster;
    const prng = this.cluster.prng.fork();
    for (let i = 0; i < watchers; i++) {
      const next = () => {
        if (this.#stopped || scheduler.now >= untilMs) return;
        const leave = new AbortController();
        const fromId = prng.chance(0.5) ? "" : undefined;
        const slowMs = prng.chance(0.3) ? prng.between(10, 2_000) : 0;
        this.#watch(prng.pick(nodes), `key-${prng.int(4)}`, fromId, slowMs, leave.signal);
        const staysMs = prng.between(1_000, 20_000);
        scheduler.after(staysMs, () => leave.abort());
        scheduler.after(staysMs + prng.between(0, 1_000), next);
      };
      scheduler.after(prng.between(0, 3_000), next);
    }
  }

  /** Starts no more watchers. Existing watchers continue, and slow ones stop pausing. */
  stop(): void {
    this.#stopped = true;
  }

  /** Every node watches all versions of a key until the run ends. */
  watchEverywhere(key: string): void {
    for (const node of this.cluster.nodes) this.watchOn(node, key);
  }

  /** The node's process watches all versions of a key until the run ends. */
  watchOn(node: SimulatedNode, key: string): void {
    this.#watch(node, key, "", 0);
  }

  /** Whether the running watchers have received the newest versions of their keys. */
  isComplete(stored: History): boolean {
    return this.#watchers.every((watcher) => isComplete(watcher, stored));
  }

  /** Checks that watchers of these keys received consecutive versions, and running watchers also the newest version. */
  check(stored: History): string[] {
    return this.#watchers.flatMap((watcher) => {
      if (!stored.has(watcher.key)) return [];
      const problem = problemOf(watcher, stored);
      return problem === null ? [] : [`${watcher.node.address} watches ${watcher.key}: ${problem}`];
    });
  }

  #watch(
    node: SimulatedNode,
    key: string,
    fromId: string | undefined,
    slowMs: number,
    signal?: AbortSignal,
  ): void {
    if (!node.machine.alive || node.machine.paused) return;
    const { machine, core } = node;
    const watcher: Watcher = { key, fromId, node, core, seen: [], outcome: null };
    this.#watchers.push(watcher);
    const pause = () => new Promise<void>((resolve) => machine.schedule(slowMs, resolve));
    const run = async () => {
      for await (const entry of core.log.watch(key, { fromId, signal })) {
        watcher.seen.push(entry);
        if (slowMs > 0 && !this.#stopped) await pause();
      }
    };
    void run()
      .then(
        () => "ended",
        (error: unknown) => HedgerowError.from(error).code,
      )
      .then((outcome) => {
        watcher.outcome = outcome;
      });
  }
}

function isComplete({ seen, fromId, outcome, node, core, key }: Watcher, stored: History): boolean {
  const goesOn = outcome === null && node.core === core && node.machine.alive;
  // Perhaps no caller wrote since a watch without `fromId` began.
  if (!goesOn || (seen.length === 0 && fromId !== "")) return true;
  return seen.at(-1)?.id === stored.get(key)?.[0]?.id;
}

function problemOf(watcher: Watcher, stored: History): string | null {
  const { seen, fromId, outcome, key } = watcher;
  if (outcome !== null && !EXPECTED.has(outcome)) return `it ended with ${outcome}`;
  const ids = (stored.get(key) ?? []).map(({ id }) => id).reverse();
  const [first] = seen;
  const start = first === undefined || fromId === "" ? 0 : ids.indexOf(first.id);
  const given = seen.map(({ id }) => id);
  if (given.join() !== ids.slice(start, start + given.length).join()) {
    return `it saw ${given}, of ${ids}`;
  }
  return isComplete(watcher, stored) ? null : `it saw nothing after ${given.at(-1)}, of ${ids}`;
}
