import { computeDigest, digestHigh, digestLow } from "./key.ts";
import type { Seat } from "./node.ts";
import { type Picked, type Placement, ranksOf } from "./placement.ts";
import { pointsOf, TokenList, RingTokens } from "./tokens.ts";

/** Tokens on a circle. The token that `find` returns for a key decides on its owner. */
export class Ring implements Placement {
  constructor(
    /** Creates the tokens for other seats. */
    private readonly tokensFor: (seats: readonly Seat[], before: Ring) => RingTokens,
    /** By default the first token that is not below the key. */
    private readonly find = successor,
    readonly seats: readonly Seat[] = [],
    readonly tokens: RingTokens = RingTokens.none,
  ) {}

  over(seats: readonly Seat[]): Ring {
    return new Ring(this.tokensFor, this.find, seats, this.tokensFor(seats, this));
  }

  owner(high: number, low: number): number {
    return this.tokens.slotAt(this.find(this.tokens, high, low));
  }

  pick(high: number, low: number, picked: Picked): void {
    this.tokens.walk(this.find(this.tokens, high, low), picked);
  }
}

function successor(tokens: RingTokens, high: number, low: number): number {
  return tokens.successor(high, low);
}

/** ckit's ring. A node has `tokensEach` tokens per unit of weight, which are its points from 1 on. */
export function ckitRing(tokensEach: number): Ring {
  return new Ring((seats, before) => pointTokens(before, seats, 1, tokensEach));
}

/**
 * Tokens of ckit's algorithms after a change of the seats: `each` points per unit of weight, from point `from` on. Only
 * creates the tokens of the changed nodes, and merges them.
 */
export function pointTokens(
  before: { readonly seats: readonly Seat[]; readonly tokens: RingTokens },
  seats: readonly Seat[],
  from: number,
  each: number,
): RingTokens {
  const former = new Set(before.seats);
  const present = new Set(seats);
  const come = [...present.difference(former)];
  const added = new TokenList(come.reduce((sum, { weight }) => sum + weight * each, 0));
  for (const { key, weight, slot } of come) {
    const halves = pointsOf(key, from, weight * each);
    for (let at = 0; at < halves.length; at += 2) {
      added.add(halves[at] as number, halves[at + 1] as number, slot);
    }
  }
  return before.tokens.changed(former.difference(present), added, ranksOf(seats));
}

interface RingSizes {
  readonly minRingSize: number;
  readonly maxRingSize: number;
}

/**
 * Envoy's ring hash: entry i of a host is the XXH64 of `{key}_{i}`. The number of entries per host depends on all
 * hosts, so each change creates a new ring. Source: envoy, source/extensions/load_balancing_policies/ring_hash.
 */
export function envoyRing(sizes: RingSizes): Ring {
  return new Ring((seats) => {
    const counts = entryCounts(seats, sizes);
    const added = new TokenList(counts.reduce((sum, count) => sum + count, 0));
    seats.forEach(({ key, slot }, index) => {
      for (let entry = 0; entry < (counts[index] as number); entry++) {
        computeDigest(`${key}_${entry}`);
        added.add(digestHigh(), digestLow(), slot);
      }
    });
    return RingTokens.none.changed([], added, ranksOf(seats));
  });
}

/**
 * Number of entries of each host. Envoy adds up two sums as doubles. With some numbers of hosts their rounding gives
 * a host one entry more or less. So this uses the same operations in the same order.
 */
export function entryCounts(seats: readonly Seat[], sizes: RingSizes): number[] {
  const total = seats.reduce((sum, { weight }) => sum + weight, 0);
  const weights = seats.map(({ weight }) => weight / total);
  const least = weights.reduce((a, b) => Math.min(a, b), 1);
  const scale = Math.min(Math.ceil(least * sizes.minRingSize) / least, sizes.maxRingSize);
  let made = 0;
  let target = 0;
  return weights.map((weight) => {
    target += scale * weight;
    const before = made;
    while (made < target) made++;
    return made - before;
  });
}
