import { expect } from "bun:test";
import { type DescMessage, toBinary } from "@bufbuild/protobuf";
import { CommitRequestSchema, CommitResponseSchema } from "../../src/gen/hedgerow/v1/log_pb.ts";
import { decodeCallMessage } from "../../src/peers/call.ts";
import { PlainCodec } from "../../src/peers/plain-codec.ts";
import { decode, encode } from "../../src/rpc/codec.ts";
import type { Prng } from "../simulation/world/prng.ts";
import { mutate } from "./kit/bytes.ts";
import { expectTyped } from "./kit/errors.ts";
import { hostileBytes } from "./kit/messages.ts";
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
