import { usageError } from "../errors.ts";
import { CallLimiter } from "../flow/call-limiter.ts";
import type { AwaitCommitsRequest } from "../gen/hedgerow/v1/claims_pb.ts";
import type { ServedCall } from "../rpc/port.ts";
import { Operation } from "../runtime/operation.ts";
import type { CallOptions } from "../runtime/runtime.ts";
import { checkUserKey } from "../store/limits.ts";
import type { StoredEntry } from "../store/ports.ts";
import type { GetOptions, WatchOptions } from "./api.ts";
import { notLeaderError } from "./commit/committer.ts";
import { type KeyPage, type KeysOptions, readKeyPage } from "./key-page.ts";
import type { StoredLogOptions } from "./options.ts";
import { type PageOptions, readPage, type VersionPage } from "./page.ts";
import { KeyWatchers, MAX_KEYS } from "./watch/key-watchers.ts";
import { RecentCommits } from "./watch/recent-commits.ts";

/** Default timeout of a get, in milliseconds. */
const GET_TIMEOUT_MS = 10_000;
/** Maximum milliseconds for which a watching node waits for a commit. */
const MAX_WAIT_MS = 10_000;

/** The reading half of the log. Each node reads from its own connection to the store. */
export class LogReader {
  /** Reads need no leader, so they do not wait behind puts. */
  readonly #gets: CallLimiter;
  readonly #commits: RecentCommits;
  readonly #watchers: KeyWatchers;

  constructor(private readonly options: StoredLogOptions) {
    const { runtime, shutdown, directory, leadership } = options;
    this.#gets = new CallLimiter(runtime.clock, shutdown);
    this.#commits = new RecentCommits(runtime.clock);
    this.#watchers = new KeyWatchers(options);
    directory.onChange(() => {
      if (leadership.heldLease() === null) this.#commits.end(notLeaderError("watch"));
    });
  }

  /** Number of watchers on this node. */
  get watching(): number {
    return this.#watchers.size;
  }

  /** Reads versions, newest first. See ReadLimit. */
  async get(key: string, options: GetOptions = {}): Promise<StoredEntry[]> {
    checkUserKey(key);
    const { limit = 0 } = options;
    if (!Number.isSafeInteger(limit)) {
      throw usageError(`get: limit ${limit}: give a whole number`);
    }
    return this.#read("get", options, key.length, (timeoutMs) =>
      this.options.store.read(key, limit, { timeoutMs }),
    );
  }

  /** Reads versions in pages. */
  async getPage(key: string, options: PageOptions = {}): Promise<VersionPage> {
    checkUserKey(key);
    const { limit, pageToken } = options;
    return this.#read("get", options, key.length, (timeoutMs) =>
      readPage(this.options.store, key, { limit, pageToken, timeoutMs }),
    );
  }

  /** Reads users' keys by prefix, in pages. */
  async keys(options: KeysOptions = {}): Promise<KeyPage> {
    return this.#read("keys", options, 0, (timeoutMs, { signal }) =>
      readKeyPage(this.options.store, { ...options, timeoutMs, signal }),
    );
  }

  /** See HedgerowNode.watch. */
  watch(key: string, { fromId, signal }: WatchOptions = {}): AsyncIterableIterator<StoredEntry> {
    return this.#watchers.watch(key, fromId, signal);
  }

  /**
   * Reports a commit of this node, also one with an unknown outcome. `token` is that of the leader's fence; null: the
   * commit had none.
   */
  committed(token: number | null, keys: readonly string[]): void {
    if (token !== null) this.#commits.add(token, keys);
    else for (const key of keys) this.#watchers.written(key);
  }

  /** Tells a watching node which of its keys were written. */
  async serveAwaitCommits(
    { keys, since, token, waitMs }: AwaitCommitsRequest,
    { timeoutMs, signal }: ServedCall,
  ) {
    if (keys.length > MAX_KEYS) {
      throw usageError(`watch: more than ${MAX_KEYS} keys in one request`);
    }
    const claim = this.options.leadership.heldLease();
    if (claim === null) throw notLeaderError("watch");
    const seen = { token: Number(token), since: Number(since) };
    const ms = Math.min(waitMs, MAX_WAIT_MS, timeoutMs);
    const answer = await this.#commits.next(claim.token, keys, seen, ms, signal);
    return { keys: [...answer.keys], token: BigInt(answer.token), since: BigInt(answer.since) };
  }

  /** Runs a read of the store. `work` gets the remaining time in milliseconds. */
  #read<T>(
    what: string,
    options: CallOptions,
    bytes: number,
    work: (timeoutMs: number, operation: Operation) => Promise<T>,
  ): Promise<T> {
    const { runtime, shutdown } = this.options;
    const operation = new Operation(runtime.clock, what, options, GET_TIMEOUT_MS, shutdown);
    return this.#gets.run(operation, bytes, async () => {
      using _ = operation;
      return await operation.race(work(operation.remainingMs(), operation));
    });
  }
}
