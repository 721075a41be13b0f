import { afterAll, beforeAll, beforeEach, describe, expect, test } from "bun:test";
import { fromConnectError } from "../../../src/rpc/errors.ts";
import { systemClock } from "../../../src/runtime/system.ts";
import { until } from "../../kit/wait.ts";
import { ClientListeners, PROTOCOLS } from "./client-listeners.ts";
import { fakeNode } from "../../kit/http/fake-node.ts";
import { loneApi } from "../../kit/http/lone-api.ts";

const MAX_MESSAGE_BYTES = 16 * 1024 * 1024;
let listeners: ClientListeners;
let release: PromiseWithResolvers<void>;
let entered = 0;

beforeAll(async () => {
  const send = async (data: Uint8Array | string) => {
    if (data.length > 0) return new Uint8Array(data.length);
    entered++;
    await release.promise;
    return new Uint8Array();
  };
  const node = fakeNode({ send, sendToLeader: send });
  const api = loneApi(node, systemClock(), { maxCalls: 2, maxStreams: 2 });
  listeners = await ClientListeners.open(node, { api, maxMessageBytes: MAX_MESSAGE_BYTES });
});
beforeEach(() => {
  release = Promise.withResolvers();
  entered = 0;
});
afterAll(() => listeners[Symbol.asyncDispose]());

/** Sends a POST to a demo endpoint. Returns the status. */
const post = async (path: string, body: BodyInit) =>
  (await fetch(`${listeners.http.url}${path}`, { method: "POST", body })).status;

const codeOf = (work: Promise<unknown>) =>
  work.then(
    () => "done",
    (error) => fromConnectError(error as never).code,
  );

describe.each(PROTOCOLS)("over %s", (protocol) => {
  test("if there are too many concurrent messages, others fail with overloaded, but other kinds of calls work", async () => {
    const api = listeners.client(protocol);
    const busy = [codeOf(api.send({})), codeOf(api.send({}))];
    await until("two calls are in progress", () => entered === 2);
    expect(await codeOf(api.send({}))).toBe("overloaded");
    expect(await codeOf(api.sendToOwner({ key: "k" }))).toBe("overloaded");
    expect(await codeOf(Array.fromAsync(api.broadcast({})))).toBe("overloaded");
    expect(await post("/send", "x")).toBe(503);
    await expect(api.send({})).rejects.toThrow("raise maxCalls (--max-calls)");
    expect(await codeOf(api.get({ key: "k" }))).toBe("done");
    expect(await post("/get", "k")).toBe(200);
    expect(await codeOf(api.sendToOwner({ key: "k", callers: "ID=order" }))).toBe("done");
    expect(await codeOf(api.status({}))).toBe("done");
    release.resolve();
    expect(await Promise.all(busy)).toEqual(["done", "done"]);
    expect(await codeOf(api.sendToOwner({ key: "k" }))).toBe("done");
  });

  test("if a client has too many streams, others fail with overloaded until one ends", async () => {
    const api = listeners.client(protocol);
    const ends = [new AbortController(), new AbortController()];
    const open = async ({ signal }: AbortController) => {
      const stream = api.watchMembers({}, { signal })[Symbol.asyncIterator]();
      await stream.next();
      return stream;
    };
    const streams = await Promise.all(ends.map(open));
    expect(await codeOf(open(new AbortController()))).toBe("overloaded");
    ends[0]?.abort();
    await codeOf(streams[0]?.next() ?? Promise.resolve());
    const late = new AbortController();
    await until("another stream is accepted", async () => (await codeOf(open(late))) === "done");
    for (const end of [...ends, late]) end.abort();
    // The streams of the next test belong to the same client.
    await until("the server has counted the ends", async () => {
      const end = new AbortController();
      const opened = await Promise.all([open(end), open(end)].map(codeOf));
      end.abort();
      return opened.every((code) => code === "done");
    });
  });

  test("a message of the maximum size passes, a larger one is too_large", async () => {
    const api = listeners.client(protocol);
    const { data } = await api.send({ data: new Uint8Array(MAX_MESSAGE_BYTES) });
    expect(data.length).toBe(MAX_MESSAGE_BYTES);
    const larger = new Uint8Array(2 * MAX_MESSAGE_BYTES);
    expect(await codeOf(api.send({ data: larger }))).toBe("too_large");
  });
});

test("the demo endpoints accept a message of the maximum size, and reject a larger one", async () => {
  const message = new Uint8Array(MAX_MESSAGE_BYTES + 1).fill(97);
  expect(await post("/send", message.subarray(1))).toBe(200);
  expect(await post("/send", message)).toBe(413);
});
