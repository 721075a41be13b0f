import { isHandle } from "../../api/checks/spill-handle.ts";
import { oneLine } from "../../observe/format.ts";
import { type HedgerowClient, withClient } from "../client.ts";
import { command } from "../command.ts";
import { JSON_FLAG, SERVER_FLAGS, typedFlags, values } from "../flags.ts";
import { jsonBytes } from "../output.ts";
import { explainedRead, lostOf } from "./explain.ts";
import { type RecordPart, StoreByHandle } from "./store-by-handle.ts";

/** Timeout of a request that accompanies a stream, in milliseconds. */
const STATS_TIMEOUT_MS = 5_000;
const NEWLINE = Buffer.from("\n");

export default command({
  operands: {
    NAME: 'name of a spill store of the called node, or the handle that "hedgerow spill stats" prints',
  },
  flags: {
    ...typedFlags("Records", {
      from: {
        ...values.integer(0, Number.MAX_SAFE_INTEGER),
        fallback: "0",
        help: "begin with this record, counted from 0",
      },
      skipLost: {
        ...values.SWITCH,
        help: "skip records that were lost with their node, print their number to stderr, and exit with 1 if there were any",
      },
    }),
    ...SERVER_FLAGS,
    ...JSON_FLAG,
  },
  async run(context, { from, skipLost, json, ...server }, [name = ""]) {
    const endless = { ...server, timeout: Infinity, once: !isHandle(name) };
    return await withClient(context, endless, async (client) => {
      const store = isHandle(name)
        ? await StoreByHandle.find(context, client, name)
        : storeByName(client, name);
      let next = from;
      let leftOut = 0;
      for (;;) {
        try {
          for await (const { first, records } of store.read(BigInt(next))) {
            await context.stdout.writeBytes(json ? asJson(first, records) : asLines(records));
            next = Number(first) + records.length;
          }
          break;
        } catch (error) {
          const lost = skipLost ? lostOf(error) : null;
          if (lost === null) throw explainedRead(name, next, error);
          leftOut += lost.to - next;
          next = lost.to;
        }
      }
      if (leftOut > 0) context.stderr.write(`${leftOut} records are lost, and were left out\n`);
      else if (next === from && !context.stop.aborted) {
        const status = await store.status();
        const what = from === 0 ? "" : `: none from ${from} on, they are counted from 0`;
        context.stderr.write(`${oneLine(name)} holds ${status?.records ?? 0n} records${what}\n`);
      }
      return leftOut > 0 ? 1 : 0;
    });
  },
});

/** The server's store of this name. */
function storeByName(client: HedgerowClient, name: string) {
  return {
    read: (from: bigint): AsyncIterable<RecordPart> => client.spillRead({ name, from }),
    status: async () =>
      (await client.spillStats({ name }, { timeoutMs: STATS_TIMEOUT_MS })).stores[0],
  };
}

function asLines(records: readonly Uint8Array[]): Uint8Array {
  return Buffer.concat(records.flatMap((record) => [record, NEWLINE]));
}

/** One JSON line per record. JSON can represent newlines within records, and bytes that are not text. */
function asJson(first: bigint, records: readonly Uint8Array[]): Uint8Array {
  const lines = records.map((record, i) => {
    const shown = { index: Number(first) + i, ...jsonBytes("record", record) };
    return `${JSON.stringify(shown)}\n`;
  });
  return Buffer.from(lines.join(""));
}
