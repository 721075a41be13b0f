import { computeDigest, digestHigh, digestLow } from "./key.ts";
import { pointTokens, Ring } from "./ring.ts";
import { STRIDE, type RingTokens } from "./tokens.ts";
import { carryOf, isBelow, SIGN } from "./uint64.ts";

const PROBES = 21;

/**
 * ckit's multi-probe hashing (https://arxiv.org/abs/1505.00062): one token per unit of weight, and 21 probes per key.
 * The probe that comes closest to a token decides. Distances do not wrap around the circle.
 */
export function multiprobeRing(): Ring {
  return new Ring((seats, before) => pointTokens(before, seats, 0, 1), closest);
}

// Current lookup: the closest token so far, and the halves of its distance, each `^ SIGN`.
let closestPlace = 0;
let leastHigh = 0;
let leastLow = 0;

/**
 * Index of the token that is closest to a probe. Of two equally close ones, the predecessor wins, then the earlier
 * probe's token. ckit also compares the last token for probes before all tokens, and the first for probes after all.
 * Distances do not wrap, so neither is ever the closest.
 */
function closest(tokens: RingTokens, keyHigh: number, keyLow: number): number {
  closestPlace = 0;
  hashHex(keyHigh, keyLow);
  let high = digestHigh();
  let low = digestLow();
  hashHex(high, low);
  const stepHigh = digestHigh();
  const stepLow = digestLow();
  leastHigh = ~SIGN;
  leastLow = ~SIGN;
  for (let probe = 0; probe < PROBES; probe++) {
    const next = tokens.successor(high, low);
    if (next > 0) {
      const before = next - STRIDE;
      const borrow = borrowOf(low, tokens.lowAt(before));
      offer(before, high - tokens.highAt(before) - borrow, low - tokens.lowAt(before));
    }
    if (next < tokens.end) {
      const borrow = borrowOf(tokens.lowAt(next), low);
      offer(next, tokens.highAt(next) - high - borrow, tokens.lowAt(next) - low);
    }
    high = (high + stepHigh + carryOf(low, stepLow)) | 0;
    low = (low + stepLow) | 0;
  }
  return closestPlace;
}

/** Compares a token, given by index and distance from a probe, with the closest so far. */
function offer(place: number, awayHigh: number, awayLow: number): void {
  const high = awayHigh ^ SIGN;
  const low = awayLow ^ SIGN;
  if (!isBelow(high, low, leastHigh, leastLow)) return;
  closestPlace = place;
  leastHigh = high;
  leastLow = low;
}

/** 1 if the subtraction `a - b` of two lower halves borrows from the upper ones. */
function borrowOf(a: number, b: number): number {
  return a >>> 0 < b >>> 0 ? 1 : 0;
}

const hex = new Uint8Array(16);
/** Views of `hex` by their length, which saves a new view in each lookup. */
const hexPrefixes = Array.from({ length: hex.length + 1 }, (_, digits) => hex.subarray(0, digits));

/** XXH64 of the integer as lower-case hexadecimal digits without leading zeros. */
function hashHex(high: number, low: number): void {
  const digits = high === 0 ? hexDigits(low) : 8 + hexDigits(high);
  let upper = high;
  let lower = low;
  for (let at = digits - 1; at >= 0; at--) {
    const digit = lower & 0xf;
    hex[at] = digit < 10 ? 0x30 + digit : 0x57 + digit;
    lower = (lower >>> 4) | (upper << 28);
    upper >>>= 4;
  }
  computeDigest(hexPrefixes[digits] as Uint8Array);
}

function hexDigits(half: number): number {
  return Math.max(8 - (Math.clz32(half) >> 2), 1);
}
