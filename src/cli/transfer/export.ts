import { appendFile, writeFile } from "node:fs/promises";
import { extname } from "node:path";
import { durationMs } from "@bufbuild/protobuf/wkt";
import { parseTtl } from "../../api/checks/keys.ts";
import { HedgerowError, messageOf, usageError } from "../../errors.ts";
import type { Entry } from "../../gen/hedgerow/v1/hedgerow_pb.ts";
import { microsOf } from "../../rpc/timestamp.ts";
import { withBulkClient } from "../client.ts";
import { command } from "../command.ts";
import type { CliContext } from "../context.ts";
import { createWhole } from "../create-whole.ts";
import { BULK_CLIENT_FLAGS, typedFlags, values } from "../flags.ts";
import { exportHeader, exportLine, exportTrailer } from "./export-format.ts";
import { ExportRecords } from "./export-records.ts";
import { gzipChunks } from "./gzip-chunks.ts";
import { KeySpool } from "./key-spool.ts";
import { readPauses } from "./pauses.ts";
import { countOf, groupedDigits, keyCount, ProgressLine } from "./progress-line.ts";
import { readClusterClock } from "./read-cluster-clock.ts";
import { readClusterKeys } from "./read-cluster-keys.ts";
import { readQueuedCalls } from "./read-queued-calls.ts";
import { readExportedPrefixes } from "./read-state-prefixes.ts";

/** Limits of one write to the output. */
const CHUNK_KEYS = 1_000;
const CHUNK_BYTES = 512 * 1024;
const GZIP_ENDING = /\.gz$/i;
const OTHER_PACKED_ENDING = /\.(zip|zst|xz|bz2|tgz)$/i;

export default command({
  operands: {
    "[FILE]":
      "file to create, as gzip if its name ends in .gz; without FILE or with -, write to stdout",
  },
  flags: {
    ...typedFlags("Keys", {
      prefix: {
        ...values.anyText("PREFIX"),
        verbatim: true,
        help: "export only keys with this prefix, and their actors' alarms and activities; default: all",
      },
    }),
    ...BULK_CLIENT_FLAGS,
  },
  async run(context, config, [file = "-"]) {
    // etcdctl takes a prefix at this position. A path would lose the slash, and become a file with all keys.
    if (file.endsWith("/"))
      throw usageError(
        `${file} is not a file's name: name a file, and give a prefix with --prefix`,
      );
    using spool = new KeySpool();
    using progress = new ProgressLine(context);
    using ephemeral = new KeySpool();
    using records = new ExportRecords();
    const mayBePrefix = file !== "-" && config.prefix === "";
    // This warning comes first, since a prefix is seldom a path that the user can write.
    const looksLikePrefix = mayBePrefix && extname(file) === "";
    if (looksLikePrefix) await progress.remark(prefixWarning(file));
    if (OTHER_PACKED_ENDING.test(file))
      await progress.remark(`${file} will be plain text: end its name in .gz to pack it`);
    let isPrefixOfKey = false;

    // Reads the whole snapshot before the first chunk, since it could expire while a slow reader takes the output.
    async function* chunks(): AsyncGenerator<Uint8Array> {
      const header = await withBulkClient(context, config, async (client) => {
        using earlierCalls = new KeySpool();
        for await (const { call } of readQueuedCalls(client, config.prefix))
          earlierCalls.add({ key: call, value: "", ttlMs: null });
        const now = await readClusterClock(client, context.runtime.clock);
        const time = now();
        const read = { context, client, timeoutMs: config.timeout };
        for await (const entries of readClusterKeys(read, config.prefix)) {
          const times = { time, readAt: now() };
          for (const entry of entries) applyEntry({ spool, ephemeral }, entry, times);
          isPrefixOfKey ||= mayBePrefix && entries.some(({ key }) => key.startsWith(file));
          progress.update("read", spool.count);
        }
        // A call that still waits after the snapshot has had no effect in it.
        for await (const call of readQueuedCalls(client, config.prefix)) {
          records.calls.add(call.call, call);
          earlierCalls.delete(call.call);
        }
        if (earlierCalls.count > 0) await progress.remark(endedCallsWarning(earlierCalls.count));
        for await (const pause of readPauses(client, config.prefix))
          records.pauses.add(pause.schedule, pause);
        const prefixes = await readExportedPrefixes(client, config.prefix);
        return exportHeader(time, prefixes, records.count > 0);
      }).catch(explainReadError);
      progress.erase();
      yield* exportChunks(context, spool, records, header);
    }

    if (file === "-") for await (const chunk of chunks()) await context.stdout.writeBytes(chunk);
    else
      await createExportFile(
        context,
        file,
        GZIP_ENDING.test(file) ? gzipChunks(chunks()) : chunks(),
      );
    if (context.stop.aborted) return; // the last write to stdout may have failed
    if (isPrefixOfKey && !looksLikePrefix) await progress.remark(prefixWarning(file));
    const leftOut =
      ephemeral.count === 0 ? "" : `, and left out ${groupedDigits(ephemeral.count)} ephemeral`;
    const parts = [keyCount(spool.count)];
    if (records.pauses.count > 0) parts.push(countOf(records.pauses.count, "pause"));
    if (records.calls.count > 0) parts.push(countOf(records.calls.count, "queued call"));
    await progress.remark(`exported ${parts.join(", ")}${leftOut}`);
  },
});

function prefixWarning(file: string): string {
  return `${file} names the file for all keys: if you meant a prefix, give it with --prefix`;
}

function endedCallsWarning(count: number): string {
  const problem = `${countOf(count, "queued call")} ended during the export, whose states may be older`;
  return `${problem}: before a move, stop the services, and export again`;
}

function stoppedError(): HedgerowError {
  return new HedgerowError("canceled", "stopped before the end: export again");
}

function explainReadError(cause: unknown): never {
  if (HedgerowError.is(cause, "canceled")) throw stoppedError();
  if (!HedgerowError.is(cause, "expired")) throw cause;
  const problem = "the snapshot expired before all keys were read, so nothing was exported";
  const fix = "export parts with --prefix, or run the nodes without --keep-versions and --keep-age";
  throw new HedgerowError("expired", `${problem}: ${fix}`, { cause });
}

/** The cluster's times in milliseconds: the one from which lifetimes count, and the one at which an entry was read. */
interface EntryTimes {
  readonly time: number;
  readonly readAt: number;
}

/** Replaces the key's earlier version. The export has the keys that are neither deleted, ephemeral nor expired. */
function applyEntry(
  { spool, ephemeral }: Readonly<Record<"spool" | "ephemeral", KeySpool>>,
  entry: Entry,
  times: EntryTimes,
): void {
  const { key, value } = entry;
  const ttlMs = remainingMs(entry, times);
  if (entry.deleted || entry.ephemeral || (ttlMs !== null && ttlMs <= 0)) spool.delete(key);
  else spool.set({ key, value, ttlMs });
  if (entry.ephemeral) ephemeral.set({ key, value: "", ttlMs: null });
  else ephemeral.delete(key);
}

/** The entry's lifetime after `time` in milliseconds; null if the key stays. The entry may be newer than `time`. */
function remainingMs({ ttl, timestamp }: Entry, { time, readAt }: EntryTimes): number | null {
  if (ttl === undefined) return null;
  const ageMs = Math.floor(time - Math.min(readAt, microsOf(timestamp) / 1e3));
  const ms = durationMs(ttl) - ageMs;
  // An import refuses more than the longest lifetime.
  return ageMs < 0 && parseTtl(ms) === null ? durationMs(ttl) : ms;
}

function* exportChunks(
  { stop }: CliContext,
  spool: KeySpool,
  records: ExportRecords,
  header: string,
): Generator<Uint8Array> {
  yield Buffer.from(header);
  for (const batch of spool.batches(CHUNK_KEYS, CHUNK_BYTES)) {
    yield Buffer.from(batch.map(exportLine).join(""));
    if (stop.aborted) throw stoppedError();
  }
  for (const part of [records.pauses, records.calls]) {
    for (const batch of part.batches()) {
      yield Buffer.from(batch.map((record) => `${JSON.stringify(record)}\n`).join(""));
      if (stop.aborted) throw stoppedError();
    }
  }
  yield Buffer.from(exportTrailer(spool.count + records.count));
}

/** Only this user can read the file, since values may be secrets. */
async function createExportFile(
  { runtime }: CliContext,
  file: string,
  chunks: AsyncIterable<Uint8Array>,
): Promise<void> {
  try {
    await createWhole(file, runtime.random.id(), async (partial) => {
      await writeFile(partial, "", { flag: "wx", mode: 0o600 });
      // Given an iterable with large chunks, the `writeFile` of Bun 1.4 damages the file.
      for await (const chunk of chunks) await appendFile(partial, chunk);
    });
  } catch (error) {
    if (HedgerowError.is(error)) throw error;
    const fix = "name a file in a writable folder with enough space";
    throw usageError(`cannot write ${file} (${messageOf(error)}): ${fix}`);
  }
}
