import { RecentMap } from "../../runtime/recent-map.ts";

/** Maximum semaphores to remember, by the maximum rows of each. One with a single permit has two rows. */
const SIZE_CLASSES = [
  { maxRows: 2, semaphores: 10_000 },
  { maxRows: 32, semaphores: 1_000 },
] as const;

/** All rows of small semaphores at this node's last read or change, by key. */
export class RememberedSemaphores<Stored extends { readonly rows: readonly unknown[] }> {
  readonly #classes = SIZE_CLASSES.map(({ maxRows, semaphores }) => ({
    maxRows,
    byKey: new RecentMap<string, Stored>(semaphores),
  }));

  get(key: string): Stored | undefined {
    return this.#classes.find(({ byKey }) => byKey.has(key))?.byKey.get(key);
  }

  /** Forgets a semaphore with too many rows. */
  set(key: string, stored: Stored): void {
    this.delete(key);
    this.#classes.find(({ maxRows }) => stored.rows.length <= maxRows)?.byKey.set(key, stored);
  }

  delete(key: string): void {
    for (const { byKey } of this.#classes) byKey.delete(key);
  }
}
