import type { Clock } from "../../runtime/runtime.ts";
import type { PrefixWorkers } from "./prefix-workers.ts";
import type { WorkerDirectory } from "./worker-directory.ts";

/** The limit of a prefix whose first worker has just come. */
const FIRST_LIMIT = 8;
/** Milliseconds in which the limit doubles. It passes every other limit after about two seconds. */
const DOUBLING_MS = 250;

/**
 * Lets a prefix's backlog reach its workers gradually, by the age of the oldest one. A service in a crash loop dies at its
 * first steps, and each of its starts would otherwise cost the nodes thousands of reads and commits for nothing.
 */
export class SlowStart {
  /** When each listed worker was first seen, by its id. */
  #seenAt = new Map<number, number>();
  /** When the oldest worker of a prefix was first seen; Infinity without workers. */
  readonly #servedSince = new WeakMap<PrefixWorkers, number>();

  constructor(
    private readonly clock: Clock,
    private readonly directory: WorkerDirectory,
  ) {
    directory.observe(() => this.#update());
  }

  /** Maximum attempts that may run now, and maximum waiting messages that may go to their owners at a time. */
  limitOf(prefix: string): number {
    const workers = this.directory.workersOf(prefix);
    const since = this.#servedSince.getOrInsertComputed(workers, this.#oldestOf);
    const ageMs = Math.max(0, this.clock.now() - since);
    return Math.floor(FIRST_LIMIT * 2 ** (ageMs / DOUBLING_MS));
  }

  readonly #oldestOf = ({ groups }: PrefixWorkers): number =>
    groups
      .flatMap(({ ids }) => ids)
      .reduce((oldest, id) => Math.min(oldest, this.#seenAt.get(id) ?? this.clock.now()), Infinity);

  #update(): void {
    const now = this.clock.now();
    const ids = this.directory.groups.flatMap((group) => group.ids);
    this.#seenAt = new Map(ids.map((id) => [id, this.#seenAt.get(id) ?? now]));
  }
}
