import { create, fromBinary, toBinary } from "@bufbuild/protobuf";
import { expect, test } from "bun:test";
import {
  BroadcastRequestSchema,
  BroadcastResponseSchema,
  PutRequestSchema,
  PutResponseSchema,
} from "../../../src/gen/hedgerow/v1/hedgerow_pb.ts";
import { envelope } from "../../../src/rpc/envelopes.ts";
import { appKit } from "./app-kit.ts";

const TYPE = "application/grpc-web-text";
const TRAILER_FLAG = 0x80;

/** Decodes a response into its messages, and its trailers as text. */
async function framesIn(response: Response) {
  const text = await response.text();
  const groups = text.match(/[^=]+={0,2}/g) ?? [];
  let rest = Buffer.concat(groups.map((group) => Buffer.from(group, "base64")));
  const messages: Buffer[] = [];
  let trailers = "";
  while (rest.length > 0) {
    const end = 5 + rest.readUInt32BE(1);
    const data = rest.subarray(5, end);
    if ((rest[0] ?? 0) & TRAILER_FLAG) trailers = data.toString();
    else messages.push(data);
    rest = rest.subarray(end);
  }
  return { messages, trailers };
}

function ask(method: string, message: Uint8Array, { type = TYPE, pieces = 1 } = {}) {
  const frame = Buffer.from(envelope(message));
  const size = Math.ceil(frame.length / pieces);
  // Each piece has its own padding.
  const parts = Array.from({ length: pieces }, (_, i) =>
    frame.subarray(i * size, (i + 1) * size).toString("base64"),
  );
  const text = parts.join("");
  const body = new ReadableStream({
    start(controller) {
      // The chunks end within groups of four characters.
      for (let at = 0; at < text.length; at += 3)
        controller.enqueue(Buffer.from(text.slice(at, at + 3)));
      controller.close();
    },
  });
  const headers = { "content-type": type, "x-grpc-web": "1" };
  return appKit().ask(`/hedgerow.v1.HedgerowService/${method}`, { method: "POST", headers, body });
}

const put = toBinary(PutRequestSchema, create(PutRequestSchema, { key: "k", value: "v", id: "i" }));

test("a unary call in base64 works for any division into pieces", async () => {
  for (const type of [TYPE, `${TYPE}+proto`]) {
    for (const pieces of [1, 2, 5]) {
      const response = await ask("Put", put, { type, pieces });
      expect(response.status).toBe(200);
      expect(response.headers.get("content-type")).toBe("application/grpc-web-text+proto");
      const { messages, trailers } = await framesIn(response);
      expect(messages.map((message) => fromBinary(PutResponseSchema, message).id)).toEqual(["i"]);
      expect(trailers).toContain("grpc-status: 0");
    }
  }
});

test("a stream of responses works in base64", async () => {
  const request = create(BroadcastRequestSchema, { data: Buffer.from("hi") });
  const response = await ask("Broadcast", toBinary(BroadcastRequestSchema, request));
  const { messages, trailers } = await framesIn(response);
  const nodes = messages.map((message) => fromBinary(BroadcastResponseSchema, message).node);
  expect(nodes).toEqual(["10.0.0.1:8080", "10.0.0.2:8080"]);
  expect(trailers).toContain("grpc-status: 0");
});

test("errors arrive in base64: of a handler, an incomplete request, and an unknown method", async () => {
  const taken = create(PutRequestSchema, { key: "k", value: "v", id: "taken" });
  const conflict = await framesIn(await ask("Put", toBinary(PutRequestSchema, taken)));
  expect(conflict.messages).toEqual([]);
  expect(conflict.trailers).toContain("grpc-status: 6");
  const kit = appKit();
  const headers = { "content-type": TYPE };
  const path = "/hedgerow.v1.HedgerowService/Put";
  for (const body of ["AAAAA", "A?==", "===="]) {
    const broken = await kit.ask(path, { method: "POST", headers, body });
    expect((await framesIn(broken)).trailers).toContain("grpc-status: 3");
  }
  const missing = await ask("Nothing", put);
  expect(missing.headers.get("grpc-status")).toBe("12");
  expect(missing.headers.get("content-type")).toStartWith(TYPE);
});
