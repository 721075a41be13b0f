import { Operation } from "../../runtime/operation.ts";
import type { Clock } from "../../runtime/runtime.ts";

/** Acquisitions that no caller will accept. Each may still get its lock, and then releases it in the background. */
export class AbandonedLocks {
  /** Pending releases, by lock name. */
  readonly #releases = new Map<string, Set<Promise<void>>>();

  constructor(private readonly clock: Clock) {}

  /** `release` must not reject. */
  add(name: string, release: Promise<void>): void {
    const releases = this.#releases.get(name) ?? new Set();
    this.#releases.set(name, releases.add(release));
    void release.then(() => {
      releases.delete(release);
      if (releases.size === 0) this.#releases.delete(name);
    });
  }

  /** Waits for the releases of one lock, for up to `timeoutMs`. */
  async waitForReleases(name: string, timeoutMs: number): Promise<void> {
    const releases = this.#releases.get(name);
    if (releases === undefined) return;
    using bound = new Operation(this.clock, "release", {}, timeoutMs);
    await bound.race(Promise.all(releases)).catch(() => {}); // the releases continue in the background
  }

  async waitForAllReleases(timeoutMs: number): Promise<void> {
    await Promise.all(this.#releases.keys().map((name) => this.waitForReleases(name, timeoutMs)));
  }
}
