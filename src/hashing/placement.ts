import type { Seat } from "./node.ts";

/** The lookup structure of one algorithm for one set of seats. Immutable. */
export interface Placement {
  /** Sorted by key. */
  readonly seats: readonly Seat[];
  /** The same algorithm for these seats, which must be sorted by key. Throws `too_large`. */
  over(seats: readonly Seat[]): Placement;
  /** Slot of the owner of a hashed key; -1 without seats. */
  owner(high: number, low: number): number;
  /** Adds the owners' slots to `picked`, in order of preference, until it is full. There must be enough seats. */
  pick(high: number, low: number, picked: Picked): void;
}

export function isSame(before: readonly Seat[], now: readonly Seat[]): boolean {
  return before.length === now.length && before.every((seat, index) => seat === now[index]);
}

/** By slot: the index of its seat. */
export function ranksOf(seats: readonly Seat[]): Int32Array {
  const ranks = new Int32Array(seats.reduce((most, { slot }) => Math.max(most, slot + 1), 0));
  seats.forEach(({ slot }, index) => {
    ranks[slot] = index;
  });
  return ranks;
}

/** Collects the slots of distinct nodes. It is reused, which saves an array in each lookup. */
export class Picked {
  readonly slots: Int32Array;
  size = 0;
  wanted = 0;
  #round = 0;
  /** By slot: the round in which it was last added. */
  readonly #added: Float64Array;

  constructor(slots: number) {
    this.slots = new Int32Array(slots);
    this.#added = new Float64Array(slots);
  }

  begin(wanted: number): void {
    this.size = 0;
    this.wanted = wanted;
    this.#round++;
  }

  get isFull(): boolean {
    return this.size >= this.wanted;
  }

  /** Adds a slot, unless it was already added in this round. */
  add(slot: number): void {
    if (this.#added[slot] === this.#round) return;
    this.#added[slot] = this.#round;
    this.slots[this.size++] = slot;
  }
}
