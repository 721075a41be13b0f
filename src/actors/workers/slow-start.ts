import type { Clock } from "../../runtime/runtime.ts";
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
  /** When the oldest worker of each prefix was first seen. */
  readonly #servedSince = new Map<string, number>();

  constructor(
    private readonly clock: Clock,
    private readonly directory: WorkerDirectory,
  ) {
    directory.observe(() => this.#update());
  }

  /** Maximum attempts that may run now, and maximum waiting messages that may go to their owners at a time. */
  limitOf(prefix: string): number {
    const now = this.clock.now();
    const ageMs = now - (this.#servedSince.get(prefix) ?? now);
    return Math.floor(FIRST_LIMIT * 2 ** (ageMs / DOUBLING_MS));
  }

  #update(): void {
    const now = this.clock.now();
    const before = this.#seenAt;
    this.#seenAt = new Map();
    this.#servedSince.clear();
    for (const { handlers, ids } of this.directory.groups) {
      let oldest = now;
      for (const id of ids) {
        const seenAt = before.get(id) ?? now;
        this.#seenAt.set(id, seenAt);
        oldest = Math.min(oldest, seenAt);
      }
      for (const prefix of handlers.prefixes)
        this.#servedSince.set(prefix, Math.min(oldest, this.#servedSince.get(prefix) ?? now));
    }
  }
}
