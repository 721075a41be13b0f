import { expect } from "bun:test";
import { type DescMessage, toBinary } from "@bufbuild/protobuf";
import { file_hedgerow_v1_alarms } from "../../src/gen/hedgerow/v1/alarms_pb.ts";
import { file_hedgerow_v1_broadcasts } from "../../src/gen/hedgerow/v1/broadcasts_pb.ts";
import { file_hedgerow_v1_claims } from "../../src/gen/hedgerow/v1/claims_pb.ts";
import { file_hedgerow_v1_gossip } from "../../src/gen/hedgerow/v1/gossip_pb.ts";
import {
  file_hedgerow_v1_hedgerow,
  PublishRequestSchema,
} from "../../src/gen/hedgerow/v1/hedgerow_pb.ts";
import {
  CommitRequestSchema,
  CommitResponseSchema,
  file_hedgerow_v1_log,
} from "../../src/gen/hedgerow/v1/log_pb.ts";
import { file_hedgerow_v1_owners } from "../../src/gen/hedgerow/v1/owners_pb.ts";
import { file_hedgerow_v1_peer } from "../../src/gen/hedgerow/v1/peer_pb.ts";
import { file_hedgerow_v1_spill } from "../../src/gen/hedgerow/v1/spill_pb.ts";
import { file_hedgerow_v1_actors } from "../../src/gen/hedgerow/v1/actors_pb.ts";
import { file_hedgerow_v1_feeds } from "../../src/gen/hedgerow/v1/feeds_pb.ts";
import { file_hedgerow_v1_forward } from "../../src/gen/hedgerow/v1/forward_pb.ts";
import { file_hedgerow_v1_inbox } from "../../src/gen/hedgerow/v1/inbox_pb.ts";
import { file_hedgerow_v1_topics } from "../../src/gen/hedgerow/v1/topics_pb.ts";
import { file_hedgerow_v1_workers } from "../../src/gen/hedgerow/v1/workers_pb.ts";
import { decodeCallMessage, encodeCallMessage } from "../../src/peers/call.ts";
import { PlainCodec } from "../../src/rpc/plain-codec.ts";
import { decode, encode } from "../../src/rpc/codec.ts";
import type { Prng } from "../simulation/world/prng.ts";
import { mutate } from "./kit/bytes.ts";
import { expectTyped } from "./kit/errors.ts";
import { hostileBytes, randomMessage } from "./kit/messages.ts";
import { rounds, test } from "./kit/rounds.ts";

const double = (prng: Prng) => prng.pick([0, -0, 1.5, 1.8e15, Infinity]);
const listOf = <T>(prng: Prng, item: () => T) => Array.from({ length: prng.int(4) }, item);

function plainRequest(prng: Prng): Uint8Array {
  const change = () => ({ key: "k".repeat(prng.int(9)), value: "v".repeat(prng.int(150)) });
  const write = () => ({
    id: `id-${prng.int(1_000)}`,
    changes: listOf(prng, change),
    timeoutMs: prng.pick([0, 127, 128, 2 ** 32 - 1]),
    validUntil: double(prng),
  });
  return encode(CommitRequestSchema, { writes: listOf(prng, write), id: double(prng) });
}

function plainResponse(prng: Prng): Uint8Array {
  return encode(CommitResponseSchema, {
    timestamps: listOf(prng, () => double(prng)),
    failures: listOf(prng, () => ({ index: prng.int(300) })),
    time: double(prng),
  });
}

function plainPublish(prng: Prng): Uint8Array {
  return encode(PublishRequestSchema, {
    messages: listOf(prng, () => ({ topic: "room", data: new Uint8Array(prng.int(150)) })),
    publisher: "client",
    sequence: prng.pick([1n, 2n ** 32n - 1n, 2n ** 32n, 2n ** 64n - 1n]),
  });
}

/** The decoded message, encoded again, or the code of the error. */
function outcomeOf(read: typeof decode, schema: DescMessage, bytes: Uint8Array): string {
  try {
    return toBinary(schema, read(schema, bytes)).toHex();
  } catch (error) {
    return expectTyped(error, schema.name);
  }
}

for (const [schema, plain] of [
  [CommitRequestSchema, plainRequest],
  [CommitResponseSchema, plainResponse],
  [PublishRequestSchema, plainPublish],
] as const) {
  test(`any bytes of a ${schema.name} give the same message or error as with protobuf's codec`, async () => {
    const arePlain = await rounds(1_000, (prng) => {
      const bytes = prng.chance(0.1) ? hostileBytes(prng, schema) : mutate(prng, plain(prng));
      expect(outcomeOf(decodeCallMessage, schema, bytes)).toBe(outcomeOf(decode, schema, bytes));
      return PlainCodec.of(schema).decode(bytes) !== null;
    });
    expect(arePlain.filter(Boolean).length / arePlain.length).toBeWithin(0.05, 0.95);
  });
}

/** The requests and responses of all calls, between nodes and of clients. */
const MESSAGES = [
  file_hedgerow_v1_alarms,
  file_hedgerow_v1_broadcasts,
  file_hedgerow_v1_claims,
  file_hedgerow_v1_gossip,
  file_hedgerow_v1_hedgerow,
  file_hedgerow_v1_log,
  file_hedgerow_v1_owners,
  file_hedgerow_v1_peer,
  file_hedgerow_v1_spill,
  file_hedgerow_v1_actors,
  file_hedgerow_v1_feeds,
  file_hedgerow_v1_forward,
  file_hedgerow_v1_inbox,
  file_hedgerow_v1_topics,
  file_hedgerow_v1_workers,
]
  .flatMap(({ services }) => services.flatMap(({ methods }) => methods))
  .flatMap(({ input, output }) => [input, output]);

test("any message of a call has the same bytes and fields as with protobuf's codec", async () => {
  await rounds(1_000, (prng) => {
    const schema = prng.pick(MESSAGES);
    const message = randomMessage(prng, schema);
    const bytes = toBinary(schema, message);
    const encoded = PlainCodec.of(schema).encode(message) ?? bytes;
    expect(encoded.toHex(), schema.name).toBe(bytes.toHex());
    expect(decodeCallMessage(schema, bytes), schema.name).toEqual(decode(schema, bytes));
    const hostile = hostileBytes(prng, schema);
    expect(outcomeOf(decodeCallMessage, schema, hostile)).toBe(outcomeOf(decode, schema, hostile));
  });
});

test("a field of a newer release survives when a node passes its message on", async () => {
  const unknownField = Uint8Array.of((15 << 3) | 0, 1);
  const message = decodeCallMessage(CommitResponseSchema, unknownField);
  expect(encodeCallMessage(CommitResponseSchema, message).body).toEqual(unknownField);
});
