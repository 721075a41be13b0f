import type { MessageInitShape } from "@bufbuild/protobuf";
import type { Client } from "@connectrpc/connect";
import type {
  HedgerowService,
  OpenStreamRequestSchema,
  ReadStreamResponse,
} from "../../../src/gen/hedgerow/v1/hedgerow_pb.ts";
import { BatchBuilder, BatchItems, type WireBatch } from "../../../src/rpc/byte-batch.ts";

type Api = Client<typeof HedgerowService>;

export function batchOf(messages: readonly (string | Uint8Array)[]): WireBatch {
  const batch = new BatchBuilder();
  for (const each of messages) batch.add(typeof each === "string" ? Buffer.from(each) : each);
  return batch.toWire();
}

/** The messages of a response. A member's come after its address, and so does the code of its failure. */
export function textsOf({ parts }: Pick<ReadStreamResponse, "parts">): string[] {
  return parts.flatMap(({ node, messages, failure }) => {
    const texts = Array.from(new BatchItems(messages), (data) => Buffer.from(data).toString());
    if (failure !== undefined) texts.push(`${failure.code}: ${failure.message}`);
    return texts.map((text) => (node === "" ? text : `${node} ${text}`));
  });
}

/** One side of a stream, which makes the raw calls without retries. */
export class RawStream {
  #written = 0n;
  #read = 0n;

  /** A test may replace `api`, as a load balancer chooses another node. */
  constructor(
    public api: Api,
    readonly id: string,
  ) {}

  static async open(
    api: Api,
    request: MessageInitShape<typeof OpenStreamRequestSchema> = {},
  ): Promise<RawStream> {
    return new RawStream(api, (await api.openStream(request)).stream);
  }

  /** Sends a batch until the node has it. Returns false if the other side takes no more. */
  async write(messages: readonly (string | Uint8Array)[], end = false): Promise<boolean> {
    const sequence = ++this.#written;
    const request = { stream: this.id, sequence, messages: batchOf(messages), end };
    for (;;) {
      const { accepted, closed } = await this.api.writeStream(request);
      if (accepted || closed) return accepted;
    }
  }

  /** The next response that has messages, or the end. */
  async read(): Promise<ReadStreamResponse> {
    for (;;) {
      const response = await this.api.readStream({ stream: this.id, sequence: ++this.#read });
      if (response.end || response.parts.length > 0) return response;
    }
  }

  /** The remaining messages, and then "end", or the failure's code and message. */
  async readAll(): Promise<string[]> {
    let texts: string[] = [];
    for (;;) {
      const { parts, end, failure } = await this.read();
      texts = texts.concat(textsOf({ parts }));
      if (end) return [...texts, failure ? `${failure.code}: ${failure.message}` : "end"];
    }
  }

  async close(): Promise<void> {
    await this.api.closeStream({ stream: this.id });
  }
}
