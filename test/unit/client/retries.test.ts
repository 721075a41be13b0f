import { describe, expect, test } from "bun:test";
import { durationFromMs } from "@bufbuild/protobuf/wkt";
import type { PutOptions } from "../../../src/api/keys.ts";
import { createClient, type ErrorCode, HedgerowError } from "../../../src/client/index.ts";
import type { HedgerowNode } from "../../../src/api/node.ts";
import { fakeNode } from "../../kit/http/fake-node.ts";
import { failing, failureOf, httpServer, NOBODY, serving } from "./client-kit.ts";

const error = (code: ErrorCode, retryDelayMs?: number) =>
  new HedgerowError(code, "not now", { retryDelayMs });

describe("retries", () => {
  test.each(["no_leader", "not_leader", "unavailable", "overloaded"] as const)(
    "%s: nothing was done, and any call is retried",
    async (code) => {
      const { seen, send } = failing(error(code), error(code));
      await createClient({ addresses: serving({ send }) }).send({});
      expect(seen.calls).toBe(3);
    },
  );

  test.each(["outcome_unknown", "timeout", "stopped", "handler_failed", "internal"] as const)(
    "%s: a send is not retried",
    async (code) => {
      const { seen, send } = failing(error(code));
      const client = createClient({ addresses: serving({ send }) });
      expect((await failureOf(client.send({}))).code).toBe(code);
      expect(seen.calls).toBe(1);
    },
  );

  test("interceptors see each attempt, `onRetry` each failure, and the node gets no grace", async () => {
    const seen: string[] = [];
    const { send } = failing(error("unavailable"));
    const client = createClient({
      addresses: serving({ send }),
      graceMs: 60_000,
      onRetry: ({ code }) => seen.push(code),
      interceptors: [
        (next) => (request) => {
          seen.push(request.method.name);
          return next(request);
        },
      ],
      fetch: (url, init) => {
        const timeoutMs = Number(new Headers(init.headers).get("connect-timeout-ms"));
        expect(timeoutMs).toBeWithin(1, 1_001);
        return fetch(url, init);
      },
    });
    await client.send({}, { timeoutMs: 1_000 });
    expect(seen).toEqual(["Send", "unavailable", "Send"]);
  });

  test("after the maximum number of retries the last error is thrown", async () => {
    const { seen, send } = failing(...Array(9).fill(error("no_leader")));
    const client = createClient({ addresses: serving({ send }), retries: 2 });
    expect((await failureOf(client.send({}))).code).toBe("no_leader");
    expect(seen.calls).toBe(3);
  });

  test("a retry waits as long as the node says, unless the call ends before", async () => {
    const { seen, send } = failing(error("overloaded", 200), error("overloaded", 60_000));
    const started = performance.now();
    const client = createClient({ addresses: serving({ send }), timeoutMs: 30_000 });
    expect((await failureOf(client.send({}))).code).toBe("overloaded");
    expect(performance.now() - started).toBeWithin(195, 10_000);
    expect(seen.calls).toBe(2);
  });

  test("a put with a lost reply is repeated with the same id; a replacing put is not", async () => {
    const ids: (string | undefined)[] = [];
    const put = async (_key: string, _value: string, { id }: PutOptions = {}) => {
      ids.push(id);
      if (ids.length === 1) throw error("outcome_unknown");
      return { id: id ?? "", version: "1", timestamp: 1 };
    };
    const client = createClient({ addresses: serving({ put }) });
    const { id } = await client.put({ key: "k", value: "v" });
    expect(id).toMatch(/^[0-9A-Z]{26}$/);
    expect(ids).toEqual([id, id]);
    ids.length = 0;
    const replaced = await failureOf(client.put({ key: "k", value: "v", noAppend: true }));
    expect([replaced.code, ids.length]).toEqual(["outcome_unknown", 1]);
  });

  test("after a lost reply, a later error that did nothing leaves the outcome unknown", async () => {
    const errors = [error("outcome_unknown"), new HedgerowError("no_leader", "no node leads")];
    const put = () => Promise.reject(errors.shift());
    const client = createClient({ addresses: serving({ put }), retries: 1 });
    const { code, message } = await failureOf(client.put({ key: "k", value: "v" }));
    expect(code).toBe("outcome_unknown");
    expect(message).toContain("no node leads");
  });

  test("a stream is opened again only if no message has arrived", async () => {
    let opened = 0;
    const broadcastStream = async function* () {
      if (opened++ === 0) throw error("unavailable");
      yield { node: "10.0.0.1:8080", data: Buffer.from("one") };
      throw new HedgerowError("unavailable", "not any more");
    };
    const client = createClient({ addresses: serving({ broadcastStream }) });
    const seen: string[] = [];
    const all = async () => {
      for await (const { node } of client.broadcast({})) seen.push(node);
    };
    expect((await failureOf(all())).message).toBe("not any more");
    expect([opened, seen.length]).toEqual([2, 1]);
  });
});

describe("several addresses", () => {
  test("the next address is used if one fails, and stays in use", async () => {
    const asked: string[] = [];
    const there = serving();
    const client = createClient({
      addresses: [NOBODY, there],
      fetch: (url, init) => {
        asked.push(new URL(url).origin);
        return fetch(url, init);
      },
    });
    await client.status({});
    await client.send({});
    expect(asked).toEqual([NOBODY, there, there]);
  });

  test("a node without a response costs only half of a read's time", async () => {
    using silent = Bun.listen({ hostname: "127.0.0.1", port: 0, socket: { data() {} } });
    const addresses = [`http://127.0.0.1:${silent.port}`, serving()];
    await createClient({ addresses, timeoutMs: 3_000 }).status({});
  });

  test("after a timeout just before the deadline, the next call goes to the next node", async () => {
    using silent = Bun.listen({ hostname: "127.0.0.1", port: 0, socket: { data() {} } });
    const slow = httpServer(async () => {
      await Bun.sleep(100);
      return new Response("", { headers: { "content-type": "application/proto" } });
    });
    const client = createClient({ addresses: [`http://127.0.0.1:${silent.port}`, slow.url] });
    expect((await failureOf(client.status({}, { timeoutMs: 1_040 }))).code).toBe("timeout");
    await client.stepDown({}); // has one attempt
  });

  test("a node gets the whole wait of a request for a lock", async () => {
    const given: number[] = [];
    const client = createClient({
      addresses: [NOBODY, serving()],
      fetch: async (_, { headers }) => {
        given.push(Number(new Headers(headers).get("connect-timeout-ms")));
        throw new HedgerowError("invalid_argument", "enough");
      },
    });
    const wait = durationFromMs(8_000);
    await failureOf(client.acquireLock({ name: "l", wait }, { timeoutMs: 13_000 }));
    expect(given[0]).toBeGreaterThan(8_000);
  });

  test("the leader named by an error is called next", async () => {
    const asked: string[] = [];
    const leader = { address: "10.0.0.3:8080", token: 17, released: false };
    const node = (address: string): Partial<HedgerowNode> => ({
      status: () => ({ ...fakeNode().status(), node: address }),
      send: async () => {
        asked.push(address);
        if (address === leader.address) return Buffer.from("done");
        throw new HedgerowError("unavailable", "the leader is away", { leader });
      },
    });
    const nodes = ["10.0.0.1:8080", "10.0.0.2:8080", "10.0.0.3:8080"];
    const client = createClient({ addresses: nodes.map((address) => serving(node(address))) });
    await client.send({});
    await client.send({});
    expect(asked).toEqual(["10.0.0.1:8080", "10.0.0.3:8080", "10.0.0.3:8080"]);
  });
});
