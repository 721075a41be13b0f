import { Holders } from "../world/holders.ts";
import { type ScaleStory, SHARDS } from "./scale-story.ts";

const SAMPLE_MS = 25;

/** Samples the holders of all shards. Finds two holders of one shard, and measures how long shards have none. */
export class ShardSampler {
  readonly #holders: Holders;
  readonly #known = new WeakSet<object>();
  /** The last time at which each shard had a holder. */
  readonly #heldAt: number[];
  #longestVacancyMs = 0;

  constructor(private readonly story: ScaleStory) {
    this.#holders = new Holders(story.cluster.scheduler);
    this.#heldAt = Array.from({ length: SHARDS }, () => story.now);
    this.#sample();
  }

  get violations(): string[] {
    return this.#holders.violations;
  }

  /** Returns the longest time that a shard was without a holder since the last call, in milliseconds. */
  takeLongestVacancyMs(): number {
    const ms = this.#longestVacancyMs;
    this.#longestVacancyMs = 0;
    return ms;
  }

  #sample(): void {
    const { now, running, cluster } = this.story;
    for (const { address, machine, core } of running) {
      const { shardHolder } = core.owners;
      for (const gained of shardHolder.claims()) {
        const { shard } = gained;
        this.#heldAt[shard] = now;
        if (this.#known.has(gained)) continue;
        this.#known.add(gained);
        const claim = {
          get held() {
            return shardHolder.claim(shard) === gained;
          },
        };
        this.#holders.add(`shard ${shard}`, { address, machine, claim, limit: 1 });
      }
    }
    this.#longestVacancyMs = Math.max(this.#longestVacancyMs, now - Math.min(...this.#heldAt));
    cluster.scheduler.after(SAMPLE_MS, () => this.#sample());
  }
}
