import { HedgerowError, messageOf, usageError } from "../../errors.ts";
import { SCHEDULE_ROWS } from "../../keys/read/prefix-rules.ts";
import { checkValue } from "../../limits.ts";
import { checkUserKey } from "../../store/reserved-names.ts";
import type { CliContext } from "../context.ts";
import { chunksUntil } from "../operand.ts";
import { malformedAlarmWarning } from "./alarm-warning.ts";
import { unpackedChunks } from "./gzip-chunks.ts";
import type { ExportedPrefixes } from "./export-format.ts";
import type { ExportRecords } from "./export-records.ts";
import { digestOf, type InputIds } from "./import-journal.ts";
import type { InputEntry } from "./input-format.ts";
import { JsonReader } from "./json-reader.ts";
import type { KeySpool, SpooledKey } from "./key-spool.ts";
import type { ProgressLine } from "./progress-line.ts";
import { readEntries } from "./read-entries.ts";
import { utf8Chunks, withLineFeeds } from "./utf8-chunks.ts";

/** Maximum characters of a key in a message. */
const SHOWN_KEY_LENGTH = 200;
/** Characters of the checksum of an input's names. It tells inputs apart, and is too short to single out a name. */
const CHECKSUM_LENGTH = 3;
const FLAGS_PROBLEM = "its flags would be lost: give --drop-flags to import only its value";

interface InputOptions {
  /** Path of the input; `-`: stdin. */
  readonly file: string;
  /** Lifetime of etcd's keys with a lease, in milliseconds; null: such keys are invalid. */
  readonly leaseTtlMs: number | null;
  /** Whether an entry with Consul's flags is valid. Default false. */
  readonly dropFlags?: boolean;
  readonly spool: KeySpool;
  /** Gets the pauses and queued calls. */
  readonly records: ExportRecords;
  readonly progress: ProgressLine;
}

/** If several exports in the input give a prefix a time of history, the last one counts. */
interface InputSummary extends ExportedPrefixes {
  /** Number of entries that cannot be imported. */
  readonly invalid: number;
  readonly ids: InputIds;
}

/**
 * Reads the whole input, adds its valid entries to the spool, and names the others on stderr. Throws
 * `invalid_argument` if the input is unreadable, damaged or incomplete.
 */
export async function readInput(
  context: CliContext,
  { file, leaseTtlMs, dropFlags = false, spool, records, progress }: InputOptions,
): Promise<InputSummary> {
  const chunks = fileChunks(context, file);
  try {
    const reader = new JsonReader(withLineFeeds(utf8Chunks(unpackedChunks(chunks))));
    let invalid = 0;
    let exportedAt: number | undefined;
    let digest = "";
    let namesDigest = "";
    let count = 0;
    const prefixes: string[] = [];
    const historyTimes = new Map<string, number>();
    const onPrefixes = (exported: ExportedPrefixes) => {
      prefixes.push(...exported.prefixes);
      for (const [prefix, ms] of exported.historyTimes) historyTimes.set(prefix, ms);
    };
    for await (const entry of readEntries(reader, { leaseTtlMs, onPrefixes, records })) {
      const index = count++;
      const problem =
        entry.problem ??
        (entry.hasFlags && !dropFlags ? FLAGS_PROBLEM : undefined) ??
        limitProblem(entry) ??
        addToSpool(spool, { ...entry, index });
      namesDigest = digestOf(namesDigest, entry.key);
      if (problem !== undefined) invalid++;
      exportedAt ??= entry.exportedAt;
      if (exportedAt === undefined) digest = digestOf(digest, entry.key, entry.value);
      const remark = problem ?? malformedAlarmWarning(entry);
      if (remark !== undefined)
        await progress.remark(`${entry.position}, ${quotedKey(entry.key)}: ${remark}`);
      progress.update("read", spool.count + invalid);
    }
    const ids = {
      ofActors: `${exportedAt ?? digest}`,
      ofPlainKeys: `${exportedAt ?? 0}-${count}-${namesDigest.slice(-CHECKSUM_LENGTH)}`,
    };
    return { invalid, ids, prefixes, historyTimes };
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

/** Returns the problem of a key that an earlier entry contradicts. Exports of overlapping prefixes repeat keys. */
function addToSpool(spool: KeySpool, entry: SpooledKey): string | undefined {
  if (spool.add(entry)) return undefined;
  return "an earlier entry has the same key with another value or lifetime: remove one of them";
}
