import { durationFromMs } from "@bufbuild/protobuf/wkt";
import type {
  BroadcastOptions,
  BroadcastReply,
  Bytes,
  SendToOwnerOptions,
} from "../../api/messages.ts";
import { HedgerowError } from "../../errors.ts";
import { callIdOf } from "../../portable/actors/call-id.ts";
import { interruptedError } from "../../rpc/refusals.ts";
import type { CallOptions } from "../../runtime/runtime.ts";
import type { HedgerowClient } from "../api.ts";
import { callOf } from "./client-keys.ts";
import { replyFromWire } from "./from-wire.ts";

export interface ClientMessagesOptions {
  readonly client: HedgerowClient;
  /** Default timeout of a broadcast. As a stream it would have none. */
  readonly timeoutMs: number;
  /** The callers of a message that the running code sends; undefined outside of a key's handler. */
  callers(): string | undefined;
}

const utf8 = new TextEncoder();

/** The library's methods for messages, as calls of the client API. The caller has checked the kinds of all arguments. */
export class ClientMessages {
  constructor(private readonly options: ClientMessagesOptions) {}

  async send(data: Bytes, options?: CallOptions): Promise<Uint8Array> {
    return (await this.options.client.send({ data: bytesOf(data) }, callOf(options))).data;
  }

  async sendToOwner(key: string, data: Bytes, options?: SendToOwnerOptions): Promise<Uint8Array> {
    const request = { key, data: bytesOf(data), callers: this.options.callers() };
    const { client } = this.options;
    const callId = callIdOf(options);
    if (callId === undefined) return (await client.sendToOwner(request, callOf(options))).data;
    const once = { ...request, id: callId.id, idTtl: durationFromMs(callId.ttlMs) };
    return (await client.sendToOwnerOnce(once, callOf(options))).data;
  }

  async broadcast(data: Bytes, options?: BroadcastOptions): Promise<BroadcastReply[]> {
    const replies: BroadcastReply[] = [];
    for await (const reply of this.broadcastStream(data, options)) replies.push(reply);
    return replies;
  }

  async *broadcastStream(
    data: Bytes,
    options: BroadcastOptions = {},
  ): AsyncGenerator<BroadcastReply> {
    const { skipSelf = false, onlySendTo, signal, timeoutMs = this.options.timeoutMs } = options;
    if (onlySendTo?.length === 0) return; // in a request it would mean all members
    const request = { data: bytesOf(data), skipSelf, onlySendTo: [...(onlySendTo ?? [])] };
    const call = callOf({ signal, timeoutMs });
    let hasReply = false;
    try {
      for await (const reply of this.options.client.broadcast(request, call)) {
        hasReply = true;
        yield replyFromWire(reply);
      }
    } catch (error) {
      // After a reply some members have the message, so no error may say that nothing was done.
      throw hasReply ? interruptedError("broadcast", HedgerowError.from(error)) : error;
    }
  }
}

function bytesOf(data: Bytes): Uint8Array {
  return typeof data === "string" ? utf8.encode(data) : data;
}
