import { describe, expect, test } from "bun:test";
import { durationFromMs } from "@bufbuild/protobuf/wkt";
import type { PutOptions } from "../../../src/api/keys.ts";
import { createClient, type ErrorCode, HedgerowError } from "../../../src/client/index.ts";
import type { HedgerowNode } from "../../../src/api/node.ts";
import { fakeNode } from "../../kit/http/fake-node.ts";
import { failing, failureOf, NOBODY, serving } from "./client-kit.ts";

const error = (code: ErrorCode, retryDelayMs?: number) =>
  new HedgerowError(code, "not now", { retryDelayMs });

describe("retries", () => {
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
        expect(timeoutMs).toBeWithin(1, 60_001);
        return fetch(url, init);
      },
    });
    await client.send({}, { timeoutMs: 60_000 });
    expect(seen).toEqual(["Send", "unavailable", "Send"]);
  });

  test("after the maximum number of retries the last error is thrown", async () => {
    const { seen, send } = failing(...Array(9).fill(error("no_leader")));
    const client = createClient({ addresses: serving({ send }), retries: 2 });
    expect((await failureOf(client.send({}))).code).toBe("no_leader");
    expect(seen.calls).toBe(3);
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

  test("a node gets the whole wait of a request for a lock", async () => {
    const given: number[] = [];
    const client = createClient({
      addresses: [NOBODY, serving()],
      fetch: async (_, { headers }) => {
        given.push(Number(new Headers(headers).get("connect-timeout-ms")));
        throw new HedgerowError("invalid_argument", "enough");
      },
    });
    const wait = durationFromMs(80_000);
    await failureOf(client.acquireLock({ name: "l", wait }, { timeoutMs: 130_000 }));
    expect(given[0]).toBeGreaterThan(80_000);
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
