import type { Clock } from "../../runtime/runtime.ts";

/**
 * Maximum bytes of each of the cache's two maps, the young and the old generation: 16,000 small states, or 128 of the
 * largest.
 */
const GENERATION_BYTES = 16 * 1024 * 1024;
/** Estimated bytes of an entry beside its texts. */
const ENTRY_BYTES = 768;
/** Milliseconds after which a generation is replaced. So memory follows the keys that are in use. */
const GENERATION_MS = 10_000;

/**
 * Caches the states and alarms of recently used keys, in two maps called generations. New entries go to the young
 * generation. When that is full or 10 s old, `set` drops the old generation and starts a new young one, so the cache
 * needs no timer.
 */
export class StateCache<Value> {
  #young = new Map<string, Value>();
  #old = new Map<string, Value>();
  #youngBytes = 0;
  #youngSince = Number.NEGATIVE_INFINITY;

  /** `charactersOf` returns the length of a value's texts. `maxBytes` may lower the limit of both generations together. */
  constructor(
    private readonly clock: Clock,
    private readonly charactersOf: (value: Value) => number,
    private readonly maxBytes = (): number => Infinity,
  ) {}

  get(key: string): Value | undefined {
    return this.#young.get(key) ?? this.#old.get(key);
  }

  set(key: string, value: Value): void {
    this.delete(key);
    const now = this.clock.now();
    const isFull = this.#youngBytes >= Math.min(GENERATION_BYTES, this.maxBytes() / 2);
    if (isFull || now - this.#youngSince >= GENERATION_MS) {
      this.#old = this.#young;
      this.#young = new Map();
      this.#youngBytes = 0;
      this.#youngSince = now;
    }
    this.#young.set(key, value);
    this.#youngBytes += this.#bytesOf(key, value);
  }

  delete(key: string): void {
    const young = this.#young.get(key);
    if (young !== undefined) this.#youngBytes -= this.#bytesOf(key, young);
    this.#young.delete(key);
    this.#old.delete(key);
  }

  /** A character takes up to two bytes. */
  #bytesOf(key: string, value: Value): number {
    return ENTRY_BYTES + 2 * (key.length + this.charactersOf(value));
  }
}
