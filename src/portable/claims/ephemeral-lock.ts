import { errorFields } from "../../errors.ts";
import type { Logger } from "../../observe/logger.ts";
import { thrownFields } from "../../observe/thrown-fields.ts";
import { Operation, sleep } from "../../runtime/operation.ts";
import { backoffMs, type CallOptions, type Runtime } from "../../runtime/runtime.ts";

/** Pauses between the calls of a failing `onLost`, in milliseconds. */
const RETRY_MS = { first: 200, longest: 5_000 } as const;

/** The part of a held lock that ephemeral keys need. */
interface HeldLock {
  readonly name: string;
  readonly token: string;
  readonly signal: AbortSignal;
}

export interface EphemeralLockOptions {
  readonly runtime: Runtime;
  readonly logger: Logger;
  /** This node's address, or `client`. */
  readonly self: string;
  /** Acquires a lock with a new name. */
  readonly acquire: (name: string) => Promise<HeldLock>;
  /** Called when the lock is lost, and again until a call succeeds. */
  readonly onLost: (() => unknown) | undefined;
  /** Whether the node has begun to stop. It then releases its locks. */
  readonly isStopping: () => boolean;
  readonly shutdown: AbortSignal;
}

/**
 * The lock to which a node or client ties its ephemeral keys, unless a put names its own fence. The leader deletes
 * those keys when the lock ends. The first such put acquires the lock, and so does the first after a loss.
 */
export class EphemeralLock {
  #held: HeldLock | null = null;
  #acquiring: Promise<HeldLock> | null = null;
  /** Number of losses since the last successful call of `onLost`. */
  #unreportedLosses = 0;

  constructor(private readonly options: EphemeralLockOptions) {}

  /** Returns the lock, and acquires it if necessary. `what` names the call. */
  async held(what: string, call: CallOptions): Promise<HeldLock> {
    let held = this.#held;
    if (held === null || held.signal.aborted) {
      using operation = new Operation(this.options.runtime.clock, what, call, Infinity);
      this.#acquiring ??= this.#acquire().finally(() => (this.#acquiring = null));
      held = await operation.race(this.#acquiring);
    }
    return held;
  }

  /** Each lock has a new name, so neither a restarted node nor this one waits for a previous lock's lease. */
  async #acquire(): Promise<HeldLock> {
    const { runtime, self, acquire } = this.options;
    const held = await acquire(`hedgerow/ephemeral/${self}/${runtime.random.id()}`);
    held.signal.addEventListener("abort", () => this.#onLoss(held), { once: true });
    this.#held = held;
    return held;
  }

  #onLoss({ signal }: HeldLock): void {
    const { logger, isStopping } = this.options;
    if (isStopping()) return;
    const message =
      "the leader deletes this process's ephemeral keys: put them again in onEphemeralLost";
    logger.warn(message, errorFields(signal.reason));
    if (++this.#unreportedLosses === 1) void this.#report();
  }

  async #report(): Promise<void> {
    const { runtime, logger, onLost, isStopping, shutdown } = this.options;
    for (let failures = 0, pauseMs = 0; this.#unreportedLosses > 0;) {
      await sleep(runtime.clock, pauseMs, shutdown).catch(() => {}); // the next line handles a stop
      if (isStopping()) return;
      const losses = this.#unreportedLosses;
      try {
        await onLost?.();
        this.#unreportedLosses -= losses;
      } catch (error) {
        logger.warn("onEphemeralLost failed: calling it again", {
          ...errorFields(error),
          ...thrownFields(error),
        });
        pauseMs = backoffMs(runtime.random, failures++, RETRY_MS.first, RETRY_MS.longest);
      }
    }
  }
}
