import { expect, test } from "bun:test";
import { createContextValues, createMethodImplSpec } from "@connectrpc/connect";
import { silentLogger } from "../../../../src/observe/logger.ts";
import { chunksOf } from "../../../../src/http/connect/chunks.ts";
import { mediaTypeOf, openCall } from "../../../../src/http/connect/open-call.ts";
import { envelope } from "../../../../src/rpc/envelopes.ts";
import { ManualClock } from "../../../kit/manual-clock.ts";
import { Echo } from "../../../kit/rpc/echo.ts";

/** A call of Echo's unary method with these headers. */
function call(
  contentType: string,
  headers: Record<string, string>,
  requests = envelope(new Uint8Array()),
) {
  const type = mediaTypeOf(contentType);
  if (type === null) throw new Error(`${contentType} is not known`);
  const body = new Response(requests).body as ReadableStream<Uint8Array>;
  const never = new AbortController().signal;
  const request = {
    ...type,
    spec: createMethodImplSpec(Echo.method.unary, async ({ data }) => ({ data })),
    url: "http://127.0.0.1/",
    headers: new Headers(headers),
    chunks: chunksOf(body, "small"),
    caller: never,
    shutdown: never,
    values: createContextValues(),
    cut: () => {},
  };
  return openCall(request, { clock: new ManualClock(), logger: silentLogger, maxBytes: 1_000 });
}

const CONNECT = "application/connect+proto";
const GRPC = "application/grpc";
const LONGEST = 2 ** 31 - 1;

test.each([
  [CONNECT, { "connect-timeout-ms": "9999999999" }, LONGEST],
  [CONNECT, { "connect-timeout-ms": "99999999999" }, LONGEST],
  [CONNECT, { "connect-timeout-ms": "2147483648" }, LONGEST],
  [CONNECT, { "connect-timeout-ms": "70" }, 70],
  [GRPC, { "grpc-timeout": "99999999H" }, LONGEST],
  [GRPC, { "grpc-timeout": "99999999m" }, 99_999_999],
  [GRPC, { "grpc-timeout": "2S" }, 2_000],
  [GRPC, { "connect-timeout-ms": "70" }, undefined],
])("%s: the timeout %o is %p ms, at most a timer's longest time", (type, headers, expected) => {
  expect(call(type, headers).context.timeoutMs()).toBe(expected);
});

test.each([
  [CONNECT, { "connect-timeout-ms": "soon" }, "invalid_argument"],
  [GRPC, { "grpc-timeout": "-1H" }, "invalid_argument"],
  [CONNECT, { "connect-content-encoding": "gzip" }, "not_supported"],
  [GRPC, { "grpc-encoding": "gzip" }, "not_supported"],
])("%s: a call with %o fails with %s", async (type, headers, code) => {
  const { reply } = call(type, headers);
  expect(await reply(Promise.resolve(), () => undefined)).toMatchObject({ code });
});

test("the trailers of a gRPC-Web request are ignored", async () => {
  const trailers = envelope(Buffer.from("a: b\r\n"), 0x80);
  const requests = Buffer.concat([envelope(new Uint8Array()), trailers]);
  const { reply } = call("application/grpc-web", {}, requests);
  expect(await reply(Promise.resolve(), () => undefined)).toBeUndefined();
});

test.each(["application/grpc+", "application/grpc-web+", "application/connect+", "text/plain"])(
  "the content type %s is not known",
  (type) => {
    expect(mediaTypeOf(type)).toBeNull();
  },
);
