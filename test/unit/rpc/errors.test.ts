import { expect, test } from "bun:test";
import { fromBinary, toBinary } from "@bufbuild/protobuf";
import { Code, ConnectError } from "@connectrpc/connect";
import {
  ERROR_CODES,
  type ErrorCode,
  type ErrorReason,
  HedgerowError,
} from "../../../src/errors.ts";
import { BatchErrorSchema } from "../../../src/gen/hedgerow/v1/peer_pb.ts";
import {
  errorFromFetch,
  errorFromResponse,
  errorResponse,
  fromBatchError,
  fromConnectError,
  publicError,
  toBatchError,
  toConnectError,
} from "../../../src/rpc/errors.ts";
import { freePort } from "../../kit/ports.ts";
import { failureOf } from "../../kit/wait.ts";

const codes = Object.keys(ERROR_CODES) as ErrorCode[];
const leader = { address: "10.0.0.1:8080", token: 1_750_000_000_000_001, released: true };

function facts({ code, message, leader, retryDelayMs }: HedgerowError) {
  return { code, message, leader, retryDelayMs };
}

test.each(codes)("%s arrives over each protocol with its leader and retry delay", async (code) => {
  const error = new HedgerowError(code, "a message", { leader, retryDelayMs: 250 });
  const response = errorResponse(error);
  const body = await response.bytes();
  expect(facts(fromConnectError(toConnectError(error)))).toEqual(facts(error));
  expect(facts(errorFromResponse(response.status, response.headers, body))).toEqual(facts(error));
  const batched = fromBinary(BatchErrorSchema, toBinary(BatchErrorSchema, toBatchError(error)));
  expect(facts(fromBatchError(batched))).toEqual(facts(error));
});

test("data_lost arrives at clients and nodes with the range of lost records", async () => {
  const lost = { from: 7, to: 2 ** 40 };
  const error = new HedgerowError("data_lost", "records 7 to ... are lost", { lost });
  const response = errorResponse(error);
  const body = await response.bytes();
  expect(fromConnectError(toConnectError(error)).lost).toEqual(lost);
  expect(errorFromResponse(response.status, response.headers, body).lost).toEqual(lost);
  expect(fromBatchError(toBatchError(error)).lost).toEqual(lost);
  expect(fromConnectError(toConnectError(new HedgerowError("internal", "x"))).lost).toBeUndefined();
});

test.each(["deadline", "of_a_later_release"])(
  "the reason %s and its facts arrive at clients and nodes, and pass a node that forwards them",
  async (name) => {
    const facts = { method: "M", why: "w", limit: "expiry", value: "1", foreignParts: ["a", "b"] };
    const error = new HedgerowError("timeout", "a message", { reason: name as ErrorReason, facts });
    const sent = toBinary(BatchErrorSchema, toBatchError(error));
    const forwarded = fromBatchError(fromBinary(BatchErrorSchema, sent));
    const response = errorResponse(forwarded);
    const arrived = errorFromResponse(response.status, response.headers, await response.bytes());
    expect<unknown>([arrived.reason, arrived.facts]).toEqual([name, facts]);
    expect(Object.keys(arrived)).toEqual(Object.keys(new HedgerowError("timeout", "")));
  },
);

test("an error without a reason arrives without one, whatever its text", () => {
  const sent = toBatchError(new HedgerowError("not_supported", "nothing is served at /a.B/Ping"));
  expect([sent.reason, fromBatchError(sent).reason]).toEqual(["other", undefined]);
});

test("an error without leader and retry delay arrives without them", () => {
  const error = new HedgerowError("no_leader", "no node leads");
  expect(facts(fromConnectError(toConnectError(error)))).toEqual(facts(error));
  expect(facts(fromBatchError(toBatchError(error)))).toEqual(facts(error));
});

test("a unary error is Connect's JSON, with the status that Connect has for its code", async () => {
  const response = errorResponse(new HedgerowError("conflict", "another value"));
  expect(response.status).toBe(409);
  expect(response.headers.get("content-type")).toBe("application/json");
  expect(await response.json()).toMatchObject({
    code: "already_exists",
    message: "another value",
    details: [{ type: "hedgerow.v1.ErrorDetail", debug: { code: "conflict" } }],
  });
});

test("another server's error is recognized by its Connect code", () => {
  const seen = (code: Code) => fromConnectError(new ConnectError("no", code)).code;
  expect(seen(Code.Unavailable)).toBe("outcome_unknown");
  expect(seen(Code.DeadlineExceeded)).toBe("timeout");
  expect(seen(Code.Unknown)).toBe("outcome_unknown");
  for (const code of Object.values(Code)) {
    if (typeof code === "number") expect(codes).toContain(seen(code));
  }
});

const utf8 = new TextEncoder();

test.each<[status: number, code: ErrorCode]>([
  [400, "invalid_argument"],
  [401, "unauthenticated"],
  [403, "forbidden"],
  [404, "not_found"],
  [413, "too_large"],
  [429, "overloaded"],
  ...[302, 500, 502, 503, 504, 520].map(
    (status) => [status, "outcome_unknown"] as [number, ErrorCode],
  ),
])("a proxy's page with status %i is %s, for any body", (status, code) => {
  const pages = ["<html>", "", `{"code":"already_exists"}`, `{"code":401,"message":"no"}`, "[1]"];
  // These statuses say nothing, so the Connect code decides.
  for (const page of status in { 302: 0, 500: 0, 520: 0 } ? ["<html>", ""] : pages) {
    const headers = new Headers({ server: "nginx/1.22.1" });
    const error = errorFromResponse(status, headers, utf8.encode(page), "http://proxy");
    expect(error.code).toBe(code);
    expect(error.message).toStartWith(
      `HTTP status ${status} from nginx/1.22.1 at http://proxy, not from a node: `,
    );
  }
});

test("the caller gets no details of a defect", () => {
  const seen = publicError(new TypeError("secret is undefined"));
  expect(seen).toMatchObject({ code: "internal", message: "internal error" });
});

async function fetchFailure(url: string): Promise<string> {
  const thrown = await failureOf(fetch(url, { method: "POST", body: "x" }));
  return errorFromFetch(thrown, "the peer").code;
}

test("a refused connection and an unknown name are `unavailable`", async () => {
  expect(await fetchFailure(`http://127.0.0.1:${freePort()}/`)).toBe("unavailable");
  expect(await fetchFailure("http://nobody.invalid:1/")).toBe("unavailable");
  expect(await fetchFailure("http://127.0.0.1:99999/")).toBe("invalid_argument");
});

test("an error that the runtime prints shows only what is set", () => {
  const printed = Bun.inspect(new HedgerowError("conflict", "why", { current: "v1" }));
  expect(printed).toContain('current: "v1"');
  expect(printed).not.toContain("undefined");
});
