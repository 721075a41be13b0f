import type { MessageInitShape } from "@bufbuild/protobuf";
import { HedgerowError, type LeaderHint } from "../errors.ts";
import { StreamOpeningSchema } from "../gen/hedgerow/v1/peer_pb.ts";
import { callLeader, notLeaderError } from "../leader/call-leader.ts";
import { RateLimitedWarner } from "../observe/rate-limited-warner.ts";
import { inCurrentTrace, traceWithin } from "../observe/trace-context.ts";
import type { StreamPools } from "../concurrency/bulk-pool.ts";
import type { ClientMemory } from "../concurrency/client-memory.ts";
import { CallLimiter } from "../concurrency/call-limiter.ts";
import {
  type Address,
  type Replies,
  type ServedStream,
  type StreamCallOptions,
  type StreamKind,
  type StreamRoute,
  serveStream,
} from "../rpc/port.ts";
import { warnOfLateMessage } from "../portable/messages/late-message.ts";
import { interruptedError } from "../rpc/refusals.ts";
import { DEFAULT_STREAM_LIMITS } from "../peers/link/limits.ts";
import type { Link } from "../peers/link/link.ts";
import { openLoopback } from "../peers/link/loopback.ts";
import { onAbort } from "../runtime/abort.ts";
import { holdInput } from "../runtime/hold-input.ts";
import { Operation } from "../runtime/operation.ts";
import type {
  BroadcastReply,
  StreamBroadcastOptions,
  StreamInput,
  StreamOptions,
} from "../api/messages.ts";
import { broadcastStream } from "./broadcast-stream.ts";
import { type MessagingOptions, targetsOf } from "./messaging.ts";
import { handlerFailedError, StreamHandlerRunner } from "./handler-runner.ts";

type Opening = MessageInitShape<typeof StreamOpeningSchema>;
type Kind = StreamKind<typeof StreamOpeningSchema>;

/** A stream to the leader's handler. */
const LEADER_STREAM: Kind = { name: "leader", opening: StreamOpeningSchema };
/** A stream to the handlers of all members. */
const BROADCAST_STREAM: Kind = { name: "broadcast", opening: StreamOpeningSchema };

/** Maximum bytes of all names and values in a stream's metadata. */
const MAX_METADATA_BYTES = 16 * 1024;

/** Throws `too_large`. */
export function checkMetadata(metadata: Readonly<Record<string, string>>): void {
  if (Buffer.byteLength(Object.entries(metadata).flat().join("")) <= MAX_METADATA_BYTES) return;
  throw new HedgerowError("too_large", `metadata: over ${MAX_METADATA_BYTES} bytes, shorten it`);
}

/** Each has its client's time limit for finding the leader's handler, in milliseconds. */
const inputsOfClients = new WeakMap<StreamInput, number | undefined>();

/** Marks the input of a client's stream, which counts in the clients' memory. */
export function asInputOfClient<Input extends StreamInput>(
  input: Input,
  acceptTimeoutMs?: number,
): Input {
  inputsOfClients.set(input, acceptTimeoutMs);
  return input;
}

export interface StreamsOptions extends MessagingOptions {
  /** Default: only the limits of links apply. */
  readonly memory?: ClientMemory | undefined;
  /**
   * Resolves when `onStream` can take a stream. Its error refuses the stream, which the sender may then retry. The sender
   * waits for `timeoutMs`.
   */
  readonly beforeStream?:
    ((signal: AbortSignal, timeoutMs?: number) => Promise<unknown> | undefined) | undefined;
}

/** Called once, when a stream is over: with the reason if it failed, else null. */
export type OnStreamEnd = (error: HedgerowError | null) => void;

/** A stream to the leader, from its call to its end. */
interface LeaderStream {
  readonly lifetime: Operation;
  readonly opening: Opening;
  readonly input: StreamInput;
  readonly onEnd: OnStreamEnd;
}

/**
 * Streams to the leader and to all members.
 *
 * On the calling side a `CallLimiter` limits the streams that are being opened, and `DeferredReplies` stands for the
 * replies until then. On the serving side each kind of stream has a `StreamHandlerRunner`, which runs the user's handler.
 */
export class Streams {
  /** Handlers for streams from all nodes, including this one. */
  readonly streamRoutes: readonly StreamRoute[];
  /** Limits this node's streams that are still being opened. */
  readonly #openings: CallLimiter;
  /** Streams from other nodes to this one as the leader. */
  readonly #leaderStreams = new Set<ServedStream>();
  readonly #loopbacks = new Set<Link>();
  readonly #warner: RateLimitedWarner;

  constructor(private readonly options: StreamsOptions) {
    const { onStream, onStreamBroadcast, runtime, logger, shutdown } = options;
    this.#openings = new CallLimiter(runtime.clock, shutdown);
    this.#warner = new RateLimitedWarner(runtime.clock, logger);
    const { maxStreams: maxAbandoned } = options.limits ?? DEFAULT_STREAM_LIMITS;
    const shared = { runtime, logger, shutdown, maxAbandoned };
    const leader = new StreamHandlerRunner({
      ...shared,
      what: "streamToLeader",
      handler: onStream,
    });
    const member = new StreamHandlerRunner({
      ...shared,
      what: "streamBroadcast",
      handler: onStreamBroadcast,
    });
    const pools = options.memory?.handlers;
    const onLateMessage = () => warnOfLateMessage(this.#warner, "the handler's stream");
    this.streamRoutes = [
      serveStream(
        LEADER_STREAM,
        (opening, messages, stream) => {
          this.#leaderStreams.add(stream);
          stream.signal.addEventListener("abort", () => this.#leaderStreams.delete(stream), {
            once: true,
          });
          const run = () => leader.run(opening, messages, stream);
          return options.beforeStream?.(stream.signal, opening.acceptWithinMs)?.then(run) ?? run();
        },
        { check: () => this.#checkLeads(), failure: handlerFailedError, pools, onLateMessage },
      ),
      serveStream(BROADCAST_STREAM, (...stream) => member.run(...stream), {
        failure: handlerFailedError,
        pools,
        onLateMessage,
      }),
    ];
  }

  /** Called when this node gains or loses the lease. A loss fails the streams to the leader. */
  onLeaderChange(leads: boolean): void {
    if (leads || this.#leaderStreams.size === 0) return;
    const error = this.#notLeaderError();
    for (const stream of [...this.#leaderStreams]) stream.fail(error);
  }

  toLeader(
    input: StreamInput,
    options: StreamOptions = {},
    onEnd: OnStreamEnd = () => {},
  ): Replies {
    const { runtime, shutdown } = this.options;
    const opening = this.#openingOf(options);
    const lifetime = new Operation(runtime.clock, "streamToLeader", options, Infinity, shutdown);
    const releaseInput = holdInput(input);
    const end: OnStreamEnd = (error) => {
      releaseInput();
      onEnd(error);
    };
    const opened = this.#openAtLeader({ lifetime, opening, input, onEnd: end });
    return new DeferredReplies(opened, () => lifetime.abandon());
  }

  toAll(
    input: StreamInput,
    options: StreamBroadcastOptions = {},
    onEnd?: OnStreamEnd,
  ): AsyncIterableIterator<BroadcastReply> {
    const { runtime, shutdown } = this.options;
    const { clock } = runtime;
    const opening = this.#openingOf(options);
    const lifetime = new Operation(clock, "streamBroadcast", options, Infinity, shutdown);
    const releaseInput = holdInput(input);
    const pools = this.#poolsOf(input);
    return broadcastStream({
      pools,
      onLateMessage: () => this.#onLateMessage(lifetime.what, input),
      lifetime,
      clock,
      input,
      targets: targetsOf(this.options, options),
      open: async (to, branch, call) => {
        using operation = new Operation(clock, "streamBroadcast", call, Infinity);
        return await this.#openings.run(operation, 0, () => {
          const rest = { ...call, pools, timeoutMs: operation.remainingMs() };
          return this.#open(to, BROADCAST_STREAM, opening, branch, rest);
        });
      },
      onEnd: () => {
        releaseInput();
        onEnd?.(null);
      },
    });
  }

  /** The opening message of a stream. Throws `too_large`. */
  #openingOf({ metadata }: StreamOptions): Opening {
    const { runtime, self: from } = this.options;
    const given = { ...metadata };
    given.id ||= runtime.random.id();
    checkMetadata(given);
    return { metadata: given, from };
  }

  /** Opens a stream to the leader. The stream stays with this leader, and ends when there is a newer one. */
  async #openAtLeader(stream: LeaderStream): Promise<Replies> {
    const { runtime, leaderTimeoutMs } = this.options;
    const { lifetime, onEnd } = stream;
    const { signal } = lifetime;
    const acceptTimeoutMs = inputsOfClients.get(stream.input) ?? leaderTimeoutMs;
    const limits = { signal, timeoutMs: Math.min(acceptTimeoutMs, lifetime.remainingMs()) };
    using opening = new Operation(runtime.clock, lifetime.what, limits, leaderTimeoutMs);
    try {
      return await this.#openings.run(opening, 0, () =>
        // Retries only if the attempt certainly did nothing: there is no leader, or the node does not lead or is
        // unreachable.
        callLeader(opening, this.options, { repeats: 0 }, (leader, { timeoutMs }) =>
          this.#openAt(leader, timeoutMs, stream),
        ),
      );
    } catch (error) {
      lifetime[Symbol.dispose]();
      onEnd(HedgerowError.from(error));
      throw error;
    }
  }

  async #openAt(
    leader: LeaderHint,
    timeoutMs: number,
    { lifetime, opening, input, onEnd }: LeaderStream,
  ): Promise<Replies> {
    const { directory } = this.options;
    const end = new AbortController();
    const unfollow = onAbort(lifetime.signal, () =>
      end.abort(interruptedError(lifetime.what, lifetime.signal.reason)),
    );
    const unlisten = directory.onChange(() => {
      if ((directory.newest?.token ?? 0) > leader.token) end.abort(this.#notLeaderError());
    });
    const detach = () => {
      unlisten();
      unfollow();
    };
    if (lifetime.signal.aborted) end.abort(lifetime.signal.reason);
    const timed = { ...opening, acceptWithinMs: Math.max(0, Math.floor(timeoutMs)) };
    try {
      return await this.#open(leader.address, LEADER_STREAM, timed, input, {
        timeoutMs,
        signal: end.signal,
        pools: this.#poolsOf(input),
        onLateMessage: () => this.#onLateMessage(lifetime.what, input),
        onEnd: (error) => {
          detach();
          lifetime[Symbol.dispose]();
          onEnd(error);
        },
      });
    } catch (error) {
      detach();
      throw error;
    }
  }

  #open(
    to: Address,
    kind: Kind,
    opening: Opening,
    input: StreamInput,
    call: StreamCallOptions,
  ): Promise<Replies> {
    const { peers, self, limits, logger, runtime } = this.options;
    const here = { self, limits, logger, clock: runtime.clock, routes: this.streamRoutes };
    const open = () =>
      to === self
        ? openLoopback({ ...here, loopbacks: this.#loopbacks }, kind, opening, input, call)
        : peers.stream(to, kind, opening, input, call);
    // The stream outlives its opening, so the stream belongs to the surrounding span.
    return traceWithin(`open ${kind.name} stream`, inCurrentTrace(open));
  }

  /** A client learns of its stream's end by itself. */
  #onLateMessage(what: string, input: StreamInput): void {
    if (!inputsOfClients.has(input)) warnOfLateMessage(this.#warner, what);
  }

  #poolsOf(input: StreamInput): StreamPools | undefined {
    return inputsOfClients.has(input) ? this.options.memory?.senders : undefined;
  }

  #checkLeads(): void {
    if (this.options.leadership.heldLease() === null) throw this.#notLeaderError();
  }

  #notLeaderError(): HedgerowError {
    const message =
      "streamToLeader: the node that had the stream does not lead: check which messages took effect";
    return notLeaderError(message, this.options);
  }
}

type Result = IteratorResult<Uint8Array, undefined>;

/** Replies of a stream that is still being opened. Leaving the loop early ends the stream. */
class DeferredReplies implements Replies {
  #opened: Replies | null = null;
  #over = false;

  constructor(
    private readonly opening: Promise<Replies>,
    private readonly leave: () => void,
  ) {
    opening.then(
      (replies) => {
        this.#opened = replies;
      },
      () => {}, // readers get the error
    );
  }

  next(): Promise<Result> {
    if (this.#over) return Promise.resolve({ done: true, value: undefined });
    if (this.#opened !== null) return this.#opened.next();
    return this.opening.then(
      (replies) => replies.next(),
      (error) => {
        const thrown = this.#over;
        this.#over = true;
        if (thrown) return { done: true, value: undefined };
        throw error;
      },
    );
  }

  async return(): Promise<Result> {
    this.#over = true;
    this.leave();
    await this.#opened?.return?.();
    return { done: true, value: undefined };
  }

  [Symbol.asyncIterator](): this {
    return this;
  }
}
