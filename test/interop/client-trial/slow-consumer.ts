import { watchErrors } from "./checks.ts";
import { Consumer } from "./consumer.ts";
import type { DriverProcess } from "./driver-process.ts";

/** Three values of this size exceed the 1 MiB that a watch may leave unread. */
const VALUE_BYTES = 400_000;

export interface SlowConsumerResult {
  readonly violations: readonly string[];
  /** Whether the client has asked for the watch again. It has no reason to if its consumer woke too soon. */
  readonly wasAddedAgain: boolean;
}

let lastKey = 0;

/** A consumer sleeps until its client has removed it from the feed, and misses a put meanwhile. `put` must succeed once. */
export async function runSlowConsumer(
  driver: DriverProcess,
  method: "WatchKey" | "WatchPrefix",
  put: (key: string, value: string) => Promise<void>,
): Promise<SlowConsumerResult> {
  const key = `slow-${++lastKey}/`;
  await put(key, "1");
  const [sleeper, awake] = await Promise.all([
    Consumer.start(driver, method, key, { sleeps: true }),
    Consumer.start(driver, method, key),
  ]);
  for (const value of ["2", "3", "4"]) await put(key, value.padEnd(VALUE_BYTES));
  await awake.received("4");
  await put(key, "5");
  await awake.received("5");
  let wasAddedAgain = false;
  for (const proxy of driver.proxies)
    void proxy.nextRequest(key).then(() => (wasAddedAgain = true));
  await sleeper.wake();
  await put(key, "6");
  await sleeper.received("6");
  return { violations: watchErrors(sleeper.name, sleeper.values, [..."123456"]), wasAddedAgain };
}
