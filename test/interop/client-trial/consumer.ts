import { until } from "../../kit/wait.ts";
import type { Answer } from "../../process/processes.ts";
import { eventsOf } from "./checks.ts";
import type { DriverProcess } from "./driver-process.ts";

export type ConsumerMethod = "WatchKey" | "WatchPrefix" | "Mirror" | "Subscribe";

/** A loop's call ends with its timeout, so that outlasts any test. */
const LOOP_MS = 3_600_000;
/** Maximum milliseconds until an element. A watch needs 12 s to notice a silent connection. */
const WAIT_MS = 120_000;

/** A watch, mirror or subscription in a driver. */
export class Consumer {
  static #count = 0;
  readonly #label = `consumer-${++Consumer.#count}`;
  /** The result of the driver's call, once that has ended. */
  #end: Answer<unknown> | null = null;
  readonly #values: string[] = [];
  #eventsRead = 0;

  private constructor(
    private readonly driver: DriverProcess,
    private readonly method: ConsumerMethod,
    key: string,
    sleeps: boolean,
  ) {
    const request = { key, label: this.#label, sleeps };
    void driver.call(method, request, LOOP_MS).then((end) => (this.#end = end));
  }

  /**
   * Returns when the consumer has its first element, so a watched key must exist. With `sleeps` it then takes no other
   * until `wake`.
   */
  static async start(
    driver: DriverProcess,
    method: ConsumerMethod,
    key: string,
    { sleeps = false } = {},
  ): Promise<Consumer> {
    const attempt = async (): Promise<Consumer | null> => {
      const consumer = new Consumer(driver, method, key, sleeps);
      // On a loaded machine the start may time out.
      const hasTimedOut = () => consumer.#end?.ok === false && consumer.#end.code === "timeout";
      await until(`${consumer.name} starts`, () => hasTimedOut() || consumer.#has(), WAIT_MS);
      return hasTimedOut() ? null : consumer;
    };
    return until(`${method} of ${key} starts in time`, attempt, WAIT_MS);
  }

  get name(): string {
    return `${this.method} in ${this.driver.name}`;
  }

  /** The elements so far. */
  get values(): readonly string[] {
    const { events } = this.driver;
    for (const { label, value } of eventsOf(events.slice(this.#eventsRead), "element"))
      if (label === this.#label) this.#values.push(value);
    this.#eventsRead = events.length;
    return this.#values;
  }

  /** A mirror's call ends at once, and any other call with its loop. */
  requireRunning(): void {
    if (this.#end === null || (this.#end.ok && this.method === "Mirror")) return;
    throw new Error(`${this.name} has ended: ${JSON.stringify(this.#end)}`);
  }

  async received(value: string): Promise<void> {
    await until(`${this.name} gets ${value}`, () => this.#has(value), WAIT_MS);
  }

  async wake(): Promise<void> {
    await this.driver.call("Wake", { label: this.#label });
  }

  /** Default: any element. */
  #has(wanted?: string): boolean {
    this.requireRunning();
    return this.values.some((value) => value === (wanted ?? value));
  }
}
