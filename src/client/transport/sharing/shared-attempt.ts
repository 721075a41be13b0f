import type { DescMethodUnary, Message } from "@bufbuild/protobuf";
import { type Code, ConnectError } from "@connectrpc/connect";
import { HedgerowError } from "../../../errors.ts";
import {
  type BatchedError,
  type BatchedResult,
  ErrorDetailSchema,
} from "../../../gen/hedgerow/v1/hedgerow_pb.ts";
import { fromConnectError } from "../../../rpc/errors.ts";
import type { Operation } from "../../../runtime/operation.ts";
import {
  type NodeConnectionOptions,
  codecOf,
  type PlainResponse,
  plainCall,
} from "../connection.ts";
import { headersWith } from "../http-client.ts";
import { acquisitionAfter, type BatchableAcquisition } from "./call-kinds.ts";

/** Thrown for an attempt that ended while no node had it. */
export class NotSent {
  constructor(readonly reason: HedgerowError) {}
}

export interface SharedAttemptOptions {
  readonly connection: NodeConnectionOptions;
  readonly method: DescMethodUnary;
  /** The encoded request. */
  readonly request: Uint8Array;
  /** The attempt's header with the token, if it has one. */
  readonly authorization: string | undefined;
  readonly attempt: Operation;
  readonly acquisition: BatchableAcquisition | undefined;
  readonly isRenewal?: boolean | undefined;
  readonly needsBatch?: boolean | undefined;
}

/** How an attempt travels. */
type AttemptState =
  /** No node has it: it is queued, or has come back from a batch. */
  | { readonly kind: "unsent" }
  /** `leave` notifies the batch that the result has no reader any more. */
  | { readonly kind: "in batch"; readonly leave: () => void }
  /** In a request of its own. */
  | { readonly kind: "alone"; readonly response: Promise<PlainResponse> };

const UNSENT: AttemptState = { kind: "unsent" };

/** One attempt of a unary call, which travels in a batch or as its own method. */
export class SharedAttempt {
  readonly #response = Promise.withResolvers<PlainResponse>();
  #state = UNSENT;
  /** Whether the caller has stopped waiting for the response. */
  #hasEnded = false;

  constructor(readonly options: SharedAttemptOptions) {}

  /** Waits for the response until the attempt ends. Throws `NotSent`, or the attempt's error. */
  async response(): Promise<PlainResponse> {
    try {
      return await this.options.attempt.race(this.#response.promise);
    } catch (error) {
      this.#hasEnded = true;
      const state = this.#state;
      if (state.kind === "alone") return await state.response; // it ends with the attempt, and has the better error
      if (state.kind === "unsent") throw new NotSent(this.#notSentError(error as HedgerowError));
      if (!this.#isAbandonedAcquisition) state.leave();
      throw error;
    }
  }

  /** Whether the caller still wants the call sent. If not, the attempt ends. */
  confirmWanted(): boolean {
    if (this.#hasEnded) return false;
    const { attempt, acquisition } = this.options;
    const reason = acquisition?.canceled.aborted ? canceledError(attempt) : attempt.ended;
    if (reason !== null) this.#response.reject(reason);
    return reason === null;
  }

  /** Sends the call as its own method. Resolves when that request has ended, and never rejects. */
  async sendAlone(): Promise<void> {
    this.#state = UNSENT;
    if (!this.confirmWanted()) return;
    const { connection, method, authorization, attempt } = this.options;
    const request = this.#requestNow();
    const response = plainCall(
      withAuthorization(connection, authorization),
      method,
      request,
      attempt,
    );
    this.#state = { kind: "alone", response };
    await response.then(this.#response.resolve, this.#response.reject);
  }

  /** Marks the call as sent. Returns its fields in the batch. */
  joinBatch(leave: () => void) {
    const { connection, method, request, attempt } = this.options;
    this.#state = { kind: "in batch", leave };
    const timeoutMs = Math.max(1, Math.ceil(attempt.remainingMs() - (connection.graceMs ?? 0)));
    return { method: method.name, request, timeoutMs };
  }

  /** Ends the attempt with its result in a batch. `header`: that of the batch's response. */
  settle({ outcome }: BatchedResult, header: Headers): void {
    if (outcome.case === "response") this.#respond(outcome.value, header);
    else if (outcome.case === "error") this.fail(connectErrorOf(outcome.value));
    else if (outcome.case === "sendAlone" && outcome.value) void this.sendAlone();
    else this.fail(new HedgerowError("outcome_unknown", "the result is empty: update the client"));
  }

  fail(error: unknown): void {
    this.#response.reject(this.options.attempt.ended ?? error);
  }

  /** The encoded request, as of now. */
  #requestNow(): Uint8Array {
    const { method, request, attempt, acquisition } = this.options;
    if (!acquisition?.mayWait) return request;
    const elapsedMs = Math.floor(attempt.timeoutMs - attempt.remainingMs());
    if (elapsedMs < 1) return request;
    const codec = codecOf(method).request;
    return codec.serialize(acquisitionAfter(codec.parse(request), elapsedMs));
  }

  #respond(bytes: Uint8Array, header: Headers): void {
    let message: Message;
    try {
      message = codecOf(this.options.method).response.parse(bytes);
    } catch (error) {
      this.fail(error);
      return;
    }
    if (this.#isAbandonedAcquisition) this.#abandonGrant(message);
    else this.#response.resolve({ header, message });
  }

  #abandonGrant(grant: Message): void {
    this.options.acquisition?.onLateGrant(grant);
    this.fail(canceledError(this.options.attempt));
  }

  /** A timeout does not count: the next attempt asks for the same permit, which a release would end. */
  get #isAbandonedAcquisition(): boolean {
    const { acquisition, attempt } = this.options;
    return acquisition !== undefined && attempt.callerSignal?.aborted === true;
  }

  /** Replaces `timeout`, which would mean an unknown outcome. */
  #notSentError(reason: HedgerowError): HedgerowError {
    const { what, timeoutMs, callerSignal } = this.options.attempt;
    if (reason.code !== "timeout" || callerSignal?.aborted) return reason;
    const message = `${what}: not started within ${timeoutMs} ms: raise timeoutMs, or make fewer calls at once`;
    return new HedgerowError("overloaded", message);
  }
}

/** The connection with a token that is already known. */
export function withAuthorization(
  connection: NodeConnectionOptions,
  authorization: string | undefined,
): NodeConnectionOptions {
  return { ...connection, headers: async () => headersWith(authorization) };
}

/** The error of one call or item within a shared request. */
export function errorFromDetail(error: Omit<BatchedError, keyof Message>): HedgerowError {
  return fromConnectError(connectErrorOf(error));
}

/** The same error as a request of its own would throw it, so `isSentByNode` knows it. */
function connectErrorOf({
  status,
  message,
  detail,
}: Omit<BatchedError, keyof Message>): ConnectError {
  const details = detail === undefined ? [] : [{ desc: ErrorDetailSchema, value: detail }];
  return new ConnectError(message, status as Code, undefined, details);
}

function canceledError({ what }: Operation): HedgerowError {
  return new HedgerowError("canceled", `${what}: canceled by the caller`);
}
