import { type Random, ulid } from "../../../src/runtime/runtime.ts";

/** Random numbers from a seed (mulberry32). Equal seeds give equal numbers. */
export class Prng implements Random {
  #state: number;

  constructor(readonly seed: number) {
    this.#state = mix(seed);
  }

  next(): number {
    this.#state = (this.#state + 0x6d2b79f5) | 0;
    let t = this.#state;
    t = Math.imul(t ^ (t >>> 15), t | 1);
    t ^= t + Math.imul(t ^ (t >>> 7), t | 61);
    return ((t ^ (t >>> 14)) >>> 0) / 4294967296;
  }

  id(): string {
    const sequence = [0, 0, 0, 0].reduce((high) => high * 32 + this.int(32), 0);
    return ulid(0, sequence, () => this.int(32));
  }

  int(below: number): number {
    return Math.floor(this.next() * below);
  }

  between(low: number, high: number): number {
    return low + this.next() * (high - low);
  }

  chance(probability: number): boolean {
    return this.next() < probability;
  }

  pick<T>(items: readonly T[]): T {
    return items[this.int(items.length)] as T;
  }

  /** Returns an independent generator: its use does not change the numbers of this one. */
  fork(): Prng {
    return new Prng(this.int(2 ** 32));
  }
}

function mix(seed: number): number {
  let x = (seed ^ 0x9e3779b9) | 0;
  x = Math.imul(x ^ (x >>> 16), 0x21f0aaad);
  x = Math.imul(x ^ (x >>> 15), 0x735a2d97);
  return x ^ (x >>> 15);
}
