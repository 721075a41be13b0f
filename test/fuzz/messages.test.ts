import { expect } from "bun:test";
import { type DescMessage, toBinary } from "@bufbuild/protobuf";
import { decode, decodeJson, encode, encodeJson } from "../../src/rpc/codec.ts";
import { expectTyped } from "./kit/errors.ts";
import { hostileBytes, hostileJson, randomMessage } from "./kit/messages.ts";
import { rounds, test } from "./kit/rounds.ts";
import { MESSAGES } from "./schemas.ts";

/** Fails unless the bytes are malformed, or decode to a message that can be encoded and decoded again. */
function isDecoded(schema: DescMessage, read: typeof decode, bytes: Uint8Array): boolean {
  try {
    const message = read(schema, bytes);
    const again = decode(schema, encode(schema, message));
    expect(Buffer.compare(toBinary(schema, again), toBinary(schema, message))).toBe(0);
    return true;
  } catch (error) {
    expect(expectTyped(error, schema.name)).toBe("invalid_argument");
    return false;
  }
}

for (const [format, read, hostile] of [
  ["protobuf", decode, hostileBytes],
  ["JSON", decodeJson, hostileJson],
] as const) {
  test(`any data decodes from ${format} to a message or is malformed, for every kind of message`, async () => {
    const outcomes = await rounds(30, (prng) =>
      MESSAGES.map((schema) => isDecoded(schema, read, hostile(prng, schema))),
    );
    const decoded = outcomes.flat().filter(Boolean).length / outcomes.flat().length;
    expect(decoded).toBeWithin(0.05, 0.95);
  });
}

test("an encoded message decodes to the same one, in protobuf and in JSON", () =>
  rounds(20, (prng) => {
    for (const schema of MESSAGES) {
      const message = randomMessage(prng, schema);
      const bytes = encode(schema, message);
      expect(Buffer.compare(toBinary(schema, decode(schema, bytes)), bytes)).toBe(0);
      let json: Uint8Array;
      try {
        json = encodeJson(schema, message);
      } catch {
        continue; // JSON has no form for some times, durations and enum numbers
      }
      expect(Buffer.compare(encode(schema, decodeJson(schema, json)), bytes)).toBe(0);
    }
  }));
