import type { MessageInitShape } from "@bufbuild/protobuf";
import { durationFromMs } from "@bufbuild/protobuf/wkt";
import type {
  BroadcastReply,
  StreamBroadcastOptions,
  StreamInput,
  StreamOptions,
} from "../../api/messages.ts";
import type { CallGate } from "../../concurrency/call-gate.ts";
import type { HedgerowError } from "../../errors.ts";
import type { OpenStreamRequestSchema } from "../../gen/hedgerow/v1/hedgerow_pb.ts";
import type { ProgramWaits } from "../../portable/work/program-waits.ts";
import { MAX_STREAM_TIMEOUT_MS } from "../../rpc/limits.ts";
import { interruptedError } from "../../rpc/refusals.ts";
import { onAbort } from "../../runtime/abort.ts";
import { holdInput } from "../../runtime/hold-input.ts";
import { Operation } from "../../runtime/operation.ts";
import type { CallOptions } from "../../runtime/runtime.ts";
import type { ItemBatch } from "../items/item-iterator.ts";
import type { TransferCalls } from "../transport/transfer-calls.ts";
import { StreamSide } from "./stream-side.ts";
import type { ReceivedPart } from "./unread-messages.ts";

type Opening = MessageInitShape<typeof OpenStreamRequestSchema>;

/** The streams that a client opens. The caller has checked the kinds of all arguments. */
export class ClientStreams {
  readonly #closing = new AbortController();

  /** `inFlight` counts the calls that the client's `close` waits for. `timeoutMs` is the client's timeout. */
  constructor(
    private readonly calls: TransferCalls,
    private readonly inFlight: CallGate,
    private readonly timeoutMs: number,
    private readonly waits: ProgramWaits,
  ) {}

  toLeader(input: StreamInput, options: StreamOptions = {}): AsyncIterableIterator<Uint8Array> {
    const acceptTimeout = durationFromMs(Math.min(this.timeoutMs, MAX_STREAM_TIMEOUT_MS));
    const opening = { metadata: { ...options.metadata }, acceptTimeout };
    return this.#open("streamToLeader", opening, input, options).read(({ messages }) => messages);
  }

  toAll(
    input: StreamInput,
    options: StreamBroadcastOptions = {},
  ): AsyncIterableIterator<BroadcastReply> {
    const { metadata, skipSelf = false, onlySendTo } = options;
    if (onlySendTo?.length === 0) {
      holdInput(input)();
      return noReplies(); // in a request the empty list would mean all members
    }
    const members = { skipSelf, onlySendTo: [...(onlySendTo ?? [])] };
    const opening = { metadata: { ...metadata }, members };
    return this.#open("streamBroadcast", opening, input, options).read(repliesOf);
  }

  /** Fails all open streams. */
  cancelAll(reason: HedgerowError): void {
    this.#closing.abort(reason);
  }

  #open(what: string, opening: Opening, input: StreamInput, options: CallOptions): StreamSide {
    const side = new StreamSide(this.calls, "sender", what);
    const lifetime = new Operation(this.calls.clock, what, options, Infinity, this.#closing.signal);
    onAbort(side.signal, () => lifetime[Symbol.dispose]());
    onAbort(side.signal, holdInput(input));
    const { signal: ended } = this.waits;
    const cancel = () => lifetime.cancel(ended.reason);
    if (ended.aborted) cancel();
    else onAbort(side.signal, onAbort(ended, cancel));
    this.#send(side, lifetime, opening, input).catch((error: unknown) => side.fail(error));
    return side;
  }

  async #send(
    side: StreamSide,
    lifetime: Operation,
    opening: Opening,
    input: StreamInput,
  ): Promise<void> {
    const { signal } = side;
    let isOpen = false; // no handler starts before that
    lifetime.onEnd((reason) =>
      side.fail(isOpen ? interruptedError(lifetime.what, reason) : reason),
    );
    const { stream, maxMessageBytes, batchBytes } = await this.calls.call("openStream", opening, {
      signal,
    });
    if (signal.aborted) return this.#free(stream);
    isOpen = true;
    onAbort(signal, () => this.#free(stream));
    const outgoing = side.start(stream, maxMessageBytes, batchBytes);
    await outgoing.sendAll(input);
    outgoing.end();
  }

  #free(stream: string): void {
    const closing = this.inFlight.run(() => this.calls.call("closeStream", { stream }));
    closing.catch(() => {}); // the node ends a stream that gets no calls
  }
}

/** A member's failure is its last reply. */
function repliesOf({ node, messages, failure }: ReceivedPart): ItemBatch<BroadcastReply> {
  return {
    length: messages.length + (failure === null ? 0 : 1),
    at: (i) =>
      failure !== null && i === messages.length
        ? { node, error: failure }
        : { node, data: messages.at(i) },
  };
}

async function* noReplies(): AsyncGenerator<never> {}
