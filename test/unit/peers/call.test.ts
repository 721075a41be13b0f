import { expect, test } from "bun:test";
import type { DescMessage } from "@bufbuild/protobuf";
import * as fc from "fast-check";
import { HedgerowError } from "../../../src/errors.ts";
import { CommitRequestSchema, CommitResponseSchema } from "../../../src/gen/hedgerow/v1/log_pb.ts";
import { AppendRequestSchema, DeliverRequestSchema } from "../../../src/gen/hedgerow/v1/peer_pb.ts";
import { decodeCallMessage, encodeCallMessage } from "../../../src/peers/call.ts";
import { PlainCodec } from "../../../src/rpc/plain-codec.ts";
import { decode, encode } from "../../../src/rpc/codec.ts";

const text = fc.oneof(fc.string(), fc.string({ unit: "binary" }), fc.constant("x".repeat(1_020)));
const data = fc.oneof(
  fc.uint8Array(),
  fc.uint8Array({ minLength: 120, maxLength: 1_100, size: "max" }),
);
const number = fc.oneof(fc.nat(300), fc.integer({ min: 0, max: 2 ** 32 - 1 }));
const some = (fields: Record<string, fc.Arbitrary<unknown>>) =>
  fc.record(fields, { requiredKeys: [] });

const long = fc.nat(1_024).map((length) => "x".repeat(length));
const change = some({ key: fc.string(), value: fc.oneof({ weight: 20, arbitrary: long }, text) });
/** Copies make a write long enough for a length of three bytes, and a request too long for a plain message. */
const copies = fc.tuple(change, fc.nat(70)).map(([one, count]) => Array(count).fill(one));
const write = some({
  id: fc.string(),
  changes: fc.oneof({ weight: 4, arbitrary: fc.array(change, { maxLength: 3 }) }, copies),
  timeoutMs: number,
  validUntil: fc.double(),
});
const failure = some({ index: number, key: text });

const MESSAGES: [DescMessage, fc.Arbitrary<Record<string, unknown>>][] = [
  [DeliverRequestSchema, some({ data, id: text, attempt: number, from: text })],
  [AppendRequestSchema, some({ key: text, ifVersion: text, fenceToken: fc.bigInt(0n, 9n) })],
  [CommitRequestSchema, some({ id: fc.double(), writes: fc.array(write, { maxLength: 4 }) })],
  [CommitResponseSchema, some({ timestamps: fc.array(fc.double()), failures: fc.array(failure) })],
];

/** The result of `run`, or the code of its error. */
function outcomeOf(run: () => unknown): unknown {
  try {
    return run();
  } catch (error) {
    return HedgerowError.from(error).code;
  }
}

test.each(MESSAGES)(
  "a message of type %# has the same bytes and fields as with protobuf's own codec",
  async (schema, fields) => {
    await fc.assert(
      fc.property(fields, (given) => {
        const expected = encode(schema, given);
        expect(encodeCallMessage(schema, given).body).toEqual(expected);
        expect(decodeCallMessage(schema, expected)).toEqual(decode(schema, expected));
      }),
      { numRuns: 300 },
    );
  },
);

test.each(MESSAGES)(
  "a damaged message of type %# has the same outcome as with protobuf's own codec",
  async (schema, fields) => {
    await fc.assert(
      fc.property(fields, fc.nat(), fc.nat(255), fc.nat(3), (given, at, byte, cut) => {
        const whole = encode(schema, given);
        whole[at % Math.min(whole.length, 24)] = byte;
        const bytes = whole.subarray(0, Math.max(0, whole.length - cut));
        const expected = outcomeOf(() => decode(schema, bytes));
        expect(outcomeOf(() => decodeCallMessage(schema, bytes))).toEqual(expected);
      }),
      { numRuns: 1_000 },
    );
  },
);

test.each([{ attempt: -1 }, { attempt: 1.5 }, { attempt: 2 ** 32 }, { data: 5 }])(
  "a value that does not fit its field is refused: %j",
  (given) => {
    expect(() => encodeCallMessage(DeliverRequestSchema as DescMessage, given)).toThrow();
  },
);

const PUT = { id: "a", changes: [{ key: "k", value: "v".repeat(200) }], validUntil: 1.7e15 };

test.each([
  ["a user's message", DeliverRequestSchema, { data: new Uint8Array(64), id: "a", attempt: 1 }],
  ["a request with 64 puts", CommitRequestSchema, { id: 0.5, writes: Array(64).fill(PUT) }],
  ["its response", CommitResponseSchema, { timestamps: Array(64).fill(1.7e15), failures: [] }],
] as [string, DescMessage, Record<string, unknown>][])(
  "%s is plain, and needs no fallback to protobuf's own codec",
  (_, schema, given) => {
    const bytes = encode(schema, given);
    expect(PlainCodec.of(schema).encode(given)).toEqual(bytes);
    expect(PlainCodec.of(schema).decode(bytes)).toEqual(decode(schema, bytes));
  },
);
