// The suite's service. Its requests describe the responses, which must also contain the received requests.
import type { DescMessage, MessageInitShape, MessageShape } from "@bufbuild/protobuf";
import { type Any, anyPack } from "@bufbuild/protobuf/wkt";
import type { HandlerContext } from "@connectrpc/connect";
import {
  type BidiStreamRequest,
  BidiStreamRequestSchema,
  type BidiStreamResponseSchema,
  type ClientStreamRequest,
  ClientStreamRequestSchema,
  type ConformancePayload_RequestInfoSchema,
  ConformancePayload_RequestInfoSchema as RequestInfoSchema,
  type ConformancePayloadSchema,
  type Header,
  type ServerStreamRequest,
  ServerStreamRequestSchema,
  type StreamResponseDefinition,
  type UnaryResponseDefinition,
} from "../gen/connectrpc/conformance/v1/service_pb.ts";
import { create } from "@bufbuild/protobuf";
import { askedError } from "./errors.ts";

/** Metadata of a call and its response. */
export type Metadata = Pick<
  HandlerContext,
  "requestHeader" | "responseHeader" | "responseTrailer" | "timeoutMs"
>;

type Payload = MessageInitShape<typeof ConformancePayloadSchema>;
type RequestInfo = MessageInitShape<typeof ConformancePayload_RequestInfoSchema>;
interface OneAnswer {
  readonly payload: Payload;
}

/** Handles unary calls, and streams with a single response. */
export async function answerOne<I extends DescMessage>(
  schema: I,
  requests: readonly MessageShape<I>[],
  definition: UnaryResponseDefinition | undefined,
  metadata: Metadata,
): Promise<OneAnswer> {
  const requestInfo = infoOf(metadata, packed(schema, requests));
  const { responseDelayMs = 0, response } = definition ?? {};
  addMetadata(metadata, definition);
  await Bun.sleep(responseDelayMs);
  if (response?.case === "error") throw errorWith(response.value, requestInfo);
  return { payload: { ...(response?.case && { data: response.value }), requestInfo } };
}

export async function clientStream(
  requests: AsyncIterable<ClientStreamRequest>,
  metadata: Metadata,
): Promise<OneAnswer> {
  const all = await Array.fromAsync(requests);
  return answerOne(ClientStreamRequestSchema, all, all[0]?.responseDefinition, metadata);
}

export async function* serverStream(
  request: ServerStreamRequest,
  metadata: Metadata,
): AsyncGenerator<OneAnswer, void> {
  const { responseDefinition } = request;
  const seen = packed(ServerStreamRequestSchema, [request]);
  addMetadata(metadata, responseDefinition);
  yield* answers(responseDefinition, infoOf(metadata, seen));
}

export async function* bidiStream(
  requests: AsyncIterable<BidiStreamRequest>,
  metadata: Metadata,
): AsyncGenerator<MessageInitShape<typeof BidiStreamResponseSchema>, void> {
  const all: BidiStreamRequest[] = [];
  let sent = 0;
  for await (const request of requests) {
    all.push(request);
    const [{ fullDuplex, responseDefinition } = request] = all;
    if (all.length === 1) addMetadata(metadata, responseDefinition);
    const data = responseDefinition?.responseData[sent];
    if (!fullDuplex) continue;
    if (data === undefined) break;
    const seen = packed(BidiStreamRequestSchema, [request]);
    await Bun.sleep(responseDefinition?.responseDelayMs ?? 0);
    yield {
      payload: { data, requestInfo: sent === 0 ? infoOf(metadata, seen) : { requests: seen } },
    };
    sent++;
  }
  const info = infoOf(metadata, packed(BidiStreamRequestSchema, all));
  yield* answers(all[0]?.responseDefinition, info, sent);
}

/** Yields the responses from index `from` on, then throws the error. The first response contains the requests. */
async function* answers(
  definition: StreamResponseDefinition | undefined,
  requestInfo: RequestInfo,
  from = 0,
): AsyncGenerator<OneAnswer, void> {
  const { responseData = [], responseDelayMs = 0, error } = definition ?? {};
  for (const [i, data] of responseData.entries()) {
    if (i < from) continue;
    await Bun.sleep(responseDelayMs);
    yield { payload: { data, ...(i === 0 && { requestInfo }) } };
  }
  if (error !== undefined) throw errorWith(error, responseData.length === 0 ? requestInfo : null);
}

function errorWith(error: Parameters<typeof askedError>[0], requestInfo: RequestInfo | null) {
  const told = requestInfo && anyPack(RequestInfoSchema, create(RequestInfoSchema, requestInfo));
  return askedError(error, told === null ? error.details : [...error.details, told]);
}

function packed<I extends DescMessage>(schema: I, requests: readonly MessageShape<I>[]): Any[] {
  return requests.map((request) => anyPack(schema, request));
}

function infoOf(metadata: Metadata, requests: Any[]): RequestInfo {
  const timeout = metadata.timeoutMs();
  return {
    requests,
    requestHeaders: [...metadata.requestHeader].map(([name, value]) => ({ name, value: [value] })),
    ...(timeout !== undefined && { timeoutMs: BigInt(Math.round(timeout)) }),
  };
}

function addMetadata(
  { responseHeader, responseTrailer }: Metadata,
  definition: UnaryResponseDefinition | StreamResponseDefinition | undefined,
): void {
  const add = (to: Headers, given: readonly Header[] = []) => {
    for (const { name, value } of given) for (const one of value) to.append(name, one);
  };
  add(responseHeader, definition?.responseHeaders);
  add(responseTrailer, definition?.responseTrailers);
}
