import { INVALID_CALL, UNKNOWN_METHOD } from "../../portable/values/actor-arguments.ts";
import type { Runtime } from "../../runtime/runtime.ts";
import { truncate } from "../../runtime/truncate.ts";
import { CAUSE_CHARACTERS, type StoredCall } from "../../store/inbox-ports.ts";

/** Maximum causes of a prefix that are told apart. All further ones of a kind count as one. */
const MAX_CAUSES = 32;
/** The lowest two bits of a cause's hash are its kind, since a sweep gives the owner only the hash. */
const KIND = { service: 1, method: 2, arguments: 3 } as const;
const KIND_BITS = 0b11;
/** Maximum probes of a cause. There are several, since an operator may discard one. */
const PROBES = 3;
/** Maximum milliseconds between two attempts of a probe. */
export const PROBE_EVERY_MS = 2_000;
/** A probe that has not been refused for this long has run or been discarded, and another call must replace it. */
const PROBE_KEPT_MS = 3 * PROBE_EVERY_MS;
/** A sweep tries this many calls of a refused cause, and ever fewer of the later ones: about 150 of 100,000. */
const TRIED_PER_SWEEP = 16;
/** A cause that no sweep has named for this long makes room for others. */
const CAUSE_KEPT_MS = 900_000;

/** Returns a hash of the reason for which a call rests; 0 if it does not rest. Calls with equal hashes wait for the same change. */
export function causeOf({ key, restsFor }: Pick<StoredCall, "key" | "restsFor">): number {
  if (restsFor === null) return 0;
  // The database counts characters, and a string counts UTF-16 units. So cut both kinds of text in the same way.
  const text = truncate(restsFor, CAUSE_CHARACTERS);
  const hash = Bun.hash.crc32(text.replaceAll(JSON.stringify(key), ""));
  return ((hash & ~KIND_BITS) | kindOf(text)) >>> 0;
}

/** The text of a rejection begins with its code. */
function kindOf(error: string): number {
  if (error.startsWith(UNKNOWN_METHOD)) return KIND.method;
  return error.startsWith(INVALID_CALL) ? KIND.arguments : KIND.service;
}

/** What has refused a call. "actor" means that the service runs, but lacks the method or refuses the arguments. */
export type Refuser = "node" | "service" | "actor";

interface Cause {
  /** What the last attempt of such a call has shown on this node. */
  state: "untried" | "refused" | "outdated" | "accepted";
  /** null until this node has seen a refusal. */
  refusedBy: Refuser | null;
  /** The time of each probe's last refusal, by key. */
  readonly probes: Map<string, number>;
  /** Number of keys that the current sweep has named, and the last of them. */
  swept: number;
  lastKey: string;
  usedAt: number;
}

/** Decides which resting calls an owner tries. Its memory does not grow with their number. */
export class RestingCalls {
  /** Called when a sweep must name a prefix's resting calls: they may be able to run, or a cause has lost its probes. */
  onSweepNeeded: (prefix: string) => void = () => {};
  readonly #byPrefix = new Map<string, Map<number, Cause>>();

  constructor(private readonly runtime: Pick<Runtime, "clock" | "random">) {}

  /**
   * Whether to try a key that a sweep has named. A few calls of a refused cause are tried too, since equal errors do
   * not prove that the same change repairs them, as with invalid arguments.
   */
  admits(prefix: string, hash: number, key: string): boolean {
    if (hash === 0) return true;
    const cause = this.#get(prefix, hash);
    cause.swept = key > cause.lastKey ? cause.swept + 1 : 1;
    cause.lastKey = key;
    if (cause.state === "outdated" || cause.state === "accepted") return true;
    return this.runtime.random.next() * cause.swept < TRIED_PER_SWEEP;
  }

  /** Whether the service has refused the last attempt with this cause, and will probably refuse the next. */
  isRefused(prefix: string, hash: number): boolean {
    if (hash === 0) return false;
    const { state, refusedBy } = this.#get(prefix, hash);
    return state === "refused" && refusedBy !== "node";
  }

  /** Records a refusal. Returns whether the key is one of the cause's probes, and must be tried again. */
  onRefused(prefix: string, hash: number, key: string, by: Refuser): boolean {
    const cause = this.#get(prefix, hash);
    const { probes, usedAt: now } = cause;
    cause.state = "refused";
    cause.refusedBy = by;
    if (probes.size < PROBES || probes.has(key)) probes.set(key, now);
    return probes.has(key);
  }

  /**
   * Call it every second. Drops the probes that are no longer tried here. If a cause has none left, a sweep must find new
   * ones, or nothing would notice the change that its other calls wait for.
   */
  dropLostProbes(ownsKey: (key: string) => boolean): void {
    const now = this.runtime.clock.now();
    for (const [prefix, causes] of this.#byPrefix)
      for (const { probes } of causes.values())
        for (const [key, refusedAt] of probes) {
          if (now - refusedAt <= PROBE_KEPT_MS && ownsKey(key)) continue;
          probes.delete(key);
          if (probes.size === 0) this.onSweepNeeded(prefix);
        }
  }

  /** Records that a call that rested for this cause has reached its handler. */
  onAccepted(prefix: string, hash: number): void {
    if (hash === 0 || this.#get(prefix, hash).state === "accepted") return;
    this.#end(prefix, hash, "accepted");
    this.onSweepNeeded(prefix);
  }

  /**
   * Records that such a call now rests for another cause. The next sweep tries them all. One is requested only if the
   * call has newly reached its actor, as when a restarted service lacks just this call's method. An error that differs
   * each time would otherwise cause sweeps without a pause.
   */
  onOutdated(prefix: string, hash: number, by: Refuser): void {
    if (hash === 0) return;
    const { state, refusedBy } = this.#get(prefix, hash);
    this.#end(prefix, hash, "outdated");
    if (by === "actor" && refusedBy !== "actor" && state !== "outdated") this.onSweepNeeded(prefix);
  }

  #end(prefix: string, hash: number, state: "outdated" | "accepted"): void {
    const cause = this.#get(prefix, hash);
    cause.state = state;
    cause.probes.clear();
  }

  #get(prefix: string, hash: number): Cause {
    const now = this.runtime.clock.now();
    const causes = this.#byPrefix.get(prefix) ?? new Map<number, Cause>();
    this.#byPrefix.set(prefix, causes);
    if (!causes.has(hash))
      for (const [each, { usedAt }] of causes)
        if (now - usedAt > CAUSE_KEPT_MS) causes.delete(each);
    const name = causes.has(hash) || causes.size < MAX_CAUSES ? hash : -(hash & KIND_BITS);
    const cause = causes.get(name) ?? {
      state: "untried",
      refusedBy: null,
      probes: new Map(),
      swept: 0,
      lastKey: "",
      usedAt: now,
    };
    cause.usedAt = now;
    causes.set(name, cause);
    return cause;
  }
}
