import type { SendToOwnerOptions } from "../api/messages.ts";
import { CallLimiter } from "../concurrency/call-limiter.ts";
import { KeyLimiter } from "../concurrency/key-limiter.ts";
import { HedgerowError } from "../errors.ts";
import { OwnerService } from "../gen/hedgerow/v1/owners_pb.ts";
import type { LeaderAccess } from "../leader/call-leader.ts";
import { checkKey } from "../limits.ts";
import {
  type Message,
  messageBytes,
  newMessage,
  replyMarginMs,
} from "../messaging/handler-runner.ts";
import { type CallId, callIdOf, retryWindowMs } from "../portable/actors/call-id.ts";
import type { PeerCallOptions, ServedCall } from "../rpc/port.ts";
import { interruptedError } from "../rpc/refusals.ts";
import { Operation } from "../runtime/operation.ts";
import { callOwner } from "./call-owner.ts";
import { type Caller, currentCallers, hasCallers } from "./callers.ts";
import { deliverWithRetry } from "./calls-with-id.ts";
import type { Participant } from "./participants.ts";
import type { ShardHolder } from "./shard-holder.ts";
import type { KeyShards } from "./shard-placement.ts";
import { type SilentOwners, silentOwnerError } from "./silent-owners.ts";
import { noResultError } from "./step-errors.ts";

/** The end of its timeout in which a message no longer waits for an owner. Its sender then gets the cause in time. */
const NO_OWNER_MARGIN = { share: 0.1, minMs: 50, maxMs: 500 };

export interface KeyMessage extends Message {
  readonly key: string;
  readonly callers: Caller[];
  readonly callId?: CallId | undefined;
  /** See `DeliverToOwnerRequest.was_in_crash`. */
  wasInCrash?: boolean | undefined;
}

interface KeySenderOptions extends Pick<LeaderAccess, "runtime" | "peers" | "self" | "shutdown"> {
  readonly shardHolder: ShardHolder;
  readonly silentOwners: SilentOwners;
  readonly keyShards: KeyShards;
  /** The cluster's state prefixes, for the fixes in errors. Default: none. */
  readonly statePrefixes?: (() => readonly string[]) | undefined;
  /** Returns the key's state prefix; empty if it has none. */
  readonly prefixOf: (key: string) => string;
  /** Handles a message for a key of this node. */
  readonly deliverHere: (message: KeyMessage, call: ServedCall) => Promise<{ data: Uint8Array }>;
  /** Maximum bytes of a message, and of its reply. */
  readonly maxBytes: number;
  /** Default timeout of a message, in milliseconds. */
  readonly timeoutMs: number;
}

/** The sender's side of `KeyMessages`: limits this node's messages, finds each key's owner, and retries. */
export class KeySender {
  /** Returns a promise while no owner could run the messages of a state prefix. They wait for it before they are sent. */
  holdBack: (prefix: string, operation: Operation) => Promise<void> | undefined = () => undefined;
  /**
   * By state prefix, and then by the number of a message's callers. So no message waits for the slot of a handler that
   * waits for it, or that hangs in another prefix.
   */
  readonly #calls = new Map<string, CallLimiter[]>();
  readonly #keyCalls: KeyLimiter;

  constructor(private readonly options: KeySenderOptions) {
    this.#keyCalls = new KeyLimiter(options.runtime.clock);
  }

  /** Sends a message to the owner's handler. While the key moves, waits for the next owner. */
  async send(
    key: string,
    data: Uint8Array | string,
    options: SendToOwnerOptions = {},
  ): Promise<Uint8Array> {
    checkKey(key);
    const { runtime, shutdown, timeoutMs } = this.options;
    const message: KeyMessage = {
      key,
      callers: [],
      callId: callIdOf(options),
      wasInCrash: false,
      ...newMessage(data, this.options.maxBytes, this.options),
    };
    const operation = new Operation(runtime.clock, "sendToOwner", options, timeoutMs, shutdown);
    if (hasCallers()) message.callers.push(...(await currentCallers()));
    // A message that waits here takes no place in the limiter, whose timeout would name another cause.
    const held = this.#held(message, operation);
    if (held !== undefined) await held.catch((error: unknown) => endWith(operation, error));
    const deliver = async () => {
      using _ = operation;
      if (message.callId === undefined) return await this.#deliver(message, operation);
      const retryUntil = runtime.clock.now() + retryWindowMs(message.callId.ttlMs);
      return await deliverWithRetry(operation, retryUntil, (attempt, within) =>
        this.#deliver({ ...message, attempt }, within),
      );
    };
    const { length } = message.data;
    const limited = () => this.#limiterOf(message).run(operation, length, deliver);
    // The calls of a key may all be waiting for the handler that makes this one.
    if (message.callers.length > 0) return await limited();
    const ifRefused = message.callId && deliver;
    return await this.#keyCalls.run(key, operation, length, limited, { ifRefused });
  }

  #held({ key }: KeyMessage, operation: Operation): Promise<void> | undefined {
    const prefix = this.options.prefixOf(key);
    return prefix === "" ? undefined : this.holdBack(prefix, operation);
  }

  #limiterOf({ key, callers }: KeyMessage): CallLimiter {
    const { runtime, shutdown } = this.options;
    const prefix = this.options.prefixOf(key);
    const byDepth = this.#calls.get(prefix) ?? [];
    this.#calls.set(prefix, byDepth);
    byDepth[callers.length] ??= new CallLimiter(runtime.clock, shutdown);
    return byDepth[callers.length] as CallLimiter;
  }

  async #deliver(message: KeyMessage, operation: Operation): Promise<Uint8Array> {
    const { runtime, shardHolder, keyShards } = this.options;
    const shard = keyShards.shardOf(message.key);
    // Only messages that certainly did not reach a handler are sent again.
    const mayRetry = (failure: HedgerowError) =>
      isRetried(failure) && operation.remainingMs() > replyMarginMs(operation.timeoutMs);
    const marginMs = noOwnerMarginMs(operation.timeoutMs);
    const ownerlessUntil = operation.deadline - marginMs;
    const ownerCall = { shardHolder, shard, runtime, operation, mayRetry, ownerlessUntil };
    const delivery = callOwner(ownerCall, async (owner) => {
      const held = this.#held(message, operation);
      if (held !== undefined) {
        await held;
        owner = shardHolder.ownerOf(shard);
      }
      const call = {
        timeoutMs: operation.remainingMs(),
        signal: operation.callerSignal,
        what: operation.what,
        marginMs: replyMarginMs(operation.remainingMs()),
      };
      // The delay keeps this node and its client from another attempt, which could end in a timeout.
      if (owner === null) {
        const prefixes = this.options.statePrefixes?.() ?? [];
        const delayMs = call.timeoutMs > marginMs ? 0 : marginMs;
        throw (
          shardHolder.storeError(call.what, delayMs) ?? noOwnerError(message.key, prefixes, delayMs)
        );
      }
      try {
        if (shardHolder.claim(shard) !== null || shardHolder.isOwn(shard)) {
          const own = { ...message, data: new Uint8Array(message.data) };
          return (await this.options.deliverHere(own, call)).data;
        }
        const reply = await this.#sendTo(owner, shard, message, operation, call);
        return messageBytes("reply", reply.data, this.options.maxBytes);
      } catch (error) {
        if (HedgerowError.is(error) && error.reason === "chain_crashed") message.wasInCrash = true;
        const { ended, what } = operation;
        throw ended !== null && error === ended ? interruptedError(what, ended) : error;
      }
    });
    try {
      return await delivery;
    } catch (error) {
      // A client would retry, and its call could then kill the process of another chain.
      throw message.wasInCrash && isRetried(error) ? noResultError(message.key) : error;
    }
  }

  async #sendTo(
    owner: Participant,
    shard: number,
    message: KeyMessage,
    operation: Operation,
    call: PeerCallOptions,
  ): Promise<{ data: Uint8Array }> {
    const { peers, silentOwners } = this.options;
    const { deliverToOwner, deliverOnce } = OwnerService.method;
    const { key, callId } = message;
    try {
      if (callId === undefined)
        return await peers.unary(owner.address, deliverToOwner, message, call);
      const once = { message, callId: callId.id, ttlMs: BigInt(Math.ceil(callId.ttlMs)) };
      return await silentOwners.watch({ key, shard, owner }, operation, (signal) =>
        peers.unary(owner.address, deliverOnce, once, { ...call, signal }),
      );
    } catch (error) {
      // The owner's own timeout comes earlier, by the call's margin.
      const isSilent = HedgerowError.is(error, "timeout") && operation.remainingMs() < 1;
      throw isSilent ? silentOwnerError(owner, key, callId !== undefined) : error;
    }
  }
}

function endWith(operation: Operation, error: unknown): never {
  operation[Symbol.dispose]();
  throw error;
}

export function noOwnerMarginMs(timeoutMs: number): number {
  const { share, minMs, maxMs } = NO_OWNER_MARGIN;
  return Math.min(maxMs, Math.max(minMs, Math.ceil(share * timeoutMs)));
}

function noOwnerError(
  key: string,
  statePrefixes: readonly string[],
  retryDelayMs: number,
): HedgerowError {
  const problem = `sendToOwner: no node owns ${JSON.stringify(key)}`;
  const prefix = statePrefixes.find((each) => key.startsWith(each));
  const handler =
    prefix === undefined ? "actors or onKey" : `actors or keyStates for ${JSON.stringify(prefix)}`;
  const fix = `start a service with ${handler}, or see \`hedgerow doctor\``;
  return new HedgerowError("unavailable", `${problem}: ${fix}`, { retryDelayMs });
}

/** Whether the error says that nothing was done, so senders try again. */
export function isRetried(error: unknown): error is HedgerowError {
  return HedgerowError.is(error, "moved", "unavailable", "overloaded");
}
