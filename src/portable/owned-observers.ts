import type { KeySet, OwnedObserver } from "../api/owners.ts";
import type { Logger } from "../observe/logger.ts";
import { thrownFields } from "../observe/thrown-fields.ts";

type Shards = readonly { readonly shard: number }[];

/** The observers of `observeOwned`. An observer that throws is logged, and stays registered. */
export class OwnedObservers {
  readonly #observers = new Set<OwnedObserver>();

  constructor(
    private readonly logger: Logger,
    private readonly shardOf: (key: string) => number,
  ) {}

  /** Adds an observer. The returned function removes it. */
  observe(observer: OwnedObserver): () => void {
    this.#observers.add(observer);
    return () => void this.#observers.delete(observer);
  }

  notify(gained: Shards, lost: Shards): void {
    const change = { gained: this.#keySet(gained), lost: this.#keySet(lost) };
    for (const observer of this.#observers) {
      void (async () => observer(change))().catch((error: unknown) => {
        this.logger.error("callback failed", { name: "observeOwned", ...thrownFields(error) });
      });
    }
  }

  #keySet(changed: Shards): KeySet {
    const shards = new Set(changed.map(({ shard }) => shard));
    return { has: (key) => shards.has(this.shardOf(key)) };
  }
}
