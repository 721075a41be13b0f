import { durationFromMs } from "@bufbuild/protobuf/wkt";
import { usageError } from "../../errors.ts";
import type { Transaction } from "../../api/keys.ts";
import { requireTtl } from "../../api/checks/keys.ts";
import { MAX_WRITE_BYTES } from "../../keys/write.ts";
import { checkTransaction } from "../../api/checks/arguments.ts";
import { withClient } from "../client.ts";
import { command } from "../command.ts";
import { CLIENT_FLAGS } from "../flags.ts";
import { operandText } from "../operand.ts";
import { printWritten } from "./entry-output.ts";
import { ifVersionOf, WRITE_FLAGS } from "./write-flags.ts";

/** In JSON a byte may need six bytes (`\u0000`). */
const MAX_INPUT_BYTES = 6 * MAX_WRITE_BYTES + 64 * 1024;
const EXAMPLE = '{"if":[{"key":"a","version":""}],"put":[{"key":"a","value":"1"}],"delete":["b"]}';

export default command({
  flags: { ...WRITE_FLAGS, ...CLIENT_FLAGS },
  async run(context, config) {
    const transaction = parseTransaction(await operandText(context, "-", MAX_INPUT_BYTES));
    const { directWrite, id, fence } = config;
    const request = {
      conditions: (transaction.if ?? []).map(({ key, version }) => ({
        key,
        version: ifVersionOf(version) ?? "",
      })),
      puts: (transaction.put ?? []).map(({ key, value, ttl, ephemeral = false }) => ({
        key,
        value,
        ephemeral,
        ttl: ttl === undefined ? undefined : durationFromMs(requireTtl("transaction", ttl)),
      })),
      deletes: [...(transaction.delete ?? [])],
      directWrite,
      id,
      fence: fence ?? undefined,
    };
    const written = await withClient(context, config, (client) => client.transact(request));
    printWritten(context.stdout, config.json, written);
  },
});

/** Throws `invalid_argument`. No error shows a value. */
function parseTransaction(text: string): Transaction {
  let transaction: Transaction;
  try {
    transaction = JSON.parse(text.replace(/^\ufeff/, ""), refuseLoneSurrogates);
  } catch (error) {
    if (!(error instanceof SyntaxError || error instanceof RangeError)) throw error;
    throw usageError(`stdin is not JSON: give one object, as in ${EXAMPLE}`);
  }
  checkTransaction(transaction);
  // JSON.parse keeps only the last. The pattern cannot match inside a string, whose quotes are escaped.
  const lists = Array.from(text.matchAll(/[{,]\s*("(?:if|put|delete)")\s*:/g), ([, name]) => name);
  const repeated = lists.find((name, i) => lists.indexOf(name) < i);
  if (repeated !== undefined) throw usageError(`stdin has ${repeated} twice: join the two lists`);
  return transaction;
}

/** Protobuf would silently replace a lone surrogate such as `\ud800`. */
function refuseLoneSurrogates(_: string, value: unknown): unknown {
  if (typeof value !== "string" || value.isWellFormed()) return value;
  throw usageError(
    "stdin has a text that is not well-formed Unicode: escape whole surrogate pairs",
  );
}
