import { ConditionVariable } from "../concurrency/condition-variable.ts";
import { errorFields, HedgerowError } from "../errors.ts";
import { backoffMs, type Timer } from "../runtime/runtime.ts";
import type { AdapterLog } from "./adapter-log.ts";
import type { AdapterSettings } from "./adapter-options.ts";
import { BatchAssembler, readPart } from "./batch-parts.ts";
import { BatchSender, type LineKind } from "./batch-sender.ts";
import { decodeLine, encodeLine } from "./message-lines.ts";
import type { ServerMessage } from "./server-messages.ts";

/** The line by which a server tells the others that it has failed to publish. */
const LOSS_NOTICE = "lost";
/** A loss notice that has failed is retried after this time, unless a message takes it along earlier. */
const LOSS_NOTICE_RETRY_MS = 5_000;

/** Gets what arrives on one topic. */
export interface TopicReader {
  onMessage(sender: string, message: ServerMessage): void;
  onGap(cause: string): void;
  /** Called when a node has confirmed the first attempt to subscribe. A later attempt is a gap. */
  onSubscribed?(): void;
  /** Called when a message of this server has returned. */
  onEcho?(): void;
}

/** Carries the messages of one Socket.IO server: by a topic for all servers, and one for each server's responses. */
export class ServerTopics {
  readonly #serverId: string;
  readonly #eventsTopic: string;
  readonly #sender: BatchSender;
  #owesLossNotice = false;
  /** A notice that fails waits for the next message. Otherwise a refused notice would be retried without a pause. */
  #hasSentSinceNotice = false;
  #noticeRetry: Timer | null = null;
  /** The error of the first event that may be lost. */
  #lossCause: HedgerowError | null = null;

  constructor(
    private readonly settings: AdapterSettings,
    private readonly log: AdapterLog,
  ) {
    this.#serverId = settings.random.id();
    this.#eventsTopic = `${settings.prefix}/events`;
    this.#sender = new BatchSender(settings, this.#serverId, (error, events) =>
      this.#onPublishFailed(error, events),
    );
  }

  /** Reads both topics until the returned function is called. */
  listen(events: TopicReader, responses: TopicReader): () => void {
    const stopped = new AbortController();
    const readers = new Map([
      [this.#eventsTopic, events],
      [this.#responsesTopicOf(this.#serverId), responses],
    ]);
    const unconfirmed = new Set(readers.keys());
    // An earlier request could get its responses before this server listens.
    this.#sender.pause();
    for (const [topic, reader] of readers) {
      void this.#follow(topic, reader, stopped.signal, () => {
        if (unconfirmed.delete(topic) && unconfirmed.size === 0) this.#sender.resume();
      });
    }
    return () => {
      stopped.abort();
      this.#sender.resume();
    };
  }

  /** The messages arrive together. Returns their error, which it has logged, or null. Socket.IO would swallow a thrown one. */
  sendToAll(kind: LineKind, ...messages: ServerMessage[]): unknown {
    try {
      this.#send(this.#eventsTopic, kind, messages);
      return null;
    } catch (error) {
      // An event that JSON cannot hold reaches no socket of this server either, so it is no gap.
      this.#onPublishFailed(error, kind === "event" && HedgerowError.is(error) ? 1 : 0);
      return error;
    }
  }

  /** Throws `too_large`, `overloaded`, or the error of JSON. */
  sendTo(serverId: string, response: ServerMessage): void {
    this.#send(this.#responsesTopicOf(serverId), "control", [response]);
  }

  /** Publishes the queued messages for at most this time, and fails the rest. */
  async flush(graceMs: number): Promise<void> {
    if (this.#owesLossNotice) this.#queueLossNotice();
    const error = await this.#sender.flush(graceMs);
    this.#lossCause ??= error;
  }

  /** Returns the error of the events that may have been lost since the last call, or null. */
  takeLossError(): HedgerowError | null {
    const cause = this.#lossCause;
    if (cause === null) return null;
    this.#lossCause = null;
    return new HedgerowError(cause.code, `events may not have been sent: ${cause.message}`, {
      cause,
    });
  }

  #responsesTopicOf(serverId: string): string {
    return `${this.settings.prefix}/responses/${serverId}`;
  }

  #send(topic: string, kind: LineKind, messages: readonly ServerMessage[]): void {
    if (this.#owesLossNotice) this.#queueLossNotice();
    this.#hasSentSinceNotice = true;
    const lines = messages.map((message) => encodeLine(message, this.settings.random));
    this.#sender.add(topic, lines.join("\n"), kind);
  }

  #onPublishFailed(error: unknown, events: number): void {
    this.log.warn("a publish has failed, so other servers may miss events", errorFields(error));
    if (events === 0) return;
    this.#lossCause ??= HedgerowError.from(error);
    this.#owesLossNotice = true;
    if (this.#hasSentSinceNotice) this.#queueLossNotice();
    else if (!HedgerowError.is(error, "stopped")) this.#scheduleNoticeRetry();
  }

  #scheduleNoticeRetry(): void {
    const retry = () => this.#queueLossNotice();
    this.#noticeRetry ??= this.settings.clock.schedule(LOSS_NOTICE_RETRY_MS, retry, "background");
  }

  #queueLossNotice(): void {
    this.#owesLossNotice = false;
    this.#hasSentSinceNotice = false;
    this.#noticeRetry?.cancel();
    this.#noticeRetry = null;
    try {
      this.#sender.add(this.#eventsTopic, LOSS_NOTICE);
    } catch (error) {
      this.#onPublishFailed(error, 1);
    }
  }

  /** Reads a topic until the signal aborts or the client closes. It also retries after a refusal, since a token may get its right later. */
  async #follow(
    topic: string,
    reader: TopicReader,
    signal: AbortSignal,
    onConfirmed: () => void,
  ): Promise<void> {
    const { cluster, clock, random } = this.settings;
    const assembler = new BatchAssembler(clock, () => reader.onGap("a large event is incomplete"));
    for (let failures = 0; !signal.aborted; failures++) {
      try {
        const messages = await cluster.subscribe(topic, { signal });
        if (signal.aborted) return;
        onConfirmed();
        if (failures > 0) reader.onGap("the subscription began late");
        else reader.onSubscribed?.();
        for await (const { gap, data } of messages) {
          if (gap) {
            assembler.clear();
            reader.onGap("the subscription has a gap");
          } else this.#receivePart(reader, data, assembler);
        }
      } catch (error) {
        if (signal.aborted) return;
        if (HedgerowError.is(error, "stopped")) {
          this.log.warn("the client has closed before the server: await io.close() first");
          return;
        }
        this.log.warn("cannot subscribe: trying again", errorFields(error));
      } finally {
        assembler.clear();
      }
      await new ConditionVariable(clock).wait(backoffMs(random, failures, 100, 2_000), signal);
    }
  }

  #receivePart(reader: TopicReader, data: Uint8Array, assembler: BatchAssembler): void {
    const part = readPart(data);
    if (part === null) {
      const fix = "update this client, or give each application its own prefix";
      reader.onGap(`a message has an unknown format: ${fix}`);
    } else if (part.sender === this.#serverId) reader.onEcho?.();
    else {
      for (const line of assembler.add(part)?.toString().split("\n") ?? [])
        this.#receiveLine(reader, part.sender, line);
    }
  }

  #receiveLine(reader: TopicReader, sender: string, line: string): void {
    try {
      if (line === LOSS_NOTICE) reader.onGap("another server has failed to publish");
      else reader.onMessage(sender, decodeLine(line) as ServerMessage);
    } catch (error) {
      this.log.error("the handling of another server's event has failed", error);
    }
  }
}
