import { HedgerowError } from "../errors.ts";
import { Operation } from "../runtime/operation.ts";
import type { Clock, Timer } from "../runtime/runtime.ts";
import { isSameProcess, type Participant } from "./participants.ts";

/** Milliseconds between two checks whether a key's former owner still responds. */
const CHECK_EVERY_MS = 100;

interface SilentOwnersOptions {
  readonly clock: Clock;
  readonly ownerOf: (shard: number) => Participant | null;
  /** Addresses of the members that respond to this node. */
  readonly reached: () => Iterable<string>;
}

/** A message at another node, which owned the key when the message was sent. */
interface SentMessage {
  readonly key: string;
  readonly shard: number;
  readonly owner: Participant;
}

/**
 * Ends the attempts of calls with an id whose keys have left a silent owner, so their retries can go to the next owner.
 * An owner that responds keeps its calls: in a planned move it finishes them, or passes them on with `moved`.
 */
export class SilentOwners {
  readonly #attempts = new Map<Operation, SentMessage>();
  #nextCheck: Timer | null = null;

  constructor(private readonly options: SilentOwnersOptions) {}

  /** Calls `send` with a signal that aborts with the caller's, or with `outcome_unknown` when the attempt must end. */
  async watch<T>(
    message: SentMessage,
    { what, callerSignal: signal }: Operation,
    send: (signal: AbortSignal) => Promise<T>,
  ): Promise<T> {
    using attempt = new Operation(this.options.clock, what, { signal }, Infinity);
    this.#attempts.set(attempt, message);
    try {
      return await send(attempt.signal);
    } finally {
      this.#attempts.delete(attempt);
    }
  }

  /** Call it after each change of the placement. */
  check(): void {
    const { clock, ownerOf, reached } = this.options;
    this.#nextCheck?.cancel();
    const moved = [...this.#attempts].filter(
      ([, { shard, owner }]) => !isSameProcess(ownerOf(shard), owner),
    );
    if (moved.length === 0) return;
    const responding = new Set(reached());
    for (const [attempt, { key, owner }] of moved) {
      if (responding.has(owner.address)) continue;
      const problem = `${silenceOf(owner, key)}, and has lost the key`;
      attempt.cancel(new HedgerowError("outcome_unknown", `sendToOwner: ${problem}`));
    }
    this.#nextCheck = clock.schedule(CHECK_EVERY_MS, () => this.check());
  }
}

/** The error of a message whose owner has not responded at all. An owner that runs names its own cause in time. */
export function silentOwnerError(owner: Participant, key: string, hasId: boolean): HedgerowError {
  const problem = `${silenceOf(owner, key)}, so the call may or may not take effect`;
  const fix = hasId
    ? "call again with the same id, and see `hedgerow doctor`"
    : "check its effect, and see `hedgerow doctor`. Only a call with an id follows its key to the next owner";
  return new HedgerowError("timeout", `sendToOwner: ${problem}: ${fix}`);
}

function silenceOf({ address }: Participant, key: string): string {
  return `${address}, the owner of ${JSON.stringify(key)}, is silent`;
}
