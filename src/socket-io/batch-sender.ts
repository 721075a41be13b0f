import { ConditionVariable } from "../concurrency/condition-variable.ts";
import { HedgerowError } from "../errors.ts";
import { afterTick } from "../runtime/web.ts";
import type { AdapterSettings } from "./adapter-options.ts";
import { PART_BODY_BYTES, splitBatch } from "./batch-parts.ts";

const MIB = 1024 * 1024;
export const MAX_LINE_BYTES = 8 * MIB;
const MAX_QUEUED_BYTES = 32 * MIB;
/** An older event is dropped, so a long outage does not end in a flood of stale events. */
const MAX_QUEUED_MS = 30_000;
/** Topics have no back-pressure. At this pace, a receiver that stalls for 250 ms still fits its buffer of 4 MiB. */
const BYTES_PER_MS = (16 * MIB) / 1_000;
/** The sender may be this far ahead of its pace, so small batches never wait for a timer. */
const BURST_MS = 16;

/** The loss of an "event" is a gap. A "control" line, such as a heartbeat or a response, is repeated or has a timeout. */
export type LineKind = "event" | "control";

interface LineBatch {
  readonly topic: string;
  readonly lines: string[];
  readonly queuedAt: number;
  bytes: number;
  events: number;
}

/** Publishes a server's lines in their order. The lines of one tick, or that come during a publish, share a message. */
export class BatchSender {
  readonly #queue: LineBatch[] = [];
  #queuedBytes = 0;
  #isSending = false;
  #isPaused = false;
  /** The time at which the pace would have sent all bytes so far. */
  #pacedUntil = 0;
  readonly #idle: ConditionVariable;
  /** Ends the publishes that a flush has given up. */
  #abandoned = new AbortController();

  /** `onFailed` gets the error of lines that may not have been published, and the number of events among them. */
  constructor(
    private readonly settings: AdapterSettings,
    private readonly serverId: string,
    private readonly onFailed: (error: unknown, events: number) => void,
  ) {
    this.#idle = new ConditionVariable(settings.clock);
  }

  /** Lines stay in the queue until `resume`. */
  pause(): void {
    this.#isPaused = true;
  }

  resume(): void {
    this.#isPaused = false;
    this.#sendSoon();
  }

  /** Queues a line. Throws `too_large` or `overloaded`. */
  add(topic: string, line: string, kind: LineKind = "event"): void {
    const bytes = Buffer.byteLength(line) + 1;
    if (bytes > MAX_LINE_BYTES) throw largeEventError(bytes);
    const now = this.settings.clock.now();
    this.#dropStale(now);
    if (this.#queuedBytes + bytes > MAX_QUEUED_BYTES)
      throw backlogError(`${MAX_QUEUED_BYTES / MIB} MiB of events are waiting`);
    let batch = this.#queue.at(-1);
    if (batch?.topic !== topic || batch.bytes + bytes > PART_BODY_BYTES) {
      batch = { topic, lines: [], queuedAt: now, bytes: 0, events: 0 };
      this.#queue.push(batch);
    }
    batch.lines.push(line);
    batch.bytes += bytes;
    if (kind === "event") batch.events++;
    this.#queuedBytes += bytes;
    this.#sendSoon();
  }

  /** Publishes the queued lines for at most this time, and fails the rest. Returns their error, or null. */
  async flush(graceMs: number): Promise<HedgerowError | null> {
    // A server that has never published needs no farewell.
    if (!this.#isSending && this.#queue.every(({ events }) => events === 0)) {
      while (this.#queue.length > 0) this.#take();
      return null;
    }
    await this.#idle.wait(graceMs);
    if (!this.#isSending && this.#queue.length === 0) return null;
    const error = new HedgerowError(
      "stopped",
      "the server has closed with unsent events: check the nodes and the token",
    );
    this.#abandoned.abort(error);
    this.#abandoned = new AbortController();
    while (this.#queue.length > 0) this.onFailed(error, this.#take().events);
    return error;
  }

  #sendSoon(): void {
    if (this.#isSending || this.#isPaused) return;
    this.#isSending = true;
    afterTick(() => void this.#sendAll());
  }

  async #sendAll(): Promise<void> {
    while (!this.#isPaused) {
      this.#dropStale(this.settings.clock.now());
      if (this.#queue.length === 0) break;
      await Promise.all(this.#takeForRequest().map((batch) => this.#send(batch)));
      await this.#keepPace();
    }
    this.#isSending = false;
    if (this.#queue.length === 0) this.#idle.wakeAll();
  }

  /** Takes one large batch, or several small ones. Otherwise each change of the topic would cost a round trip. */
  #takeForRequest(): LineBatch[] {
    const batches: LineBatch[] = [];
    let bytes = 0;
    do {
      const batch = this.#take();
      batches.push(batch);
      bytes += batch.bytes;
    } while (bytes + (this.#queue[0]?.bytes ?? Infinity) <= PART_BODY_BYTES);
    return batches;
  }

  async #send({ topic, lines, events }: LineBatch): Promise<void> {
    const { cluster, clock } = this.settings;
    const { signal } = this.#abandoned;
    const parts = splitBatch(this.serverId, Buffer.from(lines.join("\n")));
    try {
      for (const [index, part] of parts.entries()) {
        if (index > 0) await this.#keepPace();
        this.#pacedUntil = Math.max(this.#pacedUntil, clock.now()) + part.length / BYTES_PER_MS;
        await cluster.publish(topic, part, { signal });
      }
    } catch (error) {
      this.onFailed(error, events);
    }
  }

  async #keepPace(): Promise<void> {
    const { clock } = this.settings;
    const pauseMs = this.#pacedUntil - clock.now() - BURST_MS;
    if (pauseMs > 0) await new Promise<void>((resolve) => clock.schedule(pauseMs, resolve));
  }

  #dropStale(now: number): void {
    while (now - (this.#queue[0]?.queuedAt ?? now) > MAX_QUEUED_MS) {
      const error = backlogError(`events have waited for ${MAX_QUEUED_MS / 1_000} s`);
      this.onFailed(error, this.#take().events);
    }
  }

  #take(): LineBatch {
    const batch = this.#queue.shift() as LineBatch;
    this.#queuedBytes -= batch.bytes;
    return batch;
  }
}

function largeEventError(bytes: number): HedgerowError {
  const problem = `the encoded event is ${bytes} bytes, the limit is ${MAX_LINE_BYTES}`;
  return new HedgerowError("too_large", `${problem}: store its data, and emit a link`);
}

function backlogError(problem: string): HedgerowError {
  return new HedgerowError("overloaded", `${problem}: see \`hedgerow doctor\`, or emit less`);
}
