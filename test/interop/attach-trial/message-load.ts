import { random } from "../../kit/seeds.ts";
import { KEYS, type SentMessage } from "./checks.ts";
import type { Service } from "./pod.ts";

/** Milliseconds between two pairs of increments. */
const TICK_MS = 200;
/** Maximum calls in progress for each key, to the leader, and for broadcasts. A slow machine then gets less load. */
const MAX_OPEN_CALLS = 4;

/** Makes the serving processes send messages, without waiting for the replies. */
export class MessageLoad implements Disposable {
  /** The messages whose calls have ended. */
  readonly messages: SentMessage[] = [];
  /** Whether the next messages wait for the last ones. The load then never saturates a busy machine. */
  isClosedLoop = false;
  /** The calls in progress, each with its key, or else its method. */
  readonly #calls = new Map<Promise<unknown>, string>();
  readonly #timer = setInterval(() => this.#tick(), TICK_MS);
  #ticks = 0;
  #lastId = 0;

  constructor(private readonly senders: () => readonly Service[]) {}

  /** Sends a message from a random process. Returns null if none is serving. */
  async send(method: SentMessage["method"], key?: string): Promise<SentMessage | null> {
    const senders = this.senders();
    const sender = senders[Math.floor(random() * senders.length)];
    if (sender === undefined) return null;
    const [id, sentAt] = [`m${++this.#lastId}`, Date.now()];
    const call = sender.finishing(sender.call<Partial<SentMessage>>(method, { key, id }));
    this.#calls.set(call, key ?? method);
    const answer = await call;
    this.#calls.delete(call);
    const isKilled = !answer.ok && sender.isEnding && answer.code === "internal";
    const result = answer.ok
      ? { ...answer.value, outcome: "ok" }
      : { outcome: isKilled ? "killed" : answer.code, message: answer.message };
    const message = {
      method,
      id,
      key,
      sender: sender.name,
      sentAt,
      endedAt: Date.now(),
      ...result,
    };
    this.messages.push(message);
    return message;
  }

  /** Waits for the calls in progress. */
  async settled(): Promise<void> {
    await Promise.all(this.#calls.keys());
  }

  [Symbol.dispose](): void {
    clearInterval(this.#timer);
  }

  #tick(): void {
    if (this.isClosedLoop && this.#calls.size > 0) return;
    const key = KEYS[this.#ticks++ % KEYS.length];
    // Two at once, which must take turns.
    this.#sendIfFree("SendToOwner", key);
    this.#sendIfFree("SendToOwner", key);
    this.#sendIfFree(this.#ticks % 2 === 0 ? "Send" : "Broadcast");
  }

  #sendIfFree(method: SentMessage["method"], key?: string): void {
    const open = [...this.#calls.values()].filter((target) => target === (key ?? method));
    if (open.length < MAX_OPEN_CALLS) void this.send(method, key);
  }
}
