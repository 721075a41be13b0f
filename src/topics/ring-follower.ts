import { HedgerowError } from "../errors.ts";
import type { MemberRecord } from "../members/member.ts";
import { sleepWithBackoff } from "../runtime/operation.ts";
import type { TopicContext } from "./context.ts";
import { msUntilHeartbeat } from "./staggered-heartbeats.ts";
import {
  decodeRingUpdate,
  type EntryListener,
  RING_STREAM,
  type RingCursor,
  ringName,
} from "./ring-wire.ts";

/** Pauses between openings. The first is well below the hold of a publisher's early request. */
const RETRY_MS = { first: 25, longest: 1_000 } as const;
/** This node's clock may be 5 % slow, and the member's 5 % fast. */
const MIN_CLOCK_RATIO = 0.9;

/** The entry at which a follower starts. "end": only new entries. "start": all entries that the ring ever had. */
export type RingStart = "start" | "end" | RingCursor;

/** "connecting": no stream is open, so entries may be missing. "drained": the follower has all entries of a stopped node. */
type FollowerState = "connecting" | "open" | "drained" | "stopped";

export interface FollowerEvents {
  readonly onEntry: EntryListener;
  /** Called when the ring has dropped entries that the follower needed. */
  onOverrun(): void;
  /** Called when a stream opens. A stream from the ring's end skips entries: `skippedUntil` is the latest time of those. */
  onOpen(skippedUntil: number): void;
  /** Called when an open stream breaks. */
  onBreak(): void;
}

/** Reads the ring of one process, and resumes each broken stream at its position. */
export class RingFollower {
  /** The reason why the last stream broke, or did not open. */
  error: HedgerowError | null = null;
  /** The ring's name. Until a stream says otherwise, the member's incarnation is taken for its first one. */
  ring: string;
  readonly #stop = new AbortController();
  readonly #opened = Promise.withResolvers<void>();
  #state: FollowerState = "connecting";
  #connectingSince: number;
  #next: RingStart;
  #attempts = 0;

  constructor(
    private readonly context: TopicContext,
    readonly member: MemberRecord,
    start: RingStart,
    private readonly events: FollowerEvents,
  ) {
    this.#next = start;
    this.ring = ringName(this.cursor?.ring ?? member.incarnation, member.address);
    this.#connectingSince = context.runtime.clock.now();
    void this.#run();
  }

  /** Resolves when the first stream has opened, or the follower has stopped. */
  get opened(): Promise<void> {
    return this.#opened.promise;
  }

  get isDrained(): boolean {
    return this.#state === "drained";
  }

  /** The time since which no stream is open; null while one is, and after the ring's end. */
  get connectingSince(): number | null {
    return this.#state === "connecting" ? this.#connectingSince : null;
  }

  /** Position of the next entry; null before the first stream. */
  get cursor(): RingCursor | null {
    return typeof this.#next === "string" ? null : this.#next;
  }

  stop(): void {
    this.#end("stopped");
  }

  #end(state: "drained" | "stopped"): void {
    this.#state = state;
    this.#stop.abort();
    this.#opened.resolve();
  }

  async #run(): Promise<void> {
    const { runtime } = this.context;
    const { signal } = this.#stop;
    while (!signal.aborted) {
      const error = await this.#read().catch((thrown: unknown) => HedgerowError.from(thrown));
      if (signal.aborted) return;
      this.error = error;
      if (this.#state === "open") {
        this.#state = "connecting";
        this.#connectingSince = runtime.clock.now();
        this.events.onBreak();
      }
      await sleepWithBackoff(runtime, this.#attempts++, RETRY_MS, signal).catch(() => {}); // a stop ends the loop
    }
  }

  /** Reads one stream. Always throws, since only this side ends a stream regularly. */
  async #read(): Promise<never> {
    const { address, incarnation } = this.member;
    const opening = {
      incarnation: BigInt(incarnation),
      followerAddress: this.context.self,
      followerIncarnation: BigInt(this.context.gossip.incarnation),
      fromEnd: this.#next === "end",
      ...(this.cursor !== null && { position: this.cursor }),
    };
    const options = {
      signal: this.#stop.signal,
      allowedPauseMs: () => msUntilHeartbeat(this.context, address),
    };
    const updates = await this.context.peers.stream(address, RING_STREAM, opening, [], options);
    await updates.each((bytes) => this.#receive(bytes));
    throw new HedgerowError("unavailable", `topics: ${address} ended the stream`);
  }

  #receive(bytes: Uint8Array): void {
    if (this.#stop.signal.aborted) return;
    const { entry, position, drained, idleMs } = decodeRingUpdate(bytes);
    const { cursor } = this;
    if (position !== undefined)
      this.#moveTo({ ring: position.ring, index: position.index }, idleMs);
    else if (drained) this.#end("drained");
    else if (entry !== undefined && cursor !== null) {
      this.#next = { ring: cursor.ring, index: cursor.index + 1 };
      this.events.onEntry(entry, this.ring, cursor.index);
    } else throw new HedgerowError("invalid_argument", "topics: a ring's update is malformed");
  }

  #moveTo(position: RingCursor, idleMs: number): void {
    const isFromEnd = this.#next === "end";
    const expected = this.cursor?.ring === position.ring ? this.cursor.index : 0;
    this.#next = position;
    this.ring = ringName(position.ring, this.member.address);
    if (!isFromEnd && position.index !== expected) this.events.onOverrun();
    if (this.#state === "open") return;
    this.#state = "open";
    this.#attempts = 0;
    const newestAt = this.context.runtime.clock.now() - idleMs * MIN_CLOCK_RATIO;
    this.events.onOpen(isFromEnd ? newestAt : Number.NEGATIVE_INFINITY);
    this.#opened.resolve();
  }
}
