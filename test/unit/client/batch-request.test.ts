import { expect, test } from "bun:test";
import { create } from "@bufbuild/protobuf";
import { codecOf } from "../../../src/client/transport/connection.ts";
import { HedgerowService } from "../../../src/gen/hedgerow/v1/hedgerow_pb.ts";
import { batchOf } from "./scripted-transfers.ts";

test.each([0, 100, 2 ** 14, 2 ** 21])(
  "a request with a batch of %d bytes decodes to itself",
  (bytes) => {
    const { writeStream, spillAppend } = HedgerowService.method;
    const batch = batchOf(new Uint8Array(bytes).fill(7), "");
    const write = create(writeStream.input, {
      stream: "s",
      sequence: 2n,
      messages: batch,
      end: true,
    });
    const append = create(spillAppend.input, {
      handle: "h",
      writer: 1n,
      first: 3n,
      records: batch,
    });
    for (const [method, request] of [
      [writeStream, write],
      [spillAppend, append],
    ] as const) {
      const codec = codecOf(method).request;
      expect(codec.parse(codec.serialize(request))).toEqual(request);
    }
  },
);
