import { expect, test } from "bun:test";
import { KeyLimiter, MAX_KEY_CALLS } from "../../../src/concurrency/key-limiter.ts";
import { HedgerowError, Rejected, rejectedError } from "../../../src/errors.ts";
import { Operation } from "../../../src/runtime/operation.ts";
import { ManualClock } from "../../kit/manual-clock.ts";

/** The calls of one key, each with a timeout of 10 s. The test ends them in their order. */
class BusyKey {
  readonly #clock = new ManualClock();
  readonly #limiter = new KeyLimiter(this.#clock);
  readonly #running: PromiseWithResolvers<void>[] = [];
  refused = 0;

  async call(count: number): Promise<void> {
    const work = () => {
      const end = Promise.withResolvers<void>();
      this.#running.push(end);
      return end.promise;
    };
    for (let i = 0; i < count; i++) {
      const operation = new Operation(this.#clock, "sendToOwner", {}, 10_000);
      this.#limiter.run("key", operation, 0, work).catch((error: unknown) => {
        if (HedgerowError.is(error, "overloaded")) this.refused++;
      });
    }
    await this.#settle();
  }

  /** Passes `ms`, and ends this many calls. All but the first get the error, if there is one. */
  async end(count: number, ms: number, error?: HedgerowError): Promise<void> {
    this.#clock.pass(ms);
    for (const [i, { resolve, reject }] of this.#running.splice(0, count).entries()) {
      if (i === 0 || error === undefined) resolve();
      else reject(error);
    }
    await this.#settle();
  }

  async #settle(): Promise<void> {
    await new Promise(setImmediate);
    this.#clock.pass(0);
    await new Promise(setImmediate);
  }
}

test("a key whose calls end too slowly refuses those beyond its limit", async () => {
  const key = new BusyKey();
  await key.call(MAX_KEY_CALLS + 10);
  for (let i = 0; i < 8; i++) await key.end(1, 100);
  await key.call(100);
  expect(key.refused).toBe(100);
});

test.each([
  rejectedError(new Rejected("low", "bid more")),
  new HedgerowError("handler_failed", ""),
])("a fast key refuses no call although most of its calls end with $code", async (error) => {
  const key = new BusyKey();
  await key.call(2 * MAX_KEY_CALLS);
  for (let i = 0; i < 8; i++) {
    await key.end(200, 100, error);
    await key.call(200);
  }
  expect(key.refused).toBe(0);
});

test("a burst is not refused because the key has had few calls since an earlier burst", async () => {
  const key = new BusyKey();
  await key.call(MAX_KEY_CALLS + 1);
  await key.end(MAX_KEY_CALLS - 1, 100);
  for (let i = 0; i < 20; i++) {
    await key.end(1, 100);
    await key.call(1);
  }
  await key.call(2 * MAX_KEY_CALLS);
  expect(key.refused).toBe(0);
});
