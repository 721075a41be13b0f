// After two crashes in a row the next attempt is "deciding": if it crashes too while it runs alone, its alarm or call
// gets no further attempts.
import { KeyedMutex } from "../../../concurrency/keyed-mutex.ts";
import { HedgerowError } from "../../../errors.ts";
import type { OwnTurn } from "../../../owners/key-messages.ts";
import { Operation } from "../../../runtime/operation.ts";
import type { Clock } from "../../../runtime/runtime.ts";
import { StepGate } from "../../steps/step-gate.ts";

/**
 * Milliseconds for which a deciding attempt waits for another one to end. The wait is short, since it blocks the
 * key's messages. An attempt that gives up is tried again later.
 */
const WAIT_MS = 250;
/**
 * After any step has ended without a result, no deciding attempt starts for this many milliseconds. The dying process
 * might still accept the attempt, which would then be blamed for the crash.
 */
const AFTER_CRASH_MS = 1_000;
/**
 * A deciding attempt waits this many milliseconds for running steps to end, and then blocks new steps for as long
 * again. The time is shorter for messages, since their senders are waiting.
 */
export const WINDOW_MS = { alarms: 5_000, messages: 1_000 } as const;

/**
 * Runs deciding attempts alone on this node. A crash ends all steps of its process, so only an attempt that runs
 * alone shows that it is the cause.
 */
export class DecidingAttempts {
  /** Attempts that are not deciding pass the gate `alarms`, and the steps of messages pass `messages`. */
  readonly alarms: StepGate;
  readonly messages: StepGate;
  readonly #mutex = new KeyedMutex("a deciding attempt");
  #pausedUntil = -Infinity;

  constructor(
    private readonly clock: Clock,
    private readonly shutdown: AbortSignal,
    /** See `StepRunner.isolatesAttempts`. Other nodes then use the same process, so this node holds nothing back. */
    private readonly isLeftToRunner = false,
  ) {
    this.alarms = new StepGate(clock, WINDOW_MS.alarms);
    this.messages = new StepGate(clock, WINDOW_MS.messages);
  }

  /**
   * Waits until the attempt may run. The caller disposes of the result at the attempt's end. Resolves to null if a
   * deciding attempt cannot run now.
   */
  admit(turn: OwnTurn, isDeciding: boolean): Promise<Disposable | null> | Disposable | undefined {
    if (this.isLeftToRunner) return undefined;
    if (isDeciding) return this.tryAcquire();
    // Skip the gate if another attempt's handler waits for this key. If that is the deciding attempt, each would wait
    // for the other.
    return turn.waitingAlarmDepth() === 0 ? this.alarms.enter() : undefined;
  }

  /** The right to run a deciding attempt, until it is disposed; null if the attempt must wait. Throws `stopped`. */
  async tryAcquire(): Promise<Disposable | null> {
    using operation = new Operation(this.clock, "onAlarm", {}, WAIT_MS, this.shutdown);
    using held = new DisposableStack();
    try {
      held.use(await this.#mutex.take("", operation));
    } catch (error) {
      if (HedgerowError.is(error, "timeout")) return null;
      throw error;
    }
    for (const gate of [this.alarms, this.messages]) {
      if (this.#isPaused) return null;
      held.defer(() => gate.open());
      await gate.close(this.shutdown);
    }
    return this.#isPaused ? null : held.move();
  }

  /**
   * Returns whether the deciding attempt is alone, that is, no other step runs. Call it after `tryAcquire`. If another
   * step still runs, opens the gates again, since blocking new steps would no longer make the attempt run alone.
   */
  isolate(): boolean {
    if (this.isLeftToRunner) return false;
    if (this.alarms.isIdle && this.messages.isIdle) return true;
    this.alarms.open();
    this.messages.open();
    return false;
  }

  /**
   * Lets other steps start beside a deciding attempt that takes longer than `WINDOW_MS`. Calls `prepare` once before
   * the first such step, so the caller can store that the attempt is no longer alone.
   */
  shareAfterWindows(prepare: () => Promise<void>): void {
    let prepared: Promise<void> | undefined;
    for (const gate of [this.alarms, this.messages])
      gate.openAfterWindow(() => (prepared ??= prepare()));
  }

  /** Call it when any step has ended without a result, as when its process has crashed. */
  onUnended(): void {
    this.#pausedUntil = this.clock.now() + AFTER_CRASH_MS;
  }

  get #isPaused(): boolean {
    return this.clock.now() < this.#pausedUntil;
  }
}
