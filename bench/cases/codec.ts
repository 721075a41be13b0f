// Whether the codecs for single messages are worth their code. They write into the buffer of a response, so the plain
// codec's time includes that copy.
import type { DescMessage } from "@bufbuild/protobuf";
import { HedgerowService } from "../../src/gen/hedgerow/v1/hedgerow_pb.ts";
import { CLIENT_WIRES } from "../../src/http/connect/wires.ts";
import type { MessageReader, MessageWriter } from "../../src/rpc/message-wire.ts";
import { decodeFast, encodeFast } from "../../src/rpc/plain-codec.ts";
import type { Benchmark, Case, Contender } from "../harness/harness.ts";

/** Calls between two readings of the clock. */
const CALLS = 200;
const BATCH_SIZE = 32;
const DATA = new Uint8Array(64).fill(7);

/** `run` returns whether its codec has taken the message. */
function contender(name: string, role: Contender["role"], run: () => boolean): Contender {
  const measure = async (seconds: number): Promise<Record<string, number>> => {
    const startedAt = Bun.nanoseconds();
    for (let calls = CALLS; ; calls += CALLS) {
      for (let i = 0; i < CALLS; i++)
        if (!run()) throw new Error(`${name} refuses the message: correct the case`);
      const ns = Bun.nanoseconds() - startedAt;
      if (ns >= seconds * 1e9) return { ns: ns / calls };
    }
  };
  return { name, role, start: async () => ({ measure, [Symbol.asyncDispose]: async () => {} }) };
}

function comparison(title: string, own: () => boolean, plain: () => boolean): Case {
  return {
    title,
    metrics: [{ key: "ns", title: "ns", digits: 0 }],
    warmUpSeconds: 0.2,
    contenders: [contender("own codec", "ours", own), contender("plain codec", "peer", plain)],
    targets: [],
  };
}

function writeCase(what: string, schema: DescMessage, message: object): Case {
  const writer = CLIENT_WIRES.writers.get(schema) as MessageWriter<object>;
  const response = new Uint8Array(writer.sizeOf(message));
  const own = (): boolean => {
    writer.write(message, response, 0);
    return writer.sizeOf(message) === response.length;
  };
  const plain = (): boolean => {
    const bytes = encodeFast(schema, message as never);
    response.set(bytes);
    return bytes.length === response.length;
  };
  return comparison(`write ${what}`, own, plain);
}

function readCase(what: string, schema: DescMessage, message: object): Case {
  const read = CLIENT_WIRES.readers.get(schema) as MessageReader;
  const bytes = encodeFast(schema, message as never);
  return comparison(
    `read ${what}`,
    () => read(bytes) !== null,
    () => decodeFast(schema, bytes) !== null,
  );
}

function batchOf<T>(item: (index: number) => T): T[] {
  return Array.from({ length: BATCH_SIZE }, (_, index) => item(index));
}

const { batchWrites, spillRead, streamToLeader, watchFeed } = HedgerowService.method;

export const benchmark: Benchmark = {
  summary: "the client API's codecs for single messages, beside rpc/plain-codec.ts",
  cases: [
    readCase("a batch's calls", batchWrites.input, {
      calls: batchOf(() => ({ method: "Put", request: DATA, timeoutMs: 10_000 })),
    }),
    writeCase("a batch's results", batchWrites.output, {
      results: batchOf((index) => ({ index, outcome: { case: "response", value: DATA } })),
    }),
    readCase("a stream's message", streamToLeader.input, { part: { case: "data", value: DATA } }),
    writeCase("a stream's reply", streamToLeader.output, { data: DATA }),
    writeCase("spilled records", spillRead.output, { first: 1n, records: batchOf(() => DATA) }),
    writeCase("a topic's message in a feed", watchFeed.output, {
      ids: [1],
      event: { case: "topic", value: { data: [DATA] } },
    }),
  ],
};
