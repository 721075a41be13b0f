import { durationFromMs } from "@bufbuild/protobuf/wkt";
import type { LogEntry } from "../../api/keys.ts";
import type { HedgerowNode } from "../../api/node.ts";
import type { WatchBatch } from "../../api/watches.ts";
import type { ClientMemory } from "../../concurrency/client-memory.ts";
import { HedgerowError } from "../../errors.ts";
import type { WatchLogRequest, WatchPrefixRequest } from "../../gen/hedgerow/v1/hedgerow_pb.ts";
import { LAST_VERSION } from "../../keys/watch/key-watch.ts";
import { IS_MOVABLE } from "../../keys/watch/lasting-outage.ts";
import { PAGE_METER } from "../../keys/watch/page-meter.ts";
import type { Clock, Timer } from "../../runtime/runtime.ts";
import { NO_APPEND_ID } from "../../store/ports.ts";
import type { Scope } from "../access/scope.ts";
import { hasSameEntries, watchedToWire } from "../api/watched-entries.ts";
import { PrefixResponses } from "../api/watches.ts";
import { HEARTBEAT_MS, TIMED_HEARTBEAT_MS } from "./heartbeats.ts";
import { hasSameFields } from "../connect/last-encoded.ts";
import { type PageBudget, WatchMeter } from "../memory/page-budget.ts";
import type { ItemGroup } from "./item-group.ts";
import type { FeedResponse, ResponseQueue } from "./response-queue.ts";

/** Memory of an idle watch with a small page, without its key or prefix. */
const KEY_WATCH_BYTES = 4 * 1024;
const PREFIX_WATCH_BYTES = 5 * 1024;

/** The feed of a group of watches. */
export interface WatchHost {
  readonly node: Pick<HedgerowNode, "watch">;
  readonly clock: Clock;
  readonly queue: ResponseQueue;
  readonly memory: ClientMemory;
  readonly pages: PageBudget;
  /** Start of the feed, from which `elapsed` counts. */
  readonly beganAt: number;
  /** Called when the items of `from` have reached the position of `into`. */
  onSamePosition(from: ItemGroup, into: ItemGroup): void;
  onFailure(group: ItemGroup, error: unknown): void;
}

/**
 * Items at the same position, which share one watch of the node. The group asks for the watch's next element when the feed
 * has taken the last, so a client that does not read stops its watches.
 *
 * Watchers that share a read get their elements one after another. A group whose element equals that of the group before it
 * in the queue is at that group's position, and gets the same elements from then on. So it joins that group for good.
 */
export abstract class WatchGroup<Element> implements ItemGroup {
  readonly ids = new Set<number>();
  protected readonly meter: WatchMeter;
  /** The element that is queued, until the feed takes its first response. */
  protected element: Element | null = null;
  #watch: AsyncIterator<Element> | null = null;
  #isClosed = false;

  /** The group counts `bytes` until it is closed. */
  constructor(
    protected readonly host: WatchHost,
    private readonly bytes: number,
  ) {
    this.meter = new WatchMeter(host.pages);
    host.memory.take("watches", bytes);
  }

  /** Items that have no watch of their own. */
  get sharingItems(): number {
    return this.#watch === null ? 0 : this.ids.size - 1;
  }

  start(): void {
    this.#watch = this.openWatch();
    this.readNext();
  }

  close(): void {
    this.#isClosed = true;
    this.host.memory.release("watches", this.bytes);
    this.element = null;
    this.host.queue.delete(this);
  }

  release(): void {
    this.#watch?.return?.().catch(() => {}); // no item reads the outcome
    this.#watch = null;
  }

  abstract refusalBy(scope: Scope): HedgerowError | null;

  abstract takeResponse(): FeedResponse;

  protected abstract openWatch(): AsyncIterator<Element>;

  /** Whether the queued element of `other` leads to the same response and position as this element of this group. */
  protected abstract isQueuedBy(other: unknown, element: Element): other is ItemGroup;

  protected enqueue(element: Element): void {
    this.element = element;
    this.host.queue.add(this);
  }

  /** Called at the start, and when the feed has taken the element's last response. */
  protected readNext(): void {
    this.#watch?.next().then(this.#onElement, this.#onError);
  }

  readonly #onElement = (next: IteratorResult<Element>): void => {
    if (this.#isClosed) return;
    const { last } = this.host.queue;
    if (next.done === true)
      this.#onError(new HedgerowError("unavailable", "the watch has ended: start a new watch"));
    else if (this.isQueuedBy(last, next.value)) this.host.onSamePosition(this, last);
    else this.enqueue(next.value);
  };

  readonly #onError = (error: unknown): void => {
    if (!this.#isClosed) this.host.onFailure(this, error);
  };
}

/** Items that watch a key. */
export class KeyGroup extends WatchGroup<LogEntry> {
  constructor(
    host: WatchHost,
    private readonly request: WatchLogRequest,
  ) {
    super(host, KEY_WATCH_BYTES + request.key.length);
  }

  refusalBy(scope: Scope): HedgerowError | null {
    return scope.nameRefusal("read", this.request.key);
  }

  takeResponse(): FeedResponse {
    const [entry] = watchedToWire([this.element as LogEntry]);
    this.element = null;
    this.readNext();
    return { ids: [...this.ids], event: { case: "log", value: { entry } } };
  }

  protected openWatch(): AsyncIterator<LogEntry> {
    const { key, fromId, lastVersion } = this.request;
    // The id `-` stands for whichever version the key has without appending.
    const hasPosition = fromId !== undefined && fromId !== NO_APPEND_ID;
    const options = {
      fromId,
      [LAST_VERSION]: lastVersion,
      [IS_MOVABLE]: hasPosition,
      [PAGE_METER]: this.meter,
    };
    return this.host.node.watch(key, options);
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
    super(host, PREFIX_WATCH_BYTES + request.prefix.length + request.cursor.length);
    this.#responses = new PrefixResponses(request.cursor);
  }

  refusalBy(scope: Scope): HedgerowError | null {
    return scope.prefixRefusal("read", this.request.prefix);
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
    else if (!isHeartbeat) this.readNext();
    if (this.#isTimed)
      value = { ...value, elapsed: durationFromMs(Math.floor(this.#queuedAt - beganAt)) };
    this.#scheduleHeartbeat();
    return { ids: [...this.ids], event: { case: "prefix", value } };
  }

  protected openWatch(): AsyncIterator<WatchBatch> {
    const { prefix, cursor } = this.request;
    const options = { prefix, cursor: cursor || undefined, [PAGE_METER]: this.meter };
    return this.host.node.watch(options);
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
    if (this.meter.isPaused) return; // a heartbeat would hide the lag of a mirror
    this.#queuedAt = now;
    queue.add(this);
  }
}
