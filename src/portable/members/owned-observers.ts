import type { KeySet, OwnedChange, OwnedObserver } from "../../api/owners.ts";
import type { Logger } from "../../observe/logger.ts";
import { thrownFields } from "../../observe/thrown-fields.ts";

type Shards = readonly { readonly shard: number }[];

/** The observers of `observeOwned`. An observer that throws is logged, and stays registered. */
export class OwnedObservers {
  readonly #observers = new Set<OwnedObserver>();

  constructor(
    private readonly logger: Logger,
    private readonly shardOf: (key: string) => number,
  ) {}

  /**
   * Adds an observer. The returned function removes it. With `held` the observer first gets the shards that this function
   * returns as gained, unless there are none.
   */
  observe(observer: OwnedObserver, held?: () => Shards): () => void {
    let isRemoved = false;
    if (held === undefined) this.#observers.add(observer);
    else {
      // The observer may use the result of this call, so it begins later. Changes until then are part of `held()`.
      void Promise.resolve().then(() => {
        const gained = held();
        if (isRemoved) return;
        this.#observers.add(observer);
        if (gained.length > 0) this.#call(observer, this.#changeOf(gained, []));
      });
    }
    return () => {
      isRemoved = true;
      this.#observers.delete(observer);
    };
  }

  notify(gained: Shards, lost: Shards): void {
    const change = this.#changeOf(gained, lost);
    for (const observer of this.#observers) this.#call(observer, change);
  }

  #call(observer: OwnedObserver, change: OwnedChange): void {
    void (async () => observer(change))().catch((error: unknown) => {
      this.logger.error("callback failed", { name: "observeOwned", ...thrownFields(error) });
    });
  }

  #changeOf(gained: Shards, lost: Shards): OwnedChange {
    return { gained: this.#keySet(gained), lost: this.#keySet(lost) };
  }

  #keySet(changed: Shards): KeySet {
    const shards = new Set(changed.map(({ shard }) => shard));
    return { has: (key) => shards.has(this.shardOf(key)) };
  }
}
