import { expect } from "bun:test";
import { fromBinary } from "@bufbuild/protobuf";
import { LinkRequestSchema } from "../../src/gen/hedgerow/v1/peer_pb.ts";
import { readFrames } from "../../src/peers/link/frames.ts";
import { expectTyped } from "./kit/errors.ts";
import { hostileBytes } from "./kit/messages.ts";
import { rounds, test } from "./kit/rounds.ts";

/** The messages as protobuf-es decodes them; null: it rejects the bytes. Hedgerow's reader may accept them. */
function readByProtobuf(bytes: Uint8Array): string | null {
  try {
    const { frames } = fromBinary(LinkRequestSchema, bytes);
    return frames.flatMap(({ messages }) => messages.map(hex)).join();
  } catch {
    return null;
  }
}

const hex = (bytes: Uint8Array) => Buffer.from(bytes).toString("hex");

test("any bytes are frames with the same messages as protobuf decodes, or malformed", async () => {
  const outcomes = await rounds(120, (prng) => {
    const bytes = hostileBytes(prng, LinkRequestSchema);
    const expected = readByProtobuf(bytes);
    const messages: string[] = [];
    const onMessage = (_: number, data: Uint8Array) => void messages.push(hex(data));
    try {
      readFrames(bytes, { onMessage, onFrame() {} });
      if (expected !== null) expect(messages.join()).toBe(expected);
      return "read";
    } catch (error) {
      return expectTyped(error, "frames");
    }
  });
  const read = outcomes.filter((outcome) => outcome === "read").length / outcomes.length;
  expect(read).toBeWithin(0.3, 0.7);
  expect(new Set(outcomes)).toEqual(new Set(["read", "invalid_argument"]));
});
