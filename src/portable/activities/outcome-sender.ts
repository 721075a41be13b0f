import { create } from "@bufbuild/protobuf";
import { CallGate } from "../../concurrency/call-gate.ts";
import { HedgerowError } from "../../errors.ts";
import {
  type ActivityAttempt,
  FinishActivitiesRequestSchema,
  type FinishedAttempt,
  RejectionSchema,
} from "../../gen/hedgerow/v1/hedgerow_pb.ts";
import type { Logger } from "../../observe/logger.ts";
import type { Runtime } from "../../runtime/runtime.ts";
import { MAX_ATTEMPTS_PER_CALL, RESULT_TOO_LARGE } from "../actors/activity-limits.ts";
import type { ActivityCalls, AttemptLock } from "./activity-port.ts";
import { CallFailures } from "./call-failures.ts";

/** Maximum requests at once. Further outcomes collect meanwhile. */
const MAX_IN_FLIGHT = 4;
/** Maximum characters of one request's texts. A character has up to three bytes, and a request up to 2 MiB. */
const MAX_CHARACTERS = 512 * 1024;
/** Timeouts of a request in milliseconds. The first is short, since its node may be paused. It doubles, since all may be slow. */
const TIMEOUT_MS = { first: 2_000, longest: 16_000 };
/** The first timeout in a close, whose last outcomes need time for a retry at another node. */
const CLOSING_TIMEOUT_MS = 500;

export type ReportedOutcome = FinishedAttempt["outcome"];

interface UnsentOutcome {
  readonly attempt: Pick<FinishedAttempt, "prefix" | "key" | "id" | "token" | "outcome">;
  readonly lock: AttemptLock | null;
}

/** Reports how attempts have ended, and retries until a node has stored that. Outcomes that are ready share a request. */
export class OutcomeSender {
  readonly #waiting = new Set<UnsentOutcome>();
  readonly #senders = new CallGate();
  readonly #closed = new AbortController();
  readonly #failures: CallFailures;
  #unsent = 0;
  #firstTimeoutMs = TIMEOUT_MS.first;
  /** Whether a sender has yet to take its first outcomes. */
  #isStarting = false;

  constructor(
    private readonly runtime: Runtime,
    private readonly logger: Logger,
    private readonly calls: Pick<ActivityCalls, "finish">,
  ) {
    this.#failures = new CallFailures(runtime, logger, "the ends of activities cannot be stored");
  }

  /** The lock is renewed until the outcome is stored. */
  add(
    { prefix, key, id, fence }: ActivityAttempt,
    outcome: ReportedOutcome,
    lock: AttemptLock | null,
  ): void {
    this.#waiting.add({ attempt: { prefix, key, id, token: fence?.token ?? "", outcome }, lock });
    this.#unsent++;
    if (!this.#isStarting && this.#senders.count < MAX_IN_FLIGHT) void this.#sendWaiting();
  }

  /** Called when the process begins to close. */
  hurry(): void {
    this.#firstTimeoutMs = CLOSING_TIMEOUT_MS;
  }

  /** Waits up to `limitMs` for the remaining requests, and then leaves their locks to expire. */
  async close(limitMs: number): Promise<void> {
    await this.#senders.drained(this.runtime.clock, limitMs);
    if (this.#unsent > 0) {
      const problem =
        "the ends of activities were not stored before the close, so they may run again";
      this.logger.warn(`${problem}: check the nodes and their database`, {
        activities: this.#unsent,
      });
    }
    this.#closed.abort(new HedgerowError("stopped", "the process has closed"));
  }

  async #sendWaiting(): Promise<void> {
    const leave = this.#senders.enter();
    this.#isStarting = true;
    await null; // attempts that end together share a request
    this.#isStarting = false;
    while (this.#waiting.size > 0) {
      const batch = this.#takeBatch();
      await this.#send(batch.map(({ attempt }) => attempt));
      for (const { lock } of batch) lock?.drop();
      this.#unsent -= batch.length;
    }
    leave();
  }

  #takeBatch(): UnsentOutcome[] {
    const batch: UnsentOutcome[] = [];
    let characters = 0;
    for (const unsent of this.#waiting) {
      characters += charactersOf(unsent.attempt);
      if (batch.length === MAX_ATTEMPTS_PER_CALL || characters > MAX_CHARACTERS) break;
      batch.push(unsent);
      this.#waiting.delete(unsent);
    }
    return batch;
  }

  async #send(batch: UnsentOutcome["attempt"][]): Promise<void> {
    const { signal } = this.#closed;
    let attempts = batch;
    let timeoutMs = this.#firstTimeoutMs;
    while (!signal.aborted) {
      try {
        await this.calls.finish(create(FinishActivitiesRequestSchema, { attempts }), {
          timeoutMs,
          signal,
        });
        return this.#failures.onSuccess();
      } catch (error) {
        if (HedgerowError.is(error, "too_large")) {
          if (attempts.length > 1) return await this.#sendHalves(attempts);
          attempts = attempts.map(withoutResult);
        }
        if (HedgerowError.is(error, "timeout", "outcome_unknown"))
          timeoutMs = Math.min(2 * timeoutMs, TIMEOUT_MS.longest);
        if (!signal.aborted) await this.#failures.pauseAfter(error, signal);
      }
    }
  }

  /** Splits a request that is too large for a proxy. */
  async #sendHalves(attempts: UnsentOutcome["attempt"][]): Promise<void> {
    const half = Math.floor(attempts.length / 2);
    await this.#send(attempts.slice(0, half));
    await this.#send(attempts.slice(half));
  }
}

function charactersOf({ prefix, key, outcome }: UnsentOutcome["attempt"]): number {
  const text = outcome.case === "rejection" ? outcome.value.text : outcome.value;
  return prefix.length + key.length + (typeof text === "string" ? text.length : 0);
}

/** A result that a proxy refuses for its size would never be stored. */
function withoutResult(attempt: UnsentOutcome["attempt"]): UnsentOutcome["attempt"] {
  if (attempt.outcome.case !== "result") return attempt;
  const text = "the result is too large for a proxy before the node: raise the proxy's limit";
  const value = create(RejectionSchema, { code: RESULT_TOO_LARGE, text });
  return { ...attempt, outcome: { case: "rejection", value } };
}
