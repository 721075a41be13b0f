import type { MessageInitShape } from "@bufbuild/protobuf";
import type { Deadlines, Expiring } from "../../concurrency/deadlines.ts";
import { deadlineError, ERROR_CODES, HedgerowError } from "../../errors.ts";
import type { BatchedCall, BatchedResultSchema } from "../../gen/hedgerow/v1/hedgerow_pb.ts";
import type { ClientParts } from "../../node/client-parts.ts";
import type { Histogram } from "../../observe/call-counts.ts";
import type { Logger } from "../../observe/logger.ts";
import { traceHeaders, withRemoteParent } from "../../observe/trace-context.ts";
import { errorDetailOf, handlerError } from "../../rpc/errors.ts";
import { MAX_TIMEOUT_MS } from "../../rpc/limits.ts";
import type { ServedCall } from "../../rpc/port.ts";
import { LATE_MS } from "../../rpc/server.ts";
import { type ReplyReservation, SMALL_BYTES } from "../../rpc/unsent-replies.ts";
import type { Clock } from "../../runtime/runtime.ts";
import type { Scope } from "../access/scope.ts";
import type { CallMeter, CallMeters } from "../memory/call-meters.ts";

/** Maximum calls of a batch. All start in one tick of the event loop, and a follower forwards as many in one request. */
export const MAX_BATCH_CALLS = 256;
/** Maximum bytes of the responses in one batch of reads, and of the results in one message. gRPC refuses over 4 MiB. */
export const MAX_RESULT_BYTES = 1024 * 1024;
/** Maximum characters of an error's message, which may quote the request. */
const MAX_ERROR_CHARS = 64 * 1024;

export type CallInBatch = Omit<BatchedCall, "$typeName" | "$unknown">;
type Outcome = NonNullable<MessageInitShape<typeof BatchedResultSchema>["outcome"]>;

export interface ResultInBatch {
  readonly index: number;
  readonly outcome: Outcome;
}

/** A method that a batch carries. */
export interface CarriedMethod {
  /** Must check the request against `scope`, unless that is null. Returns null if the call had no effect, and must be sent alone. */
  readonly handle: (request: unknown, call: ServedCall, scope: Scope | null) => Promise<unknown>;
  /** Whether the call does the work of a whole batch. It then gets `send_alone` unless it is the first. Default: false. */
  readonly mustBeFirst?: boolean;
  /**
   * The path of a method whose calls may last long, and have large replies. Such a call counts its own memory as a request
   * of that path would, and `CancelWait` can cancel it. Absent: the batch counts the memory.
   */
  readonly longPath?: string | undefined;
  /** Throws `invalid_argument` if the bytes are not such a request. */
  readonly decodeRequest: (bytes: Uint8Array) => unknown;
  /** Throws if a value does not fit its field. */
  readonly encodeResponse: (response: unknown) => Uint8Array;
}

/** One of the three batch methods. */
export interface BatchKind {
  /** The methods that it carries, by name. */
  readonly carried: ReadonlyMap<string, CarriedMethod>;
  /** Counts the calls of each batch. */
  readonly sizes: Histogram;
  /** Whether the calls have no effect. Only then the batch may drop a response, and answer `send_alone`. */
  readonly isReadOnly: boolean;
  /** Timeout of a call without its own. */
  readonly timeoutMs: number;
  /** Returns the token's scope, or null. Throws if the token has lost its permission. Absent without tokens. */
  readonly checkAccess?: ((headers: Headers | undefined) => Scope | null) | undefined;
  /** Counts the requests of long calls. Absent: no limit. */
  readonly meterOf?: CallMeters | undefined;
  /** Cancels long calls by their `wait_id`. Absent: the id is ignored. */
  readonly waits?: Pick<ClientParts["waits"], "run"> | undefined;
  readonly deadlines: Deadlines;
  readonly clock: Clock;
  readonly logger: Logger;
}

/** The request that carries a batch. */
interface BatchRequest {
  readonly calls: readonly CallInBatch[];
  /** Shortens the timeouts of the calls. undefined: the request has no timeout. */
  readonly timeoutMs: number | undefined;
  readonly reply: ReplyReservation | undefined;
  /** Absent: the request has no token. */
  readonly headers?: Headers;
}

const SEND_ALONE: Outcome = { case: "sendAlone", value: true };

/**
 * Runs the calls of one request concurrently, and collects their results. The caller's leaving cancels them. No
 * error of a call reaches the request, since the client would take it for an error of all calls.
 */
export class CallBatch {
  /** The longest timeout of a call, in milliseconds. */
  readonly timeoutMs: number = 0;
  /** Whether each call counts its own request, so the batch's request need not count any more. */
  readonly hasOnlyLongCalls: boolean = true;
  readonly #canceled = new AbortController();
  readonly #reply: ReplyReservation | undefined;
  /** The names that the calls may use; null: all. */
  readonly #scope: Scope | null;
  /** Number of calls without a result. */
  #running: number;
  /** Results that `next` has not returned yet. */
  #ready: ResultInBatch[] = [];
  /** The long calls' replies that count as unread, by the call's index. Those that `next` has returned are in `#sent`. */
  readonly #unsent = new Map<number, ReplyReservation>();
  #sent: ReplyReservation[] = [];
  #hasEnded = false;
  /** Bytes of all results so far. */
  #bytes = 0;
  /** Continues `next`; null unless that waits. */
  #wake: (() => void) | null = null;

  /** Starts the calls in their order. Throws `unauthenticated`, `forbidden` or `too_large` before it starts any. */
  constructor(
    private readonly kind: BatchKind,
    { calls, timeoutMs: maxTimeoutMs = MAX_TIMEOUT_MS, reply, headers }: BatchRequest,
  ) {
    this.#scope = kind.checkAccess?.(headers) ?? null;
    if (calls.length > MAX_BATCH_CALLS) {
      throw new HedgerowError("too_large", `the batch has over ${MAX_BATCH_CALLS} calls: split it`);
    }
    kind.sizes.observe(calls.length);
    this.#reply = reply;
    this.#running = calls.length;
    const { signal } = this.#canceled;
    for (const [index, given] of calls.entries()) {
      const timeoutMs = Math.min(given.timeoutMs || kind.timeoutMs, maxTimeoutMs, MAX_TIMEOUT_MS);
      this.timeoutMs = Math.max(this.timeoutMs, timeoutMs);
      // Counts from the call's own start, as its handler does. A permit granted after the expiry would have no holder.
      const call = new RunningCall(this, index, given.method, kind.clock.now(), timeoutMs, signal);
      const longPath = kind.carried.get(given.method)?.longPath;
      if (longPath === undefined) this.hasOnlyLongCalls = false;
      else call.countAlone(headers, reply?.createSibling(), kind.meterOf?.(longPath));
      const trace = traceHeaders(given.traceparent, given.tracestate);
      void withRemoteParent(trace, () => this.#start(call, given));
    }
  }

  /** Whether `next` has returned all results. */
  get isDone(): boolean {
    return this.#running === 0 && this.#ready.length === 0;
  }

  /**
   * Waits for results, and returns those of one tick of the event loop. The caller must have sent the previous ones.
   *
   * The node limits the memory of responses that clients have not read. So each message counts as unread from its return
   * until the next call of `next`. Batches below SMALL_BYTES (64 KiB) are not counted, since most are that small and
   * counting takes time. Throws `outcome_unknown` if the unread bytes exceed twice the node's limit: the calls have run,
   * but their results are dropped. A long call's reply counts from the call's end, and is dropped alone.
   */
  async next(): Promise<ResultInBatch[]> {
    if (this.#bytes >= SMALL_BYTES) this.#markRead(); // the connection has taken the previous results
    if (this.#running > 0) {
      await new Promise<void>((resolve) => {
        this.#wake = resolve;
        if (this.#ready.length > 0) this.#wakeAfterTick();
      });
      this.#wake = null;
    }
    return this.#bytes < SMALL_BYTES ? this.#ready.splice(0) : this.#takeMessage();
  }

  /** Reports that the client has read these bytes of the last message, which is not over yet. */
  countRead(bytes: number): void {
    const [reply] = this.#sent;
    if (reply !== undefined) reply.connection.readBytes += bytes;
  }

  /** Cancels the running calls, and releases the long calls' replies. Call it when the response is sent, or its caller has left. */
  end(): void {
    this.#hasEnded = true;
    for (const reply of [...this.#sent.splice(0), ...this.#unsent.values()]) reply.release();
    this.#unsent.clear();
    if (this.#running > 0) this.#canceled.abort(new HedgerowError("canceled", "the caller left"));
  }

  /** Ends a call with an error. Only the first outcome of a call counts. */
  fail(call: RunningCall, thrown: unknown): void {
    if (call.isOver) return;
    const error = handlerError(thrown, call.method, this.kind.logger);
    const value = {
      status: ERROR_CODES[error.code].connect,
      message: error.message.slice(0, MAX_ERROR_CHARS),
      detail: errorDetailOf(error),
    };
    this.#end(call, { case: "error", value }, error.code);
  }

  #markRead(): void {
    this.#reply?.markRead();
    for (const reply of this.#sent.splice(0)) {
      reply.markRead();
      reply.release();
    }
  }

  /** Takes the ready results that fill one message, and counts their bytes as unread, in place of what `#fits` has reserved. */
  #takeMessage(): ResultInBatch[] {
    let count = 0;
    let bytes = 0;
    let uncounted = 0;
    for (const { index, outcome } of this.#ready) {
      const size = bytesOf(outcome);
      // A large reply gets its own message, since it may be near the client's limit.
      if (bytes > MAX_RESULT_BYTES || (count > 0 && size > MAX_RESULT_BYTES)) break;
      bytes += size;
      count++;
      const reply = this.#unsent.get(index);
      if (reply === undefined) uncounted += size;
      else this.#sent.push(reply);
      this.#unsent.delete(index);
    }
    // Without bytes to read, the client would seem stalled until the slowest call ends.
    if (uncounted > 0) this.#reply?.settle(uncounted);
    return this.#ready.splice(0, count);
  }

  /** Never throws. Not async, since a suspended function would keep the batch's request in memory. */
  #start(call: RunningCall, { request, waitId }: CallInBatch): void {
    const carried = this.kind.carried.get(call.method);
    if (carried === undefined || (carried.mustBeFirst && call.index > 0)) {
      this.#end(call, SEND_ALONE, "send_alone");
      return;
    }
    this.kind.deadlines.add(call);
    try {
      void this.#finish(carried, call, this.#handle(carried, call, request, waitId));
    } catch (error) {
      this.fail(call, error);
    }
  }

  /** Ends a call with its handler's outcome. Never rejects. */
  async #finish(
    { encodeResponse }: CarriedMethod,
    call: RunningCall,
    handled: Promise<unknown>,
  ): Promise<void> {
    try {
      const response = await handled;
      if (call.isOver) return;
      const value = response === null ? null : encodeResponse(response);
      if (value === null || !this.#fits(value.length)) this.#end(call, SEND_ALONE, "send_alone");
      else this.#respond(call, value);
    } catch (error) {
      this.fail(call, error);
    }
  }

  #handle(
    { handle, decodeRequest, longPath }: CarriedMethod,
    call: RunningCall,
    bytes: Uint8Array,
    waitId = "",
  ): Promise<unknown> {
    if (longPath === undefined) return handle(decodeRequest(bytes), call, this.#scope);
    call.meter?.countBody(bytes.length);
    // Decodes a copy, or one slow call would keep the requests of its whole batch in memory.
    const request = decodeRequest(new Uint8Array(bytes));
    const { waits } = this.kind;
    if (waitId === "" || waits === undefined) return handle(request, call, this.#scope);
    return waits.run(waitId, call, ({ signal = call.signal }) => {
      call.signal = signal;
      return handle(request, call, this.#scope);
    });
  }

  /** Throws `outcome_unknown` if a long call's reply must be dropped. */
  #respond(call: RunningCall, value: Uint8Array): void {
    const { reply, index } = call;
    if (reply !== undefined && !this.#hasEnded && this.#bytes + value.length >= SMALL_BYTES) {
      reply.settle(value.length);
      this.#unsent.set(index, reply);
    }
    this.#end(call, { case: "response", value }, "ok");
  }

  /** Whether a response may be sent. Reserves its memory once the batch is no longer small. */
  #fits(bytes: number): boolean {
    const total = this.#bytes + bytes;
    if (!this.kind.isReadOnly || total < SMALL_BYTES) return true;
    return total <= MAX_RESULT_BYTES && (this.#reply?.tryReserve(bytes) ?? true);
  }

  /** `code` names the outcome in the log. */
  #end(call: RunningCall, outcome: Outcome, code: string): void {
    const { clock, deadlines, logger, carried } = this.kind;
    call.isOver = true;
    deadlines.delete(call);
    call.meter?.release();
    if (!this.#unsent.has(call.index)) call.reply?.release();
    // Logs no name that the caller made up, and no message, since it contains users' values.
    const method = carried.has(call.method) ? call.method : "";
    logger.debug("batched call", { method, code, ms: Math.round(clock.now() - call.startedAt) });
    this.#bytes += bytesOf(outcome);
    this.#ready.push({ index: call.index, outcome });
    this.#running--;
    // The last result leaves at once. An earlier one waits for the other results of its tick of the event loop.
    if (this.#running === 0) this.#wake?.();
    else if (this.#ready.length === 1 && this.#wake !== null) this.#wakeAfterTick();
  }

  /** Continues the `next` that waits now. A later one is left alone, since it may have no results yet. */
  #wakeAfterTick(): void {
    const wake = this.#wake;
    this.kind.clock.schedule(0, () => wake?.());
  }
}

/** A call in a batch. It ends at its deadline, even if the handler hangs. */
class RunningCall implements ServedCall, Expiring {
  readonly deadline: number;
  isOver = false;
  /** Only a long call has these three. */
  headers: Headers | undefined;
  reply: ReplyReservation | undefined;
  meter: CallMeter | undefined;

  /** `signal`: the signal of the batch. */
  constructor(
    private readonly batch: CallBatch,
    readonly index: number,
    readonly method: string,
    readonly startedAt: number,
    readonly timeoutMs: number,
    public signal: AbortSignal,
  ) {
    // A little after the timeout, so the handler can report its own, more exact error.
    this.deadline = startedAt + timeoutMs + LATE_MS;
  }

  /** Gives a long call the parts that a request of its own would have. */
  countAlone(headers?: Headers, reply?: ReplyReservation, meter?: CallMeter): void {
    this.headers = headers;
    this.reply = reply;
    this.meter = meter;
  }

  /** Replaces the signal by an aborted one. A handler reads it after a grant, and releases a grant that is late. */
  expire(): void {
    const error = deadlineError(this.timeoutMs);
    this.signal = AbortSignal.abort(error);
    this.batch.fail(this, error);
  }
}

/** Approximate bytes of a result. */
function bytesOf(outcome: Outcome): number {
  if (outcome.case === "response") return outcome.value.length;
  if (outcome.case !== "error") return 0;
  const { message = "", detail } = outcome.value;
  return message.length + (detail?.key?.length ?? 0);
}
