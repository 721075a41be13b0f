import type { WatchOptions } from "../api/watches.ts";
import { errorFields, HedgerowError } from "../errors.ts";
import { LogService } from "../gen/hedgerow/v1/log_pb.ts";
import { RateLimitedWarner } from "../observe/rate-limited-warner.ts";
import { type PeerRoute, serve } from "../rpc/port.ts";
import type { GetOptions, PutOptions, PutResult } from "../api/keys.ts";
import { commitRoutes, CommitServer } from "./commit/commit-calls.ts";
import { CommitObservers } from "./commit/commit-observers.ts";
import { Committer, type CommitterOptions } from "./commit/committer.ts";
import { LogClock } from "./commit/log-clock.ts";
import { LogTimeReader } from "./commit/log-time-reader.ts";
import { WriteSender } from "./commit/write-sender.ts";
import type { PurgeDue } from "./expiry/purge-due.ts";
import { Expiry } from "./expiry/expiry.ts";
import { LogFormat } from "./log-format.ts";
import { LogReader } from "./read/log-reader.ts";
import { LogWriter } from "./log-writer.ts";
import type { LogOptions, StoredLogOptions } from "./options.ts";
import { Promotions } from "./promotions.ts";
import { StatePrefixes } from "./state-prefixes/state-prefixes.ts";
import { TableSize } from "./table-size.ts";

/** The parts of a log that has a table. */
interface LogParts {
  readonly format: LogFormat;
  readonly writer: LogWriter;
  readonly reader: LogReader;
  readonly server: CommitServer;
  readonly expiry: Expiry;
  readonly time: LogTimeReader;
  readonly size: TableSize;
  readonly committers: readonly Committer[];
}

/**
 * The keys and their versions, which the log table stores. Each node reads from the store, and the leader batches the
 * writes.
 *
 * `LogWriter` turns a call into a `Write`, and `WriteSender` sends it to a `Committer`: the leader's, through its
 * `CommitServer`, or this node's own without a fence. Each commit is reported to the `LogReader`, which serves reads
 * and watches, and to `Expiry`, which deletes expired keys and old versions.
 */
export class Log {
  /** Handlers for requests from other nodes. */
  readonly routes: readonly PeerRoute[];
  readonly statePrefixes: StatePrefixes;
  readonly commits = new CommitObservers();
  /** null without a log table. */
  readonly promotions: Promotions | null;
  readonly #parts: LogParts | null;

  constructor(options: LogOptions) {
    const purgeDue: PurgeDue = (seen, remainingMs) =>
      this.#open().expiry.purgeDue(seen, remainingMs);
    const promotions = options.store && new Promotions(options.store, options);
    const statePrefixes = new StatePrefixes(options);
    this.promotions = promotions;
    this.statePrefixes = statePrefixes;
    this.#parts =
      promotions &&
      openParts(
        { ...options, store: promotions.store, promotions, purgeDue, statePrefixes },
        this.commits,
      );
    this.routes = [
      ...commitRoutes(() => this.#open().server),
      serve(LogService.method.reportDueRows, async () => {
        this.expiry?.dueRowsWritten();
        return {};
      }),
      ...LogReader.routes(() => this.reader),
      ...statePrefixes.routes,
    ];
  }

  /** Throws `not_supported` without a log table. */
  get writer(): LogWriter {
    return this.#open().writer;
  }

  /** Throws `not_supported` without a log table. */
  get reader(): LogReader {
    return this.#open().reader;
  }

  /** null without a log table. */
  get expiry(): Expiry | null {
    return this.#parts?.expiry ?? null;
  }

  /** null without a log table. */
  get size(): TableSize | null {
    return this.#parts?.size ?? null;
  }

  /** See LogWriter.put. */
  async put(key: string, value: string, options: PutOptions = {}): Promise<PutResult> {
    return this.writer.put(key, value, options);
  }

  /** See LogReader.get. */
  async get(key: string, options?: GetOptions): ReturnType<LogReader["get"]> {
    return this.reader.get(key, options);
  }

  /** See LogReader.watch. */
  watch(key: string, options?: WatchOptions): ReturnType<LogReader["watch"]> {
    return this.reader.watch(key, options);
  }

  /** Number of watchers on this node, and of writes that wait for it to commit them. */
  get stats(): { readonly watching: number; readonly waiting: number } {
    const { reader, committers = [] } = this.#parts ?? {};
    const waiting = committers.reduce((sum, committer) => sum + committer.waiting, 0);
    return { watching: reader?.watching ?? 0, waiting };
  }

  /** Messages in progress that tell the leader of this node's own commits. */
  get pendingNotices(): Promise<void>[] {
    const parts = this.#parts;
    return parts === null ? [] : [...parts.reader.notices.all, ...parts.expiry.notices.all];
  }

  /** See LogFormat.current. 0 without a log table. */
  async format(): Promise<number> {
    return (await this.#parts?.format.current()) ?? 0;
  }

  /** See LogTimeReader.read. 0 without a log table. */
  async time(): Promise<number> {
    return (await this.#parts?.time.read()) ?? 0;
  }

  memberJoined(address: string): void {
    this.statePrefixes.memberJoined(address);
  }

  #open(): LogParts {
    if (this.#parts !== null) return this.#parts;
    const message = "not supported: no log table is configured (--log-table)";
    throw new HedgerowError("not_supported", message);
  }
}

function openParts(options: StoredLogOptions, commits: CommitObservers): LogParts {
  const { runtime, directory, self } = options;
  const { clock } = runtime;
  const format = new LogFormat(options);
  const logClock = new LogClock(clock, () => directory.newest?.token ?? 0);
  const reader = new LogReader(options);
  const expiry = new Expiry({
    ...options,
    write: (write) => fenced.write(write),
    writeInBackground: (write, kind) => fenced.writeInBackground(write, kind),
  });
  const warner = new RateLimitedWarner(clock, options.logger);
  const shared: CommitterOptions = {
    ...options,
    clock,
    random: options.runtime.random,
    format,
    logClock,
    alarmRootsOf: (key) => options.statePrefixes.alarmRootsOf(key),
    onCommit: (token, rows, timestamps) => {
      reader.committed(
        token,
        rows.map(({ key }) => key),
      );
      expiry.committed(rows, timestamps);
      options.statePrefixes.nameless.committed(rows);
      if (timestamps !== null) commits.committed(rows, timestamps);
    },
    onKeyFailure: (error) => warner.warn(error.code, "cannot write a key", errorFields(error)),
  };
  const fenced = new Committer(shared);
  const direct = new Committer({ ...shared, leadership: null });
  const forQueuedCalls = new Committer({ ...shared, leadership: null });
  directory.onChange(() => {
    if (directory.leader !== null && directory.leader.address !== self) fenced.leaderChanged();
  });
  const sender = new WriteSender({ ...options, logClock, fenced, direct, forQueuedCalls });
  return {
    format,
    reader,
    expiry,
    time: new LogTimeReader(options.store, logClock),
    size: new TableSize(options.store, clock, options.logger),
    writer: new LogWriter({ ...options, format, sender, reader }),
    server: new CommitServer({ ...options, format, logClock, committer: fenced }),
    committers: [fenced, direct, forQueuedCalls],
  };
}
