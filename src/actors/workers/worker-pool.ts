import type { StateHandler } from "../../gen/hedgerow/v1/hedgerow_pb.ts";
import { RunStepEnd } from "../../gen/hedgerow/v1/workers_pb.ts";
import { onAbort } from "../../runtime/abort.ts";
import type { Clock } from "../../runtime/runtime.ts";
import { alarmDepthIn } from "../../owners/callers.ts";
import { WINDOW_MS } from "../alarms/attempts/deciding-attempts.ts";
import type { SlotWait, StepCall, StepResult } from "./step-call.ts";
import { SKIPPED, type Worker } from "./worker.ts";
import { kindOf } from "./worker-slots.ts";

/** Maximum milliseconds for which a deciding attempt waits for the other steps of its worker. */
export const DECIDING_WAIT_MS = WINDOW_MS.alarms + WINDOW_MS.messages;
/** Milliseconds for which a step waits at one home for a slot. Its owner then tries the other homes again. */
export const SLOT_WAIT_MS = 1_000;
/** Milliseconds after which an attempt that other alarms' handlers wait for gets a spare slot. */
const SPARE_AFTER_MS = 1_000;
/** An owner of 0.11.0 gives a message no time to wait, and would offer it again without a pause. */
const DEFAULT_WAIT: SlotWait = { waitMs: SLOT_WAIT_MS, waitedMs: 0 };

interface Slot {
  readonly worker: Worker;
  readonly free: () => void;
}

interface Waiter {
  readonly call: StepCall;
  readonly preferred: Worker;
  /** When the step began to wait, perhaps in an earlier request. */
  readonly since: number;
  readonly end: (slot: Slot | null) => void;
}

/** A deciding attempt's claim to a worker. Other attempts and messages stay away until these times. */
interface Reservation {
  attemptsUntil: number;
  messagesUntil: number;
}

/** The workers of this home that have equal handlers. Steps wait here until one of them has a free slot. */
export class WorkerPool {
  readonly workers = new Set<Worker>();
  /** The waiting steps, oldest first. Those of one queue need the same slots. No queue is empty. */
  readonly #queues = new Map<string, Waiter[]>();
  readonly #reservations = new Map<Worker, Reservation>();
  /** When a step of each kind last got a slot. */
  readonly #admittedAt = new Map<string, number>();

  constructor(
    private readonly clock: Clock,
    readonly handlers: readonly StateHandler[],
  ) {}

  /** Runs a step in this worker, or in another one if it has no free slot. */
  run(worker: Worker, call: StepCall, signal: AbortSignal): Promise<StepResult> | StepResult {
    if (call.asAttempt === undefined) {
      if (!worker.takesSteps || this.#isHeldBack(worker, call)) return SKIPPED;
      if (worker.slots.threads === Infinity) return worker.run(call, signal);
    }
    return this.#runInSlot(worker, call, signal);
  }

  /** Gives free slots to waiting steps. Call it when a worker may have begun to take steps. */
  admitWaiters(): void {
    while (this.#queues.size > 0) {
      const heads = Array.from(this.#queues.values(), ([head]) => head as Waiter);
      const isAdmitted = heads
        .toSorted((a, b) => a.since - b.since)
        .some(({ preferred, call, end }) => {
          const slot = this.#tryTake(preferred, call);
          if (slot !== null) end(slot);
          return slot !== null;
        });
      if (!isAdmitted) return;
    }
  }

  /**
   * Waits until the reserved worker runs nothing else, and returns whether it does. If so, other steps stay away for a
   * while longer. The worker must also renew meanwhile: a proxy may hide its death, which is not this attempt's fault.
   */
  async isolate(worker: Worker, signal: AbortSignal): Promise<boolean> {
    const { clock } = this;
    const { attachment, open } = worker;
    const reservation = this.#reservations.get(worker) ?? { attemptsUntil: 0, messagesUntil: 0 };
    let isAlone = await worker.until(() => open.attempts === 0, WINDOW_MS.alarms, signal);
    if (isAlone) {
      reservation.messagesUntil = Infinity;
      const { renewedAt } = attachment;
      attachment.requestRenewal();
      const isReady = () => open.steps === 0 && attachment.renewedAt > renewedAt;
      isAlone = await worker.until(isReady, WINDOW_MS.messages, signal);
    }
    reservation.attemptsUntil = isAlone ? clock.now() + WINDOW_MS.alarms : 0;
    reservation.messagesUntil = isAlone ? clock.now() + WINDOW_MS.messages : 0;
    return isAlone;
  }

  async #runInSlot(preferred: Worker, call: StepCall, signal: AbortSignal): Promise<StepResult> {
    const arrivedAt = this.clock.now();
    const slot =
      this.#tryTake(preferred, call) ??
      this.#tryTakeSpare(preferred, call) ??
      (await this.#wait(preferred, call, signal));
    if (slot === null) return this.#busyResult(preferred, call);
    try {
      const isAlone =
        call.asAttempt?.isDeciding === true && (await this.isolate(slot.worker, signal));
      const waitedMs = Math.floor(this.clock.now() - arrivedAt);
      return await slot.worker.run(
        waitedMs > 0 ? afterWait(call, waitedMs) : call,
        signal,
        isAlone,
      );
    } finally {
      slot.free();
      this.admitWaiters();
    }
  }

  #busyResult({ slots, attachment }: Worker, call: StepCall): StepResult {
    const admittedAt = this.#admittedAt.get(kindOf(call)) ?? attachment.attachedAt;
    const stalledMs = this.clock.now() - admittedAt;
    return { end: RunStepEnd.BUSY, reachedLimit: slots.describeLimit(call) ?? "", stalledMs };
  }

  /** Whether a deciding attempt keeps the step away from its worker. It may itself be waiting for a step that an alarm has caused. */
  #isHeldBack(worker: Worker, { asAttempt, callers }: StepCall): boolean {
    const reservation = this.#reservations.get(worker);
    if (reservation === undefined) return false;
    const now = this.clock.now();
    if (asAttempt === undefined)
      return now < reservation.messagesUntil && alarmDepthIn(callers) === 0;
    return (
      asAttempt.isDeciding || (now < reservation.attemptsUntil && asAttempt.waitingAlarms === 0)
    );
  }

  #tryTake(preferred: Worker, call: StepCall): Slot | null {
    const isFree = (worker: Worker) =>
      worker.slots.hasFree(call) && worker.takesSteps && !this.#isHeldBack(worker, call);
    const worker = isFree(preferred) ? preferred : this.workers.values().find(isFree);
    if (worker === undefined) return null;
    this.#admittedAt.set(kindOf(call), this.clock.now());
    const free = worker.slots.take(call, call.key);
    if (call.asAttempt?.isDeciding !== true) return { worker, free };
    this.#reservations.set(worker, { attemptsUntil: Infinity, messagesUntil: 0 });
    const end = () => {
      this.#reservations.delete(worker);
      free();
    };
    return { worker, free: end };
  }

  #tryTakeSpare(preferred: Worker, call: StepCall): Slot | null {
    const { waitingAlarms = 0, waitedMs = 0, isDeciding } = call.asAttempt ?? {};
    if (waitingAlarms === 0 || waitedMs < SPARE_AFTER_MS || isDeciding) return null;
    const free = preferred.slots.takeSpare(call, waitingAlarms);
    return free && { worker: preferred, free };
  }

  /** Resolves to null at the end of the step's wait, and when `signal` aborts. */
  #wait(preferred: Worker, call: StepCall, signal: AbortSignal): Promise<Slot | null> | null {
    const { asAttempt, messageWait } = call;
    const { waitMs, waitedMs } = asAttempt ?? messageWait ?? DEFAULT_WAIT;
    if (waitMs <= 0 || signal.aborted) return null;
    const name = `${asAttempt?.isDeciding} ${asAttempt?.name} ${kindOf(call)}`;
    const queue = this.#queues.getOrInsertComputed(name, () => []);
    return new Promise((resolve) => {
      const end = (slot: Slot | null) => {
        queue.splice(queue.indexOf(waiter), 1);
        if (queue.length === 0) this.#queues.delete(name);
        timer.cancel();
        unfollow();
        resolve(slot);
      };
      const waiter = { call, preferred, since: this.clock.now() - waitedMs, end };
      queue.splice(queue.findLastIndex(({ since }) => since <= waiter.since) + 1, 0, waiter);
      const timer = this.clock.schedule(waitMs, () => end(null));
      const unfollow = onAbort(signal, () => end(null));
    });
  }
}

/** The step begins later. A message's sender waits no longer for that, while an attempt pays only for its handler. */
function afterWait(call: StepCall, waitedMs: number): StepCall {
  const step = { ...call.step, timeMs: (call.step.timeMs ?? 0) + waitedMs };
  return { ...call, step, timeoutMs: call.timeoutMs - (call.asAttempt ? 0 : waitedMs) };
}
