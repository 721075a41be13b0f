import type { MessageInitShape } from "@bufbuild/protobuf";
import { errorFields, HedgerowError } from "../../errors.ts";
import { type AcquireRunRequestSchema, RunService } from "../../gen/hedgerow/v1/hedgerow_pb.ts";
import type { Logger } from "../../observe/logger.ts";
import { onAbort } from "../../runtime/abort.ts";
import type { Clock, Timer } from "../../runtime/runtime.ts";
import type { Calls } from "../transport/calls.ts";
import { needsOwnCalls } from "../transport/retry-rules.ts";
import { COLLECT_MS, MAX_SHARED, POLL_TIMEOUT_MS, RETRY_MS } from "./limits.ts";

const REFUSED = "the requests that schedules share are refused, so each schedule makes its own";
const REPLACED = new HedgerowError("canceled", "another request has the schedules");

/** A schedule's name, cron expression and options, as the client sends them to a node. */
export type WantedSchedule = Omit<
  MessageInitShape<typeof AcquireRunRequestSchema>,
  "$typeName" | "$unknown"
>;

export interface SharedWaitsOptions {
  readonly clock: Clock;
  readonly calls: Calls;
  readonly logger: Logger;
  /** Called before a failed request is repeated. */
  readonly onRetry: (error: HedgerowError) => void;
}

/** The end of a schedule's wait. After "refused", the schedule must wait in an `AcquireRun` of its own. */
type WaitEnd = "due" | "refused";

interface Waiter {
  readonly schedule: WantedSchedule;
  readonly wake: (end: WaitEnd) => void;
  /** The request that names this schedule; null while the waiter is in `#unsent`. */
  request: WaitRequest | null;
}

/** An AwaitRuns in flight. */
interface WaitRequest {
  readonly waiters: readonly Waiter[];
  readonly end: AbortController;
}

/**
 * Waits until schedules are due, with one `AwaitRuns` request for many schedules. A request in flight cannot take
 * further schedules. So when schedules begin to wait, the request that still has space is aborted, and its schedules
 * are sent again with the new ones. Otherwise each schedule would soon have a request of its own.
 */
export class SharedWaits {
  readonly #unsent = new Set<Waiter>();
  /** The only request in flight with fewer than `MAX_SHARED` schedules, or null. */
  #notFull: WaitRequest | null = null;
  #sending: { readonly at: number; readonly timer: Timer } | null = null;
  /** Whether a refusal has been logged since the last successful request. */
  #hasWarned = false;

  constructor(private readonly options: SharedWaitsOptions) {}

  /**
   * Resolves when the schedule should ask for its run with `AcquireRun`. Retries failed requests, and throws only the
   * signal's reason.
   */
  untilDue(schedule: WantedSchedule, signal: AbortSignal): Promise<WaitEnd> {
    return new Promise((resolve, reject) => {
      signal.throwIfAborted();
      const unfollow = onAbort(signal, () => {
        this.#remove(waiter);
        reject(signal.reason as Error);
      });
      const wake = (end: WaitEnd) => {
        unfollow();
        this.#unsent.delete(waiter);
        resolve(end);
      };
      const waiter: Waiter = { schedule, wake, request: null };
      this.#unsent.add(waiter);
      this.#sendWithin(COLLECT_MS);
    });
  }

  /** Aborts the waiter's request at once. Nodes refuse to delete a schedule while a request names it. */
  #remove(waiter: Waiter): void {
    if (waiter.request !== null) this.#end(waiter.request);
    this.#unsent.delete(waiter);
    this.#sendWithin(COLLECT_MS);
  }

  /** Plans `#sendAll` for at most `ms` from now, or cancels it if no waiter is queued. */
  #sendWithin(ms: number): void {
    const { clock } = this.options;
    const at = clock.now() + ms;
    if (this.#unsent.size > 0 && at >= (this.#sending?.at ?? Infinity)) return;
    this.#sending?.timer.cancel();
    this.#sending =
      this.#unsent.size === 0 ? null : { at, timer: clock.schedule(ms, () => this.#sendAll()) };
  }

  #sendAll(): void {
    this.#sending = null;
    if (this.#notFull !== null && this.#unsent.size % MAX_SHARED > 0) this.#end(this.#notFull);
    const unsent = [...this.#unsent];
    this.#unsent.clear();
    for (let from = 0; from < unsent.length; from += MAX_SHARED)
      void this.#send(unsent.slice(from, from + MAX_SHARED));
  }

  async #send(waiters: readonly Waiter[]): Promise<void> {
    const { calls, logger, onRetry } = this.options;
    const request = { waiters, end: new AbortController() };
    for (const waiter of waiters) waiter.request = request;
    if (waiters.length < MAX_SHARED) this.#notFull = request;
    const { signal } = request.end;
    const schedules = waiters.map(({ schedule }) => schedule);
    const outcome = await calls
      .unary(RunService.method.awaitRuns, { schedules }, { signal, timeoutMs: POLL_TIMEOUT_MS })
      .catch(HedgerowError.from);
    if (signal.aborted) return;
    this.#end(request);
    if (!(outcome instanceof HedgerowError)) {
      this.#hasWarned = false;
      for (const position of outcome.due) waiters[position]?.wake("due");
    } else if (needsOwnCalls(outcome)) {
      if (!this.#hasWarned) logger.warn(REFUSED, errorFields(outcome));
      this.#hasWarned = true;
      for (const waiter of waiters) waiter.wake("refused");
    } else {
      onRetry(outcome);
      return this.#sendWithin(RETRY_MS);
    }
    this.#sendWithin(0);
  }

  /** Aborts the request, and queues its waiters for the next request. */
  #end(request: WaitRequest): void {
    request.end.abort(REPLACED);
    if (this.#notFull === request) this.#notFull = null;
    for (const waiter of request.waiters) {
      waiter.request = null;
      this.#unsent.add(waiter);
    }
  }
}
