import { expect, test } from "bun:test";
import { create } from "@bufbuild/protobuf";
import { codecOf, failureOf } from "../../../src/client/transport/connection.ts";
import { ResponseDecoder } from "../../../src/client/transport/response-decoder.ts";
import { GetResponseSchema, HedgerowService } from "../../../src/gen/hedgerow/v1/hedgerow_pb.ts";
import { COMPRESSED_FLAG, END_OF_STREAM_FLAG, envelope } from "../../../src/rpc/envelopes.ts";

const CODEC = codecOf(HedgerowService.method.get).response;
const MESSAGES = [[{ key: "a" }], [], [{ key: "b".repeat(300) }], []].map((entries) =>
  create(GetResponseSchema, { entries }),
);
const BODY = Buffer.concat(MESSAGES.map((message) => envelope(CODEC.serialize(message))));
const endWith = (json: string) => envelope(Buffer.from(json), END_OF_STREAM_FLAG);
const STREAM = Buffer.concat([BODY, endWith("{}")]);

function readAll(bytes: Uint8Array, chunkBytes = bytes.length): unknown[] {
  const reader = new ResponseDecoder(CODEC, 1_000);
  const messages: unknown[] = [];
  for (let at = 0; at < bytes.length; at += chunkBytes)
    messages.push(...reader.read(bytes.subarray(at, at + chunkBytes)));
  reader.end();
  return messages;
}

function codeOf(...parts: Uint8Array[]): string {
  try {
    readAll(Buffer.concat(parts));
    return "ok";
  } catch (error) {
    return failureOf(error).code;
  }
}

test("chunks of any size give the same messages", () => {
  for (let size = 1; size <= STREAM.length; size++) expect(readAll(STREAM, size)).toEqual(MESSAGES);
});

test("a stream that is cut anywhere has an unknown outcome", () => {
  for (let length = 0; length < STREAM.length; length++)
    expect(codeOf(STREAM.subarray(0, length))).toBe("outcome_unknown");
});

test("a stream fails with its own error, and with a message that is compressed, too large or after its end", () => {
  expect(codeOf(BODY, endWith('{"error":{"code":"not_found"}}'))).toBe("not_found");
  // Without a node's detail, that code may be a gateway's.
  expect(codeOf(BODY, endWith('{"error":{"code":"unavailable"}}'))).toBe("outcome_unknown");
  expect(codeOf(BODY, endWith('{"metadata":{}}'))).toBe("ok");
  for (const bad of [envelope(new Uint8Array(), COMPRESSED_FLAG), envelope(new Uint8Array(1_001))])
    expect(codeOf(bad, STREAM)).toBe("outcome_unknown");
  expect(codeOf(STREAM, BODY)).toBe("outcome_unknown");
  expect(codeOf(STREAM, Uint8Array.of(0))).toBe("outcome_unknown");
});
