import { HedgerowError, usageError } from "../../errors.ts";
import { CallLimiter } from "../../concurrency/call-limiter.ts";
import { PendingNotices } from "../../concurrency/pending-notices.ts";
import { ClaimService } from "../../gen/hedgerow/v1/claims_pb.ts";
import { type PeerRoute, serve } from "../../rpc/port.ts";
import { Operation } from "../../runtime/operation.ts";
import type { CallOptions } from "../../runtime/runtime.ts";
import { checkUserKey } from "../../store/reserved-names.ts";
import type {
  GetOptions,
  KeyPage,
  KeysOptions,
  ListOptions,
  ListPage,
  LogEntry,
  PageOptions,
  VersionPage,
} from "../../api/keys.ts";
import { readKeyPage } from "./key-page.ts";
import { logMirrorError, type MirrorSource, openMirror } from "../../portable/keys/mirror.ts";
import type { WatchStarts } from "../../portable/keys/watch-starts.ts";
import { entryLimitsOf, type StoredLogOptions } from "../options.ts";
import { OMITS_LARGE_VALUE, readPage, readVersions, type ValueLimit } from "./page.ts";
import { readListPage } from "./snapshot.ts";
import type {
  Mirror,
  MirrorOptions,
  PrefixWatchOptions,
  WatchBatch,
  WatchOptions,
} from "../../api/watches.ts";
import { checkPrefix } from "./prefix-rules.ts";
import { CommitReporter } from "../watch/commit-reporter.ts";
import { CommitNoticeServer } from "../watch/commit-notice-server.ts";
import { Watchers } from "../watch/watchers.ts";

/** Default timeout of a read, in milliseconds. */
const READ_TIMEOUT_MS = 10_000;

/**
 * The reading half of the log. Each node reads from its own connection to the store.
 *
 * Single reads pass a `CallLimiter`. `Watchers` has this node's watches, and asks the leader's `CommitNoticeServer` when to
 * read. That server learns of the leader's commits directly, and of other nodes' commits from their `CommitReporter`.
 */
export class LogReader {
  /** The reports of this node's own commits that have not reached the leader. */
  readonly notices = new PendingNotices();
  /** Reads need no leader, so they do not wait behind puts. */
  readonly #reads: CallLimiter;
  readonly #watchers: Watchers;
  readonly #server: CommitNoticeServer;
  readonly #reporter: CommitReporter;

  constructor(private readonly options: StoredLogOptions) {
    this.#reads = new CallLimiter(options.runtime.clock, options.shutdown);
    this.#watchers = new Watchers(options);
    this.#server = new CommitNoticeServer(options, (error) => this.#watchers.reportOutage(error));
    this.#reporter = new CommitReporter(options, this.notices);
  }

  /** Handlers for requests from other nodes. `reader` is called for each request, and throws without a log table. */
  static routes(reader: () => LogReader): PeerRoute[] {
    const { awaitCommits, reportCommits } = ClaimService.method;
    return [
      serve(awaitCommits, async (request, call) =>
        reader().#server.serveAwaitCommits(request, call),
      ),
      serve(reportCommits, async (request) => reader().#server.serveReportCommits(request)),
    ];
  }

  /** Number of watchers on this node. */
  get watching(): number {
    return this.#watchers.size;
  }

  /** Reads versions, newest first. See ReadLimit. */
  async get(key: string, options: GetOptions & ValueLimit = {}): Promise<LogEntry[]> {
    checkUserKey(key, entryLimitsOf(this.options));
    const { limit = 0, [OMITS_LARGE_VALUE]: omitsLargeValue } = options;
    if (!Number.isSafeInteger(limit)) {
      throw usageError(`get: limit ${limit}: give a whole number`);
    }
    return this.#read("get", options, key.length, (timeoutMs) =>
      readVersions(this.options, key, limit, { timeoutMs, omitsLargeValue }),
    );
  }

  /** Reads versions in pages. */
  async getPage(key: string, options: PageOptions = {}): Promise<VersionPage<LogEntry>> {
    checkUserKey(key, entryLimitsOf(this.options));
    const { limit, pageToken } = options;
    return this.#read("get", options, key.length, (timeoutMs) =>
      readPage(this.options, key, { limit, pageToken, timeoutMs }),
    );
  }

  /** Reads users' keys by prefix, in pages. */
  async keys(options: KeysOptions = {}): Promise<KeyPage> {
    return this.#read("keys", options, 0, (timeoutMs, { signal }) =>
      readKeyPage(this.options, { ...options, timeoutMs, signal }),
    );
  }

  /** See HedgerowNode.list. */
  async list(options: ListOptions = {}): Promise<ListPage> {
    return this.#read("list", options, 0, (timeoutMs, { signal }) =>
      readListPage(this.options, { ...options, timeoutMs, signal }),
    );
  }

  /** See HedgerowNode.watch. */
  watch(key: string, options: WatchOptions = {}): AsyncIterableIterator<LogEntry> {
    return this.#watchers.watchKey(key, options);
  }

  /** See HedgerowNode.watch. */
  watchPrefix(options: PrefixWatchOptions): AsyncIterableIterator<WatchBatch> {
    return this.#watchers.watchPrefix(options);
  }

  /** The watches for which writes must wait. */
  get watchStarts(): WatchStarts {
    return this.#watchers.starts;
  }

  /** See HedgerowNode.mirror. */
  mirror(prefix: string, options?: MirrorOptions): Promise<Mirror> {
    const { runtime, logger, shutdown } = this.options;
    if (options?.background) checkPrefix(prefix); // its watch would report that only to `onError`
    const source: MirrorSource = {
      runtime,
      watch: (cursor, signal) => this.#watchers.followPrefix({ prefix, cursor, signal }),
      logError: (error) => logMirrorError(logger, prefix, error),
      shutdown,
    };
    return openMirror(source, options);
  }

  /**
   * Reports a commit of this node, also one with an unknown outcome. `token` is that of the leader's fence; null: the
   * commit had none.
   */
  committed(token: number | null, keys: readonly string[]): void {
    if (token === null) {
      this.#watchers.markWritten(keys);
      this.#reporter.report(keys);
    } else {
      this.#server.add(token, keys);
    }
  }

  /** Runs a read of the store. `work` gets the remaining time in milliseconds. */
  #read<T>(
    what: string,
    options: CallOptions,
    bytes: number,
    work: (timeoutMs: number, operation: Operation) => Promise<T>,
  ): Promise<T> {
    const { runtime, shutdown } = this.options;
    const operation = new Operation(runtime.clock, what, options, READ_TIMEOUT_MS, shutdown);
    return this.#reads.run(operation, bytes, async () => {
      using _ = operation;
      try {
        return await operation.race(work(operation.remainingMs(), operation));
      } catch (error) {
        throw HedgerowError.is(error, "timeout") ? slowDatabaseError(error) : error;
      }
    });
  }
}

function slowDatabaseError(cause: HedgerowError): HedgerowError {
  const message = `${cause.message}, while waiting for the database: check that it is reachable, or allow more time`;
  return new HedgerowError("timeout", message, { cause });
}
