import { ShardError } from "./errors.ts";
import { MAX_NODES, type Seat } from "./node.ts";
import type { Picked } from "./placement.ts";
import { isBelow, SIGN } from "./uint64.ts";
import { computeDigest, digestHigh, digestLow } from "./key.ts";

/** Maximum tokens of one sharder, at 20 to 28 bytes each. */
const MAX_TOKENS = 2 ** 24;

/** Words per token: its halves, each `^ SIGN`, and the slot of its node. */
export const STRIDE = 3;

/**
 * Sorted tokens on the circle of 64-bit integers. Equal tokens are in the order of `ranks`. An index by the upper
 * bits of a key leaves only few tokens to compare, since hashes are evenly distributed.
 */
export class RingTokens {
  static readonly none = new RingTokens(new Int32Array(0));

  /**
   * End of the last token. Tokens are addressed by the index of their first word, so the addresses are `STRIDE`
   * apart.
   */
  readonly end: number;
  /** After the last token comes one more that no key exceeds, with the first token's slot. This closes the circle. */
  readonly #words: Int32Array;
  readonly #shift: number;
  /** By the upper bits of a key: the first token that is not below any such key. */
  readonly #starts: Int32Array;

  private constructor(words: Int32Array) {
    this.end = words.length;
    this.#words = new Int32Array(words.length + STRIDE);
    this.#words.set(words);
    this.#words.set([~SIGN, ~SIGN, words[2] ?? -1], words.length);
    this.#shift = shiftFor(words.length / STRIDE);
    this.#starts = startsOf(words, this.#shift);
  }

  /** A copy without the tokens of the `gone` seats, and with the `added` ones, in any order. Throws `too_large`. */
  changed(gone: Iterable<Seat>, added: TokenList, ranks: Int32Array): RingTokens {
    const isGone = new Uint8Array(MAX_NODES);
    for (const { slot } of gone) isGone[slot] = 1;
    const fresh = sorted(added.words, ranks);
    const words = new Int32Array(this.end + fresh.length);
    let used = 0;
    let next = 0;
    for (let at = 0; at < this.end; at += STRIDE) {
      if (isGone[this.slotAt(at)] === 1) continue;
      for (; next < fresh.length && isBefore(fresh, next, this.#words, at, ranks); next += STRIDE) {
        copyToken(fresh, next, words, used);
        used += STRIDE;
      }
      copyToken(this.#words, at, words, used);
      used += STRIDE;
    }
    words.set(fresh.subarray(next), used);
    used += fresh.length - next;
    checkCount(used / STRIDE);
    return new RingTokens(words.subarray(0, used));
  }

  /** The first token that is not below the key; `end` if there is none. */
  successor(high: number, low: number): number {
    const words = this.#words;
    const orderedHigh = high ^ SIGN;
    const orderedLow = low ^ SIGN;
    let place = this.#starts[high >>> this.#shift] as number;
    while ((words[place] as number) < orderedHigh) place += STRIDE;
    while (words[place] === orderedHigh && (words[place + 1] as number) < orderedLow)
      place += STRIDE;
    return place;
  }

  highAt(place: number): number {
    return (this.#words[place] as number) ^ SIGN;
  }

  lowAt(place: number): number {
    return (this.#words[place + 1] as number) ^ SIGN;
  }

  /** -1 without tokens. */
  slotAt(place: number): number {
    return this.#words[place + 2] as number;
  }

  /** Picks the slots from a token on, at most once around the circle. */
  walk(from: number, picked: Picked): void {
    for (let place = from; place < this.end && !picked.isFull; place += STRIDE) {
      picked.add(this.slotAt(place));
    }
    for (let place = 0; place < from && !picked.isFull; place += STRIDE) {
      picked.add(this.slotAt(place));
    }
  }
}

/** Tokens in the order of their creation. */
export class TokenList {
  readonly words: Int32Array;
  #used = 0;

  constructor(count: number) {
    checkCount(count);
    this.words = new Int32Array(count * STRIDE);
  }

  add(high: number, low: number, slot: number): void {
    this.words[this.#used++] = high ^ SIGN;
    this.words[this.#used++] = low ^ SIGN;
    this.words[this.#used++] = slot;
  }
}

/** Shift that leaves the upper bits for the index. The index has two to four entries per token. */
function shiftFor(tokens: number): number {
  return Math.max(Math.min(Math.clz32(tokens), 31) - 1, 1);
}

function partOf(orderedHigh: number, shift: number): number {
  return (orderedHigh ^ SIGN) >>> shift;
}

function startsOf(words: Int32Array, shift: number): Int32Array {
  const starts = new Int32Array((0xffffffff >>> shift) + 2);
  for (let at = 0; at < words.length; at += STRIDE) {
    const next = partOf(words[at] as number, shift) + 1;
    starts[next] = (starts[next] as number) + STRIDE;
  }
  for (let part = 1; part < starts.length; part++) {
    starts[part] = (starts[part] as number) + (starts[part - 1] as number);
  }
  return starts;
}

/** Sorts tokens by index entry, then by insertion, since each entry has only a few. */
function sorted(words: Int32Array, ranks: Int32Array): Int32Array {
  const shift = shiftFor(words.length / STRIDE);
  const places = startsOf(words, shift);
  const result = new Int32Array(words.length);
  for (let at = 0; at < words.length; at += STRIDE) {
    const part = partOf(words[at] as number, shift);
    const place = places[part] as number;
    places[part] = place + STRIDE;
    copyToken(words, at, result, place);
  }
  for (let at = STRIDE; at < result.length; at += STRIDE) insert(result, at, ranks);
  return result;
}

/** Moves the token at `at` to its sorted position among the previous ones. */
function insert(words: Int32Array, at: number, ranks: Int32Array): void {
  if (!isBefore(words, at, words, at - STRIDE, ranks)) return;
  const token = words.slice(at, at + STRIDE);
  let place = at;
  do {
    copyToken(words, place - STRIDE, words, place);
    place -= STRIDE;
  } while (place > 0 && isBefore(token, 0, words, place - STRIDE, ranks));
  words.set(token, place);
}

function checkCount(tokens: number): void {
  if (tokens <= MAX_TOKENS) return;
  throw new ShardError("too_large", `${tokens} tokens: maximum ${MAX_TOKENS}`);
}

function copyToken(from: Int32Array, at: number, to: Int32Array, place: number): void {
  to[place] = from[at] as number;
  to[place + 1] = from[at + 1] as number;
  to[place + 2] = from[at + 2] as number;
}

function isBefore(
  a: Int32Array,
  atA: number,
  b: Int32Array,
  atB: number,
  ranks: Int32Array,
): boolean {
  const highA = a[atA] as number;
  const lowA = a[atA + 1] as number;
  const highB = b[atB] as number;
  const lowB = b[atB + 1] as number;
  if (highA !== highB || lowA !== lowB) return isBelow(highA, lowA, highB, lowB);
  return (ranks[a[atA + 2] as number] as number) < (ranks[b[atB + 2] as number] as number);
}

/** Maximum points per node. Each point hashes one more byte, so the time grows with the square of their number. */
export const MAX_POINTS_PER_NODE = 32_768;

/**
 * Points of a node, as alternating halves with the upper half first. Point 0 is the XXH64 of the name. Each further
 * point hashes one more byte: 0, 1, 2 and so on, modulo 256.
 */
export function pointsOf(name: string, from: number, count: number): Int32Array {
  if (from + count > MAX_POINTS_PER_NODE) {
    const problem = `${count} tokens of ${name}: maximum ${MAX_POINTS_PER_NODE - from}`;
    throw new ShardError("too_large", problem);
  }
  const halves = new Int32Array(2 * count);
  const nameBytes = Buffer.byteLength(name);
  const input = new Uint8Array(nameBytes + from + count);
  input.set(Buffer.from(name));
  for (let added = 0; added < from + count; added++) input[nameBytes + added] = added;
  for (let point = 0; point < count; point++) {
    computeDigest(input.subarray(0, nameBytes + from + point));
    halves[2 * point] = digestHigh();
    halves[2 * point + 1] = digestLow();
  }
  return halves;
}
