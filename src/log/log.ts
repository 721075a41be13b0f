import { errorFields, HedgerowError, usageError } from "../errors.ts";
import { ClaimService } from "../gen/hedgerow/v1/claims_pb.ts";
import { type AppendRequest, PeerService } from "../gen/hedgerow/v1/peer_pb.ts";
import { type Attempt, callLeader, notLeaderError } from "../leader/call-leader.ts";
import { RateLimitedWarner } from "../observe/rate-limited-warner.ts";
import { CallLimiter } from "../flow/call-limiter.ts";
import { type Address, type PeerRoute, serve, type ServedCall } from "../rpc/port.ts";
import { Operation, sleep } from "../runtime/operation.ts";
import { checkConditions, checkEntryId, checkUserKey, checkValue } from "../store/limits.ts";
import { type AppendOutcome, type LogStore, type NewEntry, NO_APPEND_ID } from "../store/ports.ts";
import { type CommitListener, Committer, putBytes } from "./committer.ts";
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
import { LogReader } from "./log-reader.ts";
import type { LogOptions, StoredLogOptions } from "./options.ts";

/** Pause before a direct write with an unknown outcome is repeated, in milliseconds. */
const REPEAT_PAUSE_MS = 20;

/** The parts of a log that has a table. */
interface LogParts {
  readonly store: LogStore;
  readonly committer: Committer;
  readonly reader: LogReader;
}

/**
 * The append-only key/value log. The leader writes, and each node reads from the store.
 *
 * A put passes a `CallLimiter` and goes to the leader, whose `Committer` writes all waiting puts in one transaction. A
 * direct put goes to the store instead. Each commit is reported to the `LogReader`, which serves reads and watches,
 * and to the `Compactor`, which deletes old versions.
 */
export class Log {
  /** Handlers for requests from other nodes. */
  readonly routes: readonly PeerRoute[] = [
    serve(PeerService.method.append, (request, call) => this.serveAppend(request, call)),
    serve(ClaimService.method.awaitCommits, (request, call) =>
      this.reader.serveAwaitCommits(request, call),
    ),
  ];
  readonly #parts: LogParts | null;
  readonly #puts: CallLimiter;
  /** Direct puts need no leader, so they do not wait behind other puts. */
  readonly #directPuts: CallLimiter;

  constructor(private readonly options: LogOptions) {
    const { runtime, shutdown } = options;
    this.#puts = new CallLimiter(runtime.clock, shutdown);
    this.#directPuts = new CallLimiter(runtime.clock, shutdown);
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

  /** Throws `not_supported` without a log table. */
  get reader(): LogReader {
    return this.#open().reader;
  }

  /** See LogReader.get. */
  async get(key: string, options?: GetOptions): ReturnType<LogReader["get"]> {
    return this.reader.get(key, options);
  }

  /** Number of watchers on this node, and of puts that wait for it to write them. */
  get stats(): { readonly watching: number; readonly waiting: number } {
    const { reader, committer } = this.#parts ?? {};
    return { watching: reader?.watching ?? 0, waiting: committer?.waiting ?? 0 };
  }

  /** See LogReader.watch. */
  watch(key: string, options?: WatchOptions): ReturnType<LogReader["watch"]> {
    return this.reader.watch(key, options);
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
      this.reader.committed(null, [entry.key]);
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
  const reader = new LogReader(options);
  const compactor = retention && new Compactor(options, retention);
  const warner = new RateLimitedWarner(runtime.clock, options.logger);
  const onCommit: CommitListener = ({ token }, entries, outcomes) => {
    reader.committed(
      token,
      entries.map(({ key }) => key),
    );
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
    if (claim !== null) compactor?.lead(claim.token);
    if (directory.leader !== null && directory.leader.address !== self) committer.leaderChanged();
  });
  return { store, committer, reader };
}

/**
 * `fenced` always comes from the entry's own condition, so the outcome is final: no other leader would write the
 * entry. If a leader's own token is rejected, it throws `not_leader` instead.
 */
function fencedIsFinal(error: unknown): HedgerowError {
  if (HedgerowError.is(error, "fenced")) return error;
  throw error;
}
