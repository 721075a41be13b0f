import { create, isMessage, type Message } from "@bufbuild/protobuf";
import { durationMs } from "@bufbuild/protobuf/wkt";
import type { HedgerowError } from "../../errors.ts";
import {
  AcquireLockRequestSchema,
  AcquireSemaphoreRequestSchema,
  AwaitStreamsRequestSchema,
  HedgerowService,
  ReadStreamRequestSchema,
  WriteStreamRequestSchema,
} from "../../gen/hedgerow/v1/hedgerow_pb.ts";
import { MAX_STREAM_TIMEOUT_MS, STREAM_WAIT_MS } from "../../rpc/limits.ts";
import { interruptedError } from "../../rpc/refusals.ts";
import { type Operation, sleep } from "../../runtime/operation.ts";
import { backoffMs, type Random, type Runtime } from "../../runtime/runtime.ts";
import type { CheckedClientOptions } from "../client-options.ts";
import type { AttemptSender } from "./attempt-sender.ts";
import { failureOf } from "./connection.ts";
import { duplicatedAttempt } from "./duplicated-attempt.ts";
import type { NodeAddresses } from "./node-addresses.ts";
import {
  errorAfterUnknownOutcome,
  type Idempotency,
  isOutcomeUnknownToClient,
  mayRepeat,
  type SlowAttemptRule,
} from "./retry-rules.ts";
import { NotSent } from "./sharing/shared-attempt.ts";

/** Pauses between attempts, in milliseconds: doubled from the first to the longest, so a new leader is found within a second. */
const PAUSE = { first: 50, longest: 1_000 };
/** Minimum milliseconds for an attempt that a retry can follow. With less, a busy node would count as hanging. */
const MIN_ATTEMPT_MS = 1_000;
/** Minimum milliseconds for a retry after a timeout. A shorter retry would time out too, and skip a working node. */
const MIN_RETRY_MS = 50;
/** Maximum retries of a call without a deadline. They take about 12 s, so a wrong address fails as with a timeout. */
const RETRIES_WITHOUT_DEADLINE = 20;
/** Milliseconds after which an open stream resets the count of retries, since its failure begins another outage. */
const RECOVERED_MS = 5_000;
/** Timeout for finding the leader among the nodes, in milliseconds. It is short, since that only saves a hop. */
const LOCATE_TIMEOUT_MS = 1_000;

const STREAM_POLLS = [ReadStreamRequestSchema, WriteStreamRequestSchema, AwaitStreamsRequestSchema];

/** How a call is repeated. */
interface AttemptRules {
  readonly idempotency: Idempotency;
  /** Maximum retries. */
  readonly retries: number;
  /** The request of a unary call. */
  readonly request?: Message;
  /** Whether an attempt that the caller interrupts may still take effect. Default false. */
  readonly hasEffect?: boolean;
  /** Default "retry". */
  readonly ifSlow?: SlowAttemptRule;
  /** Maximum milliseconds of an attempt, until a retry at another address or a duplicate. Default: no limit. */
  readonly maxAttemptMs?: number;
  /** Time by the client's clock before which a retry must begin. Unlike a deadline, it ends no attempt. Default: none. */
  readonly retryUntil?: number;
  /** Address of the first attempt. Default: the current one. */
  readonly firstUrl?: string | undefined;
}

/** Repeats the attempts of a call at one address after another, as far as that is safe and the deadline allows. */
export class Retrier {
  constructor(
    private readonly options: CheckedClientOptions,
    private readonly runtime: Runtime,
    private readonly addresses: NodeAddresses,
    private readonly sender: AttemptSender,
  ) {}

  /**
   * Calls `send` until an attempt succeeds. An attempt that certainly did nothing is always repeated. One with an unknown
   * outcome is repeated unless the call is "at most once". Throws the last attempt's error. If an earlier attempt may
   * still take effect, or the caller has interrupted a sent write, an error that says "not done" would be wrong, and
   * `outcome_unknown` takes its place.
   */
  async run<T>(
    operation: Operation,
    send: (url: string, timeoutMs: number, isDuplicate?: boolean) => Promise<T>,
    rules: AttemptRules,
  ): Promise<T> {
    const { idempotency, retries, request, hasEffect = false } = rules;
    const { clock } = this.runtime;
    let hadUnknownOutcome = false;
    let url = rules.firstUrl ?? this.addresses.current;
    for (let attempt = 0; ; attempt++, url = this.addresses.current) {
      const began = clock.now();
      try {
        const { ended } = operation;
        if (ended !== null) throw new NotSent(ended);
        if (attempt >= retries) return await send(url, operation.remainingMs());
        const sent = send(url, this.#attemptMs(operation, rules));
        const mayDuplicate = () =>
          attempt < retries && this.#mayDuplicate(rules, hadUnknownOutcome);
        if (!mayDuplicate()) return await sent;
        let duplicateUrl = url;
        const onOneLeft = (left: "attempt" | "duplicate") => {
          hadUnknownOutcome = false; // as before the duplicate
          if (left === "duplicate") url = duplicateUrl;
        };
        return await duplicatedAttempt(clock, sent, {
          limit: this.addresses.duplicateLimit,
          delayMs: () => (mayDuplicate() ? this.#duplicateDelayMs(operation, rules) : null),
          send: async () => {
            operation.check();
            attempt++;
            hadUnknownOutcome ||= idempotency !== "read";
            this.addresses.reconnect(url);
            this.addresses.leave(url);
            duplicateUrl = this.addresses.current;
            return await send(duplicateUrl, operation.remainingMs(), true);
          },
          isDecision: (error) => !(error instanceof NotSent || mayRepeat(failureOf(error), "read")),
          refusals:
            rules.ifSlow === "duplicate once" ? { includes: hadNoEffect, onOneLeft } : undefined,
        });
      } catch (thrown) {
        const isSent = !(thrown instanceof NotSent);
        const error = isSent ? (operation.ended ?? failureOf(thrown)) : thrown.reason;
        if (isSent && error.code === "timeout") this.addresses.reconnect(url);
        // `unavailable` means that the attempt never reached a node, however long it took.
        const isRecovered = clock.now() - began > RECOVERED_MS && error.code !== "unavailable";
        if (operation.deadline === Infinity && isRecovered) attempt = 0;
        const pauseMs = retryPauseMs(
          this.runtime.random,
          this.addresses.urls.length,
          attempt,
          error,
        );
        const isLate = clock.now() + pauseMs >= (rules.retryUntil ?? Infinity);
        const isOver =
          isLate || !this.#hasTimeForRetry(operation, error, pauseMs) || attempt >= retries;
        const isLeftToCaller = error.code === "overloaded" && !this.options.retriesOverloaded;
        if (isOver || isLeftToCaller || !mayRepeat(error, idempotency)) {
          // The node may hang, or is about to stop. So the next call starts with another node.
          if (error.code === "timeout" || error.code === "stopped" || isLeftToCaller)
            this.addresses.leave(url, error);
          if (hasEffect && isSent && operation.ended !== null)
            throw interruptedError(operation.what, error);
          throw hadUnknownOutcome ? errorAfterUnknownOutcome(error, request) : error;
        }
        hadUnknownOutcome ||= idempotency === "idempotent" && isOutcomeUnknownToClient(error);
        this.options.onRetry(error);
        await this.#switchNode(url, error, operation);
        await sleep(clock, pauseMs, operation.signal).catch(() => {}); // the next attempt reports the end
      }
    }
  }

  /** Maximum retries of a call: the client's option, or else as many as its deadline allows. */
  retriesOf({ deadline }: Operation, withoutDeadline = RETRIES_WITHOUT_DEADLINE): number {
    return this.options.retries ?? (deadline === Infinity ? withoutDeadline : Infinity);
  }

  #hasTimeForRetry(operation: Operation, error: HedgerowError, pauseMs: number): boolean {
    // The grace only awaits the node's last error, and is no time for another attempt. No timer can be longer than the maximum.
    const { graceMs } = this.options;
    const remainingMs = Math.min(MAX_STREAM_TIMEOUT_MS, operation.remainingMs() - graceMs);
    const neededMs = pauseMs + (error.code === "timeout" ? MIN_RETRY_MS : 0);
    return operation.ended === null && neededMs < remainingMs;
  }

  /**
   * Timeout of one attempt: leaves time to call another node. An "at most once" call gets all the time, since it is not
   * repeated after a timeout.
   */
  #attemptMs(operation: Operation, rules: AttemptRules): number {
    const { idempotency, ifSlow = "retry" } = rules;
    const remainingMs = operation.remainingMs();
    if (ifSlow === "always wait") return remainingMs;
    const endsEarly = this.addresses.urls.length > 1 || ifSlow === "retry";
    return endsEarly && idempotency !== "at most once" ? shareMs(remainingMs, rules) : remainingMs;
  }

  #mayDuplicate({ ifSlow }: AttemptRules, hadUnknownOutcome: boolean): boolean {
    if (ifSlow === "duplicate once") return !hadUnknownOutcome;
    return ifSlow === "duplicate" && this.addresses.urls.length === 1;
  }

  /** A duplicate leaves when a client with several addresses would call the next. */
  #duplicateDelayMs(operation: Operation, rules: AttemptRules): number | null {
    const remainingMs = Math.min(
      MAX_STREAM_TIMEOUT_MS,
      operation.remainingMs() - this.options.graceMs,
    );
    const delayMs = shareMs(remainingMs, rules);
    return delayMs + MIN_RETRY_MS < remainingMs ? delayMs : null;
  }

  /** Moves to the leader that the error names, if the client has its URL, else to the next node. */
  async #switchNode(url: string, error: HedgerowError, operation: Operation): Promise<void> {
    const { leader } = error;
    this.addresses.leave(url, error);
    if (leader === undefined || leader.released || this.addresses.urls.length === 1) return;
    const { byNode } = this.addresses;
    if (!byNode.has(leader.address)) await this.#locate(operation);
    const leaderUrl = byNode.get(leader.address);
    if (leaderUrl !== undefined && leaderUrl !== url) this.addresses.prefer(leaderUrl);
  }

  /** Asks all nodes for their peer addresses. */
  async #locate(operation: Operation): Promise<void> {
    const timeoutMs = Math.min(LOCATE_TIMEOUT_MS, operation.remainingMs());
    const { status } = HedgerowService.method;
    const request = create(status.input);
    const requests = [...new Set(this.addresses.urls)].map(async (url) => {
      const response = await this.sender.connectCall(
        url,
        status,
        request,
        timeoutMs,
        {},
        operation,
      );
      const { node, members } = response.message;
      const address = members.find(({ name }) => name === node)?.address ?? node;
      this.addresses.byNode.set(address, url);
    });
    await Promise.allSettled(requests); // a node that does not respond cannot be the wanted leader
  }
}

/** The first retries go to other nodes at once. Pauses begin when all nodes have been tried. */
export function retryPauseMs(
  random: Random,
  nodes: number,
  attempt: number,
  { retryDelayMs = 0 }: HedgerowError,
): number {
  const round = attempt - (nodes - 1);
  if (round < 0) return retryDelayMs;
  return Math.max(retryDelayMs, backoffMs(random, round, PAUSE.first, PAUSE.longest));
}

function hadNoEffect(thrown: unknown): boolean {
  return thrown instanceof NotSent || mayRepeat(failureOf(thrown), "at most once");
}

/** The part of a call's remaining milliseconds after which its node counts as silent. */
function shareMs(remainingMs: number, { request, maxAttemptMs = Infinity }: AttemptRules): number {
  const waitMs = waitMsOf(request);
  return Math.min(remainingMs, maxAttemptMs, Math.max(waitMs + MIN_ATTEMPT_MS, remainingMs / 2));
}

/** Milliseconds that a request for a lock, a permit or a stream lets the node wait. */
function waitMsOf(request: unknown): number {
  if (STREAM_POLLS.some((schema) => isMessage(request, schema))) return STREAM_WAIT_MS;
  const isClaim =
    isMessage(request, AcquireLockRequestSchema) ||
    isMessage(request, AcquireSemaphoreRequestSchema);
  return isClaim && request.wait !== undefined ? durationMs(request.wait) : 0;
}
