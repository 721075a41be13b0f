import type { MessageInitShape } from "@bufbuild/protobuf";
import { HedgerowError, type Rejection } from "../errors.ts";
import type {
  ChainedResult,
  DeliveryKind,
  DeliveryResult,
  DeliverySchema,
  StepChange,
  WatchAttachmentRequest,
  WatchAttachmentResponseSchema,
} from "../gen/hedgerow/v1/hedgerow_pb.ts";
import { onAbort } from "../runtime/abort.ts";
import type { Clock } from "../runtime/runtime.ts";

/** Bytes after which a response takes no further delivery. A process begins no handler before the whole response has come. */
const RESPONSE_BYTES = 256 * 1024;
/** Estimated bytes of a delivery beside its data, for its id, key, sender and token. So empty messages fill a response too. */
const OVERHEAD_BYTES = 256;
/** Maximum timeout of a delivery in milliseconds. JavaScript's timers take no more. */
const MAX_DELIVERY_TIMEOUT_MS = 2 ** 31 - 1;
const EMPTY = new Uint8Array();

type WireDelivery = MessageInitShape<typeof DeliverySchema>;
export type OutboxResponse = MessageInitShape<typeof WatchAttachmentResponseSchema>;

/** A message for a process. */
export interface OutgoingMessage {
  /** The fields of its delivery, except for the number, the token and the timeout. */
  readonly fields: WireDelivery & { readonly kind: DeliveryKind; readonly data: Uint8Array };
  /** When the sender stops waiting. */
  readonly deadline: number;
  /** See `StepRequest.extraMs`. */
  readonly extraMs?: number | undefined;
  /** See `StepRequest.dropFollowers`. */
  readonly dropFollowers?: (() => void) | undefined;
  /** Aborts when the sender has left. */
  readonly signal: AbortSignal;
  /** Whether the process gets the message even after its sender has left. */
  readonly outlivesSender: boolean;
}

/** A process's reply. `change` counts only for a step. */
export interface DeliveryReply {
  readonly case: "reply";
  readonly value: Uint8Array;
  readonly change: StepChange | undefined;
  /** In place of both, if the delivery has followers. */
  readonly chain?: readonly ChainedResult[];
}

/** The process's result, or: the process certainly never got the delivery; the process was lost and may have got it. */
export type DeliveryOutcome =
  | DeliveryReply
  | Extract<DeliveryResult["result"], { case: "refused" }>
  | {
      readonly case: "failure";
      readonly value: string;
      /** The handler has called `sys.exit()`. With asyncio the process then closes, just as in a planned stop. */
      readonly hasExited: boolean;
      /** See `DeliveryResult.was_interrupted`. */
      readonly wasInterrupted?: boolean | undefined;
    }
  | { readonly case: "rejection"; readonly value: Rejection }
  | { readonly case: "undelivered" }
  | { readonly case: "lost" };

interface OpenDelivery {
  readonly number: bigint;
  readonly message: OutgoingMessage;
  readonly since: number;
  /** Token of the grant under which the process gets the message. */
  readonly token: string;
  readonly settle: (outcome: DeliveryOutcome) => void;
  /** Whether the sender has left after a stream had taken the delivery. */
  isAbandoned: boolean;
}

/** The fields of the next response, beside its deliveries. */
interface Notices {
  /** Numbers of the deliveries whose senders have left. */
  canceled: bigint[];
  /** The newest member list; empty if the process has it. */
  members: NonNullable<OutboxResponse["members"]>;
  renewNow: boolean;
  gap: boolean;
}

/** One call of WatchAttachment. */
interface OpenStream {
  /** Continues the stream's loop, if that waits. */
  wake: (() => void) | null;
  /** The error that ends the stream; null while it is the outbox's stream. */
  error: HedgerowError | null;
}

/**
 * Everything that a node has to tell one process, and the deliveries that await a result. It outlasts the process's
 * streams. A stream takes all that has gathered whenever it can send, so a busy process gets batches.
 */
export class Outbox {
  /** Deliveries without a result, in the order of their numbers. */
  readonly #open = new Map<bigint, OpenDelivery>();
  /** The open deliveries that no stream has taken. Empty without a stream. */
  readonly #unsent = new Set<OpenDelivery>();
  readonly #abandonedBytes = new Map<DeliveryKind, number>();
  #lastNumber = 0n;
  #notices = noNotices();
  #stream: OpenStream | null = null;
  #streamSequence = -1n;
  #streamClosedAt: number | null = null;

  constructor(private readonly clock: Clock) {}

  get hasStream(): boolean {
    return this.#stream !== null;
  }

  /** When the process closed its newest stream, as a crash does; null if it has not. */
  get streamClosedAt(): number | null {
    return this.#streamClosedAt;
  }

  /** Bytes of the messages of one kind that the process has not finished, although their senders have left. */
  abandonedBytes(kind: DeliveryKind): number {
    return this.#abandonedBytes.get(kind) ?? 0;
  }

  /** The deliveries without a result, oldest first. */
  openDeliveries(): IteratorObject<Pick<OpenDelivery, "message" | "since">> {
    return this.#open.values();
  }

  /** The numbers of the deliveries without a result whose senders have left. */
  canceledNumbers(): bigint[] {
    const canceled = this.#open.values().filter(({ message }) => message.signal.aborted);
    return canceled.map(({ number }) => number).toArray();
  }

  /** Hands a message to the process. Resolves only at the outcome, even if the sender leaves before. */
  deliver(message: OutgoingMessage, token = ""): Promise<DeliveryOutcome> {
    const isAbandoned = message.signal.aborted && !message.outlivesSender;
    if (this.#stream === null || isAbandoned) return Promise.resolve({ case: "undelivered" });
    return new Promise((resolve) => {
      const number = ++this.#lastNumber;
      const settle = (outcome: DeliveryOutcome) => {
        this.#open.delete(number);
        this.#unsent.delete(delivery);
        if (delivery.isAbandoned) this.#countAbandoned(message, -1);
        unfollow();
        resolve(outcome);
      };
      const since = this.clock.now();
      const delivery: OpenDelivery = { number, message, since, token, settle, isAbandoned: false };
      this.#open.set(number, delivery);
      this.#unsent.add(delivery);
      const unfollow = onAbort(message.signal, () => this.#cancel(delivery));
      this.#wake();
    });
  }

  /** Applies results of the process. Ignores those of unknown deliveries. */
  finish(results: readonly DeliveryResult[]): void {
    for (const result of results) this.#open.get(result.number)?.settle(outcomeOf(result));
  }

  sendMembers(members: Notices["members"]): void {
    this.#notices.members = members;
    this.#wake();
  }

  requestRenewal(): void {
    this.#notices.renewNow = true;
    this.#wake();
  }

  /** Tells the process that it may have missed a broadcast. */
  reportGap(): void {
    this.#notices.gap = true;
    this.#wake();
  }

  /** Replaces the stream. It ends when `signal` aborts. Throws `conflict` if a later stream has been opened. */
  openStream(
    { sequence, received }: WatchAttachmentRequest,
    signal: AbortSignal,
  ): AsyncIterable<OutboxResponse> {
    if (sequence <= this.#streamSequence) {
      const problem = `stream ${sequence} is not after stream ${this.#streamSequence}`;
      throw new HedgerowError("conflict", `${problem}: give each stream a greater sequence`);
    }
    this.#streamSequence = sequence;
    this.#endStream(new HedgerowError("conflict", "the attachment has a later stream: read that"));
    this.#takeBackAfter(received);
    // The previous stream may have lost cancellations.
    this.#notices.canceled = this.canceledNumbers();
    const stream: OpenStream = { wake: null, error: null };
    this.#stream = stream;
    this.#streamClosedAt = null;
    const end = () => {
      if (this.#stream !== stream) return;
      this.#streamClosedAt = this.clock.now();
      this.#endStream(new HedgerowError("canceled", "the caller left"));
    };
    if (signal.aborted) end();
    else signal.addEventListener("abort", end, { once: true });
    return this.#responses(stream, signal);
  }

  /** Ends the stream with `reason`, and all deliveries. The process never got those after `received`. */
  close(reason: HedgerowError, received: bigint = this.#lastNumber): void {
    this.#endStream(reason);
    this.#takeBackAfter(received);
    for (const { settle } of this.#open.values()) settle({ case: "lost" });
  }

  async *#responses(stream: OpenStream, signal: AbortSignal): AsyncGenerator<OutboxResponse> {
    while (stream.error === null) {
      if (this.#hasNews) {
        yield this.#takeResponse();
        continue;
      }
      await new Promise<void>((resolve) => (stream.wake = resolve));
      // The other requests of this tick of the event loop share the response. A lone delivery expects none.
      const isLone = this.#open.size === 1;
      if (!isLone) await new Promise<void>((resolve) => this.clock.schedule(0, resolve));
    }
    if (!signal.aborted) throw stream.error;
  }

  get #hasNews(): boolean {
    const { canceled, members, renewNow, gap } = this.#notices;
    return this.#unsent.size > 0 || canceled.length > 0 || members.length > 0 || renewNow || gap;
  }

  #takeResponse(): OutboxResponse {
    const { canceled, members, renewNow, gap } = this.#notices;
    this.#notices = noNotices();
    return { deliveries: this.#takeDeliveries(), canceled, members, renewNow, gap };
  }

  #takeDeliveries(): WireDelivery[] {
    const now = this.clock.now();
    const taken: WireDelivery[] = [];
    let bytes = 0;
    for (const delivery of this.#unsent) {
      const { fields, deadline, extraMs = 0 } = delivery.message;
      bytes += bytesOf(fields) + OVERHEAD_BYTES;
      if (bytes > RESPONSE_BYTES && taken.length > 0) break;
      this.#unsent.delete(delivery);
      const leftMs = Math.min(
        Math.max(1, Math.floor(deadline + extraMs - now)),
        MAX_DELIVERY_TIMEOUT_MS,
      );
      const timeoutMs = fields.stream === undefined ? leftMs : 0;
      taken.push({ ...fields, number: delivery.number, token: delivery.token, timeoutMs });
    }
    return taken;
  }

  /** Called when the sender has left. Takes back a delivery that no stream has taken, and else notifies the process. */
  #cancel(delivery: OpenDelivery): void {
    if (this.#unsent.has(delivery)) {
      if (!delivery.message.outlivesSender) delivery.settle({ case: "undelivered" });
      return;
    }
    delivery.isAbandoned = true;
    this.#countAbandoned(delivery.message, 1);
    this.#notices.canceled.push(delivery.number);
    this.#wake();
  }

  #countAbandoned({ fields }: OutgoingMessage, sign: 1 | -1): void {
    this.#abandonedBytes.set(
      fields.kind,
      this.abandonedBytes(fields.kind) + sign * bytesOf(fields),
    );
  }

  /** Ends the deliveries that the process has not received. Their messages may then go to another process. */
  #takeBackAfter(received: bigint): void {
    for (const { number, settle } of this.#open.values()) {
      if (number > received) settle({ case: "undelivered" });
    }
  }

  #endStream(error: HedgerowError): void {
    if (this.#stream === null) return;
    this.#stream.error = error;
    this.#wake();
    this.#stream = null;
    for (const { settle } of this.#unsent) settle({ case: "undelivered" });
  }

  #wake(): void {
    this.#stream?.wake?.();
  }
}

/** Counts the characters of a state or of metadata, which is close enough for batches and limits. */
function bytesOf({ data, step, stream, followers }: OutgoingMessage["fields"]): number {
  if (stream !== undefined) return JSON.stringify(stream.metadata).length;
  return data.length + (step === undefined ? 0 : stepLengthOf(step)) + followersBytesOf(followers);
}

export function followersBytesOf(followers: WireDelivery["followers"] = []): number {
  return followers.reduce((sum, { data = EMPTY }) => sum + data.length + OVERHEAD_BYTES, 0);
}

/** The characters of a step's state, and of the input and result of the activity that it ends. */
export function stepLengthOf({
  state = "",
  activityEnd,
}: NonNullable<OutgoingMessage["fields"]["step"]>): number {
  if (activityEnd === undefined) return state.length;
  const { input = "", outcome } = activityEnd;
  const result = outcome?.case === "result" ? outcome.value : "";
  return state.length + input.length + result.length;
}

function outcomeOf(given: DeliveryResult): DeliveryOutcome {
  const { result, rejection, hasExited, wasInterrupted } = given;
  const { chain, changeWithActivities: change = given.change } = given;
  if (chain.length > 0) return { case: "reply", value: EMPTY, change: undefined, chain };
  if (rejection !== undefined) return { case: "rejection", value: rejection };
  if (result.case === "refused") return result;
  if (result.case === "failure")
    return { ...result, hasExited: hasExited ?? false, wasInterrupted };
  return { case: "reply", value: result.value ?? EMPTY, change };
}

function noNotices(): Notices {
  return { canceled: [], members: [], renewNow: false, gap: false };
}
