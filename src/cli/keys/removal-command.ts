import { HedgerowError, usageError } from "../../errors.ts";
import { oneLine } from "../../observe/format.ts";
import { shellWord } from "../../runtime/printed-command.ts";
import { type HedgerowClient, withClient } from "../client.ts";
import { type AnyCommandSpec, command } from "../command.ts";
import { CLIENT_FLAGS, typedFlags, values } from "../flags.ts";
import { keyText, printJson } from "../output.ts";
import { checkWholePrefix, PARTIAL_FLAG } from "../whole-prefix.ts";
import { printWritten } from "./entry-output.ts";
import { IF_VERSION_FLAG, ifVersionOf, WRITE_FLAGS } from "./write-flags.ts";

/** Maximum milliseconds of the read before a removal. */
const MAX_READ_MS = 5_000;

/** The command `delete` or `purge`. They differ only in their call. */
export function removalCommand(what: "delete" | "purge"): AnyCommandSpec {
  return command({
    operands: { KEY: `key to ${what}, or with --prefix the prefix of the keys` },
    flags: {
      ...typedFlags("Keys", {
        prefix: {
          ...values.SWITCH,
          help: `${what} all keys that begin with KEY, in steps of 100, and print their number`,
        },
      }),
      ...PARTIAL_FLAG,
      ...IF_VERSION_FLAG,
      ...WRITE_FLAGS,
      ...CLIENT_FLAGS,
    },
    async run(context, config, [key = ""]) {
      const { prefix, partial, directWrite, id, fence, json } = config;
      const ifVersion = ifVersionOf(config.ifVersion);
      if (prefix && (id !== "" || ifVersion !== undefined)) {
        throw usageError("--id and --if-version are for one key: drop them, or drop --prefix");
      }
      if (prefix) checkWholePrefix(key, partial);
      else if (partial) throw usageError("--partial needs --prefix: give it");
      const target = prefix ? { prefix: key, ...(partial && { partial }) } : { key };
      const request = { ...target, id, ifVersion, directWrite, fence: fence ?? undefined };
      const { count, remark, ...written } = await withClient(context, config, async (client) => {
        const readMs = Math.min(MAX_READ_MS, Math.ceil(config.timeout / 2));
        const remark = prefix || key === "" ? null : await remarkOn(client, what, key, readMs);
        return { ...(await client[what](request)), remark };
      });
      if (remark !== null) context.stderr.write(`${oneLine(remark)}\n`);
      if (count === undefined) printWritten(context.stdout, json, { key, ...written });
      else if (json) printJson(context.stdout, { prefix: key, count });
      else context.stdout.write(`${what}d ${count} ${count === 1 ? "key" : "keys"}\n`);
    },
  });
}

/**
 * Returns a remark if the key is absent; null if the call has something to remove. A purge also removes the history of
 * a deleted key. A failed read must not prevent the removal: a follower that is cut off from the database still writes
 * through the leader.
 */
async function remarkOn(
  client: HedgerowClient,
  what: "delete" | "purge",
  key: string,
  timeoutMs: number,
): Promise<string | null> {
  const limit = what === "purge" ? 2n : 1n;
  try {
    const { entries, nextPageToken } = await client.get(
      { key, limit, pageToken: "" },
      { timeoutMs },
    );
    const isAbsent =
      entries.length <= 1 && !nextPageToken && entries.every(({ deleted }) => deleted);
    return isAbsent ? absenceRemark(key) : null;
  } catch (error) {
    return `could not read whether there was a key ${key} (${HedgerowError.from(error).code})`;
  }
}

function absenceRemark(key: string): string {
  const remark = `there was no key ${keyText(key)}`;
  const prefix = key.replace(/\*+$/, "");
  if (prefix === "" || !/[*/]$/.test(key)) return remark;
  return `${remark}: for all keys that begin with ${prefix}, give --prefix ${shellWord(prefix)}`;
}
