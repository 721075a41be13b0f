import type { StreamContext } from "../api/messages.ts";
import { HedgerowError } from "../errors.ts";
import { DeliveryKind } from "../gen/hedgerow/v1/hedgerow_pb.ts";
import { MAX_MESSAGE_BYTES } from "../limits.ts";
import { CUT_STREAM_FIX } from "../messaging/endpoint/read-responses.ts";
import { StreamEndpoint } from "../messaging/endpoint/stream-endpoint.ts";
import { RelayError } from "../messaging/relay-error.ts";
import { currentTraceHeaders } from "../observe/trace-context.ts";
import type { Replies } from "../rpc/port.ts";
import { onAbort } from "../runtime/abort.ts";
import { thenNow } from "../runtime/ready-value.ts";
import type { ListedGrant } from "./grants.ts";
import { failureText } from "./handler-failures.ts";
import type { OutgoingMessage } from "./outbox.ts";
import type { RelayParts } from "./relay-parts.ts";

const EMPTY = new Uint8Array();

interface RelayedStream {
  readonly kind: DeliveryKind;
  readonly messages: Replies;
  readonly context: StreamContext;
}

/** One process's side of a stream: the delivery that announces it, and the endpoint for the process's calls. */
export class StreamDelivery {
  readonly #id: string;
  readonly #endpoint: StreamEndpoint;
  readonly #message: OutgoingMessage;
  /** Aborts when the process must end its handler. */
  readonly #canceled = new AbortController();

  /** `endpoints` lists the endpoint while a process has the delivery. Throws `overloaded`. */
  constructor(
    private readonly parts: RelayParts,
    private readonly endpoints: Map<string, StreamEndpoint>,
    private readonly stream: RelayedStream,
  ) {
    const { node, runtime } = parts;
    const { kind, messages, context } = stream;
    const { id, from, metadata, signal } = context;
    this.#id = node.forwarder.newId();
    this.#endpoint = new StreamEndpoint({
      clock: runtime.clock,
      memory: node.clientMemory,
      maxMessageBytes: node.config.limits?.maxMessageBytes ?? MAX_MESSAGE_BYTES,
      start: () => messages,
      role: "handler",
    });
    const delivered = { id: this.#id, metadata, ...this.#endpoint.written.batchAdvice };
    const fields = { kind, data: EMPTY, id, attempt: 1, from, stream: delivered };
    this.#message = {
      fields: { ...fields, ...currentTraceHeaders() },
      deadline: Infinity,
      signal: this.#canceled.signal,
      outlivesSender: false,
    };
    const cut = () => {
      this.#endpoint.cut(HedgerowError.from(signal.reason));
      this.#canceled.abort(signal.reason);
    };
    if (signal.aborted) cut();
    else onAbort(signal, cut);
  }

  /** Resolves at the process's result. Throws `handler_failed`, `outcome_unknown`, and the error of a stream that has ended. */
  async deliver(grant: ListedGrant): Promise<"handled" | "refused" | "undelivered"> {
    const { attachment, token } = grant;
    this.endpoints.set(this.#id, this.#endpoint);
    const outcome = await attachment.outbox.deliver(this.#message, token);
    this.endpoints.delete(this.#id);
    this.#canceled.signal.throwIfAborted();
    if (outcome.case === "reply") return "handled";
    if (outcome.case === "failure") throw this.#failedError(grant, outcome.value);
    if (outcome.case === "rejection")
      throw this.#failedError(grant, outcome.value.text || outcome.value.code);
    // A process that has called for the stream may have taken messages, whatever it reports.
    if (outcome.case !== "lost" && !this.#endpoint.hasStarted) return outcome.case;
    throw this.lostProcessError();
  }

  lostProcessError(): HedgerowError {
    const problem = `the attached process on ${this.parts.node.config.address} ended during the stream`;
    const message = `${this.#callName}: ${problem}: ${CUT_STREAM_FIX}`;
    return new HedgerowError("outcome_unknown", message);
  }

  /** Leaves the remaining messages unread, so other processes do not wait for this one. */
  leaveMessages(error = new HedgerowError("canceled", "the handler has ended")): void {
    this.#endpoint.cutReads(error);
    void this.stream.messages.return?.();
  }

  /** Ends the replies after those that the process has written. */
  finish(): void {
    this.#endpoint.written.end(null);
    this.leaveMessages();
  }

  /** Like `finish`, but with an error, which also ends the process's handler. */
  fail(error: HedgerowError): void {
    this.#endpoint.written.end(error);
    this.leaveMessages(error);
    this.#canceled.abort(error);
  }

  /** The process's replies. Leaving them takes until `settled`, so the node counts a handler that outlasts its stream. */
  replies(settled: Promise<void>): Replies {
    const { written } = this.#endpoint;
    const relayError = (error: unknown): never => {
      throw new RelayError(HedgerowError.from(error));
    };
    const replies: Replies = {
      next: () => thenNow(written.next(), (step) => step, relayError),
      return: () => settled.then(() => written.return()),
      [Symbol.asyncIterator]: () => replies,
    };
    return replies;
  }

  /** Drops all replies, for a stream whose sender gets those of another process. */
  dropReplies(): void {
    this.#endpoint.written.discard();
  }

  get #callName(): string {
    return this.stream.kind === DeliveryKind.SEND ? "streamToLeader" : "streamBroadcast";
  }

  #failedError({ attachment: { process } }: ListedGrant, thrown: string): HedgerowError {
    const kind = this.stream.kind === DeliveryKind.SEND ? "stream" : "stream_broadcast";
    const error = failureText(thrown);
    this.parts.handlerFailures.add({ kind, process, error });
    return new HedgerowError("handler_failed", error);
  }
}
