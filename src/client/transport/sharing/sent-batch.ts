import { create } from "@bufbuild/protobuf";
import { HedgerowError } from "../../../errors.ts";
import { type BatchReadsResponse, HedgerowService } from "../../../gen/hedgerow/v1/hedgerow_pb.ts";
import { Operation } from "../../../runtime/operation.ts";
import type { Clock, Random } from "../../../runtime/runtime.ts";
import { afterTick } from "../../../runtime/web.ts";
import { codecOf, failureOf, plainCall, plainStream } from "../connection.ts";
import type { HttpClient } from "../http-client.ts";
import { isOutcomeUnknownToClient } from "../retry-rules.ts";
import type { BatchMethod } from "./call-kinds.ts";
import {
  isFromNode,
  isPageStatus,
  isRefusalInStream,
  isRefusingStatus,
  mayFollowForwarding,
} from "./refusals.ts";
import { type SharedAttempt, withAuthorization } from "./shared-attempt.ts";

/** Timeout of CancelWait, in milliseconds. If that fails, the canceled call ends at its deadline. */
const CANCEL_TIMEOUT_MS = 1_000;

export interface SentBatchOptions {
  readonly clock: Clock;
  readonly method: BatchMethod;
  readonly shutdown: AbortSignal | undefined;
  /** Called once, when no call waits for the request any more. */
  onEnd(): void;
  /** Called if the address does not serve batches. */
  onRefused(): void;
  /** Only for a batch of actors' calls. */
  readonly actors?: ActorBatchOptions | undefined;
}

interface ActorBatchOptions {
  readonly random: Random;
  /** Called before the results of a response reach their calls. */
  onResults(): void;
}

/** The part of an attempt that its batch uses. */
export interface CallInSentBatch extends Pick<
  SharedAttempt,
  "joinBatch" | "settle" | "fail" | "sendAlone"
> {
  readonly options: Pick<SharedAttempt["options"], "connection" | "authorization" | "attempt">;
}

/** One request with many calls. It passes each result to its call, and ends when no call waits for one. */
export class SentBatch {
  /** The calls without a result, by their position in the request. */
  readonly #open: Map<number, CallInSentBatch>;
  readonly #operation: Operation;
  /** HTTP status of the response; 0 before it arrives. */
  #status = 0;
  /** What has arrived so far: nothing or a proxy's page, the head of a Connect stream, or results in that stream. */
  #received: "no stream" | "stream" | "results" = "no stream";
  /** The random part of the calls' `wait_id`; null until a call needs one. */
  #id: string | null = null;

  /** `calls`: minimum one, all for one address and token. */
  constructor(
    private readonly options: SentBatchOptions,
    private readonly calls: readonly CallInSentBatch[],
  ) {
    const { clock, shutdown } = options;
    const deadline = Math.max(...calls.map(({ options }) => options.attempt.deadline));
    this.#open = new Map(calls.entries());
    this.#operation = new Operation(clock, "the request", {}, deadline - clock.now(), shutdown);
  }

  /** Never rejects: each call gets its own error. */
  async send(): Promise<void> {
    using operation = this.#operation;
    try {
      await this.#readResults();
      if (this.#open.size > 0) throw shortStreamError();
    } catch (thrown) {
      this.#fail(operation.ended ?? thrown);
      operation.abandon(); // ends a response that is not read to its end
    }
  }

  async #readResults(): Promise<void> {
    const { method, actors } = this.options;
    const { connection, authorization } = (this.calls[0] as CallInSentBatch).options;
    const http: HttpClient = async (...request) => {
      const response = await connection.http(...request);
      this.#status = response.status;
      return response;
    };
    const calls = this.calls.map((call, index) => {
      const waitId = this.#waitIdOf(call, index);
      return { ...call.joinBatch(() => this.#leave(index, waitId)), waitId };
    });
    const { header, message: responses } = await plainStream(
      { ...withAuthorization(connection, authorization), http },
      method,
      create(method.input, { calls }),
      this.#operation.signal,
    );
    this.#received = "stream";
    for await (const response of responses) {
      actors?.onResults();
      for (const result of (response as BatchReadsResponse).results) {
        this.#received = "results";
        // A node of 0.11.0 carries no actor's call, which matters in a rolling update.
        if (actors && result.outcome.case === "sendAlone") this.options.onRefused();
        this.#take(result.index)?.settle(result, header);
      }
    }
  }

  /** The id by which the node can cancel an actor's call; undefined if the caller cannot cancel it. */
  #waitIdOf({ options }: CallInSentBatch, index: number): string | undefined {
    const { actors } = this.options;
    if (actors === undefined || options.attempt.callerSignal === undefined) return undefined;
    this.#id ??= actors.random.id();
    return `${this.#id}/${index}`;
  }

  #leave(index: number, waitId: string | undefined): void {
    const call = this.#take(index);
    if (call === undefined) return;
    if (this.#open.size === 0) this.#operation.abandon();
    // One signal may end all calls in this tick, and the request's abort then cancels them.
    else if (waitId !== undefined && call.options.attempt.callerSignal?.aborted)
      afterTick(() => void this.#cancel(call, waitId));
  }

  /** Cancels one call at the node, while the others go on. Never rejects. */
  async #cancel({ options }: CallInSentBatch, waitId: string): Promise<void> {
    if (this.#isAborted) return;
    const { cancelWait } = HedgerowService.method;
    const { clock, shutdown } = this.options;
    using attempt = new Operation(clock, cancelWait.name, {}, CANCEL_TIMEOUT_MS, shutdown);
    const request = codecOf(cancelWait).request.serialize(create(cancelWait.input, { waitId }));
    const connection = withAuthorization(options.connection, options.authorization);
    // The caller has its error already.
    await plainCall({ ...connection, graceMs: 0 }, cancelWait, request, attempt).catch(() => {});
  }

  get #isAborted(): boolean {
    return this.#operation.ended !== null;
  }

  #take(index: number): CallInSentBatch | undefined {
    const call = this.#open.get(index);
    if (this.#open.delete(index) && this.#open.size === 0) this.options.onEnd();
    return call;
  }

  #fail(thrown: unknown): void {
    if (this.#open.size === 0) return;
    const error = failureOf(thrown);
    const isRefused = this.#isRefusal(thrown, error);
    // Before the first result a node's own error says whether any call has started.
    const mayHaveStarted =
      this.#status === 200 && (this.#received === "results" || !isFromNode(thrown));
    const failure = mayHaveStarted ? unknownOutcomeError(error) : error;
    const isPage = this.#received === "no stream" && isPageStatus(this.#status);
    if (isRefused || isPage || this.#mayBeErrorPage) this.options.onRefused();
    for (const [index, call] of this.#open) {
      if (isRefused) void call.sendAlone();
      else call.fail(failure);
      this.#take(index);
    }
  }

  /** Whether the address has declined the batch as such, before any of its calls has started. */
  #isRefusal(thrown: unknown, error: HedgerowError): boolean {
    if (this.#received === "no stream")
      return isRefusingStatus(this.#status) && !this.#mayBeErrorPage;
    return this.#received === "stream" && isRefusalInStream(thrown, error);
  }

  /** Whether a proxy seems to refuse a batch of actors' calls. Those may have run, and must not run twice. */
  get #mayBeErrorPage(): boolean {
    return this.options.actors !== undefined && mayFollowForwarding(this.#status);
  }
}

function shortStreamError(): HedgerowError {
  return new HedgerowError("outcome_unknown", "the response is incomplete: a call has no result");
}

function unknownOutcomeError(cause: HedgerowError): HedgerowError {
  if (isOutcomeUnknownToClient(cause)) return cause;
  return new HedgerowError("outcome_unknown", `the response broke off: ${cause.message}`, {
    cause,
  });
}
