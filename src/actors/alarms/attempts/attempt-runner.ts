// In a planned move or stop, this node gives the key up on purpose, as opposed to losing it when its lease expires.
import type { StepOutcome, StepRequest, StepRunner } from "../../../api/step-runner.ts";
import { type HedgerowError, isRejected, rejectedError } from "../../../errors.ts";
import { handlerFailedError } from "../../../messaging/handler-runner.ts";
import type { OwnTurn } from "../../../owners/key-messages.ts";
import {
  AbandonedHandlers,
  type AbandonedHandlersOptions,
} from "../../../portable/messages/abandoned-handlers.ts";
import { anySignal, onAbort } from "../../../runtime/abort.ts";
import { Operation } from "../../../runtime/operation.ts";
import { storedLengthOf } from "../../activities/owner/activity-change.ts";
import type { Outages } from "./outages.ts";
import type { StateVersions } from "../../steps/state-versions.ts";
import {
  isRelayed,
  keyMovedError,
  LoneCrashError,
  unendedMessageOf,
} from "../../../owners/step-errors.ts";
import { type HandlerCalls, isUncalled } from "../../steps/handler-calls.ts";

/** For each kind of attempt: its handler's name in the log, and the advice for work that outlasts the timeout. */
const KINDS = {
  alarm: { handler: "onAlarm", slowFix: "give slow work a longer timeout" },
  "queued call": { handler: "queued call", slowFix: "move slow work to an alarm" },
  "activity's end": { handler: "activity's end", slowFix: "move slow work to an activity" },
} as const;
type AttemptKind = keyof typeof KINDS;

export interface AttemptRunnerOptions extends AbandonedHandlersOptions {
  readonly runner: StepRunner;
  readonly handlerCalls: HandlerCalls;
  /** This node's address. */
  readonly self: string;
  readonly versions: StateVersions;
  readonly outages: Outages;
}

/** An attempt that may run. */
export interface AdmittedAttempt {
  readonly turn: OwnTurn;
  readonly prefix: string;
  /** The id of the call, which the handler sees in its context. By default it is random. */
  readonly id?: string;
  /** The number of the attempt, counted from 1. */
  readonly number: number;
  readonly timeoutMs: number;
  /** Whether one more crash would stop the alarm or the call. */
  readonly isDeciding: boolean;
  /** The name under which the attempt has its slot: see `AttemptNames`. */
  readonly slotName: string | undefined;
  /**
   * The attempt's permit of the limit on concurrent handlers. Disposed when the handler ends, even after its timeout.
   */
  readonly slot: Disposable;
}

/** How an attempt has ended. */
export type AttemptEnd<Change> =
  | { readonly kind: "returned"; readonly change: Change }
  /** The handler has thrown an error, has refused the call by throwing `Rejected`, or has reached its timeout. */
  | { readonly kind: "failed"; readonly error: string; readonly rejection?: HedgerowError }
  /**
   * "unended" means that no result came, as after a crash. "lost" means that this node lost the key during the
   * attempt. `wasAlone`: the runner reports that the process ran nothing else when it crashed.
   */
  | { readonly kind: "unended" | "lost"; readonly error: string; readonly wasAlone?: boolean }
  /** No handler has got the attempt, or a planned move, a stop or an outage of the database has ended it. */
  | { readonly kind: "uncounted"; readonly error: HedgerowError };

export interface EndedAttempt<Change> {
  readonly end: AttemptEnd<Change>;
  /**
   * Set only if this node has stopped waiting for the handler, as at the timeout. Resolves later: to true if the
   * handler was never called.
   */
  readonly wasRefused?: Promise<boolean>;
}

/** Calls the handlers of alarms, queued calls and the ends of activities, and decides from the way an attempt has ended whether it counts. */
export class AttemptRunner {
  readonly #abandoned: AbandonedHandlers;

  constructor(
    private readonly options: AttemptRunnerOptions,
    private readonly kind: AttemptKind,
  ) {
    this.#abandoned = new AbandonedHandlers(options);
  }

  /**
   * Runs one attempt, and never rejects. It returns at the timeout or at a planned move of the key, even if the
   * handler goes on. `requestOf` and `changeOf` get the milliseconds since the epoch. If either throws, the attempt
   * has failed.
   */
  async run<Change>(
    { turn, prefix, id, number, timeoutMs, isDeciding, slot, slotName }: AdmittedAttempt,
    requestOf: (now: number) => StepRequest,
    changeOf: (outcome: StepOutcome, now: number) => Change,
  ): Promise<EndedAttempt<Change>> {
    const { runtime, shutdown, runner, versions, outages, self } = this.options;
    const { handler } = KINDS[this.kind];
    const { owned } = turn;
    const { key } = owned;
    const wallMs = () => runtime.clock.wallMicros() / 1e3;
    if (owned.heldForMs === 0) {
      slot[Symbol.dispose]();
      return { end: { kind: "uncounted", error: keyMovedError(key) } };
    }
    const startedAt = runtime.clock.now();
    using operation = new Operation(runtime.clock, handler, {}, timeoutMs, shutdown);
    const { signal, leave } = anySignal(operation.signal, owned.signal);
    // Stop waiting for the handler only at a planned move or stop. After any other loss of the key, the handler's end
    // is needed to tell whether its process has crashed.
    const unfollow = onAbort(owned.signal, () => {
      if (turn.isHandedOver() || runner.isStopping?.(key)) operation.cancel(keyMovedError(key));
    });
    const attempt = {
      isDeciding,
      name: slotName,
      waitingAlarmDepth: turn.waitingAlarmDepth,
      restartTimeout: (afterMs: number) => operation.restart(afterMs),
    };
    const work = turn.run({ signal, timeoutMs, attempt: number, from: self }, async (context) => {
      using _ = slot;
      if (id !== undefined) Object.assign(context, { id });
      const { setLostWorkerCheck } = turn;
      const request = { ...requestOf(wallMs()), attempt, setLostWorkerCheck };
      return await this.options.handlerCalls.run(request, context);
    });
    try {
      const outcome = await operation.race(work);
      operation.check();
      signal.throwIfAborted();
      const error = turn.memory.countResult(0, storedLengthOf(outcome));
      if (error !== null) return { end: { kind: "uncounted", error } };
      const change = changeOf(outcome, wallMs());
      versions.checkNewState(prefix, key, outcome);
      return { end: { kind: "returned", change } };
    } catch (thrown) {
      let end = attemptEndOf(thrown, turn, operation, this.kind);
      if (end.kind === "lost" && outages.haveInterrupted(key, runtime.clock.now() - startedAt))
        end = { kind: "uncounted", error: keyMovedError(key) };
      if (!operation.signal.aborted) return { end };
      const ended = this.#abandoned.track(work, { handler, key }, turn);
      return { end, wasRefused: ended.then(() => work).then(() => false, isUncalled) };
    } finally {
      unfollow();
      leave();
    }
  }
}

function attemptEndOf(
  thrown: unknown,
  turn: OwnTurn,
  operation: Operation,
  kind: AttemptKind,
): AttemptEnd<never> {
  const { key, heldForMs } = turn.owned;
  const code = operation.ended?.code;
  if (isRelayed(thrown, "outcome_unknown")) {
    const error = unendedMessageOf(key, thrown.error.message);
    return { kind: "unended", error, wasAlone: thrown.error instanceof LoneCrashError };
  }
  if (isUncalled(thrown) || isRelayed(thrown, "moved", "stopped"))
    return { kind: "uncounted", error: thrown.error };
  if (turn.isHandedOver() || code === "moved" || code === "stopped")
    return { kind: "uncounted", error: keyMovedError(key) };
  if (heldForMs === 0) {
    const problem = "the owner lost the key during the attempt";
    const hasFailed = code === undefined && thrown !== turn.owned.signal.reason;
    const failure = hasFailed
      ? `; its handler failed with: ${handlerFailedError(thrown).message}`
      : "";
    return { kind: "lost", error: `${problem}: see the log of its node${failure}` };
  }
  if (code !== "timeout") {
    const error = isRejected(thrown) ? rejectedError(thrown) : handlerFailedError(thrown);
    return {
      kind: "failed",
      error: error.message,
      ...(error.code === "rejected" && { rejection: error }),
    };
  }
  const problem = `the ${kind}'s handler has not ended within ${operation.timeoutMs} ms, and its key waits until it has`;
  return {
    kind: "failed",
    error: `${problem}: end it at its signal or restart its process, or ${KINDS[kind].slowFix}`,
  };
}
