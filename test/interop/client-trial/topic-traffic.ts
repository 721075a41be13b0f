import { type PublishedMessage, topicErrors } from "./checks.ts";
import { Consumer } from "./consumer.ts";
import type { DriverProcess } from "./driver-process.ts";

const TOPIC = "news";
const POLL_MS = 100;

interface SentMessage extends Pick<PublishedMessage, "publisher" | "value"> {
  outcome: string;
  durationMs: number;
  /** `earlierElements` of each subscriber. */
  readonly elementCounts: readonly number[];
}

/** Each driver subscribes to one topic, and then publishes one message after another on it. */
export class TopicTraffic {
  /** In the order in which their calls began. */
  readonly #messages: SentMessage[] = [];
  readonly #loops: readonly Promise<void>[];
  #state: "publishing" | "stopped" = "publishing";

  private constructor(
    private readonly drivers: readonly DriverProcess[],
    readonly subscribers: readonly Consumer[],
    pauseMs: number,
  ) {
    this.#loops = drivers.map((driver) => this.#publish(driver, pauseMs));
  }

  /** The first message follows all confirmations, so each subscriber must get every message. */
  static async start(drivers: readonly DriverProcess[], pauseMs: number): Promise<TopicTraffic> {
    const subscribers = drivers.map((driver) => Consumer.start(driver, "Subscribe", TOPIC));
    return new TopicTraffic(drivers, await Promise.all(subscribers), pauseMs);
  }

  /** Returns a condition: each subscriber has a message of each publisher whose call began after this call. */
  flowsAgain(): () => boolean {
    const from = this.#messages.length;
    return () =>
      this.subscribers.every((subscriber) => {
        subscriber.requireRunning();
        const values = new Set(subscriber.values);
        const received = this.#messages.slice(from).filter(({ value }) => values.has(value));
        return new Set(received.map(({ publisher }) => publisher)).size === this.drivers.length;
      });
  }

  /**
   * Returns the violations that last for `patienceMs`, since a message or its gap may still be on the way. Only calls
   * that have ended by now oblige the subscribers.
   */
  async violations(patienceMs: number): Promise<string[]> {
    const outcomes = this.#messages.map(({ outcome }) => outcome);
    const errorsOf = ({ name, values }: Consumer, subscriber: number): string[] => {
      const messages = this.#messages.map(({ publisher, value, elementCounts }, i) => ({
        publisher,
        value,
        outcome: outcomes[i] ?? "pending",
        earlierElements: elementCounts[subscriber] ?? 0,
      }));
      return topicErrors(values.slice(1), messages).map((error) => `${name}: ${error}`);
    };
    for (const deadline = performance.now() + patienceMs; ; await Bun.sleep(POLL_MS)) {
      const errors = this.subscribers.flatMap(errorsOf);
      if (errors.length === 0 || performance.now() > deadline) return errors;
    }
  }

  /** A missed message was acknowledged, and counts for each subscriber that lacks it. */
  counts(): Record<"messages" | "failed messages" | "missed messages" | "gaps", number> {
    const acknowledged = this.#messages.filter(({ outcome }) => outcome === "ok");
    const missed = this.subscribers.flatMap(({ values }) => {
      const received = new Set(values);
      return acknowledged.filter(({ value }) => !received.has(value));
    });
    const failed = this.#messages.filter(
      ({ outcome }) => outcome !== "ok" && outcome !== "pending",
    );
    return {
      messages: acknowledged.length,
      "failed messages": failed.length,
      "missed messages": missed.length,
      gaps: this.subscribers.flatMap(({ values }) => values).filter((each) => each === "gap")
        .length,
    };
  }

  /** The longest duration of a call after the first `skipped`. */
  slowestCallMs(skipped: number): number {
    return Math.max(...this.#messages.slice(skipped).map(({ durationMs }) => durationMs));
  }

  /** Returns when the last calls have ended. */
  async stop(): Promise<void> {
    this.#state = "stopped";
    await Promise.all(this.#loops);
  }

  async #publish(driver: DriverProcess, pauseMs: number): Promise<void> {
    const publisher = driver.name;
    for (let n = 1; this.#state === "publishing" && driver.running; n++) {
      const value = `${publisher} ${n}`;
      const elementCounts = this.subscribers.map(({ values }) => values.length - 1);
      const message: SentMessage = {
        publisher,
        value,
        outcome: "pending",
        durationMs: 0,
        elementCounts,
      };
      this.#messages.push(message);
      const began = performance.now();
      const answer = await driver.call("Publish", { key: TOPIC, value });
      message.outcome = answer.ok ? "ok" : answer.code;
      message.durationMs = performance.now() - began;
      await Bun.sleep(pauseMs);
    }
  }
}
