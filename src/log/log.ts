import { errorFields, HedgerowError, usageError } from "../errors.ts";
import { type AwaitCommitsRequest, ClaimService } from "../gen/hedgerow/v1/claims_pb.ts";
import { type AppendRequest, PeerService } from "../gen/hedgerow/v1/peer_pb.ts";
import { type Attempt, callLeader, notLeaderError } from "../leader/call-leader.ts";
import { RateLimitedWarner } from "../observe/rate-limited-warner.ts";
import { CallLimiter } from "../flow/call-limiter.ts";
import { type Address, type PeerRoute, serve, type ServedCall } from "../rpc/port.ts";
import { Operation, sleep } from "../runtime/operation.ts";
import type { CallOptions } from "../runtime/runtime.ts";
import { checkConditions, checkEntryId, checkUserKey, checkValue } from "../store/limits.ts";
import {
  type AppendOutcome,
  type LogStore,
  type NewEntry,
  NO_APPEND_ID,
  type StoredEntry,
} from "../store/ports.ts";
import { type CommitListener, Committer, notLeader, putBytes } from "./committer.ts";
import { Compactor } from "./compactor.ts";
import type { GetOptions, PutOptions, PutResult, WatchOptions } from "./api.ts";
import {
  conditionsOf,
  entryFromWire,
  entryToWire,
  type PutEntry,
  refusalError,
  unknownOutcome,
} from "./conditions.ts";
import { type KeyPage, type KeysOptions, readKeyPage } from "./key-page.ts";
import { KeyWatchers, MAX_KEYS } from "./watch/key-watchers.ts";
import type { LogOptions, StoredLogOptions } from "./options.ts";
import { type PageOptions, readPage, type VersionPage } from "./page.ts";
import { RecentCommits } from "./watch/recent-commits.ts";

/** Pause before a direct write with an unknown outcome is repeated, in milliseconds. */
const REPEAT_PAUSE_MS = 20;
/** Default timeout of a get, in milliseconds. */
const GET_TIMEOUT_MS = 10_000;
/** Maximum milliseconds for which a watching node waits for a commit. */
const MAX_WAIT_MS = 10_000;

/** The parts of a log that has a table. */
interface LogParts {
  readonly store: LogStore;
  readonly committer: Committer;
  readonly commits: RecentCommits;
  readonly watchers: KeyWatchers;
}

/**
 * The append-only key/value log. The leader writes, and each node reads from the store.
 *
 * A put passes a `CallLimiter` and goes to the leader, whose `Committer` writes all waiting puts in one transaction. A
 * direct put goes to the store instead. Each commit is reported to `RecentCommits`, which other nodes poll for their
 * watched keys, and to the `Compactor`, which deletes old versions. `KeyWatchers` serves this node's watches, and reads
 * the versions from the store.
 */
export class Log {
  /** Handlers for requests from other nodes. */
  readonly routes: readonly PeerRoute[] = [
    serve(PeerService.method.append, (request, call) => this.serveAppend(request, call)),
    serve(ClaimService.method.awaitCommits, (request, call) =>
      this.serveAwaitCommits(request, call),
    ),
  ];
  readonly #parts: LogParts | null;
  readonly #puts: CallLimiter;
  /** Direct puts and gets need no leader, so they do not wait behind other puts. */
  readonly #directPuts: CallLimiter;
  readonly #gets: CallLimiter;

  constructor(private readonly options: LogOptions) {
    const { runtime, shutdown } = options;
    this.#puts = new CallLimiter(runtime.clock, shutdown);
    this.#directPuts = new CallLimiter(runtime.clock, shutdown);
    this.#gets = new CallLimiter(runtime.clock, shutdown);
    this.#parts = options.store && openParts({ ...options, store: options.store });
  }

  async put(key: string, value: string, put: PutOptions = {}): Promise<PutResult> {
    const { store } = this.#open();
    checkUserKey(key);
    checkValue(value);
    const id = this.#entryId(put);
    const conditions = conditionsOf(put);
    const { runtime, shutdown, putTimeoutMs, self } = this.options;
    const plain = { key, value, id, leader: self };
    const entry = conditions === null ? plain : { ...plain, ...conditions };
    const operation = new Operation(runtime.clock, "put", put, putTimeoutMs, shutdown);
    const isDirect = put.directWrite === true;
    const limiter = isDirect ? this.#directPuts : this.#puts;
    return limiter.run(operation, putBytes(entry), async () => {
      using _ = operation;
      const timestamp = isDirect
        ? await this.#writeDirectly(store, entry, operation)
        : await this.#writeThroughLeader(entry, operation, put.noAppend === true ? 0 : Infinity);
      return { id, timestamp };
    });
  }

  async #writeThroughLeader(
    entry: NewEntry,
    operation: Operation,
    repeats: number,
  ): Promise<number> {
    const { self } = this.options;
    const rules = {
      repeats,
      endsWithTerm: true,
      mayConflictPass: entry.ifVersion === NO_APPEND_ID,
    };
    const timestamp = await callLeader(operation, this.options, rules, ({ address }, attempt) => {
      const append =
        address === self
          ? this.#appendHere(entry, operation)
          : this.#appendAt(address, entry, attempt);
      return entry.fence === undefined ? append : append.catch(fencedIsFinal);
    });
    if (!(timestamp instanceof HedgerowError)) return timestamp;
    if (entry.fence !== undefined) this.options.onFenced(entry.fence);
    throw timestamp;
  }

  /** Reads versions from this node's own connection to the store, newest first. See ReadLimit. */
  async get(key: string, options: GetOptions = {}): Promise<StoredEntry[]> {
    const { store } = this.#open();
    checkUserKey(key);
    const { limit = 0 } = options;
    if (!Number.isSafeInteger(limit)) {
      throw usageError(`get: limit ${limit}: give a whole number`);
    }
    return this.#read("get", options, key.length, (timeoutMs) =>
      store.read(key, limit, { timeoutMs }),
    );
  }

  /** Reads versions in pages. */
  async getPage(key: string, options: PageOptions = {}): Promise<VersionPage> {
    const { store } = this.#open();
    checkUserKey(key);
    const { limit, pageToken } = options;
    return this.#read("get", options, key.length, (timeoutMs) =>
      readPage(store, key, { limit, pageToken, timeoutMs }),
    );
  }

  /** Reads users' keys by prefix, in pages. */
  async keys(options: KeysOptions = {}): Promise<KeyPage> {
    const { store } = this.#open();
    return this.#read("keys", options, 0, (timeoutMs, { signal }) =>
      readKeyPage(store, { ...options, timeoutMs, signal }),
    );
  }

  /** Number of watchers on this node, and of puts that wait for it to write them. */
  get stats(): { readonly watching: number; readonly waiting: number } {
    const { watchers, committer } = this.#parts ?? {};
    return { watching: watchers?.size ?? 0, waiting: committer?.waiting ?? 0 };
  }

  /** See HedgerowNode.watch. */
  watch(key: string, { fromId, signal }: WatchOptions = {}): AsyncIterableIterator<StoredEntry> {
    return this.#open().watchers.watch(key, fromId, signal);
  }

  /** Handles a put that another node sent to this one as the leader. */
  async serveAppend(request: AppendRequest, call: ServedCall): Promise<{ timestamp: number }> {
    const entry = entryFromWire(request);
    checkUserKey(entry.key);
    checkValue(entry.value);
    if (entry.id !== NO_APPEND_ID) checkEntryId(entry.id);
    checkConditions(entry);
    const { runtime, self } = this.options;
    const deadline = runtime.clock.now() + call.timeoutMs;
    try {
      const { committer } = this.#open();
      return { timestamp: await committer.append({ ...entry, leader: self }, deadline) };
    } catch (error) {
      if (!HedgerowError.is(error, "not_leader")) throw error;
      throw notLeaderError(error.message, this.options);
    }
  }

  /** Tells a watching node which of its keys were written. */
  async serveAwaitCommits(
    { keys, since, token, waitMs }: AwaitCommitsRequest,
    { timeoutMs, signal }: ServedCall,
  ) {
    const { commits } = this.#open();
    if (keys.length > MAX_KEYS) {
      throw usageError(`watch: more than ${MAX_KEYS} keys in one request`);
    }
    const claim = this.options.leadership.heldLease();
    if (claim === null) throw notLeader("watch");
    const seen = { token: Number(token), since: Number(since) };
    const ms = Math.min(waitMs, MAX_WAIT_MS, timeoutMs);
    const answer = await commits.next(claim.token, keys, seen, ms, signal);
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

  /** Repeats an append with an unknown outcome, unless the entry has no id by which the store would recognize it. */
  async #writeDirectly(store: LogStore, entry: NewEntry, operation: Operation): Promise<number> {
    for (let repeated = false; ; repeated = true) {
      let outcome: AppendOutcome | undefined;
      try {
        const limits = { timeoutMs: operation.remainingMs(), signal: operation.signal };
        [outcome] = await operation.race(store.append([entry], null, limits));
      } catch (error) {
        if (operation.ended?.code === "stopped") throw unknownOutcome();
        if (!HedgerowError.is(error, "outcome_unknown")) {
          // This attempt did nothing, but an earlier one may have written the entry.
          throw repeated && error !== operation.ended ? unknownOutcome() : error;
        }
        if (entry.id === NO_APPEND_ID || operation.remainingMs() <= 2 * REPEAT_PAUSE_MS)
          throw error;
        await sleep(this.options.runtime.clock, REPEAT_PAUSE_MS);
        continue;
      }
      if (outcome === undefined)
        throw new HedgerowError("internal", "an append returned no outcome");
      if (outcome.kind !== "written") throw refusalError(entry, outcome, repeated);
      this.#parts?.watchers.written(entry.key);
      return outcome.timestamp;
    }
  }

  async #appendAt(leader: Address, entry: PutEntry, attempt: Attempt): Promise<number> {
    const { append } = PeerService.method;
    const reply = await this.options.peers.unary(leader, append, entryToWire(entry), attempt);
    return reply.timestamp;
  }

  #appendHere(entry: NewEntry, operation: Operation): Promise<number> {
    const commit = this.#open().committer.append(entry, operation.deadline);
    // The committer ends the put at its deadline, and when the node stops.
    if (operation.callerSignal === undefined) return commit;
    return operation.race(commit).catch((error: unknown) => {
      // The committer finishes its batch, and reports which puts were certainly not written.
      if (operation.ended?.code === "stopped") return commit;
      throw error;
    });
  }

  #entryId(put: PutOptions): string {
    if (put.noAppend === true) {
      if (put.id === undefined || put.id === NO_APPEND_ID) return NO_APPEND_ID;
      throw usageError("put: noAppend and id exclude each other: drop one");
    }
    if (put.id !== undefined) checkEntryId(put.id);
    return put.id ?? this.options.runtime.random.id();
  }

  /** Throws `not_supported` without a log table. */
  #open(): LogParts {
    if (this.#parts !== null) return this.#parts;
    const message = "not supported: no log table is configured (--log-table)";
    throw new HedgerowError("not_supported", message);
  }
}

function openParts(options: StoredLogOptions): LogParts {
  const { store, leadership, runtime, directory, self, retention, shutdown } = options;
  const commits = new RecentCommits(runtime.clock);
  const watchers = new KeyWatchers(options);
  const compactor = retention && new Compactor(options, retention);
  const warner = new RateLimitedWarner(runtime.clock, options.logger);
  const onCommit: CommitListener = ({ token }, entries, outcomes) => {
    commits.add(token, entries);
    if (outcomes === null) return;
    compactor?.written(entries, outcomes);
    for (const outcome of outcomes) {
      if (outcome.kind !== "failed") continue;
      warner.warn(outcome.error.code, "cannot write a key", errorFields(outcome.error));
    }
  };
  const committer = new Committer(store, leadership, runtime.clock, onCommit, shutdown);
  directory.onChange(() => {
    const claim = leadership.heldLease();
    if (claim === null) commits.end(notLeader("watch"));
    else compactor?.lead(claim.token);
    if (directory.leader !== null && directory.leader.address !== self) committer.leaderChanged();
  });
  return { store, committer, commits, watchers };
}

/**
 * `fenced` always comes from the entry's own condition, so the outcome is final: no other leader would write the
 * entry. If a leader's own token is rejected, it throws `not_leader` instead.
 */
function fencedIsFinal(error: unknown): HedgerowError {
  if (HedgerowError.is(error, "fenced")) return error;
  throw error;
}
