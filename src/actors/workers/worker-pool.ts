import type { StateHandler } from "../../gen/hedgerow/v1/hedgerow_pb.ts";
import { RunStepEnd } from "../../gen/hedgerow/v1/workers_pb.ts";
import { onAbort } from "../../runtime/abort.ts";
import type { Clock } from "../../runtime/runtime.ts";
import { alarmDepthIn } from "../../owners/callers.ts";
import { WINDOW_MS } from "../alarms/attempts/deciding-attempts.ts";
import type { AttemptTerms, StepCall, StepResult } from "./step-call.ts";
import { SKIPPED, type Worker } from "./worker.ts";

/** Maximum milliseconds for which a deciding attempt waits for the other steps of its worker. */
export const DECIDING_WAIT_MS = WINDOW_MS.alarms + WINDOW_MS.messages;
/** Milliseconds after which an attempt that other alarms' handlers wait for gets a spare slot. */
const SPARE_AFTER_MS = 1_000;

interface Slot {
  readonly worker: Worker;
  readonly free: () => void;
}

interface Waiter {
  readonly step: StepCall["step"];
  readonly terms: AttemptTerms;
  readonly preferred: Worker;
  /** When the attempt began to wait, perhaps in an earlier request. */
  readonly since: number;
  readonly end: (slot: Slot | null) => void;
}

/** A deciding attempt's claim to a worker. Other attempts and messages stay away until these times. */
interface Reservation {
  attemptsUntil: number;
  messagesUntil: number;
}

/** The workers of this home that have equal handlers. Attempts wait here until one of them has a free slot. */
export class WorkerPool {
  readonly workers = new Set<Worker>();
  /** The waiting attempts by their prefix and kind, oldest first. No queue is empty. */
  readonly #queues = new Map<string, Waiter[]>();
  readonly #reservations = new Map<Worker, Reservation>();

  constructor(
    private readonly clock: Clock,
    readonly handlers: readonly StateHandler[],
  ) {}

  /** Runs a message in this worker, and an attempt in it or in another one. */
  run(worker: Worker, call: StepCall, signal: AbortSignal): Promise<StepResult> | StepResult {
    if (call.asAttempt !== undefined) return this.#runAttempt(worker, call, call.asAttempt, signal);
    const isHeldBack = this.clock.now() < (this.#reservations.get(worker)?.messagesUntil ?? 0);
    // The deciding attempt itself may be waiting for a message that comes from an alarm's handler.
    return isHeldBack && alarmDepthIn(call.callers) === 0 ? SKIPPED : worker.run(call, signal);
  }

  /** Gives free slots to waiting attempts. Call it when a worker may have begun to take steps. */
  admitWaiters(): void {
    while (this.#queues.size > 0) {
      const heads = Array.from(this.#queues.values(), ([head]) => head as Waiter);
      const isAdmitted = heads
        .toSorted((a, b) => a.since - b.since)
        .some((waiter) => {
          const slot = this.#tryTake(waiter);
          if (slot !== null) waiter.end(slot);
          return slot !== null;
        });
      if (!isAdmitted) return;
    }
  }

  async #runAttempt(
    preferred: Worker,
    call: StepCall,
    terms: AttemptTerms,
    signal: AbortSignal,
  ): Promise<StepResult> {
    const arrivedAt = this.clock.now();
    const wanted = { step: call.step, terms, preferred };
    const slot =
      this.#tryTake(wanted) ?? this.#tryTakeSpare(wanted) ?? (await this.#wait(wanted, signal));
    if (slot === null) return { end: RunStepEnd.BUSY };
    try {
      const isAlone = terms.isDeciding && (await this.isolate(slot.worker, signal));
      const waitedMs = Math.floor(this.clock.now() - arrivedAt);
      const step = { ...call.step, timeMs: (call.step.timeMs ?? 0) + waitedMs };
      return await slot.worker.run(waitedMs > 0 ? { ...call, step } : call, signal, isAlone);
    } finally {
      slot.free();
      this.admitWaiters();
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

  #tryTake({ step, terms, preferred }: Omit<Waiter, "since" | "end">): Slot | null {
    const now = this.clock.now();
    const isFree = (worker: Worker) => {
      const reservation = this.#reservations.get(worker);
      const isHeldBack =
        reservation !== undefined &&
        (terms.isDeciding || (now < reservation.attemptsUntil && terms.waitingAlarms === 0));
      return !isHeldBack && worker.slots.hasFree(step) && worker.takesSteps;
    };
    const worker = isFree(preferred) ? preferred : this.workers.values().find(isFree);
    if (worker === undefined) return null;
    const free = worker.slots.take(step);
    if (!terms.isDeciding) return { worker, free };
    this.#reservations.set(worker, { attemptsUntil: Infinity, messagesUntil: 0 });
    const end = () => {
      this.#reservations.delete(worker);
      free();
    };
    return { worker, free: end };
  }

  #tryTakeSpare({ step, terms, preferred: worker }: Omit<Waiter, "since" | "end">): Slot | null {
    const { waitingAlarms, waitedMs, isDeciding } = terms;
    if (waitingAlarms === 0 || waitedMs < SPARE_AFTER_MS || isDeciding) return null;
    const free = worker.slots.takeSpare(step.prefix, waitingAlarms);
    return free && { worker, free };
  }

  /** Resolves to null at the end of the attempt's wait, and when `signal` aborts. */
  #wait(wanted: Omit<Waiter, "since" | "end">, signal: AbortSignal): Promise<Slot | null> | null {
    const { step, terms } = wanted;
    if (terms.waitMs <= 0 || signal.aborted) return null;
    const name = `${step.isQueued === true} ${terms.isDeciding} ${step.prefix}`;
    const queue = this.#queues.get(name) ?? [];
    this.#queues.set(name, queue);
    return new Promise((resolve) => {
      const end = (slot: Slot | null) => {
        queue.splice(queue.indexOf(waiter), 1);
        if (queue.length === 0) this.#queues.delete(name);
        timer.cancel();
        unfollow();
        resolve(slot);
      };
      const waiter = { ...wanted, since: this.clock.now() - terms.waitedMs, end };
      queue.splice(queue.findLastIndex(({ since }) => since <= waiter.since) + 1, 0, waiter);
      const timer = this.clock.schedule(terms.waitMs, () => end(null));
      const unfollow = onAbort(signal, () => end(null));
    });
  }
}
