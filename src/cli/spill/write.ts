import type { MessageInitShape } from "@bufbuild/protobuf";
import { durationFromMs } from "@bufbuild/protobuf/wkt";
import { isHandle } from "../../api/checks/spill-handle.ts";
import { HedgerowError, usageError } from "../../errors.ts";
import type {
  SpillWriteRequestSchema,
  SpillWriteResponse,
} from "../../gen/hedgerow/v1/hedgerow_pb.ts";
import { oneLine } from "../../observe/format.ts";
import { MAX_SEGMENT_BYTES } from "../../spill/limits.ts";
import { type HedgerowClient, withClient } from "../client.ts";
import { command } from "../command.ts";
import type { CliContext } from "../context.ts";
import { JSON_FLAG, SERVER_FLAGS, typedFlags, values } from "../flags.ts";
import { chunksUntil } from "../operand.ts";
import { printJson } from "../output.ts";
import { explainedWrite } from "./explain.ts";
import { tiersOf, tierTable } from "./stats.ts";
import { StoreByHandle } from "./store-by-handle.ts";

/** Maximum lines of one message. */
const MAX_LINES = 8192;
const MAX_MESSAGE_BYTES = 1024 * 1024;
const NEWLINE = 10;

type Written = Pick<SpillWriteResponse, "records" | "store" | "created">;

export default command({
  operands: {
    NAME: "name or handle of the spill store; a new name creates a store at the called node",
  },
  flags: {
    ...typedFlags("Limits", {
      memory: {
        ...values.optionalSize,
        help: "maximum memory of the store on each node; default: the node's limit",
      },
      disk: {
        ...values.optionalSize,
        help: "maximum disk space of the store on each node; default: the node's limit",
      },
      expiry: {
        ...values.orNothing(values.erasing(values.duration(100))),
        help: "how long the store lives after its last use; default: 30s",
      },
    }),
    ...SERVER_FLAGS,
    ...JSON_FLAG,
  },
  async run(context, { memory, disk, expiry, json, ...server }, [name = ""]) {
    const limits = {
      ...(memory !== null && { memoryBytes: BigInt(memory) }),
      ...(disk !== null && { diskBytes: BigInt(disk) }),
      ...(expiry !== null && { expiry: durationFromMs(expiry) }),
    };
    if (isHandle(name) && Object.keys(limits).length > 0)
      throw usageError(
        "the store of a handle has its limits: leave out --memory, --disk and --expiry",
      );
    const write = (client: HedgerowClient): Promise<Written> =>
      isHandle(name)
        ? writeByHandle(context, client, name)
        : client.spillWrite(requests(context, { name, limits }));
    const endless = { ...server, timeout: Infinity, once: !isHandle(name) };
    const { records, store, created } = await withClient(context, endless, (client) =>
      write(client).catch((error: unknown) => {
        throw explainedWrite(name, error);
      }),
    );
    const tiers = tiersOf(store);
    if (json) {
      printJson(context.stdout, {
        written: Number(records),
        created,
        records: Number(store?.records ?? 0),
        bytes: Number(store?.bytes ?? 0),
        tiers,
      });
      return;
    }
    const where = `${created ? "new store " : ""}${oneLine(store?.name ?? name)}`;
    context.stdout.write(
      `${records} records written to ${where}, which holds ${store?.records}:\n`,
    );
    context.stdout.write(tierTable(tiers));
  },
});

async function writeByHandle(context: CliContext, client: HedgerowClient, handle: string) {
  const store = await StoreByHandle.find(context, client, handle);
  const records = await store.append(inputLines(context));
  return { records, store: await store.status(), created: false };
}

function inputLines({ stdin, stop }: CliContext): AsyncIterable<Uint8Array[]> {
  return linesOf(chunksUntil(stop, stdin()), MAX_SEGMENT_BYTES);
}

/** The messages. The first one names the store, even if there are no lines. */
async function* requests(
  context: CliContext,
  first: MessageInitShape<typeof SpillWriteRequestSchema>,
): AsyncGenerator<MessageInitShape<typeof SpillWriteRequestSchema>> {
  yield first;
  for await (const lines of inputLines(context)) {
    let records: Uint8Array[] = [];
    let bytes = 0;
    for (const line of lines) {
      if (records.length === MAX_LINES || (bytes > 0 && bytes + line.length > MAX_MESSAGE_BYTES)) {
        yield { records };
        records = [];
        bytes = 0;
      }
      records.push(line);
      bytes += line.length;
    }
    yield { records };
  }
}

/**
 * Splits a stream of bytes into lines without their ends. Yields all lines that end in one chunk together. Text after
 * the last newline is a line too. Throws `too_large` for a line of more than `maxBytes`.
 */
async function* linesOf(
  chunks: AsyncIterable<Uint8Array>,
  maxBytes: number,
): AsyncGenerator<Uint8Array[]> {
  let partial: Uint8Array[] = [];
  let bytes = 0;
  let count = 0;
  for await (const chunk of chunks) {
    const lines: Uint8Array[] = [];
    for (let start = 0; start < chunk.length;) {
      const newline = chunk.indexOf(NEWLINE, start);
      const part = chunk.subarray(start, newline === -1 ? chunk.length : newline);
      bytes += part.length;
      if (bytes > maxBytes) {
        const line = count + lines.length + 1;
        const message = `line ${line} is over ${maxBytes} bytes: a record is a line, shorten it`;
        throw new HedgerowError("too_large", message);
      }
      start += part.length + 1;
      if (newline === -1) partial.push(part);
      else {
        lines.push(partial.length === 0 ? part : Buffer.concat([...partial, part]));
        partial = [];
        bytes = 0;
      }
    }
    count += lines.length;
    if (lines.length > 0) yield lines;
  }
  if (partial.length > 0) yield [Buffer.concat(partial)];
}
