import { create } from "@bufbuild/protobuf";
import type { Activity } from "../../api/activities.ts";
import { HedgerowError, messageOf, rejectionIn } from "../../errors.ts";
import { type ActivityAttempt, RejectionSchema } from "../../gen/hedgerow/v1/hedgerow_pb.ts";
import type { RateLimitedWarner } from "../../observe/rate-limited-warner.ts";
import { thrownFields } from "../../observe/thrown-fields.ts";
import { checkOnRead } from "../../runtime/abort.ts";
import type { Clock, Timer } from "../../runtime/runtime.ts";
import { truncate } from "../../runtime/truncate.ts";
import { RESULT_TOO_LARGE } from "../actors/activity-limits.ts";
import { BLOCKED_FIX } from "../claims/block-meter.ts";
import { isAbortError } from "../claims/held-task.ts";
import { addNode } from "../messages/handler-node.ts";
import type { HandlerPacer } from "../messages/handler-pacer.ts";
import type { FieldWarnings } from "../values/field-warnings.ts";
import type { AttemptLock, GrantedLock, KeepLock } from "./activity-port.ts";
import type { CheckedActivity } from "./checked-activities.ts";
import type { ReportedOutcome } from "./outcome-sender.ts";

/** Milliseconds that an attempt waits for its handler after a signal other than a cancellation, and the same in a close. */
const LINGER_MS = 5_000;
export const CLOSE_LINGER_MS = 1_000;
/** Maximum characters of a handler's error. The node stores no more. */
const MAX_FAILURE_CHARACTERS = 500;

/** The reason of a signal after its attempt's end. All attempts share it, since a stack trace is costly. */
export const ATTEMPT_ENDED = new HedgerowError("canceled", "the attempt has ended");
export const REFUSED: ReportedOutcome = { case: "refused", value: true };
const INTERRUPTED: ReportedOutcome = { case: "interrupted", value: true };
const CRASHED: ReportedOutcome = { case: "crashed", value: true };

/** An activity that this process declares. */
export interface OfferedActivity {
  readonly prefix: string;
  readonly declared: CheckedActivity;
  readonly warnings: FieldWarnings;
}

/** What all attempts of a process share. */
export interface AttemptContext {
  readonly clock: Clock;
  readonly warner: RateLimitedWarner;
  readonly pacer: HandlerPacer;
  readonly keepLock: KeepLock;
  /** Returns the value of `activity.node`. */
  readonly node: () => unknown;
  /** Calls a handler as the program's work, within the trace of the step that has started it. */
  readonly runHandler: (traceparent: string, handler: () => unknown) => unknown;
}

/** One attempt in this process. It signals the handler, and decides the outcome by the table in actors/activities/DESIGN.md. */
export class WorkerAttempt {
  readonly lock: AttemptLock;
  readonly #fence: Activity["fence"];
  readonly #controller = new AbortController();
  readonly #timers: Timer[] = [];
  #phase: "waiting" | "running" | "ended" = "waiting";
  /** The outcome that the first signal has decided. A cancellation decides none. */
  #decided: ReportedOutcome | null = null;

  /** `onEnded` is called once, and may come before the handler's end. */
  constructor(
    private readonly context: AttemptContext,
    private readonly offered: OfferedActivity,
    private readonly attempt: ActivityAttempt,
    granted: Omit<GrantedLock, "onLost">,
    private readonly onEnded: (outcome: ReportedOutcome) => void,
  ) {
    this.#fence = granted.fence;
    this.lock = context.keepLock({
      ...granted,
      onLost: (reason, blockedMs) => this.#onLockLost(reason, blockedMs),
    });
  }

  /** Resolves when the handler has ended. Never rejects. */
  async run(): Promise<void> {
    const { declared, warnings } = this.offered;
    const { key } = this.attempt;
    try {
      const input = await declared.decode("input", this.attempt.input, { key, warnings });
      const returned = await this.context.pacer.run(null, () => this.#begin(input));
      if (this.#phase === "ended") return;
      this.#end(
        this.#decided ?? {
          case: "result",
          value: await declared.encodeResult(returned, { key, warnings }),
        },
      );
    } catch (thrown) {
      this.lock.check(); // the handler may have failed because it has lost the lock
      this.#end(this.#outcomeOfThrow(thrown));
    }
  }

  cancel(): void {
    if (this.#phase === "waiting") this.#end(REFUSED);
    else if (!this.#controller.signal.aborted)
      this.#controller.abort(new HedgerowError("canceled", "the activity was canceled"));
  }

  /** Ends an attempt whose handler still waits for its start. */
  refuseUnlessBegun(): void {
    if (this.#phase === "waiting") this.#end(REFUSED);
  }

  /** Called when the grace of a close ends. */
  interrupt(reason: HedgerowError): void {
    this.#signal(reason, INTERRUPTED, CLOSE_LINGER_MS);
  }

  #begin(input: unknown): unknown {
    this.lock.check();
    if (this.#phase === "ended") return undefined;
    const { clock, node, runHandler } = this.context;
    const { declared } = this.offered;
    const { id, key, name, attempt, traceparent } = this.attempt;
    const signal = checkOnRead(this.#controller.signal, () => this.lock.check());
    const activity = addNode(
      { id, key, name, attempt, signal, fence: this.#fence },
      node() as Activity["node"],
    );
    this.#phase = "running";
    this.#timers.push(clock.schedule(declared.policy.timeoutMs, () => this.#onTimeout()));
    return runHandler(traceparent, () => declared.run(activity, input));
  }

  #outcomeOfThrow(thrown: unknown): ReportedOutcome {
    const { signal } = this.#controller;
    const rejection = rejectionIn(thrown);
    const isFailure = rejection === null || rejection.code === RESULT_TOO_LARGE;
    // A handler that obeys its signal has not failed.
    if (isFailure && !(signal.aborted && isAbortError(signal, thrown)))
      this.#warn("an activity has failed", thrownFields(thrown));
    if (this.#decided !== null) return this.#decided;
    if (rejection === null) return failureOf(thrown);
    const { code, text } = rejection;
    return { case: "rejection", value: create(RejectionSchema, { code, text }) };
  }

  #onTimeout(): void {
    const problem = `not done within ${this.offered.declared.policy.timeoutMs} ms`;
    const reason = new HedgerowError(
      "timeout",
      `${problem}: shorten the activity, or raise its timeoutMs`,
    );
    if (!this.#controller.signal.aborted)
      this.#warn("an activity has failed", { error: reason.message });
    this.#signal(reason, failureOf(reason), LINGER_MS);
  }

  #onLockLost(reason: HedgerowError, blockedMs: number): void {
    if (this.#phase === "running" && !this.#controller.signal.aborted) {
      const fix =
        blockedMs > 0
          ? BLOCKED_FIX
          : "if it happens again, check the nodes, their database and the network";
      this.#warn(`an activity has lost its lock: ${fix}`, { error: reason.message });
    }
    this.#signal(reason, blockedMs > 0 ? CRASHED : INTERRUPTED, LINGER_MS);
  }

  #signal(reason: HedgerowError, outcome: ReportedOutcome, lingerMs: number): void {
    this.refuseUnlessBegun();
    if (this.#phase === "ended") return;
    const giveUp = () => {
      this.#warn(
        "an activity still runs after its signal has aborted: end it when the signal aborts",
        {},
      );
      this.#end(this.#decided ?? outcome);
    };
    this.#timers.push(this.context.clock.schedule(lingerMs, giveUp));
    if (this.#controller.signal.aborted) return;
    this.#decided = outcome;
    this.#controller.abort(reason);
  }

  #end(outcome: ReportedOutcome): void {
    if (this.#phase === "ended") return;
    const hasBegun = this.#phase === "running";
    this.#phase = "ended";
    for (const timer of this.#timers) timer.cancel();
    // Work that the handler has left running must stop before the next attempt begins.
    if (hasBegun) this.#controller.abort(ATTEMPT_ENDED);
    this.onEnded(outcome);
  }

  #warn(message: string, fields: Readonly<Record<string, string | undefined>>): void {
    const { prefix, key, name, id, attempt } = this.attempt;
    this.context.warner.warn(`${prefix} ${name} ${message}`, message, {
      key,
      activity: name,
      id,
      attempt,
      ...fields,
    });
  }
}

function failureOf(thrown: unknown): ReportedOutcome {
  return { case: "failure", value: truncate(messageOf(thrown), MAX_FAILURE_CHARACTERS) };
}
