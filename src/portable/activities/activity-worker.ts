import { create } from "@bufbuild/protobuf";
import { durationFromMs, durationMs } from "@bufbuild/protobuf/wkt";
import { CallGate } from "../../concurrency/call-gate.ts";
import { HedgerowError } from "../../errors.ts";
import {
  type AcquireActivitiesRequest,
  AcquireActivitiesRequestSchema,
  type AcquireActivitiesResponse,
  type ActivityAttempt,
} from "../../gen/hedgerow/v1/hedgerow_pb.ts";
import type { Logger } from "../../observe/logger.ts";
import { RateLimitedWarner } from "../../observe/rate-limited-warner.ts";
import { sleep } from "../../runtime/operation.ts";
import type { Runtime } from "../../runtime/runtime.ts";
import { truncate } from "../../runtime/truncate.ts";
import {
  attemptNameOf,
  DEFAULT_ACTIVITY_GRACE_MS,
  MAX_ACTIVITY_WAIT_MS,
  MAX_FAILED_SEQUENCES,
} from "../actors/activity-limits.ts";
import { policyToWire } from "../actors/alarm-policies.ts";
import { untilEnded } from "../claims/held-task.ts";
import { HandlerPacer } from "../messages/handler-pacer.ts";
import type { ProgramWaits } from "../work/program-waits.ts";
import type { ActivityCalls } from "./activity-port.ts";
import { CallFailures } from "./call-failures.ts";
import { OutcomeSender } from "./outcome-sender.ts";
import {
  type AttemptContext,
  CLOSE_LINGER_MS,
  type OfferedActivity,
  REFUSED,
  WorkerAttempt,
} from "./worker-attempt.ts";

/** Milliseconds after the end of its wait within which a node must respond. */
const RESPONSE_MS = 3_000;
/** Milliseconds for which a failed call is listed. */
const FAILED_FOR_MS = 60_000;
/** Minimum milliseconds from one call to the next, if two in a row have had no attempt. A node must not cause a busy loop. */
const MIN_IDLE_MS = 20;
/** Milliseconds that a close waits for the nodes to take back the attempts of its aborted call. */
const WITHDRAW_MS = 500;
/** Milliseconds that a close waits for the nodes to store the last outcomes, beyond the rest of its grace. */
const FLUSH_MS = 2_000;
/** A process's name has at most 256 bytes. */
const MAX_PROCESS_CHARACTERS = 80;

export interface ActivityWorkerOptions extends Pick<
  AttemptContext,
  "keepLock" | "node" | "runHandler"
> {
  readonly runtime: Runtime;
  readonly logger: Logger;
  readonly calls: ActivityCalls;
  readonly activities: readonly OfferedActivity[];
  /** Name of the process for operators. */
  readonly process: string;
  /** The option `activityGraceMs`. */
  readonly graceMs?: number | undefined;
  /** A close ends none of these waits during the grace. */
  readonly waits?: ProgramWaits | undefined;
}

/** A declared activity, with the number of its handlers that run or are about to. */
interface Offer extends OfferedActivity {
  running: number;
}

/** Acquires and runs the attempts of a process's activities, by "A worker's rules" in actors/activities/DESIGN.md. */
export class ActivityWorker {
  readonly #id: string;
  /** By `offerNameOf`. */
  readonly #offers = new Map<string, Offer>();
  /** The attempts without an outcome, by `attemptNameOf`. */
  readonly #attempts = new Map<string, WorkerAttempt>();
  readonly #unended = new CallGate();
  readonly #context: AttemptContext;
  readonly #outcomes: OutcomeSender;
  readonly #failures: CallFailures;
  #phase: "new" | "open" | "closing" | "closed" = "new";
  /** Ends the current call or pause. */
  #interruption = new AbortController();
  #sequence = 0;
  #failed: { readonly sequence: number; readonly at: number }[] = [];
  #knownCanceled: string[] = [];
  /** Resolves at the first response to a closing worker. No attempt is on its way after that. */
  readonly #withdrawn = Promise.withResolvers<void>();
  #hasWithdrawn = false;
  #closed: Promise<void> | null = null;

  constructor(private readonly options: ActivityWorkerOptions) {
    const { runtime, logger, calls, keepLock, node, runHandler } = options;
    const { clock } = runtime;
    this.#id = runtime.random.id();
    for (const offered of options.activities)
      this.#offers.set(offerNameOf(offered.prefix, offered.declared.name), {
        ...offered,
        running: 0,
      });
    const warner = new RateLimitedWarner(clock, logger);
    this.#context = { clock, warner, pacer: new HandlerPacer(clock), keepLock, node, runHandler };
    this.#outcomes = new OutcomeSender(runtime, logger, calls);
    this.#failures = new CallFailures(runtime, logger, "activities cannot begin");
  }

  /** Maximum milliseconds of `close`. */
  get maxCloseMs(): number {
    return Math.max(WITHDRAW_MS, this.#graceMs + CLOSE_LINGER_MS) + FLUSH_MS;
  }

  get #graceMs(): number {
    return this.options.graceMs ?? DEFAULT_ACTIVITY_GRACE_MS;
  }

  /** The handlers inherit the async context of this call. Has no effect after the first call, or after `close`. */
  start(): void {
    if (this.#phase !== "new") return;
    this.#phase = "open";
    void this.#poll();
  }

  /** Begins no further attempt, gives the running ones their grace, and reports their outcomes. Idempotent, never rejects. */
  close(): Promise<void> {
    this.#closed ??= this.#close();
    return this.#closed;
  }

  async #close(): Promise<void> {
    const {
      runtime: { clock },
      waits,
    } = this.options;
    if (this.#phase === "new") this.#withdrawn.resolve();
    this.#phase = "closing";
    const reason = new HedgerowError("stopped", "the process is stopping");
    const grace = new AbortController();
    const graceEndsAt = clock.now() + this.#graceMs;
    waits?.spareJob(grace.signal);
    this.#outcomes.hurry();
    this.#interruption.abort(reason);
    const withdrawn = untilEnded(clock, [this.#withdrawn.promise], WITHDRAW_MS);
    for (const attempt of this.#attempts.values()) attempt.refuseUnlessBegun();
    await this.#unended.drained(clock, this.#graceMs);
    grace.abort(reason);
    for (const attempt of this.#attempts.values()) attempt.interrupt(reason);
    await this.#unended.drained(clock, 2 * CLOSE_LINGER_MS); // each attempt ends by its own timer
    await withdrawn;
    this.#phase = "closed";
    this.#interruption.abort(reason);
    await this.#outcomes.close(Math.max(0, graceEndsAt - clock.now()) + FLUSH_MS);
  }

  async #poll(): Promise<void> {
    const {
      runtime: { clock },
      calls,
    } = this.options;
    let wasIdle = false;
    while (this.#phase !== "closed") {
      if (this.#interruption.signal.aborted) this.#interruption = new AbortController();
      const { signal } = this.#interruption;
      const isClosing = this.#phase === "closing";
      const request = this.#nextRequest(isClosing);
      const sentAt = clock.now();
      let response: AcquireActivitiesResponse;
      try {
        response = await calls.acquire(request, {
          timeoutMs: MAX_ACTIVITY_WAIT_MS + RESPONSE_MS,
          signal,
        });
      } catch (error) {
        this.#failed.push({ sequence: request.sequence, at: clock.now() });
        if (!signal.aborted) await this.#failures.pauseAfter(error, signal);
        continue;
      }
      this.#failures.onSuccess();
      this.#accept(response, sentAt);
      this.#hasWithdrawn = isClosing;
      if (isClosing) this.#withdrawn.resolve();
      const isIdle = response.attempts.length === 0;
      const pauseMs = isIdle && wasIdle ? sentAt + MIN_IDLE_MS - clock.now() : 0;
      wasIdle = isIdle;
      if (pauseMs > 0) await sleep(clock, pauseMs, signal).catch(() => {}); // the loop checks its phase
    }
  }

  #nextRequest(isClosing: boolean): AcquireActivitiesRequest {
    const listedSince = this.options.runtime.clock.now() - FAILED_FOR_MS;
    this.#failed = this.#failed.filter(({ at }) => at > listedSince).slice(-MAX_FAILED_SEQUENCES);
    // A closing worker must learn at once that the nodes have taken back the attempts of its aborted call.
    const isUrgent = isClosing && !this.#hasWithdrawn;
    return create(AcquireActivitiesRequestSchema, {
      worker: this.#id,
      process: truncate(this.options.process, MAX_PROCESS_CHARACTERS),
      sequence: ++this.#sequence,
      failedSequences: this.#failed.map(({ sequence }) => sequence),
      offers: Array.from(this.#offers.values(), ({ prefix, declared, running }) => ({
        prefix,
        handler: policyToWire(declared.name, declared.policy),
        capacity: isClosing ? 0 : Math.max(0, declared.maxConcurrent - running),
      })),
      knownCanceled: this.#knownCanceled,
      wait: durationFromMs(isUrgent ? 0 : MAX_ACTIVITY_WAIT_MS),
    });
  }

  #accept({ attempts, canceled, lease, heldFor }: AcquireActivitiesResponse, sentAt: number): void {
    const leaseMs = lease === undefined ? 0 : durationMs(lease);
    const deadline = sentAt + (heldFor === undefined ? 0 : durationMs(heldFor));
    for (const attempt of attempts) this.#begin(attempt, leaseMs, deadline);
    this.#knownCanceled = canceled;
    for (const name of canceled) this.#attempts.get(name)?.cancel();
  }

  #begin(attempt: ActivityAttempt, leaseMs: number, deadline: number): void {
    const offer = this.#offers.get(offerNameOf(attempt.prefix, attempt.name));
    const remainingMs = Math.floor(deadline - this.options.runtime.clock.now());
    if (this.#phase !== "open" || !offer || !attempt.fence || remainingMs <= leaseMs / 2) {
      this.#outcomes.add(attempt, REFUSED, null);
      return;
    }
    const fence = { name: attempt.fence.name, token: attempt.fence.token };
    const name = attemptNameOf(fence.token, attempt.id);
    const leave = this.#unended.enter();
    const granted = { fence, leaseMs, remainingMs };
    const running = new WorkerAttempt(this.#context, offer, attempt, granted, (outcome) => {
      this.#attempts.delete(name);
      this.#outcomes.add(attempt, outcome, running.lock);
      leave();
    });
    this.#attempts.set(name, running);
    offer.running++;
    void running.run().then(() => offer.running--);
  }
}

/** No name has a space. */
function offerNameOf(prefix: string, name: string): string {
  return `${name} ${prefix}`;
}
