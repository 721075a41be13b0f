import type { ProcessStateHandlers } from "../../attach/state-handlers.ts";
import { PrefixWorkers } from "./prefix-workers.ts";
import type { WorkerGroup } from "./worker-group.ts";

/** The groups of all lists, by prefix. A change touches only the prefixes of the groups that have changed. */
export class WorkerIndex {
  readonly #groups = new Set<WorkerGroup>();
  /** No set is empty. */
  readonly #groupsByPrefix = new Map<string, Set<WorkerGroup>>();
  /** Handlers whose last worker has just left the lists, by their signature. */
  readonly #leaving = new Map<string, { handlers: ProcessStateHandlers; until: number }>();
  /** Computed at first use after a change. */
  readonly #workersByPrefix = new Map<string, PrefixWorkers>();
  #allGroups: readonly WorkerGroup[] | null = null;
  #prefixes: readonly string[] | null = null;
  #count = 0;

  get groups(): readonly WorkerGroup[] {
    this.#allGroups ??= [...this.#groups];
    return this.#allGroups;
  }

  /** The number of all workers. */
  get count(): number {
    return this.#count;
  }

  get prefixes(): readonly string[] {
    this.#prefixes ??= [...this.#groupsByPrefix.keys()];
    return this.#prefixes;
  }

  workersOf(prefix: string): PrefixWorkers {
    let workers = this.#workersByPrefix.get(prefix);
    if (workers === undefined) {
      const leaving = Array.from(this.#leaving.values(), ({ handlers }) => handlers);
      workers = new PrefixWorkers(
        prefix,
        [...(this.#groupsByPrefix.get(prefix) ?? [])],
        leaving.filter((each) => each.has(prefix)),
      );
      this.#workersByPrefix.set(prefix, workers);
    }
    return workers;
  }

  /** Replaces one node's groups. Handlers without a worker still count until the time `leavingUntil`. */
  replace(before: Iterable<WorkerGroup>, after: Iterable<WorkerGroup>, leavingUntil: number): void {
    const [earlier, later] = [new Set(before), new Set(after)];
    for (const group of earlier.difference(later)) {
      this.#remove(group);
      this.#leaving.set(group.signature, { handlers: group.handlers, until: leavingUntil });
    }
    for (const group of later.difference(earlier)) this.#add(group);
    for (const { signature } of this.#groups) this.#leaving.delete(signature);
    this.#allGroups = null;
    this.#prefixes = null;
  }

  /** Forgets the leaving handlers whose time is over. Returns whether there were any. */
  expire(now: number): boolean {
    const { size } = this.#leaving;
    for (const [signature, { handlers, until }] of this.#leaving) {
      if (now < until) continue;
      this.#leaving.delete(signature);
      for (const prefix of handlers.prefixes) this.#workersByPrefix.delete(prefix);
    }
    return this.#leaving.size < size;
  }

  #add(group: WorkerGroup): void {
    this.#groups.add(group);
    this.#count += group.ids.length;
    for (const prefix of group.handlers.prefixes) {
      this.#groupsByPrefix.getOrInsertComputed(prefix, () => new Set()).add(group);
      this.#workersByPrefix.delete(prefix);
    }
  }

  #remove(group: WorkerGroup): void {
    this.#groups.delete(group);
    this.#count -= group.ids.length;
    for (const prefix of group.handlers.prefixes) {
      const groups = this.#groupsByPrefix.get(prefix);
      groups?.delete(group);
      if (groups?.size === 0) this.#groupsByPrefix.delete(prefix);
      this.#workersByPrefix.delete(prefix);
    }
  }
}
