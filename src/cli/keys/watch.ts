import type { WatchLogOptions } from "../../client/transport/watch-log.ts";
import { HedgerowError, usageError } from "../../errors.ts";
import type { Entry } from "../../gen/hedgerow/v1/hedgerow_pb.ts";
import { oneLine } from "../../observe/format.ts";
import { shellWord } from "../../runtime/printed-command.ts";
import { type HedgerowClient, withClient } from "../client.ts";
import { command } from "../command.ts";
import type { CliContext } from "../context.ts";
import { retryLine } from "../exit.ts";
import { JSON_FLAG, SERVER_FLAGS, typedFlags, values } from "../flags.ts";
import { keyText } from "../output.ts";
import { entryJson, entryText } from "./entry-output.ts";

/** Value of `--from` instead of a version: start with the oldest version. */
const OLDEST = "oldest";
const ENDLESS = { timeoutMs: Infinity };

/** Lines to print, and the flag with which another watch continues after them. */
interface Step {
  readonly lines: readonly string[];
  readonly resume: string;
}

export default command({
  operands: { KEY: "key to watch, or with --prefix the prefix of the keys" },
  flags: {
    ...typedFlags("Versions", {
      from: {
        ...values.anyText("VERSION|oldest"),
        verbatim: true,
        help: "begin after this version of the key, or with the oldest; default: only new versions",
      },
      initial: { ...values.SWITCH, help: "begin with the key's current value, if it has one" },
      prefix: {
        ...values.SWITCH,
        help: "print all keys that begin with KEY, then each change; --json prints a line per batch, with its cursor",
      },
      cursor: {
        ...values.anyText("CURSOR"),
        help: "with --prefix: print only the changes after this cursor; default: print the keys first",
      },
    }),
    ...SERVER_FLAGS,
    ...JSON_FLAG,
  },
  /** Runs until Ctrl-C. If the stream breaks off, continues at the next server after the last printed version. */
  async run(context, { from, initial, prefix, cursor, json, ...server }, [key = ""]) {
    if (prefix && from !== "")
      throw usageError("--from is for one key: give --cursor, or drop --prefix");
    if (!prefix && cursor !== "")
      throw usageError("--cursor is for a prefix: add --prefix, or give --from");
    if (initial && prefix)
      throw usageError("--prefix without --cursor always begins with the keys: drop --initial");
    if (initial && from !== "")
      throw usageError("--initial and --from exclude each other: drop one");
    let resume: string | null = null;
    try {
      await withClient(context, { ...server, timeout: Infinity }, async (client) => {
        const steps = prefix
          ? prefixSteps(context, client, { prefix: key, cursor }, json)
          : keySteps(client, key, { from, initial }, json);
        for await (const step of steps) {
          await context.stdout.writeBytes(
            Buffer.from(step.lines.map((line) => `${line}\n`).join("")),
          );
          resume = step.resume;
        }
      });
    } catch (error) {
      if (context.stop.aborted) {
        // Lines of text have no cursor.
        if (prefix && !json && resume !== null) context.stderr.write(`continue with ${resume}\n`);
        return;
      }
      const { code, message } = HedgerowError.from(error);
      if (resume === null || (prefix && code === "expired")) throw error;
      throw new HedgerowError(code, `${message}; continue with ${resume}`);
    }
  },
});

async function* keySteps(
  client: HedgerowClient,
  key: string,
  { from, initial }: { readonly from: string; readonly initial: boolean },
  json: boolean,
): AsyncGenerator<Step> {
  const request = { key, ...(from !== "" && { fromId: from === OLDEST ? "" : from }) };
  const options: WatchLogOptions = { ...ENDLESS, initial };
  for await (const { entry } of client.watchLog(request, options)) {
    if (entry === undefined) continue;
    const line = json ? JSON.stringify(entryJson(entry)) : lineOf(entry, "leader");
    yield { lines: [line], resume: `--from ${shellWord(entry.version)}` };
  }
}

async function* prefixSteps(
  { stderr }: CliContext,
  client: HedgerowClient,
  request: { readonly prefix: string; readonly cursor: string },
  json: boolean,
): AsyncGenerator<Step> {
  for await (const { entries, cursor, synced, outage } of client.watchPrefix(request, ENDLESS)) {
    if (outage !== undefined) stderr.write(retryLine(outage));
    if (cursor === "") continue; // the node has not read anything yet
    const lines = json
      ? [JSON.stringify({ entries: entries.map(entryJson), cursor, synced })]
      : entries.map((entry) => lineOf(entry, "key"));
    yield { lines, resume: `--cursor ${shellWord(cursor)}` };
  }
}

function lineOf(entry: Entry, column: "leader" | "key"): string {
  const { timestamp, version, value } = entryText(entry);
  return [timestamp, version, keyText(entry[column]), value].map(oneLine).join("  ");
}
