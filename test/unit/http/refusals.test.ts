import { expect, test } from "bun:test";
import type { ConnectError } from "@connectrpc/connect";
import { endStreamFromJson } from "@connectrpc/connect/protocol-connect";
import { findTrailerError } from "@connectrpc/connect/protocol-grpc";
import { trailerFlag, trailerParse } from "@connectrpc/connect/protocol-grpc-web";
import { HedgerowError } from "../../../src/errors.ts";
import { HttpListener } from "../../../src/http/listener.ts";
import { END_OF_STREAM_FLAG, EnvelopeReader, envelope } from "../../../src/rpc/envelopes.ts";
import { errorFromResponse, fromConnectError } from "../../../src/rpc/errors.ts";
import { systemClock } from "../../../src/runtime/system.ts";
import { ManualClock, withoutLong } from "../../kit/manual-clock.ts";
import { until } from "../../kit/wait.ts";
import type { Clock } from "../../../src/runtime/runtime.ts";
import { type AppKit, appKit } from "./app-kit.ts";

// Errors as curl and programs without a library of Hedgerow read them: docs/reference/protocol.md.

const SERVICE = "/hedgerow.v1.HedgerowService";
const JSON_TYPE = { "content-type": "application/json" };
const POST: RequestInit = { method: "POST", headers: JSON_TYPE, body: '{"key":"k"}' };
const postWith = (headers: object) => ({ ...POST, headers: { ...JSON_TYPE, ...headers } });

async function codeIn(response: Response): Promise<string> {
  expect(response.headers.get("content-type")).toBe("application/json");
  const { code, message, details } = await response.json();
  expect([typeof code, typeof message, details.length]).toEqual(["string", "string", 1]);
  expect(details[0].type).toBe("hedgerow.v1.ErrorDetail");
  return details[0].debug.code;
}

const stopping = appKit({ put: () => Promise.reject(new HedgerowError("stopped", "stopping")) });
const full = appKit({}, { limits: { maxCalls: 0, maxStreams: 1 } });

test.each([
  ["a call at a stopping node", `${SERVICE}/Put`, POST, 503, "stopped", stopping],
  ["a call over the limit", `${SERVICE}/Put`, POST, 429, "overloaded", full],
  ["an unknown method", `${SERVICE}/Nope`, POST, 404, "not_supported"],
  ["an unknown service", "/hedgerow.v2.Other/Put", POST, 404, "not_supported"],
  ["an unknown route", "/nope", POST, 404, "not_found"],
  ["a GET", `${SERVICE}/Put`, { method: "GET" }, 405, "invalid_argument"],
  ["a foreign host", `${SERVICE}/Put`, postWith({ host: "evil.example" }), 421, "forbidden"],
  ["a foreign page", `${SERVICE}/Put`, postWith({ origin: "https://a.example" }), 403, "forbidden"],
] as [string, string, RequestInit, number, string, AppKit?][])(
  "%s gets its error in JSON",
  async (_, path, init, status, code, kit = appKit()) => {
    const response = await kit.ask(path, init);
    expect([response.status, await codeIn(response)]).toEqual([status, code]);
  },
);

test("a GET of a stream is refused for its method, whatever it accepts", async () => {
  const { status } = await appKit().ask(`${SERVICE}/WatchLog`);
  expect(status).toBe(405);
});

/** A listener before its node's start. Calls wait until the test moves the clock. */
function startingListener() {
  const clock = new ManualClock();
  const system = systemClock();
  const schedule: Clock["schedule"] = (ms, run) => (ms < 1_000 ? system : clock).schedule(ms, run);
  const listener = new HttpListener({
    address: "127.0.0.1:0",
    clock: { ...withoutLong(clock), schedule },
  });
  const startPut = async () => {
    const response = fetch(`${listener.url}${SERVICE}/Put`, POST);
    await until("the call waits", () => clock.timers.size > 0);
    return { response };
  };
  return { clock, listener, startPut };
}

test("a starting node responds after its start, or reports it in JSON", async () => {
  const { clock, listener, startPut } = startingListener();
  const first = await startPut();
  clock.pass(1_000);
  const late = await first.response;
  expect([late.status, await codeIn(late)]).toEqual([503, "unavailable"]);
  const { response } = await startPut();
  listener.serve({ fetch: () => new Response("served"), stop() {} });
  expect(await (await response).text()).toBe("served");
  await listener.stop();
});

test("if a node stops during its start, waiting calls end at once", async () => {
  const { listener, startPut } = startingListener();
  const { response } = await startPut();
  await listener.stop();
  expect(await codeIn(await response)).toBe("stopped");
});

/** Sends a request to the app. Returns the error in the response, in the protocol of the content type. */
async function errorOf(
  { ask, logged }: AppKit,
  method: string,
  type: string,
  body: Uint8Array<ArrayBuffer>,
): Promise<HedgerowError | undefined> {
  const init = { method: "POST", headers: { "content-type": type }, body };
  const response = await ask(`${SERVICE}/${method}`, init);
  const bytes = await response.bytes();
  expect(logged.filter((line) => !line.startsWith("http request"))).toEqual([]);
  if (response.status !== 200) return errorFromResponse(response.status, response.headers, bytes);
  const error = lastError(bytes);
  expect(error?.details).toHaveLength(1);
  return error && fromConnectError(error);
}

/** The error in the frame that ends the body. */
function lastError(body: Uint8Array): ConnectError | undefined {
  const reader = new EnvelopeReader(1_000_000);
  reader.push(body);
  for (let frame = reader.next(); frame !== null; frame = reader.next()) {
    if (frame.flags === END_OF_STREAM_FLAG) return endStreamFromJson(frame.data).error;
    if (frame.flags === trailerFlag) return findTrailerError(trailerParse(frame.data));
  }
  return undefined;
}

/** Field 1 announces a text of 200 bytes, but has one. */
const MALFORMED = Uint8Array.of(10, 200, 1, 65);

test.each([
  ["Put", "application/proto"],
  ["Put", "application/grpc-web+proto"],
  ["Broadcast", "application/grpc-web+proto"],
  ["Broadcast", "application/connect+proto"],
])("a malformed or too large %s in %s gets its error", async (method, type) => {
  const framed = (message: Uint8Array<ArrayBuffer>) =>
    type === "application/proto" ? message : envelope(message);
  const malformed = await errorOf(appKit(), method, type, framed(MALFORMED));
  expect(malformed?.code).toBe("invalid_argument");
  const large = await errorOf(appKit(), method, type, framed(new Uint8Array(20_000_000)));
  expect(large?.code).toBe("too_large");
});
