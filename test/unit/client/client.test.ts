import { describe, expect, spyOn, test } from "bun:test";
import { createClient, HedgerowError } from "../../../src/client/index.ts";
import type { HedgerowNode } from "../../../src/api/node.ts";
import { realTime } from "../../../src/runtime/real-time.ts";
import { lookedAtLater, until } from "../../kit/wait.ts";
import { failureOf, httpServer, NOBODY, serving } from "./client-kit.ts";

const STREAM = { headers: { "content-type": "application/connect+proto" } };

describe("calls", () => {
  test("unary calls, and streams from the node", async () => {
    const client = createClient({ addresses: serving() });
    const { id } = await client.put({ key: "k", value: "v" });
    const { entries } = await client.get({ key: "k" });
    expect(entries.map((entry) => [entry.id, entry.value])).toEqual([[id, "v"]]);
    const replies = await Array.fromAsync(client.broadcast({ data: Buffer.from("hi") }));
    expect(replies.map(({ node }) => node)).toEqual(["10.0.0.1:8080", "10.0.0.2:8080"]);
  });

  test("each call has the current token", async () => {
    const shown: (string | null)[] = [];
    const tokens = ["first", "second"];
    const client = createClient({
      addresses: serving(),
      token: () => tokens.shift(),
      fetch: (url, init) => {
        shown.push(new Headers(init.headers).get("authorization"));
        return fetch(url, init);
      },
    });
    await client.status({});
    await client.status({});
    expect(shown).toEqual(["Bearer first", "Bearer second"]);
  });

  test.each([
    [() => Promise.reject(new Error("no such secret")), "no such secret"],
    ["two\nlines of it", "the token is invalid"],
  ])("without a valid token calls fail at once, and no node is called", async (token, said) => {
    let calls = 0;
    const fetch = async () => {
      calls++;
      return new Response();
    };
    const client = createClient({ addresses: NOBODY, token, fetch });
    const failed = [client.get({ key: "k" }), Array.fromAsync(client.watchLog({ key: "k" }))];
    for (const call of lookedAtLater(failed)) {
      const { code, message } = await failureOf(call);
      expect([code, message]).toEqual(["unauthenticated", expect.stringContaining(said)]);
      expect(message).not.toContain("lines of it");
    }
    expect(calls).toBe(0);
  });

  test("leaving a stream ends it on the node", async () => {
    const ended = Promise.withResolvers<void>();
    const node = { observe: () => () => ended.resolve() };
    const client = createClient({ addresses: serving(node) });
    for await (const { members } of client.watchMembers({})) {
      expect(members.length).toBe(2);
      break;
    }
    await ended.promise;
  });

  test("a stream that was left keeps no timer, which would keep the program running", async () => {
    const emptyMessage = new Uint8Array(5);
    const body = new ReadableStream({ start: (controller) => controller.enqueue(emptyMessage) });
    const fetch = async () => new Response(body, STREAM);
    const client = createClient({ addresses: NOBODY, fetch });
    const { after } = realTime;
    const running = new Set<object>();
    using started = spyOn(realTime, "after").mockImplementation((ms, run) => {
      const cancel = after(ms, run);
      running.add(cancel);
      return () => {
        running.delete(cancel);
        cancel();
      };
    });
    using startedByConnect = spyOn(globalThis, "setTimeout");
    for await (const _ of client.watchMembers({}, { timeoutMs: 60_000 })) break;
    expect(started).toHaveBeenCalled();
    expect(running).toBeEmpty();
    expect(startedByConnect).not.toHaveBeenCalled();
  });

  test("leaving a bidirectional stream ends its input", async () => {
    const client = createClient({ addresses: serving() });
    const ended = Promise.withResolvers<void>();
    async function* endless() {
      try {
        for (let i = 0; ; i++) {
          yield { part: { case: "data" as const, value: Buffer.from(`${i}`) } };
          await Bun.sleep(1);
        }
      } finally {
        ended.resolve();
      }
    }
    const replies: string[] = [];
    for await (const { data } of client.streamToLeader(endless())) {
      replies.push(Buffer.from(data).toString());
      if (replies.length === 3) break;
    }
    expect(replies).toEqual(["streamed 0", "streamed 1", "streamed 2"]);
    await ended.promise;
  });

  test("a signal ends a waiting call", async () => {
    const aborted = Promise.withResolvers<void>();
    const leaving = new AbortController();
    const send: HedgerowNode["send"] = (_, { signal } = {}) => {
      signal?.addEventListener("abort", () => aborted.resolve());
      leaving.abort();
      return new Promise(() => {});
    };
    const client = createClient({ addresses: serving({ send }) });
    const { code } = await failureOf(client.send({}, { signal: leaving.signal }));
    expect(code).toBe("canceled");
    await aborted.promise;
  });

  test("every unary call has a deadline", async () => {
    const send = () => new Promise<never>(() => {});
    const client = createClient({ addresses: serving({ send }), timeoutMs: 100 });
    expect((await failureOf(client.send({}))).code).toBe("timeout");
    expect((await failureOf(client.send({}, { timeoutMs: 50 }))).message).toContain("50 ms");
  });

  test("puts beyond 1,024 wait before they are sent, renewals do not", async () => {
    const sent = { Put: 0, AcquireSemaphore: 0 };
    const client = createClient({
      addresses: NOBODY,
      timeoutMs: 30_000,
      fetch: async (url, { signal }) => {
        if (url.endsWith("/Status")) return new Response("", { status: 404 });
        sent[url.slice(url.lastIndexOf("/") + 1) as keyof typeof sent]++;
        return new Promise((_, reject) => signal?.addEventListener("abort", reject));
      },
    });
    const caller = new AbortController();
    const { signal } = caller;
    const calls = Array.from({ length: 1_030 }, () =>
      failureOf(client.put({ key: "k" }, { signal })),
    );
    await until("puts are sent", () => sent.Put === 1_024);
    const renewal = { name: "s", limit: 1, owner: "o" };
    calls.push(failureOf(client.acquireSemaphore(renewal, { signal })));
    await until("the renewal is sent", () => sent.AcquireSemaphore === 1);
    caller.abort();
    const codes = (await Promise.all(calls)).map(({ code }) => code);
    expect(new Set(codes)).toEqual(new Set(["canceled"]));
    expect(sent).toEqual({ Put: 1_024, AcquireSemaphore: 1 });
  });

  test.each([
    ["of two services wait apart", (n: number) => (n < 1_030 ? `down/a/${n}` : "well/1"), 1_025],
    ["with ever new beginnings still have a limit", (n: number) => `${n}/a`, 1_040],
  ])("messages to the keys %s", async (_, keyOf, expected) => {
    let sent = 0;
    const client = createClient({
      addresses: NOBODY,
      timeoutMs: 30_000,
      fetch: (_url, { signal }) => {
        sent++;
        return new Promise((_, reject) => signal?.addEventListener("abort", reject));
      },
    });
    const caller = new AbortController();
    const calls = Array.from({ length: expected + 6 }, (_, n) =>
      failureOf(client.sendToOwner({ key: keyOf(n) }, { signal: caller.signal })),
    );
    await until("the messages are sent", () => sent >= expected, 20_000);
    caller.abort();
    await Promise.all(calls);
    expect(sent).toBe(expected);
  });
});

describe("errors", () => {
  test("errors of the node arrive unchanged, in unary calls and streams", async () => {
    const failure = new HedgerowError("handler_failed", "ünits: 100 %", {
      leader: { address: "10.0.0.9:8080", token: 17, released: false },
      retryDelayMs: 250,
    });
    const node: Partial<HedgerowNode> = {
      send: () => Promise.reject(failure),
      async *broadcastStream() {
        yield { node: "10.0.0.1:8080", data: Buffer.from("one") };
        throw failure;
      },
    };
    const client = createClient({ addresses: serving(node) });
    const calls = [client.send({}), Array.fromAsync(client.broadcast({}))];
    for (const call of lookedAtLater(calls)) {
      const { code, message, leader, retryDelayMs } = failure;
      expect(await failureOf(call)).toMatchObject({ code, message, leader, retryDelayMs });
    }
  });

  test("a refused connection is `unavailable`, with the address", async () => {
    const call = createClient({ addresses: NOBODY, retries: 0 }).status({});
    const { code, message } = await failureOf(call);
    expect([code, message]).toEqual(["unavailable", expect.stringContaining(NOBODY)]);
  });

  test("an incomplete or unreadable response is `outcome_unknown`", async () => {
    using broken = Bun.listen({
      hostname: "127.0.0.1",
      port: 0,
      socket: { data: (socket) => void socket.end() },
    });
    const clientOf = (addresses: string) => createClient({ addresses, retries: 0 });
    const page = httpServer(() => new Response("hi"));
    const cut = httpServer(() => new Response(new Uint8Array(), STREAM));
    const calls = [
      clientOf(`http://127.0.0.1:${broken.port}`).send({}),
      clientOf(page.url).send({}),
      Array.fromAsync(clientOf(cut.url).broadcast({})),
    ];
    for (const call of lookedAtLater(calls))
      expect((await failureOf(call)).code).toBe("outcome_unknown");
  });

  test("a read is repeated after a response that breaks off, but not after an unreadable one", async () => {
    async function attempts(respond: () => Response): Promise<number> {
      let count = 0;
      const fetch = async () => {
        count++;
        return respond();
      };
      await failureOf(createClient({ addresses: NOBODY, retries: 1, fetch }).get({ key: "k" }));
      return count;
    }
    const unary = { headers: { "content-type": "application/proto" } };
    const broken = () => new ReadableStream({ pull: (body) => body.error(new Error("reset")) });
    expect(await attempts(() => new Response(broken(), unary))).toBe(2);
    expect(await attempts(() => new Response(new Uint8Array([0xff]), unary))).toBe(1);
  });

  // Connect gives these errors the code of an unreadable message.
  test.each([
    ["between two messages", []],
    ["inside a message", [0, 0, 0, 0, 9]],
  ])("a stream that breaks off %s is opened again", async (_, bytes) => {
    let attempts = 0;
    const fetch = async () => {
      attempts++;
      return new Response(new Uint8Array(bytes), STREAM);
    };
    const client = createClient({ addresses: NOBODY, retries: 1, fetch });
    const { code } = await failureOf(Array.fromAsync(client.watchMembers({})));
    expect([code, attempts]).toEqual(["outcome_unknown", 2]);
  });

  test.each([
    [{ addresses: [] }, "addresses is empty"],
    [{ addresses: "localhost:9090" }, "is not a URL"],
    [{ addresses: NOBODY, timeoutMs: 0 }, "timeoutMs 0"],
    [{ addresses: NOBODY, retries: -1 }, "retries -1"],
  ])("the options %j are refused", (options, said) => {
    expect(() => createClient(options)).toThrow(said);
  });
});
