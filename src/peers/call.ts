import type { DescMessage, DescMethodUnary, Message } from "@bufbuild/protobuf";
import { HedgerowError } from "../errors.ts";
import type { Expiring } from "../flow/deadlines.ts";
import { currentTraceHeaders } from "../observe/trace-context.ts";
import type { Address } from "../rpc/port.ts";
import type { MethodTraffic } from "../rpc/traffic.ts";
import { onAbort } from "../runtime/abort.ts";
import type { Clock } from "../runtime/runtime.ts";
import { decodeCallMessage } from "./call-codec.ts";
import type { CallMessage } from "./link/frames.ts";

/** A method, with data that all its calls share. */
export interface CallTarget {
  readonly desc: DescMethodUnary;
  /** Such as `/hedgerow.v1.PeerService/Append`. */
  readonly path: string;
  /** Whether the calls are unary requests, which open no link. */
  readonly isContact: boolean;
  readonly traffic: MethodTraffic;
}

/** The node that a call goes to. */
export interface Callee {
  readonly address: Address;
  readonly clock: Clock;
  /** Time of the last successful reply. Errors do not count, since another program may have the address now. */
  answeredAt: number;
}

/** The link or request that has a call. It also expires the call at its deadline. */
export interface CallTracker {
  /** Called when the call ends without a reply. */
  abandoned(call: Call): void;
}

/** One call to a peer. It settles once: by its reply, its deadline or its signal. */
export class Call implements Expiring {
  readonly deadline: number;
  /** The peer continues the caller's trace with these headers. */
  readonly trace = currentTraceHeaders();
  /** The link or request that has the call now. */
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
  ) {
    this.deadline = callee.clock.now() + timeoutMs;
    target.traffic.begun++;
    target.traffic.requestBytes += request.length;
    this.#unfollow = signal && onAbort(signal, () => this.#end(canceledError(this.#what, signal)));
  }

  /** Whole milliseconds until the deadline. At least 1, since some servers read 0 as no timeout. */
  get remainingMs(): number {
    return Math.max(1, Math.ceil(this.deadline - this.callee.clock.now()));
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
      this.callee.answeredAt = this.callee.clock.now();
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
