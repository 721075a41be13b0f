import type { Expiring } from "../concurrency/deadlines.ts";
import type { HedgerowError } from "../errors.ts";
import type { Operation } from "../runtime/operation.ts";
import type { CalledMessage } from "./callers.ts";
import type { KeyTurn } from "./key-turn.ts";
import { notDoneError } from "./turn-errors.ts";
import type { WaiterQueue } from "./waiter-queue.ts";
import type { JoinableCall } from "./waiting-calls.ts";

/** Share of its timeout after which a waiting message fails, early enough for its sender to get the cause. */
export const MAX_WAIT_SHARE = 0.9;

/** What a chain needs of a waiting call. */
export type ChainableCall = Pick<JoinableCall, "call" | "message" | "trace">;

/** What a waiter needs of `KeyQueues`. */
export interface WaiterHost {
  /** Returns the error of a waiter that has not got the turn in time. */
  lateError(waiter: KeyWaiter, timeoutMs: number): HedgerowError;
  /** Says why the waiter is late, with the fix. */
  explainDelay(waiter: KeyWaiter): string;
  /** Called when a chain has ended the waiter's call. */
  onSettled(waiter: KeyWaiter): void;
}

interface KeyWaiterOptions extends Pick<KeyWaiter, "message" | "method" | "since" | "ahead"> {
  readonly operation: Operation;
  /** The key's queue. The caller adds the waiter to it. */
  readonly waiters: WaiterQueue<KeyWaiter>;
  readonly chainable: ChainableCall | undefined;
}

/** A message that waits for its key's turn. A call of an actor may instead get its verdict from a chain. */
export class KeyWaiter implements Expiring {
  readonly message: CalledMessage;
  /** Empty if the message names no method; null for other work than a message. */
  readonly method: string | null;
  readonly since: number;
  /** Number of the key's messages that were before it when it began to wait. */
  readonly ahead: number;
  readonly deadline: number;
  /** Present for a call of an actor. */
  readonly asCall: JoinableCall | undefined;
  readonly #operation: Operation;
  readonly #waiters: WaiterQueue<KeyWaiter>;
  readonly #timeoutMs: number;
  readonly #result = Promise.withResolvers<KeyTurn | Uint8Array>();
  /** null unless the call is in a chain. `deferred` is the first error of `fail` since it has joined. */
  #joined: { deferred?: unknown } | null = null;

  constructor(
    private readonly host: WaiterHost,
    { message, method, operation, waiters, since, ahead, chainable }: KeyWaiterOptions,
  ) {
    this.message = message;
    this.method = method;
    this.since = since;
    this.ahead = ahead;
    this.#operation = operation;
    this.#waiters = waiters;
    this.#timeoutMs = operation.remainingMs();
    this.deadline = since + MAX_WAIT_SHARE * this.#timeoutMs;
    this.asCall = chainable && {
      ...chainable,
      remainingMs: () => (waiters.has(this) ? operation.remainingMs() : 0),
      join: () => this.#joinChain(),
      settle: (verdict) => this.#settle(verdict),
      leave: () => this.#leaveChain(),
    };
  }

  /** Resolves to the turn, or to the reply from a chain. */
  get promise(): Promise<KeyTurn | Uint8Array> {
    return this.#result.promise;
  }

  /** The caller has removed the waiter from its queue. */
  resolve(turn: KeyTurn): void {
    this.#result.resolve(turn);
  }

  /** The waiter leaves its queue at once, so it never gets a turn that it would not release. */
  end(error: unknown): void {
    if (this.#waiters.delete(this)) this.#result.reject(error);
  }

  /** Like `end`, for an error that says that nothing was done. For a joined call only the end of its chain can show that. */
  fail(error: unknown): void {
    if (this.#joined === null) this.end(error);
    else this.#joined.deferred ??= error;
  }

  expire(): void {
    if (!this.#waiters.has(this)) return;
    this.fail(this.host.lateError(this, this.#timeoutMs));
    if (this.#joined === null) return;
    this.#operation.onEnd((reason) => {
      if (!this.#waiters.has(this)) return;
      this.end(reason.code === "timeout" ? notDoneError(this.host.explainDelay(this)) : reason);
    });
  }

  #settle(verdict: Uint8Array | HedgerowError): void {
    this.#joined = null;
    this.host.onSettled(this);
    if (!(verdict instanceof Uint8Array)) this.end(verdict);
    else if (this.#waiters.delete(this)) this.#result.resolve(verdict);
  }

  #joinChain(): void {
    this.#joined = {};
    if (this.message.callId !== undefined) this.#waiters.joinedIds.add(this.message.callId.id);
  }

  #leaveChain(): void {
    if (this.message.callId !== undefined) this.#waiters.joinedIds.delete(this.message.callId.id);
    const { deferred } = this.#joined ?? {};
    this.#joined = null;
    if (deferred !== undefined) this.end(deferred);
  }
}
