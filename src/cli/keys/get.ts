import { create } from "@bufbuild/protobuf";
import { pagesOf } from "../../client/transport/pages.ts";
import { HedgerowError, usageError } from "../../errors.ts";
import { type Entry, GetRequestSchema } from "../../gen/hedgerow/v1/hedgerow_pb.ts";
import { type HedgerowClient, withClient } from "../client.ts";
import { command } from "../command.ts";
import { CLIENT_FLAGS, typedFlags, values } from "../flags.ts";
import { keyText, printPages } from "../output.ts";
import { entryJson, entryText } from "./entry-output.ts";

/** Value of `--limit` for a key's oldest version. */
const OLDEST = -2;
/** Maximum `limit` of a List call. */
const PAGE_KEYS = 1_000;

/** Makes one call. The reader of the output sets the pace, so each page has its own timeout. */
type Call = <T>(use: (client: HedgerowClient) => Promise<T>) => Promise<T>;

export default command({
  operands: { KEY: "key to read, or with --prefix the prefix of the keys" },
  flags: {
    ...typedFlags("Versions", {
      limit: {
        ...values.integer(OLDEST, 1_000_000),
        fallback: "0",
        help: "print the newest N versions, including deletions; 0 prints the current value, -1 all versions, and -2 the oldest; with --prefix, print the first N keys",
      },
      prefix: {
        ...values.SWITCH,
        help: "print all keys that begin with KEY with their values, as of one moment",
      },
    }),
    ...CLIENT_FLAGS,
    ...typedFlags("Output", {
      raw: {
        ...values.SWITCH,
        help: "print only the current value, unchanged and without a line break; fail if there is none",
      },
    }),
  },
  async run(context, config, [key = ""]) {
    const { limit, prefix, raw, json } = config;
    const call: Call = (use) => withClient(context, config, use);
    if (raw) {
      if (prefix || json || limit !== 0) {
        throw usageError("--raw prints one value: drop it, or drop --prefix, --limit and --json");
      }
      return await context.stdout.writeBytes(Buffer.from(await readValue(call, key)));
    }
    if (prefix && limit === OLDEST) {
      throw usageError(`--limit ${OLDEST} is for one key: give a number of keys, or drop --prefix`);
    }
    async function* rows() {
      const pages = prefix ? readPrefix(call, key, limit) : readVersions(call, key, limit);
      for await (const entries of pages) yield entries.map(json ? entryJson : entryText);
    }
    const when = { timestamp: "TIME", version: "VERSION" };
    if (prefix) {
      const columns = { ...when, key: "KEY", value: "VALUE" };
      const none = `no key begins with ${JSON.stringify(key)}`;
      await printPages(context, rows(), { json, columns, none });
    } else {
      const columns = { ...when, leader: "WRITTEN BY", value: "VALUE" };
      await printPages(context, rows(), { json, columns, none: `no version of ${keyText(key)}` });
    }
  },
});

async function readValue(call: Call, key: string): Promise<string> {
  const [entry] = (await call((client) => client.get({ key }))).entries;
  if (entry !== undefined) return entry.value;
  throw new HedgerowError("not_found", `${JSON.stringify(key)} is absent or deleted: put it first`);
}

async function* readVersions(call: Call, key: string, limit: number): AsyncGenerator<Entry[]> {
  const request = create(GetRequestSchema, { key, limit: BigInt(limit) });
  const pages = pagesOf(request, (page) => call((client) => client.get(page)));
  for await (const { entries } of pages) yield entries;
}

async function* readPrefix(call: Call, prefix: string, limit: number): AsyncGenerator<Entry[]> {
  let left = limit > 0 ? limit : Infinity;
  let pageToken = "";
  do {
    const request = { prefix, pageToken, limit: Math.min(left, PAGE_KEYS) };
    const { entries, nextPageToken } = await call((client) => client.list(request));
    yield entries;
    left -= entries.length;
    pageToken = nextPageToken;
  } while (pageToken !== "" && left > 0);
}
