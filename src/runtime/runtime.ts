import { decodeUtf8 } from "./utf8.ts";

/** A scheduled call. All of `src` takes time and randomness only from `Clock` and `Random`. */

export interface Timer {
  /** Does nothing if the timer has fired. */
  cancel(): void;
}

export interface Clock {
  /**
   * Milliseconds, with fractions, of a clock that never jumps and also runs during suspend (CLOCK_BOOTTIME).
   * Processes with the same `bootId` share the clock. Only differences have a meaning.
   */
  now(): number;
  /** Microseconds since the epoch by the wall clock, which may jump. For display, ids and tokens. */
  wallMicros(): number;
  /**
   * Calls `run` once after at least `ms` milliseconds; 0: after the work that the event loop has ready. In a client, a
   * "background" timer does not keep the process alive.
   */
  schedule(ms: number, run: () => void, kind?: "background"): Timer;
  /** The machine's boot, and the clock's shift in a time namespace. Clocks with equal ids show the same time. */
  readonly bootId: string;
}

/** Identifies only the machine's boot, the same in all of its time namespaces. */
export function machineBootId({ bootId }: Clock): string {
  return bootId.replace(/\/.*/, "");
}

export interface Random {
  /** A number in [0, 1). */
  next(): number;
  /** A unique id of 26 characters that sorts by wall clock. Within a millisecond each id is greater than the last. */
  id(): string;
}

export interface Runtime {
  readonly clock: Clock;
  readonly random: Random;
}

/** Options of all calls that wait. */
export interface CallOptions {
  /** Milliseconds after which the call fails with `timeout`. */
  readonly timeoutMs?: number | undefined;
  /** Ends the call with `canceled`. */
  readonly signal?: AbortSignal | undefined;
}

/** `baseMs`, doubled per attempt up to `maxMs`, minus a random part of up to a half. */
export function backoffMs(random: Random, attempt: number, baseMs: number, maxMs: number): number {
  const full = Math.min(maxMs, baseMs * 2 ** Math.min(attempt, 30));
  return full * (1 - random.next() / 2);
}

const CROCKFORD = new TextEncoder().encode("0123456789ABCDEFGHJKMNPQRSTVWXYZ");
/** Positions in an id. */
const TIME_END = 10;
const SEQUENCE_END = 14;

/** Bytes of the newest id. An id that is decoded from them takes a fifth of the memory of joined characters. */
const characters = new Uint8Array(26);
let lastWallMs = -1;

/**
 * A ULID (github.com/ulid/spec) in Crockford's base 32: 48 bits of milliseconds, 20 bits of `sequence`, which orders
 * the ids of a millisecond, and 60 random bits.
 */
export function ulid(wallMs: number, sequence: number, random5Bits: () => number): string {
  // Keeps the encoded time, since thousands of ids may be created in one millisecond.
  if (wallMs !== lastWallMs) {
    lastWallMs = wallMs;
    encodeNumber(wallMs, 0, TIME_END);
  }
  encodeNumber(sequence, TIME_END, SEQUENCE_END);
  for (let i = SEQUENCE_END; i < characters.length; i++) {
    characters[i] = CROCKFORD[random5Bits() & 31] as number;
  }
  return decodeUtf8(characters);
}

/** A result of `Random.id` as a UUID of version 7. It keeps the time, the sequence, and 54 of the random bits. */
export function uuidOf(id: string): string {
  let bits = 0n;
  for (const character of id)
    bits = (bits << 5n) | BigInt(CROCKFORD.indexOf(character.charCodeAt(0)));
  const hex = (value: bigint, digits: number) =>
    BigInt.asUintN(4 * digits, value)
      .toString(16)
      .padStart(digits, "0");
  const time = hex(bits >> 80n, 12);
  const rest = hex((2n << 62n) | BigInt.asUintN(62, bits >> 6n), 16);
  return `${time.slice(0, 8)}-${time.slice(8)}-7${hex(bits >> 68n, 3)}-${rest.slice(0, 4)}-${rest.slice(4)}`;
}

function encodeNumber(value: number, start: number, end: number): void {
  for (let rest = value, i = end; i-- > start; rest = Math.floor(rest / 32)) {
    characters[i] = CROCKFORD[rest % 32] as number;
  }
}
