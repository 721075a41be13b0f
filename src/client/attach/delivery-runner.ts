import { timestampMs } from "@bufbuild/protobuf/wkt";
import type { Handler } from "../../api/handlers.ts";
import type { LeaderTerm } from "../../api/leader.ts";
import type { MessageContext } from "../../api/messages.ts";
import type { OwnedKey } from "../../api/owners.ts";
import type {
  EndedActivity,
  FailedActivity,
  Follower,
  StepOutcome,
  StepRequest,
  StepRunner,
} from "../../api/step-runner.ts";
import { CallGate } from "../../concurrency/call-gate.ts";
import { KeyedMutex } from "../../concurrency/keyed-mutex.ts";
import { isRejected, messageOf, rejectionIn } from "../../errors.ts";
import {
  type ActivityEnd,
  type Delivery,
  DeliveryKind,
  type StepInput,
} from "../../gen/hedgerow/v1/hedgerow_pb.ts";
import type { Logger } from "../../observe/logger.ts";
import { inProgramTrace } from "../../observe/program-sdk.ts";
import { thrownFields } from "../../observe/thrown-fields.ts";
import { HandlerPacer, hasAlarmWaitedTooLong } from "../../portable/messages/handler-pacer.ts";
import { isAbortError } from "../../portable/claims/held-task.ts";
import { replyBytesOf } from "../../portable/messages/reply-bytes.ts";
import { type KeyStateRunner, noStepHandlerError } from "../../portable/actors/run-step.ts";
import { checkOnRead } from "../../runtime/abort.ts";
import { AsyncContext } from "../../runtime/async-context.ts";
import type { Operation } from "../../runtime/operation.ts";
import type { Clock } from "../../runtime/runtime.ts";
import type { ClientGrant } from "./client-grant.ts";
import {
  chainResult,
  failureResult,
  rejectionResult,
  replyResult,
  stepResult,
} from "./handler-results.ts";
import type { HandlerResult } from "./result-sender.ts";

/** The option `keyStates` of `attach`. */
export type MemberSteps = Pick<
  KeyStateRunner,
  "prefixes" | "versionOf" | "alarmTimeoutMs" | "namedAlarms" | "maxConcurrentAlarms" | "run"
> &
  Partial<Pick<KeyStateRunner, "methodsOf">> &
  Pick<StepRunner, "activities">;

/** The handlers of `attach`, with contexts that lack `node`. */
export interface MemberHandlers {
  readonly onSend?: Handler<MessageContext & LeaderTerm> | undefined;
  readonly onBroadcast?: Handler<MessageContext> | undefined;
  /** Each of these two resolves when its handler has ended, and the node has all replies. */
  readonly onStream?:
    ((open: OpenDelivery, fence: Omit<LeaderTerm, "signal">) => Promise<void>) | undefined;
  readonly onStreamBroadcast?: ((open: OpenDelivery) => Promise<void>) | undefined;
  readonly onKey?: Handler<MessageContext & OwnedKey> | undefined;
  readonly steps?: MemberSteps | undefined;
  readonly onGap?: (() => unknown) | undefined;
}

/** A delivery without a result. */
export interface OpenDelivery {
  readonly delivery: Delivery;
  /** The grant with the delivery's token; null if the process does not hold it, and for a broadcast. */
  readonly grant: ClientGrant | null;
  /** Ends at the delivery's timeout or cancellation, and with its grant or attachment. */
  readonly operation: Operation;
  readonly maxReplyBytes: number;
}

interface HandlerRun {
  readonly runner: DeliveryRunner;
  readonly open: OpenDelivery;
  hasEnded: boolean;
}

/** All runners share it. */
const RUNNING = new AsyncContext<HandlerRun>();

const HANDLER_NAMES: Partial<Record<DeliveryKind, keyof MemberHandlers>> = {
  [DeliveryKind.SEND]: "onSend",
  [DeliveryKind.BROADCAST]: "onBroadcast",
  [DeliveryKind.KEY]: "onKey",
};
const STREAM_HANDLER_NAMES: typeof HANDLER_NAMES = {
  [DeliveryKind.SEND]: "onStream",
  [DeliveryKind.BROADCAST]: "onStreamBroadcast",
};

const REFUSED: HandlerResult = { result: { case: "refused", value: true } };

/**
 * Runs the program's handlers, for all attachments of a process. A key's handler begins only after the previous one has
 * ended, and only while the process has the delivery's grant.
 */
export class DeliveryRunner {
  readonly #keys = new KeyedMutex("keys");
  readonly #handling = new CallGate();
  readonly #pacer: HandlerPacer;
  #isStopped = false;

  constructor(
    clock: Clock,
    private readonly handlers: MemberHandlers,
    /** Counts the running handlers. */
    private readonly work: CallGate,
    private readonly logger: Logger,
  ) {
    this.#pacer = new HandlerPacer(clock);
  }

  /** The callers of a message that the running code sends; undefined outside of handlers. */
  get callers(): string | undefined {
    const run = RUNNING.current;
    return run?.runner === this && !run.hasEnded ? run.open.delivery.callers : undefined;
  }

  /** Refuses all deliveries whose handlers have not begun. Returns null if none runs; else waits up to `boundMs` for their end. */
  drain(clock: Clock, boundMs: number): Promise<void> | null {
    this.#isStopped = true;
    return this.#handling.count === 0 ? null : this.#handling.drained(clock, boundMs);
  }

  /** Resolves when the delivery's handler has ended. Never rejects. */
  async run(open: OpenDelivery): Promise<HandlerResult> {
    const { delivery, grant, operation, maxReplyBytes } = open;
    const { kind, key, callers, step, stream } = delivery;
    const run: HandlerRun = { runner: this, open, hasEnded: false };
    const handle = this.#handlerOf(open, run);
    if (handle === undefined) return REFUSED;
    using turn = await this.#turnOf(kind === DeliveryKind.KEY ? key : null, operation);
    if (turn === null || this.#isStopped) return REFUSED;

    // A delivery counts as work while it waits for the pacer, so its refusal leaves before `Detach`.
    const leaves = [this.#handling.enter(), this.work.enter(), grant?.work.enter()];
    try {
      const begin = () => inProgramTrace(delivery, handle);
      const returned = await this.#pacer.run(isAttempt(step) ? step.prefix : null, () => {
        if (this.#isStopped || !isWanted(open)) return REFUSED;
        return callers === "" ? begin() : RUNNING.run(run, begin);
      });
      if (returned === REFUSED) return REFUSED;
      if (step !== undefined) return this.#stepResult(open, returned as StepOutcome);
      return replyResult(replyBytesOf(returned), maxReplyBytes);
    } catch (error) {
      const mayReject = kind !== DeliveryKind.BROADCAST && stream === undefined;
      const rejection = mayReject ? rejectionIn(error) : null;
      if (rejection !== null) return rejectionResult(rejection);
      this.#logFailure(open, error);
      return failureResult(error);
    } finally {
      run.hasEnded = true;
      for (const leave of leaves) leave?.();
    }
  }

  /** The call of the delivery's handler; undefined if the process lacks the handler or the grant. */
  #handlerOf(open: OpenDelivery, run: HandlerRun): (() => unknown) | undefined {
    const { delivery, grant, operation } = open;
    const { onSend, onBroadcast, onStream, onStreamBroadcast, onKey, steps } = this.handlers;
    const { kind, data, key, id, attempt, from, step, stream } = delivery;
    // Created at first use, since most handlers never read it. A context that outlives its handler follows the grant,
    // unless its message was canceled.
    const signal = () =>
      run.hasEnded && grant !== null && operation.ended === null
        ? grant.signal
        : checkOnRead(operation.signal, () => grant?.signal.aborted);
    const facts = () => ({ timeoutMs: operation.remainingMs(), id, attempt, from });
    const context = (): MessageContext => ({
      ...facts(),
      get signal() {
        return signal();
      },
    });
    if (kind === DeliveryKind.BROADCAST) {
      if (stream !== undefined) return onStreamBroadcast && (() => onStreamBroadcast(open));
      return onBroadcast && (() => onBroadcast(data, context()));
    }
    if (grant === null) return undefined;
    const fence = () => ({ name: grant.name, token: grant.token });
    if (kind === DeliveryKind.SEND) {
      if (stream !== undefined) return onStream && (() => onStream(open, fence()));
      return onSend && (() => onSend(data, Object.assign(context(), fence())));
    }
    if (kind !== DeliveryKind.KEY) return undefined;
    const keyContext = () => Object.assign(grant.ownedKey(key, signal), facts());
    if (step === undefined) return onKey && (() => onKey(data, keyContext()));
    if (steps === undefined)
      return () => Promise.reject(noStepHandlerError(step.prefix, "handlers"));
    return () => steps.run(stepRequestOf(step, open), keyContext());
  }

  /** A handler may end half done at its signal. The node cannot see that this process closes, or that a grant has expired here. */
  #stepResult(open: OpenDelivery, outcome: StepOutcome): HandlerResult {
    const { delivery, grant, operation, maxReplyBytes } = open;
    const { chain } = outcome;
    for (const [i, step] of chain?.entries() ?? []) {
      if (step.outcome === undefined && !isRejected(step.error))
        this.#logFailure(open, step.error, delivery.followers[i - 1]?.id);
    }
    const reason: unknown = grant?.signal.aborted ? grant.signal.reason : operation.ended;
    if (reason !== null)
      return failureResult(`the step was aborted, and nothing was stored: ${messageOf(reason)}`);
    return chain === undefined ? stepResult(outcome, maxReplyBytes) : chainResult(chain);
  }

  /** The sender gets no stack, and may have left. A handler that obeys its signal has not failed. */
  #logFailure({ delivery, operation }: OpenDelivery, thrown: unknown, id = delivery.id): void {
    if (operation.signal.aborted && isAbortError(operation.signal, thrown)) return;
    const { kind, key, step, stream } = delivery;
    const names = stream === undefined ? HANDLER_NAMES : STREAM_HANDLER_NAMES;
    const fields = {
      handler: step === undefined ? names[kind] : stepHandlerOf(step),
      ...(key && { key }),
      ...(step?.alarmName && { alarm: step.alarmName }),
      ...(step?.activityEnd && { activity: step.activityEnd.name }),
      id,
    };
    this.logger.warn("a handler has failed", { ...fields, ...thrownFields(thrown) });
  }

  /** Waits until the key's previous handler has ended. Returns null if the delivery ends first, or too many wait. */
  async #turnOf(key: string | null, operation: Operation): Promise<Disposable | undefined | null> {
    try {
      return key === null ? undefined : await this.#keys.take(key, operation);
    } catch {
      return null; // the node gives the sender its error
    }
  }
}

function stepHandlerOf({ isAlarm, activityEnd }: StepInput): string {
  if (activityEnd !== undefined) return activityEnd.outcome.case === "result" ? "done" : "failed";
  return isAlarm ? "onAlarm" : "onMessage";
}

/** Whether the step is that of an alarm or a queued call, which the node takes back at no cost if it is refused. */
function isAttempt(step: StepInput | undefined): step is StepInput {
  return step?.isAlarm === true || step?.isQueued === true;
}

/** Whether the handler may still begin. A broadcast is handled even if its sender has left. */
function isWanted({ delivery: { kind, step, stream }, operation }: OpenDelivery): boolean {
  if (kind === DeliveryKind.BROADCAST && stream === undefined) return true;
  if (operation.ended !== null) return false;
  const { timeoutMs } = operation;
  return !isAttempt(step) || !hasAlarmWaitedTooLong(timeoutMs - operation.remainingMs(), timeoutMs);
}

function stepRequestOf(
  {
    prefix,
    state,
    isAlarm,
    isQueued,
    alarmName,
    alarmTime,
    namedAlarms,
    timeMs,
    activityEnd,
  }: StepInput,
  open: OpenDelivery,
): StepRequest {
  const alarmAt = alarmTime === undefined ? null : timestampMs(alarmTime);
  const namedAlarmTimes =
    namedAlarms && new Map(namedAlarms.times.map(({ name, atMs }) => [name, atMs]));
  return {
    prefix,
    state: state ?? null,
    data: isAlarm ? null : open.delivery.data,
    followers: followersOf(open),
    maxReplyBytes: open.maxReplyBytes,
    isQueued,
    endedActivity: activityEnd && endedActivityOf(activityEnd),
    alarmName,
    alarmAt,
    namedAlarmTimes,
    timeMs,
  };
}

function endedActivityOf({ id, name, input, outcome }: ActivityEnd): EndedActivity {
  if (outcome.case !== "failure") return { id, name, input, result: outcome.value ?? "null" };
  const { reason, message, code, hasBegun, attempts } = outcome.value;
  const failure = { reason: reason as FailedActivity["reason"], message, code, hasBegun, attempts };
  return { id, name, input, failure };
}

/** The followers' timeouts count from the delivery's arrival. */
function followersOf({ delivery: { followers }, operation }: OpenDelivery): Follower[] {
  return followers.map(({ data, id, attempt, from, traceparent, tracestate, timeoutMs }) => {
    const remainingMs = () =>
      Math.max(0, timeoutMs - operation.timeoutMs + operation.remainingMs());
    return { data, id, attempt, from, traceparent, tracestate, remainingMs };
  });
}
