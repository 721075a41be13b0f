import { HedgerowError } from "../errors.ts";
import { PeerService } from "../gen/hedgerow/v1/peer_pb.ts";
import { callLeader, callNode, type LeaderAccess, notLeaderError } from "../leader/call-leader.ts";
import { CallLimiter } from "../concurrency/call-limiter.ts";
import { type PeerRoute, serve } from "../rpc/port.ts";
import { interruptedError } from "../rpc/refusals.ts";
import type { StreamLimits } from "../peers/link/limits.ts";
import { Operation } from "../runtime/operation.ts";
import type { CallOptions } from "../runtime/runtime.ts";
import { MAX_MESSAGE_BYTES } from "../limits.ts";
import type * as api from "../api/messages.ts";
import { GapReporter, type GapReporterOptions } from "./gap-reporter.ts";
import {
  HandlerRunner,
  type Message,
  messageBytes,
  newMessage,
  replyMarginMs,
} from "./handler-runner.ts";

/** Default timeout of a broadcast, and minimum default timeout of `sendToLeader`, in milliseconds. */
const BROADCAST_TIMEOUT_MS = 10_000;
const RETRIES_TIMEOUT_MS = 30_000;
const DEFAULT_RETRIES = 10;

const { deliver, deliverBroadcast } = PeerService.method;

/** The application's handlers of messages and streams. */
export interface Handlers {
  readonly onSend?: api.MessageHandler | undefined;
  readonly onBroadcast?: api.MessageHandler | undefined;
  readonly onStream?: api.StreamHandler | undefined;
  readonly onStreamBroadcast?: api.StreamHandler | undefined;
}

export interface MessagingOptions extends LeaderAccess, Handlers, GapReporterOptions {
  /** Default timeout of a message to the leader, and of opening a stream to it, in milliseconds. */
  readonly leaderTimeoutMs: number;
  readonly limits?: StreamLimits | undefined;
  /** Maximum running handlers of each kind. Default: no limit. */
  readonly maxCalls?: number | undefined;
  /** Whether the member at this address has said good-bye, and has no successor there. */
  readonly hasLeft: (address: string) => boolean;
}

/** Messages to the leader and to all members. */
export class Messaging {
  /** Handlers for messages from all nodes, including this one. */
  readonly routes: readonly PeerRoute[];
  readonly #gaps: GapReporter;
  readonly #maxBytes: number;
  readonly #sends: CallLimiter;
  readonly #broadcasts: CallLimiter;
  readonly #sendRunner: HandlerRunner;
  readonly #broadcastRunner: HandlerRunner;

  constructor(private readonly options: MessagingOptions) {
    const { runtime, logger, self, shutdown, limits, maxCalls } = options;
    this.#sends = new CallLimiter(runtime.clock, shutdown);
    this.#broadcasts = new CallLimiter(runtime.clock, shutdown);
    this.#maxBytes = limits?.maxMessageBytes ?? MAX_MESSAGE_BYTES;
    const shared = { runtime, logger, self, shutdown, maxCalls, maxBytes: this.#maxBytes };
    this.#sendRunner = new HandlerRunner({ ...shared, what: "send", option: "onSend" });
    this.#broadcastRunner = new HandlerRunner({
      ...shared,
      what: "broadcast",
      option: "onBroadcast",
      cannotReject: true,
      onDropped: options.onBroadcastDropped,
    });
    this.#gaps = new GapReporter(options);
    this.routes = [
      serve(deliver, async (message, call) => {
        const { leadership, onSend } = this.options;
        if (leadership.heldLease() === null) {
          throw notLeaderError("send: this node does not lead", this.options);
        }
        return { data: await this.#sendRunner.run(onSend, message, call) };
      }),
      serve(deliverBroadcast, async (message, call) => ({
        data: await this.#broadcastRunner.run(this.options.onBroadcast, message, call),
      })),
      this.#gaps.route,
    ];
  }

  memberJoined(address: string): void {
    void this.#gaps.onMemberJoined(address);
  }

  send(data: api.Bytes, options: CallOptions = {}): Promise<Uint8Array> {
    return this.#send(data, options, this.options.leaderTimeoutMs, 0);
  }

  sendToLeader(data: api.Bytes, options: api.SendToLeaderOptions = {}): Promise<Uint8Array> {
    const { retries = DEFAULT_RETRIES } = options;
    const timeoutMs = Math.max(RETRIES_TIMEOUT_MS, this.options.leaderTimeoutMs);
    return this.#send(data, options, timeoutMs, retries < 0 ? Infinity : retries);
  }

  /** Yields each member's reply as it arrives. If a member fails or is late, its reply has an error. */
  async *broadcast(
    data: api.Bytes,
    options: api.BroadcastOptions = {},
  ): AsyncGenerator<api.BroadcastReply, void, undefined> {
    const { runtime, shutdown } = this.options;
    const { clock } = runtime;
    const message = newMessage(data, this.#maxBytes, this.options);
    const targets = targetsOf(this.options, options);
    this.#gaps.onBroadcast();
    using operation = new Operation(clock, "broadcast", options, BROADCAST_TIMEOUT_MS, shutdown);
    const replies = targets.map(() => Promise.withResolvers<api.BroadcastReply | null>());
    let next = 0;
    const deliverTo = async (address: string) => {
      const reply = await this.#broadcastTo(address, message, operation);
      replies[next++]?.resolve(reply);
    };
    const all = () => Promise.all(targets.map(deliverTo));
    this.#broadcasts
      .run(operation, message.data.length * targets.length, all)
      .catch((error: unknown) => replies[0]?.reject(error)); // the call never started
    try {
      for (const { promise } of replies) {
        const reply = await promise;
        if (reply !== null) yield reply;
      }
    } finally {
      operation.abandon();
    }
  }

  async #send(
    data: api.Bytes,
    options: CallOptions,
    defaultTimeoutMs: number,
    repeats: number,
  ): Promise<Uint8Array> {
    const { runtime, shutdown } = this.options;
    const message = newMessage(data, this.#maxBytes, this.options);
    const operation = new Operation(runtime.clock, "send", options, defaultTimeoutMs, shutdown);
    return this.#sends.run(operation, message.data.length, () =>
      this.#sendTo(message, operation, repeats),
    );
  }

  async #sendTo(message: Message, operation: Operation, repeats: number): Promise<Uint8Array> {
    using _ = operation;
    const rules = { repeats, attemptTimeoutMs: Infinity };
    let attempt = 0;
    return await callLeader(operation, this.options, rules, async ({ address }, call) => {
      const sent = { ...this.#messageFor(address, message), attempt: ++attempt };
      // With retries, an early timeout would start the handler again for the last milliseconds.
      const marginMs = repeats === 0 ? replyMarginMs(call.timeoutMs) : 0;
      return this.#reply(
        await callNode(this.options, address, deliver, sent, { ...call, marginMs }),
      );
    });
  }

  /** Returns null if the member has left before the message reached it. */
  async #broadcastTo(
    node: string,
    message: Message,
    operation: Operation,
  ): Promise<api.BroadcastReply | null> {
    const call = {
      timeoutMs: operation.remainingMs(),
      signal: operation.signal,
      what: operation.what,
    };
    const sent = this.#messageFor(node, message);
    try {
      const reply = await callNode(this.options, node, deliverBroadcast, sent, call);
      return { node, data: this.#reply(reply) };
    } catch (thrown) {
      const error = HedgerowError.from(thrown);
      if (error === operation.ended) return { node, error: interruptedError(call.what, error) };
      return error.code === "unavailable" && this.options.hasLeft(node) ? null : { node, error };
    }
  }

  /** Copies the message for this node's own handler, which may change the bytes while other members need them. */
  #messageFor(node: string, message: Message): Message {
    if (node !== this.options.self) return message;
    return { ...message, data: new Uint8Array(message.data) };
  }

  /** Checks the size of a reply here too, since Go's hedge ignores the limit. */
  #reply({ data }: { readonly data: Uint8Array }): Uint8Array {
    return messageBytes("reply", data, this.#maxBytes);
  }
}

/** The members that get a broadcast. */
export function targetsOf(
  { members, self }: Pick<MessagingOptions, "members" | "self">,
  { skipSelf = false, onlySendTo }: api.BroadcastOptions,
): string[] {
  const only = onlySendTo && new Set(onlySendTo);
  // While a former process still counts as a member, two members have the same address.
  return [...new Set(members())].filter(
    (address) => !(skipSelf && address === self) && (only?.has(address) ?? true),
  );
}
