import { durationFromMs } from "@bufbuild/protobuf/wkt";
import type { LogEntry } from "../../api/keys.ts";
import type { HedgerowNode } from "../../api/node.ts";
import type { WatchBatch } from "../../api/watches.ts";
import { HedgerowError } from "../../errors.ts";
import type { WatchLogRequest, WatchPrefixRequest } from "../../gen/hedgerow/v1/hedgerow_pb.ts";
import { IS_MOVABLE } from "../../keys/watch/lasting-outage.ts";
import type { Clock, Timer } from "../../runtime/runtime.ts";
import { NO_APPEND_ID } from "../../store/ports.ts";
import { hasSameEntries, watchedToWire } from "../api/watched-entries.ts";
import { HEARTBEAT_MS, PrefixResponses, TIMED_HEARTBEAT_MS } from "../api/watches.ts";
import { hasSameFields } from "../connect/last-encoded.ts";
import type { ItemGroup } from "./item-group.ts";
import type { FeedResponse, ResponseQueue } from "./response-queue.ts";
import { BudgetShare, type WatchBudget } from "./watch-budget.ts";

/** Versions that a key's watch reads at once. The feed sees only the first, and assumes its size for all. */
export const VERSIONS_PER_PAGE = 32;

const NO_POSITION = new HedgerowError(
  "overloaded",
  "the feed is full, and a watch without from_id cannot wait: read the feed faster, or give from_id",
);
const POSITION_DELETED = new HedgerowError(
  "unavailable",
  "the watch's last version was deleted while the feed was full: start the watch again",
);

type PausableGroup = ItemGroup & Pick<WatchGroup<unknown>, "share" | "resume">;

/** The feed of a group of watches. */
export interface WatchHost {
  readonly node: Pick<HedgerowNode, "watch">;
  readonly clock: Clock;
  readonly queue: ResponseQueue;
  readonly budget: WatchBudget<PausableGroup>;
  /** Start of the feed, from which `elapsed` counts. */
  readonly beganAt: number;
  /** Called when the items of `from` have reached the position of `into`. */
  onSamePosition(from: ItemGroup, into: ItemGroup): void;
  onFailure(group: ItemGroup, error: unknown): void;
}

/**
 * Items at the same position, which share one watch of the node. The group asks for the watch's next element when the feed
 * has taken the last, so a client that does not read stops its watches. If the `WatchBudget` refuses an element, the group
 * drops it and ends its watch. `resume` opens a new watch after the last element that was sent.
 *
 * Watchers that share a read get their elements one after another. A group whose element equals that of the group before it
 * in the queue is at that group's position, and gets the same elements from then on. So it joins that group for good.
 */
export abstract class WatchGroup<Element> implements ItemGroup {
  readonly ids = new Set<number>();
  readonly share = new BudgetShare();
  /** The element that is queued, until the feed takes its first response. */
  protected element: Element | null = null;
  #watch: AsyncIterator<Element> | null = null;
  /** "paused" lasts until the first element of the new watch. */
  #state: "running" | "paused" | "closed" = "running";

  constructor(protected readonly host: WatchHost) {}

  /** Items that have no watch of their own. */
  get sharingItems(): number {
    return this.#watch === null ? 0 : this.ids.size - 1;
  }

  start(): void {
    this.resume();
  }

  /** Opens the watch at the group's position. Throws the error with which the items end. */
  resume(): void {
    this.#watch = this.openWatch();
    this.#readNext();
  }

  close(): void {
    this.#state = "closed";
    this.host.budget.remove(this);
    this.element = null;
    this.host.queue.delete(this);
  }

  release(): void {
    this.#watch?.return?.().catch(() => {}); // no item reads the outcome
    this.#watch = null;
  }

  abstract takeResponse(): FeedResponse;

  protected abstract openWatch(): AsyncIterator<Element>;

  /** Whether a new watch would continue exactly after the last element that was sent. */
  protected abstract get hasPosition(): boolean;

  /** The memory that the watch holds while this element waits. */
  protected abstract bytesOf(element: Element): number;

  protected get isPaused(): boolean {
    return this.#state === "paused";
  }

  /** Whether the queued element of `other` leads to the same response and position as this element of this group. */
  protected abstract isQueuedBy(other: unknown, element: Element): other is ItemGroup;

  protected enqueue(element: Element): void {
    this.element = element;
    this.host.queue.add(this);
  }

  /** Called when the feed has taken the element's last response. */
  protected finishElement(): void {
    this.host.budget.markSent(this);
    this.#readNext();
  }

  #readNext(): void {
    this.#watch?.next().then(this.#onElement, this.#onError);
  }

  readonly #onElement = (next: IteratorResult<Element>): void => {
    if (this.#state === "closed") return;
    this.#state = "running";
    const { queue, budget } = this.host;
    const { last } = queue;
    if (next.done === true)
      this.#onError(new HedgerowError("unavailable", "the watch has ended: start a new watch"));
    else if (this.isQueuedBy(last, next.value)) this.host.onSamePosition(this, last);
    else if (budget.admit(this, this.bytesOf(next.value))) this.enqueue(next.value);
    else if (this.hasPosition) this.#pause();
    else this.#onError(NO_POSITION);
  };

  #pause(): void {
    this.#state = "paused";
    this.release();
  }

  readonly #onError = (error: unknown): void => {
    if (this.#state === "closed") return;
    // The request was valid. A client finds out what has happened to the key when it resumes.
    const isDeleted = this.isPaused && HedgerowError.is(error, "invalid_argument");
    this.host.onFailure(this, isDeleted ? POSITION_DELETED : error);
  };
}

/** Items that watch a key. */
export class KeyGroup extends WatchGroup<LogEntry> {
  /** The last version that was sent; at first that of the request. */
  #fromId: string | undefined;

  constructor(
    host: WatchHost,
    private readonly request: WatchLogRequest,
  ) {
    super(host);
    this.#fromId = request.fromId;
  }

  takeResponse(): FeedResponse {
    const sent = this.element as LogEntry;
    const [entry] = watchedToWire([sent]);
    this.#fromId = sent.version;
    this.element = null;
    this.finishElement();
    return { ids: [...this.ids], event: { case: "log", value: { entry } } };
  }

  protected openWatch(): AsyncIterator<LogEntry> {
    const options = { fromId: this.#fromId, [IS_MOVABLE]: this.hasPosition };
    return this.host.node.watch(this.request.key, options);
  }

  /** The id `-` stands for whichever version the key has without appending. */
  protected get hasPosition(): boolean {
    return this.#fromId !== undefined && this.#fromId !== NO_APPEND_ID;
  }

  protected bytesOf(entry: LogEntry): number {
    return VERSIONS_PER_PAGE * lengthOf(entry);
  }

  protected isQueuedBy(other: unknown, entry: LogEntry): other is KeyGroup {
    return (
      other instanceof KeyGroup && other.element !== null && hasSameFields(other.element, entry)
    );
  }
}

/** Items that watch a prefix, and are all `timed` or all not. */
export class PrefixGroup extends WatchGroup<WatchBatch> {
  readonly #responses: PrefixResponses;
  /** When the queued response was ready. Its wait for a slow client is lag, which the client must see. */
  #queuedAt = 0;
  /** A response only moves this time. The timer finds that out when it fires. */
  #heartbeatAt = 0;
  #timer: Timer | null = null;

  constructor(
    host: WatchHost,
    private readonly request: WatchPrefixRequest,
  ) {
    super(host);
    this.#responses = new PrefixResponses(request.cursor);
  }

  override start(): void {
    super.start();
    this.#scheduleHeartbeat();
  }

  override close(): void {
    super.close();
    this.#timer?.cancel();
  }

  takeResponse(): FeedResponse {
    const { queue, beganAt } = this.host;
    const responses = this.#responses;
    if (this.element !== null) responses.begin(this.element);
    this.element = null;
    const isHeartbeat = !responses.hasNext;
    let value = isHeartbeat ? responses.heartbeat : responses.takeNext();
    if (responses.hasNext) queue.add(this);
    else if (!isHeartbeat) this.finishElement();
    if (this.#isTimed)
      value = { ...value, elapsed: durationFromMs(Math.floor(this.#queuedAt - beganAt)) };
    this.#scheduleHeartbeat();
    return { ids: [...this.ids], event: { case: "prefix", value } };
  }

  protected openWatch(): AsyncIterator<WatchBatch> {
    const { prefix } = this.request;
    const { cursor } = this.#responses.heartbeat;
    return this.host.node.watch({ prefix, cursor: cursor === "" ? undefined : cursor });
  }

  protected get hasPosition(): boolean {
    return true;
  }

  protected bytesOf({ entries }: WatchBatch): number {
    let bytes = 0;
    for (const entry of entries) bytes += lengthOf(entry);
    return bytes;
  }

  protected isQueuedBy(other: unknown, batch: WatchBatch): other is PrefixGroup {
    if (!(other instanceof PrefixGroup) || other.element === null) return false;
    const { cursor, synced, error, entries } = other.element;
    return (
      other.request.prefix === this.request.prefix &&
      other.#isTimed === this.#isTimed &&
      cursor === batch.cursor &&
      synced === batch.synced &&
      error === batch.error &&
      hasSameEntries(entries, batch.entries)
    );
  }

  /** The batch replaces a heartbeat that is still queued. */
  protected override enqueue(batch: WatchBatch): void {
    if (this.#isTimed) this.#queuedAt = this.host.clock.now();
    super.enqueue(batch);
  }

  get #isTimed(): boolean {
    return this.request.timed === true;
  }

  /** Other items need only the feed's heartbeat. That of an outage lets a client leave a node whose outage lasts. */
  #scheduleHeartbeat(): void {
    if (!this.#isTimed && this.#responses.heartbeat.outage === undefined) {
      this.#timer?.cancel();
      this.#timer = null;
      return;
    }
    const { clock } = this.host;
    const intervalMs = this.#isTimed ? TIMED_HEARTBEAT_MS : HEARTBEAT_MS;
    this.#heartbeatAt = clock.now() + intervalMs;
    this.#timer ??= clock.schedule(intervalMs, () => this.#queueHeartbeatIfDue());
  }

  #queueHeartbeatIfDue(): void {
    const { clock, queue } = this.host;
    const now = clock.now();
    const leftMs = this.#heartbeatAt - now;
    this.#timer = leftMs >= 1 ? clock.schedule(leftMs, () => this.#queueHeartbeatIfDue()) : null;
    if (this.#timer !== null || this.element !== null || this.#responses.hasNext) return;
    if (this.isPaused) return; // a heartbeat would hide the lag of a mirror
    this.#queuedAt = now;
    queue.add(this);
  }
}

/** An estimate of an entry's memory that does not scan its value. */
function lengthOf({ key, id, value }: LogEntry): number {
  return key.length + id.length + value.length;
}
