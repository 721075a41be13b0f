import { chainFailuresOf } from "../../attach/chain-results.ts";
import type { Attachment } from "../../attach/attachment.ts";
import { stopsInOrder } from "../../attach/crash-history.ts";
import { MIN_CLOCK_RATE } from "../../attach/grant-ledger.ts";
import { failureText, type HandlerFailures } from "../../attach/handler-failures.ts";
import { CLOSING_MS, MAX_ABANDONED_BYTES } from "../../attach/message-relay.ts";
import type { DeliveryOutcome } from "../../attach/outbox.ts";
import { ConditionVariable } from "../../concurrency/condition-variable.ts";
import {
  type ChainedResult,
  DeliveryKind,
  type RenewAttachmentRequest,
  type StepChange,
} from "../../gen/hedgerow/v1/hedgerow_pb.ts";
import { RunStepEnd } from "../../gen/hedgerow/v1/workers_pb.ts";
import { withOnlyKeysOf } from "../../owners/callers.ts";
import type { Clock } from "../../runtime/runtime.ts";
import { NO_FENCE, type StepCall, type StepResult } from "./step-call.ts";
import type { ReachedNode } from "./worker-directory.ts";
import { WorkerGrant } from "./worker-grant.ts";
import { WorkerSlots } from "./worker-slots.ts";
import type { WorkerTiming } from "./worker-timing.ts";

export const SKIPPED: StepResult = { end: RunStepEnd.SKIPPED };
const OLD_OWNER: StepResult = {
  end: RunStepEnd.FAILED,
  failure:
    "the step starts or cancels an activity, and has stored nothing, since its key's owner runs 0.11.0: update all nodes",
};
/** Maximum milliseconds for which the failure of an interrupted handler waits for the renewal that shows the cause. */
const INTERRUPTED_MS = 1_000;
/** Share of the lease after which a worker without a stream loses its grant, since only the stream cancels the steps of a client of 0.11.0. */
const NO_STREAM_SHARE = 0.4;
/** Share of the lease below which a granted time shows trouble of the home: its session expires, or a node is silent. */
const SHORT_GRANT_SHARE = 0.25;

interface WorkerOptions {
  readonly clock: Clock;
  readonly id: number;
  readonly attachment: Attachment;
  readonly scope: string | null;
  /** The number of the shard of its grant, which no key has. */
  readonly shard: number;
  readonly handlerFailures: HandlerFailures;
  /** See `WorkerDirectory.resumedAt`. */
  readonly resumedAt: () => number;
  readonly timing: WorkerTiming;
  /** Milliseconds that the step's lease has left. For a step of this node, that is the time of its session. */
  readonly stepLeaseMs: (call: StepCall) => number;
  /** Cancels a step of another node. Does nothing for a step of this node, which the end of the session cancels. */
  readonly onStepLeaseEnding: (call: StepCall) => void;
}

type Failure = Extract<DeliveryOutcome, { case: "failure" }>;

/** A delivered step without a result. */
export interface DeliveredStep {
  readonly call: StepCall;
  readonly signal: AbortSignal;
  /** The token of the grant under which it was delivered. */
  readonly token: string;
  /** Who has first put that grant at risk, or ended it: "How a step ends" in DESIGN.md. */
  grantEndedBy: "home" | "worker" | null;
}

/** One worker at its home. Delivers steps under its grant, and finds out how each has ended. */
export class Worker {
  readonly id: number;
  readonly attachment: Attachment;
  /** Name of the scope whose token has attached it; null if that token had none. */
  readonly scope: string | null;
  readonly grant: WorkerGrant;
  readonly slots: WorkerSlots;
  /** "draining": the home stops, and gives it no new step. "withdrawn": its grant ends, too. */
  phase: "serving" | "draining" | "withdrawn" = "serving";
  /** The node that passes on its newest stream; null if that stream has reached the home directly. */
  streamNode: ReachedNode | null = null;
  /** False while a node of 0.11.0 passes on that stream, and would make an empty message of an activity's end. */
  takesActivityEnds = true;
  /** The numbers of its steps without a result, and of the attempts among them. */
  readonly open = { steps: 0, attempts: 0 };
  /** The number of steps that had no result when the attachment ended; null while it is live. */
  #openAtEnd: number | null = null;
  /** `sequence` of the newest renewal that got a short time or none, since the home lacked its session, a node or the stream. */
  #shortSequence = -1n;
  /** The home's newest pause: its end, and `sequence` of the last renewal before it. */
  #pause: { readonly endedAt: number; readonly sequence: bigint };
  /** By their runs. */
  readonly #steps = new Map<string, DeliveredStep>();
  /** `sequence` and `applied` of the newest renewal. */
  #renewal = { sequence: 0n, applied: 0n };
  readonly #changed: ConditionVariable;

  constructor(private readonly options: WorkerOptions) {
    this.id = options.id;
    this.attachment = options.attachment;
    this.scope = options.scope;
    this.grant = new WorkerGrant(options.clock, options.shard);
    this.slots = new WorkerSlots(options.attachment.stateHandlers);
    this.#pause = { endedAt: options.clock.now(), sequence: -1n };
    this.#changed = new ConditionVariable(options.clock);
  }

  get takesSteps(): boolean {
    const { outbox, seemsDead } = this.attachment;
    const isServing = this.phase === "serving" && this.#openAtEnd === null;
    return isServing && outbox.hasStream && !seemsDead && this.grant.token !== null;
  }

  runs(run: string): boolean {
    return this.#steps.has(run);
  }

  /**
   * Cancels the steps whose leases are about to end, and returns the longest grant within the other steps' leases. A canceled
   * step sets no limit, since the response that extends the grant also signals that step.
   */
  maxGrantMs(): number {
    const { clock, timing, stepLeaseMs, onStepLeaseEnding } = this.options;
    // A client of 0.11.0 gets no cancellation without the node that passes on its stream.
    const silentMs = clock.now() - (this.streamNode?.askedAt ?? Infinity);
    let maxMs = Math.min(timing.grantMs, timing.maxStepLeaseMs - silentMs);
    for (const { call, signal } of this.#steps.values()) {
      if (signal.aborted) continue;
      const leftMs = stepLeaseMs(call);
      if (leftMs < timing.minStepLeaseMs) onStepLeaseEnding(call);
      if (!signal.aborted) maxMs = Math.min(maxMs, MIN_CLOCK_RATE * leftMs);
    }
    return maxMs;
  }

  /** Whether the time that the worker has been granted ends within the step's lease. */
  isGrantWithinLease(call: StepCall): boolean {
    return MIN_CLOCK_RATE * this.grant.openForMs <= this.options.stepLeaseMs(call);
  }

  /** Waits until the worker has applied a response with all present cancellations. Returns false after `signal`, or a lease. */
  async confirmSignals(signal: AbortSignal | undefined): Promise<boolean> {
    const { attachment } = this;
    const before = this.#renewal.sequence;
    const deadline = this.options.clock.now() + attachment.leaseMs;
    while (this.#renewal.applied <= before) {
      const last = this.#renewal;
      attachment.requestRenewal();
      const waitMs = deadline - this.options.clock.now();
      if (!(await this.until(() => this.#renewal !== last, waitMs, signal))) return false;
    }
    return true;
  }

  /** Applies a renewal. The home can grant up to `forMs` milliseconds. Returns the tokens of the response, by shard. */
  renew(request: RenewAttachmentRequest, forMs: number): Readonly<Record<number, string>> {
    const { outbox, roles, leaseMs } = this.attachment;
    const closedMs = this.options.clock.now() - (outbox.streamClosedAt ?? Infinity);
    const hasLostStream = closedMs > NO_STREAM_SHARE * leaseMs;
    const isWanted = this.phase !== "withdrawn" && roles.owns && !hasLostStream;
    this.#recordPause();
    this.grant.confirm(request);
    const { token } = this.grant;
    for (const step of this.#steps.values())
      if (step.token !== token) step.grantEndedBy ??= "worker";
    if (hasLostStream || forMs < SHORT_GRANT_SHARE * leaseMs) {
      this.#shortSequence = request.sequence;
      this.#blameHome();
    }
    const tokens = this.grant.extend(request.sequence, isWanted ? forMs : 0);
    this.#renewal = { sequence: request.sequence, applied: request.applied };
    this.#changed.wakeAll();
    return tokens;
  }

  /** Called when the attachment has ended, before its steps learn of that. */
  onEnded(): void {
    this.#openAtEnd = this.open.steps;
    this.#changed.wakeAll();
  }

  /** Waits up to `ms` milliseconds for a condition on the worker's steps or renewals. Returns whether it holds. */
  async until(holds: () => boolean, ms: number, signal?: AbortSignal): Promise<boolean> {
    const { clock } = this.options;
    const deadline = clock.now() + ms;
    while (!holds()) {
      if (this.#openAtEnd !== null || signal?.aborted || clock.now() >= deadline) return false;
      await this.#changed.wait(deadline - clock.now(), signal);
    }
    return true;
  }

  /**
   * Delivers a step. Resolves when its handler has ended, or the attachment has. `isAlone`: the worker has just shown
   * that it lives, and runs no other step.
   */
  async run(call: StepCall, signal: AbortSignal, isAlone = false): Promise<StepResult> {
    const { outbox, stateHandlers } = this.attachment;
    const { token, shard } = this.grant;
    const isFull = outbox.abandonedBytes(DeliveryKind.KEY) >= MAX_ABANDONED_BYTES;
    if (token === null || !this.takesSteps || isFull || !this.isGrantWithinLease(call))
      return SKIPPED;
    if (call.step.activityEnd !== undefined && !this.takesActivityEnds) return SKIPPED;
    const { key, data, id, attempt, from, callers, traceparent, tracestate, step } = call;
    const fields = {
      kind: DeliveryKind.KEY,
      key,
      data,
      id,
      attempt,
      from,
      callers: this.scope === null ? callers : withOnlyKeysOf(stateHandlers.prefixes, callers),
      traceparent,
      tracestate,
      ownerToken: NO_FENCE,
      step,
      followers: call.followers,
      shard,
    };
    const deadline = this.options.clock.now() + call.timeoutMs;
    const attempts = call.asAttempt === undefined ? 0 : 1;
    this.open.steps++;
    this.open.attempts += attempts;
    const isAtRisk = this.#hasHomePaused() || this.#renewal.applied <= this.#shortSequence;
    const delivered: DeliveredStep = {
      call,
      signal,
      token,
      grantEndedBy: isAtRisk ? "home" : null,
    };
    this.#steps.set(call.run, delivered);
    const outcome = await outbox.deliver(
      { fields, deadline, signal, outlivesSender: false },
      token,
    );
    this.#recordPause();
    this.#steps.delete(call.run);
    const wasAlone = isAlone && (this.#openAtEnd ?? this.open.steps) === 1;
    this.open.steps--;
    this.open.attempts -= attempts;
    this.#changed.wakeAll();

    const crash = wasAlone ? RunStepEnd.CRASHED_ALONE : RunStepEnd.CRASHED;
    switch (outcome.case) {
      case "reply":
        if (outcome.chain !== undefined) return this.#resultOfChain(key, outcome.chain);
        if (!call.storesActivities && hasActivities(outcome.change)) return OLD_OWNER;
        return { reply: outcome.value, ...(outcome.change && { change: outcome.change }) };
      case "rejection":
        return { end: RunStepEnd.REJECTED, rejection: outcome.value };
      case "undelivered":
      case "refused":
        return SKIPPED;
      case "lost":
        if (this.phase !== "serving")
          return { end: RunStepEnd.INTERRUPTED, mayRunMs: this.grant.openForMs };
        if (this.#hasHomePaused()) return { end: RunStepEnd.INTERRUPTED };
        if (stopsInOrder(this.attachment)) return { end: RunStepEnd.INTERRUPTED };
        return { end: crash, process: this.attachment.process };
      case "failure":
        return await this.#resultOfFailure(delivered, outcome, crash);
    }
  }

  #resultOfChain(key: string, chain: readonly ChainedResult[]): StepResult {
    const { process } = this.attachment;
    for (const error of chainFailuresOf(chain))
      this.options.handlerFailures.add({ kind: "key", process, key, isStep: true, error });
    return { chain: [...chain] };
  }

  /** Whether the worker has applied no response since a pause of the home, and so may have given the home up. */
  #hasHomePaused(): boolean {
    this.#recordPause();
    return this.#renewal.applied <= this.#pause.sequence;
  }

  #recordPause(): void {
    const endedAt = this.options.resumedAt();
    if (endedAt <= this.#pause.endedAt) return;
    this.#pause = { endedAt, sequence: this.#renewal.sequence };
    this.#blameHome();
  }

  #blameHome(): void {
    for (const step of this.#steps.values()) step.grantEndedBy ??= "home";
  }

  async #resultOfFailure(
    { call: { key, step, asAttempt }, signal, token, grantEndedBy }: DeliveredStep,
    { value, hasExited, wasInterrupted }: Failure,
    crash: RunStepEnd,
  ): Promise<StepResult> {
    const { attachment, grant } = this;
    const isAttempt = asAttempt !== undefined;
    const failure = failureText(value);
    const hasLapsed = () => grant.token !== token;
    // A failure may overtake the renewal in which its worker drops its role or its grant. Clients of 0.11.0 give no hint.
    if (!hasExited && !signal.aborted && wasInterrupted !== false)
      await this.until(hasLapsed, wasInterrupted ? INTERRUPTED_MS : CLOSING_MS);

    let end = RunStepEnd.FAILED;
    const isClosing = isAttempt ? stopsInOrder(attachment) : !attachment.roles.owns;
    if (isAttempt && hasExited) end = crash;
    else if (this.phase === "withdrawn" || isClosing) return { end: RunStepEnd.INTERRUPTED };
    // The end of `asyncio.run` cancels the renewals too, so the process detaches with its role.
    else if (isAttempt && attachment.detachedAt !== null) end = crash;
    // The attachment may end before that renewal arrives, at a detach or at the home's stop.
    else if ((hasLapsed() || (wasInterrupted && !isAttempt)) && !hasExited)
      return grantEndedBy === "home"
        ? { end: RunStepEnd.INTERRUPTED }
        : { end: RunStepEnd.LAPSED, failure };

    // A handler that obeys its signal reports a failure, too.
    if (!signal.aborted) {
      const alarm = step.isAlarm === true ? (step.alarmName ?? "") : undefined;
      const known = { kind: "key", process: attachment.process, key, isStep: true, alarm } as const;
      this.options.handlerFailures.add({ ...known, error: failure });
    }
    return { end, failure };
  }
}

function hasActivities(change: StepChange | undefined): boolean {
  return Boolean(change?.startedActivities.length || change?.canceledActivities.length);
}
