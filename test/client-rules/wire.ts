// Decodes a client's requests, and encodes the table's responses as a node or a proxy does.
import {
  create,
  type DescMessage,
  type DescMethod,
  fromBinary,
  fromJson,
  type JsonObject,
  type Message,
  toBinary,
  toJson,
} from "@bufbuild/protobuf";
import { type ErrorReason, HedgerowError } from "../../src/errors.ts";
import {
  BatchReadsRequestSchema,
  BatchReadsResponseSchema,
} from "../../src/gen/hedgerow/v1/hedgerow_pb.ts";
import { CLIENT_METHODS, RENEW_CLAIMS } from "../../src/rpc/client-services.ts";
import { refuse } from "../../src/http/error-responses.ts";
import { END_OF_STREAM_FLAG, envelope, HEADER_BYTES } from "../../src/rpc/envelopes.ts";
import { errorDetailOf } from "../../src/rpc/errors.ts";
import { withBatches, withWords } from "./batches.ts";
import type { BatchResult, Ending, NodeError, Response, Success } from "./case.ts";
import type { ResponsePart } from "./runner-process.ts";
import { Variables } from "./variables.ts";

export interface DecodedRequest {
  readonly address: string;
  readonly method: DescMethod;
  readonly fields: JsonObject;
  /** The methods of a batch's calls. */
  readonly batched: readonly DescMethod[];
  /** The timeouts of a batch's calls, in milliseconds. */
  readonly timeoutsMs?: readonly number[];
  /** Size of the encoded request. */
  readonly bytes: number;
}

const STREAM_TYPE = "application/connect+proto";

/** These addresses never reach a socket. */
export const urlOf = (address: string) => `http://${address}.invalid`;

export function decodeRequest(url: string, body: string): DecodedRequest {
  const { hostname, pathname } = new URL(url);
  const address = hostname.replace(".invalid", "");
  const method = methodNamed(pathname.slice(pathname.lastIndexOf("/") + 1));
  if (pathname !== `/${method.parent.typeName}/${method.name}`)
    throw new Error(`nothing is served at ${pathname}`);
  const bytes = Buffer.from(body, "base64").subarray(isStream(method) ? HEADER_BYTES : 0);
  const sent = { address, method, bytes: bytes.length };
  if (!method.name.startsWith("Batch"))
    return { ...sent, fields: jsonOf(method.input, bytes), batched: [] };
  // The three batch methods have the same messages.
  const { calls } = fromBinary(BatchReadsRequestSchema, bytes);
  const decoded = calls.map(({ method, request, waitId }) => ({
    method,
    ...(waitId !== undefined && { waitId }),
    ...jsonOf(methodNamed(method).input, request),
  }));
  const batched = calls.map((call) => methodNamed(call.method));
  const timeoutsMs = calls.map((call) => call.timeoutMs);
  return { ...sent, fields: { calls: decoded }, batched, timeoutsMs };
}

export async function encodeResponse(
  request: DecodedRequest,
  response: Exclude<Response, "nothing" | "served" | "heartbeat">,
): Promise<ResponsePart> {
  const { method, fields, batched } = request;
  if (response === "opened") return streamOf([], "nothing");
  if (response === "connection refused") return { next: "refuse" };
  if (response === "connection breaks") return { next: "break" };
  if ("closing" in response) {
    const part = await encodeResponse(request, response.closing);
    return { ...part, headers: { ...part.headers, connection: "close" } };
  }
  if ("proxyStatus" in response) {
    const { proxyStatus, page = "<html>a proxy's page</html>", retryAfter, server } = response;
    const { headers, ...part } = partOf(proxyStatus, "text/html", [Buffer.from(page)]);
    const more = {
      ...(retryAfter && { "retry-after": retryAfter }),
      ...(server && { server }),
      ...(response.attempts && { "x-envoy-attempt-count": response.attempts }),
    };
    return { ...part, headers: { ...headers, ...more } };
  }
  if ("gatewayError" in response)
    return partOf(200, STREAM_TYPE, [endOfStream({ error: { code: response.gatewayError } })]);
  if ("eachResult" in response) {
    const { eachResult, except } = response;
    const results = (fields.calls as JsonObject[]).map((call) =>
      except && new Variables().match(except.with, call) ? except.result : eachResult,
    );
    return streamOf([resultsOf(batched, results)], "end");
  }
  if ("error" in response) return refusalOf(response, isStream(method));
  const message =
    "results" in response ? resultsOf(batched, response.results) : bytesOf(method, response);
  const { next = "end" } = response;
  const hasNoResult = "results" in response && message.length === 0;
  if (isStream(method)) return streamOf(hasNoResult ? [] : [message], next);
  if (next === "end") return partOf(200, "application/proto", [message]);
  if (next !== "connection breaks") throw new Error(`a response to ${method.name} has no stream`);
  return partOf(200, "application/proto", [message.subarray(0, 1)], "break");
}

export async function streamOf(
  messages: readonly Uint8Array[],
  next: Ending,
): Promise<ResponsePart> {
  const chunks = messages.map((message) => envelope(message));
  if (next === "nothing") return partOf(200, STREAM_TYPE, chunks, "more");
  if (next === "connection breaks") return partOf(200, STREAM_TYPE, chunks, "break");
  const end =
    next === "end"
      ? endOfStream({})
      : Buffer.from((await refusalOf(next, true)).body ?? "", "base64");
  return partOf(200, STREAM_TYPE, [...chunks, end]);
}

function resultsOf(methods: readonly DescMethod[], given: readonly BatchResult[]): Uint8Array {
  if (given.length !== methods.length)
    throw new Error(`the case has ${given.length} results for ${methods.length} calls`);
  const results = given.flatMap((result, index) =>
    result === "nothing"
      ? []
      : [{ index, outcome: outcomeOf(methods[index] as DescMethod, result) }],
  );
  return toBinary(BatchReadsResponseSchema, create(BatchReadsResponseSchema, { results }));
}

function outcomeOf(method: DescMethod, result: Exclude<BatchResult, "nothing">) {
  if (result === "send alone") return { case: "sendAlone", value: true } as const;
  if ("message" in result) return { case: "response", value: bytesOf(method, result) } as const;
  return { case: "error", value: failureOf(result) } as const;
}

/** The error of a batch's call, or of a feed's item. */
export function failureOf(given: NodeError) {
  const error = errorOf(given);
  return { message: error.message, detail: errorDetailOf(error) };
}

async function refusalOf(error: NodeError, ofStream: boolean): Promise<ResponsePart> {
  const headers = { "content-type": ofStream ? STREAM_TYPE : "application/proto" };
  const refusal = refuse(new Request(urlOf("a"), { headers }), errorOf(error));
  return partOf(refusal.status, refusal.headers.get("content-type") ?? "", [await refusal.bytes()]);
}

function errorOf({ error, saying, reason, ...detail }: NodeError): HedgerowError {
  const extras = { ...detail, reason: reason as ErrorReason | undefined };
  return new HedgerowError(error, saying ?? `the node says ${error}`, extras);
}

function partOf(
  status: number,
  type: string,
  chunks: readonly Uint8Array[],
  next: ResponsePart["next"] = "end",
): ResponsePart {
  const body = Buffer.concat(chunks).toString("base64");
  return { status, headers: { "content-type": type }, body, next };
}

function endOfStream(json: JsonObject): Uint8Array {
  return envelope(Buffer.from(JSON.stringify(json)), END_OF_STREAM_FLAG);
}

function bytesOf(method: DescMethod, response: Success): Uint8Array {
  return toBinary(method.output, messageOf(method, response));
}

export function messageOf({ output }: DescMethod, { message }: Success): Message {
  return fromJson(output, withBatches(output, message as JsonObject));
}

function jsonOf(schema: DescMessage, bytes: Uint8Array): JsonObject {
  return withWords(schema, toJson(schema, fromBinary(schema, bytes)) as JsonObject);
}

export function methodNamed(name: string): DescMethod {
  if (name === RENEW_CLAIMS.name) return { ...CLIENT_METHODS.acquireLock, ...RENEW_CLAIMS };
  const method = Object.values(CLIENT_METHODS).find((each) => each.name === name);
  if (method === undefined) throw new Error(`there is no method ${name}`);
  return method;
}

function isStream(method: DescMethod): boolean {
  return method.methodKind !== "unary";
}
