import { HedgerowError, messageOf, usageError } from "../../errors.ts";
import { SCHEDULE_ROWS } from "../../keys/read/prefix-rules.ts";
import { checkValue } from "../../limits.ts";
import { checkUserKey } from "../../store/reserved-names.ts";
import type { CliContext } from "../context.ts";
import { chunksUntil } from "../operand.ts";
import { readConsulEntries } from "./consul-format.ts";
import { ETCD_START, readEtcdEntries } from "./etcd-format.ts";
import { FORMATS_FIX, openExport } from "./export-format.ts";
import type { InputEntry, KeyInput } from "./input-format.ts";
import { JsonReader } from "./json-reader.ts";
import type { KeySpool } from "./key-spool.ts";
import type { ProgressLine } from "./progress-line.ts";
import { utf8Chunks } from "./utf8-chunks.ts";

/** Bytes at the input's start that show its format. */
const PREVIEW_BYTES = 64;
/** Matches a first line that has only a brace. */
const INDENTED_START = /^\{\s*\n/;
/** Maximum characters of a key in a message. */
const SHOWN_KEY_LENGTH = 200;

interface InputOptions {
  /** Path of the input; `-`: stdin. */
  readonly file: string;
  /** Lifetime of etcd's keys with a lease, in milliseconds; null: such keys are invalid. */
  readonly leaseTtlMs: number | null;
  readonly spool: KeySpool;
  readonly progress: ProgressLine;
}

interface InputSummary extends Pick<KeyInput, "exportedAt"> {
  /** Number of entries that cannot be imported. */
  readonly invalid: number;
}

/**
 * Reads the whole input, adds its valid entries to the spool, and names the others on stderr. Throws
 * `invalid_argument` if the input is unreadable, damaged or incomplete.
 */
export async function readInput(
  context: CliContext,
  { file, leaseTtlMs, spool, progress }: InputOptions,
): Promise<InputSummary> {
  const chunks = fileChunks(context, file);
  try {
    const { exportedAt, entries } = await openInput(new JsonReader(utf8Chunks(chunks)), leaseTtlMs);
    let invalid = 0;
    for await (const entry of entries) {
      const problem = entry.problem ?? limitProblem(entry) ?? addToSpool(spool, entry);
      if (problem !== undefined) invalid++;
      const remark = problem ?? entry.warning;
      if (remark !== undefined)
        await progress.remark(`${entry.position}, ${quotedKey(entry.key)}: ${remark}`);
      progress.update("read", spool.count + invalid);
    }
    return { exportedAt, invalid };
  } finally {
    await chunks.return(undefined); // an open stdin would keep the process running
  }
}

/** A key for a message, shortened if it is long. */
export function quotedKey(key: string): string {
  return (
    JSON.stringify(key.slice(0, SHOWN_KEY_LENGTH)) + (key.length > SHOWN_KEY_LENGTH ? "..." : "")
  );
}

async function* fileChunks({ stdin, stop }: CliContext, file: string): AsyncGenerator<Uint8Array> {
  try {
    yield* chunksUntil(stop, file === "-" ? stdin() : Bun.file(file).stream());
  } catch (error) {
    const name = file === "-" ? "stdin" : file;
    throw usageError(`cannot read ${name} (${messageOf(error)}): name a readable file`);
  }
  if (stop.aborted) throw new HedgerowError("canceled", "stopped: nothing was written");
}

async function openInput(reader: JsonReader, leaseTtlMs: number | null): Promise<KeyInput> {
  const first = await reader.peek();
  if (first === "") throw usageError(`the input is empty: ${FORMATS_FIX}`);
  if (first === "[") return { exportedAt: null, entries: readConsulEntries(reader) };
  if (first !== "{") throw reader.lineError("is not the start of an export", FORMATS_FIX);
  const start = await reader.preview(PREVIEW_BYTES);
  if (ETCD_START.test(start))
    return { exportedAt: null, entries: readEtcdEntries(reader, leaseTtlMs) };
  if (INDENTED_START.test(start))
    throw reader.lineError(
      "starts an indented object, not an export with one object a line",
      FORMATS_FIX,
    );
  return await openExport(reader);
}

/** The reason why not every store accepts the entry; undefined if all do. */
function limitProblem({ key, value }: InputEntry): string | undefined {
  if (key.startsWith(SCHEDULE_ROWS))
    return `keys that begin with ${SCHEDULE_ROWS} are Hedgerow's own: choose another key`;
  try {
    checkUserKey(key);
    checkValue(value);
    return undefined;
  } catch (error) {
    if (!HedgerowError.is(error)) throw error;
    return error.message;
  }
}

/** Returns the problem of a repeated key. */
function addToSpool(spool: KeySpool, entry: InputEntry): string | undefined {
  return spool.add(entry) ? undefined : "an earlier entry has the same key: remove one of them";
}
