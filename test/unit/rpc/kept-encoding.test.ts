import { expect, test } from "bun:test";
import { ForwardCallRequestSchema } from "../../../src/gen/hedgerow/v1/forward_pb.ts";
import { SpillAppendRequestSchema } from "../../../src/gen/hedgerow/v1/hedgerow_pb.ts";
import { decodeCallMessage } from "../../../src/peers/call.ts";
import { encode } from "../../../src/rpc/codec.ts";
import { decodeAndKeep, freeKept } from "../../../src/rpc/kept-encoding.ts";

const values = new Uint8Array(200_000).fill(7);
const encoded = encode(SpillAppendRequestSchema, { records: { values } });

test("a large message that has its buffer to itself is freed", () => {
  const body = new Uint8Array(encoded);
  freeKept(decodeAndKeep(SpillAppendRequestSchema, body));
  expect(body.buffer.detached).toBe(true);
});

test("a forwarded message is freed with the message that carried it", () => {
  const body = new Uint8Array(
    encode(ForwardCallRequestSchema, { method: "SpillAppend", data: encoded }),
  );
  freeKept(
    decodeAndKeep(SpillAppendRequestSchema, decodeCallMessage(ForwardCallRequestSchema, body).data),
  );
  expect(body.buffer.detached).toBe(true);
});

test("a message that shares its buffer with 1 KiB is not freed", () => {
  const received = Buffer.concat([new Uint8Array(1024), encoded]);
  const message = decodeAndKeep(SpillAppendRequestSchema, received.subarray(1024));
  freeKept(message);
  expect(message.records?.values).toEqual(values);
});
