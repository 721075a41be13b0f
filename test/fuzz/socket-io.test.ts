// The messages between Socket.IO servers.
import { expect } from "bun:test";
import * as fc from "fast-check";
import { webRandom } from "../../src/runtime/web.ts";
import { decodeLine, encodeLine } from "../../src/socket-io/message-lines.ts";
import { checkProperty, test } from "./kit/rounds.ts";

const random = webRandom();

test("any JSON beside binary values is one line, which decodes to the same", async () => {
  const json = fc.json({ stringUnit: "binary" }).map((text) => JSON.parse(text));
  await checkProperty(
    fc.property(json, fc.array(fc.uint8Array()), (value, arrays) => {
      const files = arrays.map((bytes) => [
        bytes.subarray(1),
        { toJSON: () => ({ all: bytes.buffer }) },
      ]);
      const line = encodeLine({ value, files }, random);
      expect(line).not.toContain("\n");
      expect(decodeLine(Buffer.from(line).toString())).toEqual({
        value,
        files: arrays.map((bytes) => [Buffer.from(bytes.subarray(1)), { all: Buffer.from(bytes) }]),
      });
    }),
  );
});

test("a line that is cut anywhere inside its JSON throws", () => {
  const line = encodeLine({ data: [Buffer.of(1, 2), { a: "}" }] }, random);
  for (let end = line.indexOf("{") + 1; end < line.length; end++)
    expect(() => decodeLine(line.slice(0, end))).toThrow(SyntaxError);
});
