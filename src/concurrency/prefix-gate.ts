import { HedgerowError } from "../errors.ts";
import type { Clock } from "../runtime/runtime.ts";

/** Part of a limit that all shares compete for. The rest is for shares below their minimum. */
const CONTESTED = 0.9;
/** A share may hold at most this many times what is still free. One share so gets two thirds of the limit. */
const HELD_PER_FREE = 3;
/** Part of a limit that each share may always hold. */
const MINIMUM = 1 / 200;
/** Maximum milliseconds for which a refused caller is asked to wait. */
const MAX_RETRY_DELAY_MS = 5_000;

/** Whether a share that holds `held` of a limit may take more, while all shares together hold `total`. */
export function isWithinShare(held: number, total: number, limit: number): boolean {
  return held < MINIMUM * limit || held < HELD_PER_FREE * (CONTESTED * limit - total);
}

export interface PrefixCall {
  /** The state prefix of the call's key. */
  readonly prefix: string;
  /** Each depth has a share of its own, so handlers cannot keep out the calls that they await. */
  readonly depth: number;
  readonly bytes: number;
  readonly timeoutMs: number;
}

/** A call that counts at a gate until it is disposed. */
export class PrefixAdmission implements Disposable {
  #holders = 1;
  #bytes = 0;

  /** `count` gets each change of the call's bytes, and whether the call has ended. */
  constructor(
    readonly since: number,
    private readonly count: (bytes: number, hasEnded: boolean) => void,
  ) {}

  /** Counts these bytes for the call from now on, even beyond the limit. */
  resize(bytes: number): void {
    if (this.#holders === 0) return;
    this.count(bytes - this.#bytes, false);
    this.#bytes = bytes;
  }

  /** Makes the call count until one more disposal, as for a handler that may outlast its sender. */
  retain(): void {
    this.#holders++;
  }

  [Symbol.dispose](): void {
    if (--this.#holders === 0) this.count(-this.#bytes, true);
  }
}

interface Share {
  /** The calls in progress, oldest first. */
  readonly calls: Set<PrefixAdmission>;
  bytes: number;
}

/**
 * Divides a limit of calls and one of bytes among the state prefixes, as a switch divides its buffer among its ports.
 * The calls of a service that is down or hangs stay until their timeouts, and would otherwise keep out all others.
 */
export class PrefixGate {
  readonly #shares = new Map<string, Share>();
  #calls = 0;
  #bytes = 0;

  constructor(
    private readonly clock: Clock,
    private readonly maxCalls = Infinity,
    private readonly maxBytes = (): number => Infinity,
    /** The fix in the error for too many bytes. */
    private readonly bytesFix = "raise the container's memory limit",
  ) {}

  /** Throws `overloaded`. */
  enter(call: PrefixCall): PrefixAdmission {
    const { prefix, depth, bytes } = call;
    const name = `${depth} ${prefix}`;
    const share = this.#shares.get(name) ?? { calls: new Set(), bytes: 0 };
    if (!isWithinShare(share.calls.size, this.#calls, this.maxCalls))
      throw this.#overloadedError(call, share, "raise maxCalls (--max-calls)");
    if (!isWithinShare(share.bytes, this.#bytes, this.maxBytes()))
      throw this.#overloadedError(call, share, this.bytesFix);
    const admission = new PrefixAdmission(this.clock.now(), (change, hasEnded) => {
      share.bytes += change;
      this.#bytes += change;
      if (!hasEnded) return;
      this.#calls--;
      share.calls.delete(admission);
      if (share.calls.size === 0) this.#shares.delete(name);
    });
    this.#shares.set(name, share);
    share.calls.add(admission);
    this.#calls++;
    admission.resize(bytes);
    return admission;
  }

  /**
   * The delay is the age of the oldest call. So the callers of a busy service return soon, and the thousands that wait
   * for a stopped one do not take the node's CPU time with their retries.
   */
  #overloadedError(
    { prefix, timeoutMs }: PrefixCall,
    share: Share,
    lastFix: string,
  ): HedgerowError {
    const now = this.clock.now();
    const ageMs = now - (share.calls.values().next().value?.since ?? now);
    const retryDelayMs = Math.ceil(Math.min(ageMs, timeoutMs / 2, MAX_RETRY_DELAY_MS));
    const problem = `${share.calls.size} calls for ${JSON.stringify(prefix)} are in progress here already`;
    const fix = `try again later, see whether its service is down or hangs, or ${lastFix}`;
    return new HedgerowError("overloaded", `${problem}: ${fix}`, { retryDelayMs });
  }
}
