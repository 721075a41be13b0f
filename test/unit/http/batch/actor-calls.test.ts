// The calls of actors in BatchWrites, at listeners whose node is a fake.
import { describe, expect, test } from "bun:test";
import { ClientMemory } from "../../../../src/concurrency/client-memory.ts";
import { HedgerowError } from "../../../../src/errors.ts";
import { parseTokens } from "../../../../src/http/access/tokens.ts";
import { createClientApi } from "../../../../src/http/api/client-api.ts";
import { bytesOfCall } from "../../../../src/http/memory/call-meters.ts";
import { MAX_MESSAGE_BYTES } from "../../../../src/limits.ts";
import { silentLogger } from "../../../../src/observe/logger.ts";
import { CHECK_INTERVAL_MS } from "../../../../src/rpc/unsent-replies.ts";
import type { Clock } from "../../../../src/runtime/runtime.ts";
import { systemClock } from "../../../../src/runtime/system.ts";
import { atEnd } from "../../../kit/at-end.ts";
import { callOf, codeOf, methods, outcomesOf, responseOf } from "../../../kit/http/batches.ts";
import { changingTokens } from "../../../kit/http/changing-tokens.ts";
import { fakeNode } from "../../../kit/http/fake-node.ts";
import { loneParts } from "../../../kit/http/lone-api.ts";
import { until } from "../../../kit/wait.ts";
import { ClientListeners, PROTOCOLS } from "../client-listeners.ts";

const MIB = 2 ** 20;
const TOKEN = "caller-0123456789abcdef";
const BY_CALLER = { headers: { authorization: `Bearer ${TOKEN}` } };
const call = (key: string, fields = {}, data = new Uint8Array()) =>
  callOf(methods.sendToOwner, { key: `shop/${key}`, data }, { timeoutMs: 600_000, ...fields });

/** The key `shop/slow` waits for `finish` or its signal, `shop/foreign` fails, and `shop/N` replies with N bytes. */
async function start(clock: Clock = systemClock()) {
  const finish = Promise.withResolvers<Uint8Array>();
  const signals: AbortSignal[] = [];
  const node = fakeNode({
    async sendToOwner(key, _, options) {
      if (key === "shop/foreign") {
        const facts = { foreignParts: [" of other/"] };
        throw new HedgerowError("no_handler", "no handler of other/", { facts });
      }
      if (key !== "shop/slow") return new Uint8Array(Number(key.slice("shop/".length)));
      const signal = options?.signal as AbortSignal;
      signals.push(signal);
      return await new Promise((resolve, reject) => {
        void finish.promise.then(resolve);
        signal.addEventListener("abort", () => reject(signal.reason));
      });
    },
  });
  const { tokens, list } = changingTokens();
  const allow = (right: string) => list(parseTokens(`scope caller ${TOKEN} ${right}`, "tokens"));
  allow("call:shop/*");
  const memory = new ClientMemory(clock, silentLogger, { containerBytes: 2 ** 31, spillBytes: 0 });
  const parts = { ...loneParts(clock), clientMemory: memory };
  const api = createClientApi(node, clock, undefined, parts, undefined, tokens);
  const listeners = await ClientListeners.open(node, { api, tokens });
  atEnd(() => listeners[Symbol.asyncDispose]());
  return { listeners, signals, memory, allow, finish: () => finish.resolve(new Uint8Array(1)) };
}

describe.each(PROTOCOLS)("in %s", (protocol) => {
  test("a scope that may only call gets replies of any size, and errors without foreign names", async () => {
    const { listeners, memory } = await start();
    const sizes = [1, MIB, MAX_MESSAGE_BYTES, MAX_MESSAGE_BYTES, 2];
    const outcomes = await outcomesOf(
      listeners.client(protocol),
      "batchWrites",
      [
        ...sizes.map((size) => call(`${size}`)),
        call("foreign"),
        callOf(methods.sendToOwnerOnce, { key: "other/1", id: "id" }),
        callOf(methods.put, { key: "shop/1" }),
      ],
      BY_CALLER,
    );
    const replies = outcomes.splice(0, sizes.length);
    expect(replies.map((each) => responseOf(methods.sendToOwner, each).data.length)).toEqual(sizes);
    expect(outcomes.map(codeOf)).toEqual(["no_handler", "forbidden", "forbidden"]);
    expect(Bun.inspect(outcomes[0])).not.toContain("other/");
    await until("all memory is released", () => Object.values(memory.used).every((n) => n === 0));
  });

  test("CancelWait signals one call, and a lost right signals the other", async () => {
    const { listeners, signals, allow } = await start();
    const client = listeners.client(protocol);
    const calls = ["a", "b"].map((waitId) => call("slow", { waitId }));
    const outcomes = outcomesOf(client, "batchWrites", calls, BY_CALLER);
    await until("both calls run", () => signals.length === 2);
    await client.cancelWait({ waitId: "b" }, BY_CALLER);
    expect(signals.map(({ aborted }) => aborted)).toEqual([false, true]);
    allow("call:games/*");
    expect((await outcomes).map(codeOf)).toEqual(["outcome_unknown", "canceled"]);
  });
});

test("a slow call holds only its own memory, and does not make its client seem stalled", async () => {
  const real = systemClock();
  let checks = 0;
  /** The checks of the clients' progress follow each other at once. */
  const clock: Clock = Object.assign(systemClock(), {
    schedule: (ms: number, run: () => void) => {
      if (ms === CHECK_INTERVAL_MS) checks++;
      return real.schedule(ms === CHECK_INTERVAL_MS ? 1 : ms, run);
    },
  });
  const { listeners, memory, finish } = await start(clock);
  const slow = call("slow");
  const calls = [slow, call("100000", {}, new Uint8Array(60_000))];
  const stream = listeners.client("Connect").batchWrites({ calls }, BY_CALLER);
  const responses = stream[Symbol.asyncIterator]();
  expect((await responses.next()).value.results).toMatchObject([{ index: 1 }]);
  await until("the reply counts as read", () => memory.used.responses === 0);
  expect(memory.used.requests).toBe(bytesOfCall(slow.request.length));
  await until("the checks of progress have ended", async () => {
    const before = checks;
    await Bun.sleep(20);
    return checks === before;
  });
  expect(checks).toBeLessThan(30);
  finish();
  expect((await responses.next()).value.results).toMatchObject([{ outcome: { case: "response" } }]);
  await until("all memory is released", () => memory.used.requests === 0);
});

test("replies far beyond the limit of unread bytes are dropped singly, and the slow call of their batch ends well", async () => {
  const { listeners, finish } = await start();
  const calls = [call("slow"), ...Array(20).fill(call(`${MAX_MESSAGE_BYTES}`))];
  const codes: unknown[] = [];
  for await (const { results } of listeners.client("Connect").batchWrites({ calls }, BY_CALLER)) {
    for (const { index, outcome } of results) codes[index] = codeOf(outcome);
    finish();
  }
  expect(codes[0]).toBe("response");
  expect(new Set(codes.slice(1))).toEqual(new Set(["response", "outcome_unknown"]));
});
