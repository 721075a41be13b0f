import type {
  DescMessage,
  DescMethodUnary,
  Message,
  MessageInitShape,
  MessageShape,
} from "@bufbuild/protobuf";
import { HedgerowError } from "../errors.ts";
import type { Expiring } from "../concurrency/deadlines.ts";
import { currentTraceHeaders } from "../observe/trace-context.ts";
import type { Address } from "../rpc/port.ts";
import type { MethodTraffic } from "../rpc/traffic.ts";
import { onAbort } from "../runtime/abort.ts";
import { isAloneInBuffer } from "../runtime/free-buffer.ts";
import type { Clock } from "../runtime/runtime.ts";
import { type CallMessage, NO_BYTES, ZERO_COPY_BYTES } from "./link/frames.ts";
import { BinaryWriter, WireType } from "@bufbuild/protobuf/wire";
import { decode, encode } from "../rpc/codec.ts";
import { encodeFast, type MessageFields, PlainCodec } from "../rpc/plain-codec.ts";

/** A method, with data that all its calls share. */
export interface CallTarget {
  readonly desc: DescMethodUnary;
  /** Such as `/hedgerow.v1.PeerService/Append`. */
  readonly path: string;
  /** Whether the method is gossip or an announcement. Such calls are unary requests, and open no link. */
  readonly isContact: boolean;
  readonly traffic: MethodTraffic;
}

/** The node that a call goes to. */
export interface Callee {
  readonly address: Address;
  readonly clock: Clock;
  /** Time of the last successful reply. Errors do not count, since another program may have the address now. */
  lastReplyAt: number;
}

/** The link or request that carries a call. It also expires the call at its deadline. */
export interface CallTracker {
  /** Called when the call ends without a reply. */
  abandoned(call: Call): void;
}

/** One call to a peer. It settles once: by its reply, its deadline or its signal. */
export class Call implements Expiring {
  readonly deadline: number;
  /** The peer continues the caller's trace with these headers. */
  readonly trace = currentTraceHeaders();
  /** The link or request that carries the call now. */
  tracker: CallTracker | null = null;
  /** Number of the call on its link; 0 until the call is sent. */
  id = 0;
  /** The link's `receipts` when the call was sent. */
  receiptsBefore = 0;
  #settled = false;
  readonly #unfollow: (() => void) | undefined;

  constructor(
    private readonly callee: Callee,
    readonly target: CallTarget,
    readonly request: CallMessage,
    private readonly timeoutMs: number,
    signal: AbortSignal | undefined,
    private readonly resolve: (reply: never) => void,
    private readonly reject: (error: HedgerowError) => void,
    /** Name of the call in errors. */
    private readonly name = target.desc.name,
    /** See PeerCallOptions. */
    private readonly marginMs = 0,
  ) {
    this.deadline = callee.clock.now() + timeoutMs;
    target.traffic.started++;
    target.traffic.requestBytes += request.length;
    this.#unfollow = signal && onAbort(signal, () => this.#end(canceledError(this.#what, signal)));
  }

  /** Whole milliseconds that the other node has. At least 1, since some servers read 0 as no timeout. */
  get remainingMs(): number {
    return Math.max(1, Math.ceil(this.deadline - this.marginMs - this.callee.clock.now()));
  }

  get elapsedMs(): number {
    return this.callee.clock.now() - (this.deadline - this.timeoutMs);
  }

  /** `check` may throw for the decoded reply. */
  succeed(reply: Uint8Array, check?: (message: Message) => void): void {
    if (this.#settled) return;
    const output: DescMessage = this.target.desc.output;
    try {
      const message = decodeCallMessage(output, reply);
      check?.(message);
      this.#settle();
      this.target.traffic.succeeded(reply.length);
      this.callee.lastReplyAt = this.callee.clock.now();
      this.resolve(message as never);
    } catch (cause) {
      const message = `${this.#what}: the reply cannot be read`;
      this.fail(new HedgerowError("outcome_unknown", message, { cause }));
    }
  }

  fail(error: HedgerowError): void {
    if (this.#settled) return;
    this.#settle();
    this.target.traffic.failed(error.code);
    this.reject(error);
  }

  expire(): void {
    const message = `${this.#what}: no response within ${Math.round(this.timeoutMs)} ms`;
    this.#end(new HedgerowError("timeout", message));
  }

  /** Ends the call before its reply arrives. */
  #end(error: HedgerowError): void {
    if (this.#settled) return;
    const { tracker } = this;
    this.fail(error);
    tracker?.abandoned(this);
  }

  #settle(): void {
    this.#settled = true;
    this.tracker = null;
    this.#unfollow?.();
  }

  get #what(): string {
    return `${this.name} to ${this.callee.address}`;
  }
}

/** Returns the signal's own reason if it is a HedgerowError, such as `stopped`. */
export function canceledError(what: string, signal: AbortSignal): HedgerowError {
  const reason: unknown = signal.reason;
  if (reason instanceof HedgerowError) return reason;
  return new HedgerowError("canceled", `${what}: cancelled by the caller`);
}

// Encodes and decodes the requests and replies of calls, and avoids copies of large ones.

/** Encodes a request or reply. A large field `data` is not copied, and must not change until the call has ended. */
export function encodeCallMessage<T extends DescMessage>(
  schema: T,
  given: MessageInitShape<T>,
): CallMessage {
  const { data } = given as MessageFields;
  const isLarge = data instanceof Uint8Array && data.length >= ZERO_COPY_BYTES;
  const field = isLarge ? schema.field.data : undefined;
  if (!isLarge || field === undefined) {
    const body = encodeFast(schema, given);
    return { prefix: NO_BYTES, body, length: body.length };
  }
  const prefix = new BinaryWriter()
    .raw(encode(schema, { ...given, data: NO_BYTES }))
    .tag(field.number, WireType.LengthDelimited)
    .uint32(data.length)
    .finish();
  return { prefix, body: data, length: prefix.length + data.length };
}

/**
 * Throws like `decode`. The field `data` reaches users, who may keep or transfer its buffer. So it is a copy, unless it
 * fills almost all of its buffer.
 */
export function decodeCallMessage<T extends DescMessage>(
  schema: T,
  bytes: Uint8Array,
): MessageShape<T> {
  const plain = PlainCodec.of(schema).decode(bytes);
  if (plain !== null) return plain as MessageShape<T>;
  const message = decode(schema, bytes);
  const { data } = message as MessageFields;
  if (data instanceof Uint8Array) (message as MessageFields).data = ownBytes(data);
  return message;
}

function ownBytes(view: Uint8Array): Uint8Array {
  const { buffer, byteOffset, length } = view;
  const isAlone = length >= ZERO_COPY_BYTES && isAloneInBuffer(view);
  return isAlone ? new Uint8Array(buffer, byteOffset, length) : new Uint8Array(view);
}
