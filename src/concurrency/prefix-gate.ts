import { HedgerowError } from "../errors.ts";
import type { Clock } from "../runtime/runtime.ts";
import { ServiceShares, type Share, type ShareName } from "./service-shares.ts";

/** Maximum milliseconds for which a refused caller is asked to wait. */
const MAX_RETRY_DELAY_MS = 5_000;

export interface PrefixCall extends ShareName {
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
    /** The share of bytes. */
    readonly share: Pick<Share, "isOverdrawn">,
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

/**
 * Divides a limit of calls and one of bytes among the services and their state prefixes. The calls of a service that is
 * down or hangs stay until their timeouts, and would otherwise keep out all others.
 */
export class PrefixGate {
  readonly #calls: ServiceShares;
  readonly #bytes: ServiceShares;
  /** The calls in progress of each share of `#calls`, oldest first. */
  readonly #admissions = new Map<Share, Set<PrefixAdmission>>();

  constructor(
    private readonly clock: Clock,
    maxCalls = (): number => Infinity,
    maxBytes = (): number => Infinity,
    /** The fix in the error for too many bytes. */
    private readonly bytesFix = "raise the container's memory limit",
  ) {
    this.#calls = new ServiceShares(maxCalls);
    this.#bytes = new ServiceShares(maxBytes);
  }

  get heldBytes(): number {
    return this.#bytes.held;
  }

  /** Throws `overloaded`. */
  enter(call: PrefixCall): PrefixAdmission {
    const calls = this.#calls.get(call);
    const bytes = this.#bytes.get(call);
    const admissions = this.#admissions.getOrInsertComputed(calls, () => new Set());
    if (!calls.mayTake(1))
      throw this.#overloadedError(call, admissions, "raise maxCalls (--max-calls)");
    if (!bytes.mayTake(call.bytes)) throw this.#overloadedError(call, admissions, this.bytesFix);
    const admission = new PrefixAdmission(this.clock.now(), bytes, (change, hasEnded) => {
      bytes.add(change);
      if (!hasEnded) return;
      calls.add(-1);
      admissions.delete(admission);
    });
    admissions.add(admission);
    calls.add(1);
    admission.resize(call.bytes);
    return admission;
  }

  /**
   * The delay is the age of the oldest call. So the callers of a busy service return soon, and the thousands that wait
   * for a stopped one do not take the node's CPU time with their retries.
   */
  #overloadedError(
    { prefix, timeoutMs }: PrefixCall,
    admissions: ReadonlySet<PrefixAdmission>,
    lastFix: string,
  ): HedgerowError {
    const now = this.clock.now();
    const ageMs = now - (admissions.values().next().value?.since ?? -Infinity);
    const retryDelayMs = Math.ceil(Math.min(ageMs, timeoutMs / 2, MAX_RETRY_DELAY_MS));
    const name = JSON.stringify(prefix);
    const problem =
      admissions.size > 0
        ? `${admissions.size} calls for ${name} are in progress here already`
        : `the calls for other prefixes of the service of ${name} take its share of this node`;
    const fix = `try again later, see whether its service is down or hangs, or ${lastFix}`;
    return new HedgerowError("overloaded", `${problem}: ${fix}`, { retryDelayMs });
  }
}
