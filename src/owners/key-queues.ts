import type { LostWorkerCheck } from "../api/step-runner.ts";
import { HedgerowError } from "../errors.ts";
import { Deadlines } from "../concurrency/deadlines.ts";
import { stepNameOf } from "../portable/actors/step-names.ts";
import { onAbort } from "../runtime/abort.ts";
import type { Operation } from "../runtime/operation.ts";
import type { Clock } from "../runtime/runtime.ts";
import { ALARM_ID, alarmDepthOf, type CalledMessage, cycleOf } from "./callers.ts";
import type { KeyTurn, TurnStage, TurnWork } from "./key-turn.ts";
import { type ChainableCall, KeyWaiter, MAX_WAIT_SHARE, type WaiterHost } from "./key-waiter.ts";
import { OverloadGuard } from "./overload-guard.ts";
import { lateCommitError, storeUnavailableError } from "./store-errors.ts";
import {
  behindStoreError,
  type BusyHandler,
  cycleError,
  explainDelay,
  explainSilentHome,
  lateTurnError,
  type LongQueue,
  notDoneError,
  notStartedError,
  shortOfMemoryError,
  slotError,
  stuckHandlerError,
} from "./turn-errors.ts";
import { WaiterQueue } from "./waiter-queue.ts";
import type { JoinableCall } from "./waiting-calls.ts";

/** Maximum waiting messages of a node, for all keys together, unless its limit of calls is higher. */
const MAX_WAITING = 10_000;
/** Maximum messages of a state prefix behind alarms that wait for a slot. More would take all of a sender's 1,024 running calls. */
const MAX_BEHIND_ALARMS = 256;
const NO_CALLS: readonly JoinableCall[] = [];

/** A key whose turn a message, an alarm or a queued call has. */
export interface BusyKey extends Readonly<Pick<KeyQueue, "since" | "stage" | "stageSince">> {
  readonly key: string;
  readonly work: TurnWork;
  readonly waitingCalls: number;
  readonly longestWaitMs: number;
}

/** A key whose handler is busy with a message. */
interface KeyQueue {
  /** The message that has the turn. */
  readonly message: CalledMessage;
  readonly since: number;
  /** null unless `setWork` was called. */
  work: TurnWork | null;
  stage: TurnStage;
  /** null until a worker has the step. */
  worker: LostWorkerCheck | null;
  stageSince: number;
  isStuck: boolean;
  /** In the stage "slot", all such queues of the key's prefix; else null. */
  awaitingSlot: Set<KeyQueue> | null;
  /** Number of the calls that this turn has ended. */
  calls: number;
  /** null until a message waits. */
  backlog: Backlog | null;
}

/** What a key's turns pass on, until it is idle. */
interface Backlog {
  readonly waiters: WaiterQueue<KeyWaiter>;
  readonly overload: OverloadGuard;
  /** The method of the message that has the turn. */
  running: string | null;
}

/**
 * Runs one message per key at a time: that message has the key's "turn". A message that can never get the turn fails
 * with the cause. This happens behind a stuck handler, or behind a handler that waits for this message.
 */
export class KeyQueues {
  readonly #queues = new Map<string, KeyQueue>();
  readonly #deadlines: Deadlines;
  /** The queues in the stage "slot", by state prefix. */
  readonly #awaitingSlot = new Map<string, Set<KeyQueue>>();
  readonly #maxWaiting: number;
  readonly #host: WaiterHost = {
    lateError: (waiter, timeoutMs) => this.#lateError(waiter, timeoutMs),
    explainDelay: (waiter) => this.#explainDelay(this.#queueOf(waiter.message.key), waiter),
    onSettled: ({ message }) => void this.#queueOf(message.key).calls++,
  };
  #waiting = 0;

  constructor(
    private readonly clock: Clock,
    private readonly prefixOf: (key: string) => string,
    maxCalls = 0,
    /** See `KeyMessages.explainWait`. */
    private readonly explainWait: (key: string) => string | null = () => null,
  ) {
    this.#deadlines = new Deadlines(clock);
    this.#maxWaiting = Math.max(MAX_WAITING, maxCalls);
  }

  /** Takes the turn of the message's key; null if another message has it. */
  tryTake(message: CalledMessage): KeyTurn | null {
    return this.#queues.has(message.key) ? null : this.#beginTurn(message, null);
  }

  /** Waits for the turn after `tryTake` has failed. Throws if the operation ends first, or if `moved` aborts, as at a stop. */
  wait(
    message: CalledMessage,
    operation: Operation,
    moved: AbortSignal,
    position: "first" | "last" = "last",
  ): Promise<KeyTurn> {
    return this.#wait(message, operation, moved, position) as Promise<KeyTurn>;
  }

  /** Like `wait`, but resolves to the reply if the call has joined the chain of an earlier one. Throws that chain's error too. */
  waitOrJoin(
    message: CalledMessage,
    operation: Operation,
    moved: AbortSignal,
    chainable: ChainableCall,
  ): Promise<KeyTurn | Uint8Array> {
    return this.#wait(message, operation, moved, "last", chainable);
  }

  async #wait(
    message: CalledMessage,
    operation: Operation,
    moved: AbortSignal,
    position: "first" | "last",
    chainable?: ChainableCall,
  ): Promise<KeyTurn | Uint8Array> {
    operation.check();
    moved.throwIfAborted();
    const queue = this.#queueOf(message.key);
    const { waiters, overload, running } = this.#admit(queue, message, operation.remainingMs());
    const method = methodOf(message);
    // A retry of a waiting or running call only waits for its record.
    const { id } = message.callId ?? {};
    const isRetry = id !== undefined && (hasId(queue, id) || waiters.hasId(id));
    if (chainable !== undefined && !isRetry)
      overload.checkArrival(method ?? "", running, operation.remainingMs());
    const ahead = position === "first" ? 1 : waiters.size + 1;
    const since = this.clock.now();
    const waiter = new KeyWaiter(this.#host, {
      message,
      method,
      operation,
      waiters,
      since,
      ahead,
      chainable,
    });
    waiters.add(waiter, position);
    // A key has at most one alarm and one queued call that wait. No share limits those, so they must not fill the limit.
    const messages = message.id.startsWith(ALARM_ID) ? 0 : 1;
    this.#waiting += messages;
    this.#deadlines.add(waiter);
    const { callerSignal } = operation;
    const unfollowCaller = callerSignal && onAbort(callerSignal, () => waiter.end(operation.ended));
    const unfollowMove = onAbort(moved, () => waiter.fail(moved.reason));
    try {
      return await waiter.promise;
    } finally {
      unfollowCaller?.();
      unfollowMove();
      this.#deadlines.delete(waiter);
      this.#waiting -= messages;
    }
  }

  /** Passes the caller's turn to other work of the same key, ahead of all waiters. The caller's `release` then does nothing. */
  passTo(message: CalledMessage): KeyTurn {
    return this.#beginTurn(message, this.#queues.get(message.key)?.backlog ?? null);
  }

  /**
   * Whether a call with this id may still be stored, so another must not get `refusal`. `unavailable` stays while that call's
   * own step cannot start, since it names the cause.
   */
  isUnderWay(key: string, id: string, refusal: HedgerowError): boolean {
    const queue = this.#queues.get(key);
    if (queue?.backlog?.waiters.hasId(id)) return true;
    if (queue === undefined || !hasId(queue, id)) return false;
    if (refusal.code === "overloaded") return true;
    return queue.stage === "commit" || (queue.stage === "handler" && !this.explainWait(key));
  }

  /** Leaves out the turns of operators' calls. */
  busyKeys(): BusyKey[] {
    const now = this.clock.now();
    return [...this.#queues].flatMap(([key, queue]) => {
      const { message, since, stage, stageSince } = queue;
      const work = queue.work ?? (message.data && { data: message.data });
      if (work === undefined) return [];
      const calls = waitersOf(queue)
        .filter(({ method }) => method !== null)
        .toArray();
      const longestWaitMs = calls.reduce((max, each) => Math.max(max, now - each.since), 0);
      return { key, work, since, stage, stageSince, waitingCalls: calls.length, longestWaitMs };
    });
  }

  /** The queue of a key whose turn is taken. */
  #queueOf(key: string): KeyQueue {
    return this.#queues.get(key) as KeyQueue;
  }

  /** Throws if the message must not wait. */
  #admit(queue: KeyQueue, message: CalledMessage, timeoutMs: number): Backlog {
    const cycle = cycleOf(message, queue.message.id);
    if (cycle.length > 0 && cycle.every(({ awaits }) => awaits)) throw cycleError(cycle);
    if (queue.isStuck) throw this.#stuckError(queue);
    if (behindAlarms(queue) >= MAX_BEHIND_ALARMS)
      throw slotError(message.key, timeoutMs, this.explainWait(message.key));
    if (this.#waiting >= this.#maxWaiting) {
      const problem = `${this.#maxWaiting} messages wait for their keys on this node already`;
      throw new HedgerowError("overloaded", `${problem}: try again later`);
    }
    if (queue.backlog !== null) return queue.backlog;
    const waiters = new WaiterQueue<KeyWaiter>();
    const overload = new OverloadGuard(this.clock, message.key, waiters);
    queue.backlog = { waiters, overload, running: methodOf(queue.message) };
    return queue.backlog;
  }

  #enterStage(queue: KeyQueue, stage: TurnStage): void {
    queue.awaitingSlot?.delete(queue);
    queue.awaitingSlot = null;
    queue.stage = stage;
    queue.stageSince = this.clock.now();
    if (stage !== "slot") return;
    const prefix = this.prefixOf(queue.message.key);
    queue.awaitingSlot = this.#awaitingSlot.getOrInsertComputed(prefix, () => new Set()).add(queue);
    if (queue.backlog === null || behindAlarms(queue) <= MAX_BEHIND_ALARMS) return;
    for (const waiter of waitersOf(queue))
      waiter.fail(
        slotError(queue.message.key, (waiter.deadline - queue.stageSince) / MAX_WAIT_SHARE),
      );
  }

  #beginTurn(
    message: CalledMessage,
    backlog: Backlog | null,
    waited: KeyWaiter | null = null,
  ): KeyTurn {
    const since = this.clock.now();
    const queue: KeyQueue = {
      message,
      since,
      work: null,
      stage: "handler",
      stageSince: since,
      isStuck: false,
      worker: null,
      awaitingSlot: null,
      calls: 1,
      backlog,
    };
    if (backlog !== null) backlog.running = waited?.method ?? null;
    this.#queues.set(message.key, queue);
    return {
      setLostWorkerCheck: (check) => {
        queue.worker = check;
      },
      awaitsLostWorker: () => queue.worker?.isLost(),
      release: () => this.#passTurn(queue),
      enterStage: (stage) => this.#enterStage(queue, stage),
      setWork: (work) => {
        queue.work = work;
      },
      waitingCalls: () => (queue.backlog?.waiters.size ? frontCalls(queue) : NO_CALLS),
      hasWaitingId: (id) => queue.backlog?.waiters.hasId(id) ?? false,
      waitingMessages: () => queue.backlog?.waiters.size ?? 0,
      waitingDepth: () =>
        waitersOf(queue).reduce((max, each) => Math.max(max, each.message.callers.length), 0),
      waitingAlarmDepth: () =>
        waitersOf(queue).reduce((max, each) => Math.max(max, alarmDepthOf(each.message)), 0),
      explainTimeout: (timeout, timeoutMs, goesOn = false) =>
        this.#storeError(queue, timeoutMs, goesOn) ??
        (timeout.reason === "deadline" ? notDoneError(this.#explainDelay(queue, waited)) : timeout),
      markStuck: () => {
        queue.isStuck = true;
        const error = this.#stuckError(queue);
        for (const waiter of waitersOf(queue)) waiter.fail(error);
      },
    };
  }

  #passTurn(queue: KeyQueue): void {
    const { message, backlog } = queue;
    queue.awaitingSlot?.delete(queue);
    if (this.#queues.get(message.key) !== queue) return;
    backlog?.overload.onTurnEnd(backlog.running, this.clock.now() - queue.since, queue.calls);
    const next = backlog?.waiters.values().next().value;
    if (next === undefined) {
      this.#queues.delete(message.key);
      return;
    }
    backlog?.waiters.delete(next);
    next.resolve(this.#beginTurn(next.message, backlog, next));
  }

  /** Describes the turn's wait for the database, if that has taken half of `timeoutMs`; else null. */
  #storeProblem({ message, stage, stageSince }: KeyQueue, timeoutMs: number): string | null {
    const ms = Math.round(this.clock.now() - stageSince);
    if ((stage !== "read" && stage !== "commit") || ms < timeoutMs / 2) return null;
    return `a ${stage} of key ${JSON.stringify(message.key)} has waited for the database for ${ms} ms`;
  }

  /** The error of a message behind a turn that waits for the database; else null. */
  #blockedError(queue: KeyQueue, timeoutMs: number): HedgerowError | null {
    const problem = this.#storeProblem(queue, timeoutMs);
    if (problem === null) return null;
    return behindStoreError(problem, (1 - MAX_WAIT_SHARE) * timeoutMs);
  }

  #stuckError(queue: KeyQueue): HedgerowError {
    return this.#blockedError(queue, 0) ?? stuckHandlerError(this.#handlerOf(queue));
  }

  #lateError(waiter: KeyWaiter, timeoutMs: number): HedgerowError {
    const { message } = waiter;
    const queue = this.#queueOf(message.key);
    const cycle = cycleOf(message, queue.message.id);
    if (cycle.length > 0) return cycleError(cycle);
    const fullWorkers = this.explainWait(message.key);
    if (queue.stage === "slot" || fullWorkers !== null)
      return slotError(message.key, (1 - MAX_WAIT_SHARE) * timeoutMs, fullWorkers);
    if (queue.stage === "memory") return shortOfMemoryError(message.key, timeoutMs);
    const blocked = this.#blockedError(queue, timeoutMs);
    if (blocked !== null) return blocked;
    const longQueue =
      waiter.asCall && !queue.worker?.silentHome() && this.#longQueueOf(queue, waiter);
    if (longQueue) return lateTurnError(longQueue, (1 - MAX_WAIT_SHARE) * timeoutMs);
    return notStartedError("timeout", this.#explainDelay(queue, waiter));
  }

  #storeError(queue: KeyQueue, timeoutMs: number, goesOn: boolean): HedgerowError | null {
    const problem = this.#storeProblem(queue, timeoutMs);
    if (problem === null) return null;
    const errorOf = goesOn || queue.stage === "commit" ? lateCommitError : storeUnavailableError;
    return errorOf(`sendToOwner: ${problem}`);
  }

  #explainDelay(queue: KeyQueue, waiter: KeyWaiter | null): string {
    const silentHome = queue.worker?.silentHome();
    if (silentHome) return explainSilentHome(queue.message.key, silentHome);
    return explainDelay((waiter && this.#longQueueOf(queue, waiter)) ?? this.#handlerOf(queue));
  }

  /** Blames the turns before the present one; null if that has taken half of the waiter's time. */
  #longQueueOf(queue: KeyQueue, { message, since, ahead }: KeyWaiter): LongQueue | null {
    const now = this.clock.now();
    if (now - queue.since >= (now - since) / 2) return null;
    const waitedUntil = message === queue.message ? queue.since : now;
    return { key: message.key, ahead, waitedMs: Math.round(waitedUntil - since) };
  }

  #handlerOf({ message: { key, id, data }, since, work }: KeyQueue): BusyHandler {
    const busyMs = Math.round(this.clock.now() - since);
    const step = this.prefixOf(key) === "" ? null : (work ?? { data });
    return { key, id, step, busyMs };
  }
}

/** Number of the messages of the queue's prefix that are behind alarms without a slot; 0 if the queue awaits none. */
function behindAlarms({ awaitingSlot }: KeyQueue): number {
  return (
    awaitingSlot?.values().reduce((sum, { backlog }) => sum + (backlog?.waiters.size ?? 0), 0) ?? 0
  );
}

function waitersOf({ backlog }: KeyQueue): IteratorObject<KeyWaiter, undefined> {
  return backlog?.waiters.values() ?? Iterator.from([]);
}

function* frontCalls(queue: KeyQueue): Generator<JoinableCall> {
  for (const { asCall } of waitersOf(queue)) {
    if (asCall === undefined) return;
    yield asCall;
  }
}

/** Empty if the message names no method; null for other work than a message. */
function methodOf(message: CalledMessage): string | null {
  return message.data === undefined ? null : stepNameOf(message);
}

/** Whether the call that has the turn has this id, or a call that has joined its chain. */
function hasId({ message, backlog }: KeyQueue, id: string): boolean {
  return message.callId?.id === id || backlog?.waiters.joinedIds.has(id) === true;
}
