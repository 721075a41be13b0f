import { type ErrorCode, HedgerowError } from "../../../src/errors.ts";
import type { CallOptions } from "../../../src/runtime/runtime.ts";
import { timeLeft } from "../../../src/store/calls.ts";
import type { InboxStore } from "../../../src/store/inbox-ports.ts";
import { isUsersRow } from "../../../src/store/reserved-names.ts";
import type {
  Commit,
  CommitOutcome,
  Fence,
  LogStore,
  StoredEntry,
  Store,
  Takeover,
  TakeoverResult,
} from "../../../src/store/ports.ts";
import { WriteGenerations } from "../../../src/store/postgres/connection/guarded-writer.ts";
import type { ShardStore } from "../../../src/store/shard-ports.ts";
import { TimelineTracker } from "../../../src/store/timeline-tracker.ts";
import type { Machine } from "./machine.ts";
import type { Prng } from "./prng.ts";
import type { Scheduler } from "./scheduler.ts";
import type { Trace } from "./trace.ts";

const DEFAULT_TIMEOUT_MS = 10_000;
/** Minimum and maximum delay of a late call in milliseconds. */
const LATE_MS = [2_000, 5_000] as const;
/** Share of late calls that arrive after a purge has erased ids, and their delay in milliseconds. */
const VERY_LATE = { share: 0.2, ms: [60_000, 120_000] } as const;

/** Milliseconds in which PostgreSQL's adapter finds a silent connection, once the server is reachable. */
const SILENT_MS = 500;

/** The database's current faults. */
export interface StoreFaults {
  /** Milliseconds one way. */
  minDelayMs: number;
  maxDelayMs: number;
  /** Whether the database is unreachable: calls hang until their timeout. */
  down: boolean;
  /** Nodes that cannot reach the store. */
  cutOff: ReadonlySet<string>;
  /** Probability that a call is applied, and its response is lost. */
  lostReply: number;
  /** Additional delay of a call or its response in milliseconds, as in "take shards answer". */
  lateMs(address: string, what: string): number;
  /** Probability that a call, such as "commit", arrives seconds later, when its caller has abandoned it. */
  lateCall(what: string): number;
  /** Whether such calls still arrive. */
  deliversLate: boolean;
  /** Probability that a call fails at once without effect. */
  refusal: number;
  /** Code of the error with which every commit fails without effect. */
  appendError: ErrorCode | null;
  /** Whether the renewal of this lock fails without effect. The other locks of its statement are renewed. */
  failsRenewal(name: string, token: number): boolean;
}

/** Called at each commit, in the order of the commits. */
export interface CommitObserver {
  acquired(token: number, takeover: Takeover, at: number): void;
  committed(commit: Commit, fence: Fence | null): void;
  /** A replica became the primary. `lost`: versions that an asynchronous replica lacked; null for a synchronous one. */
  promoted(lost: readonly StoredEntry[] | null, at: number): void;
  /** A Go contender inserted the marker for an expired token. */
  marked(expired: number | null, at: number): void;
  /** A Go leader deleted all markers. */
  unmarked(): void;
  /** A Go contender wrote itself into the lock's row. */
  overwritten(token: number, writer: string, at: number): void;
}

export const NO_STORE_FAULTS: StoreFaults = {
  minDelayMs: 0.1,
  maxDelayMs: 3,
  down: false,
  cutOff: new Set(),
  lostReply: 0,
  lateMs: () => 0,
  lateCall: () => 0,
  deliversLate: false,
  refusal: 0,
  appendError: null,
  failsRenewal: () => false,
};

type WriterName = "own" | "users" | "log" | "semaphores" | "inbox";

const writerOfLock = (name: string): WriterName => (isUsersRow(name) ? "users" : "own");

/** The connection of one process to the database. */
export class StoreLink {
  /** The writers of the process, divided like those of PostgreSQL's adapter. */
  readonly #writers = new Map<
    WriterName,
    { readonly generations: WriteGenerations; stored: number }
  >();
  /** Ends each call without a response. */
  readonly #unanswered = new Set<() => void>();
  readonly #timeline = new TimelineTracker();

  constructor(
    private readonly database: Store,
    private readonly address: string,
    private readonly machine: Machine,
    private readonly scheduler: Scheduler,
    private readonly prng: Prng,
    private readonly faults: StoreFaults,
    private readonly trace: Trace,
    private readonly observer: CommitObserver,
    /** Whether writes name their generations. Otherwise an abandoned write takes effect whenever it arrives. */
    private readonly hasGenerations = false,
    /** null if the database has no replicas. */
    private readonly server: { readonly timeline: number } | null = null,
  ) {}

  /** Called when the faults end. Like PostgreSQL's adapter, ends the calls that were lost before their timeouts. */
  closeSilentConnections(): void {
    if (!this.hasGenerations) return;
    const lost = [...this.#unanswered];
    this.machine.schedule(SILENT_MS, () => {
      for (const end of lost) if (this.#unanswered.has(end)) end();
    });
  }

  #shards(shards: ShardStore): ShardStore {
    return {
      open: (session, former, options) =>
        this.#write("own", "open a session", options, () => shards.open(session, former)),
      heartbeat: (session, options) =>
        this.#write("own", "renew a session", options, () => shards.heartbeat(session)),
      end: (sessions, options) =>
        this.#write("own", "end sessions", options, () => shards.end(sessions)),
      close: (id, options) =>
        this.#write("own", "close a session", options, () => shards.close(id)),
      take: (id, given, options) =>
        this.#write("own", "take shards", options, () => shards.take(id, given)),
      release: (given, options) =>
        this.#write("own", "release shards", options, () => shards.release(given)),
      read: (given, options) => this.#call("read shards", options, () => shards.read(given)),
    };
  }

  #inbox(inbox: InboxStore): InboxStore {
    const read = <T>(what: string, apply: () => Promise<T>) => this.#call(what, {}, apply);
    const write = <T>(what: string, apply: () => Promise<T>) =>
      this.#write("inbox", what, {}, apply);
    return {
      exists: (options) => this.#call("find the inbox", options, () => inbox.exists()),
      poll: (...given) => read("poll the inbox", () => inbox.poll(...given)),
      sweep: (...given) => read("sweep the inbox", () => inbox.sweep(...given)),
      nextCalls: (...given) => read("read next calls", () => inbox.nextCalls(...given)),
      read: (id) => read("read a call", () => inbox.read(id)),
      update: (...given) => write("update a call", () => inbox.update(...given)),
      remove: (id) => write("remove a call", () => inbox.remove(id)),
      erase: (key, options) => this.#write("inbox", "erase calls", options, () => inbox.erase(key)),
      removeRejected: (...given) => write("remove rejected", () => inbox.removeRejected(...given)),
    };
  }

  /** The database for the process. */
  store(): Store {
    const { lock, settings, log, semaphores, inbox } = this.database;
    const { acquireFree } = lock;
    const renewalError = (name: string, token: number): HedgerowError | null =>
      this.faults.failsRenewal(name, token)
        ? new HedgerowError("unavailable", "store: the row is locked")
        : null;
    const renewRow = async ({ name, token }: { name: string; token: number }) => {
      const error = renewalError(name, token);
      if (error !== null) return error;
      const [outcome, row] = await Promise.all([lock.renew(name, token), lock.read(name)]);
      return outcome === "lost" ? outcome : { leaseMs: row?.leaseMs ?? null };
    };
    const { observer, scheduler } = this;
    if (log === null || semaphores === null) throw new Error("the simulated database has a log");
    return {
      lock: {
        lacksAges: lock.lacksAges,
        read: (name, options) =>
          isUsersRow(name)
            ? this.#readSettled("users", "read", options, () => lock.read(name))
            : this.#call("read", options, () => lock.read(name)),
        list: (prefix, options) => this.#call("list", options, () => lock.list(prefix)),
        listHeld: (limit, options) => this.#call("list held", options, () => lock.listHeld(limit)),
        listUnreleased: (after, limit, options) =>
          this.#call("list unreleased", options, () => lock.listUnreleased(after, limit)),
        acquire: (takeover, options) =>
          this.#write(
            writerOfLock(takeover.name),
            "acquire",
            options,
            () => lock.acquire(takeover),
            (result: TakeoverResult) => {
              if (result.kind === "acquired")
                observer.acquired(result.token, takeover, scheduler.now);
            },
          ),
        acquireFree:
          acquireFree &&
          ((contender, options) =>
            this.#write(
              "users",
              "acquire",
              options,
              () => acquireFree(contender),
              (token) => {
                const takeover = { ...contender, expectedToken: null, minAgeMs: Infinity };
                if (token !== null) observer.acquired(token, takeover, scheduler.now);
              },
            )),
        renew: (name, token, options) =>
          this.#write(writerOfLock(name), "renew", options, () => {
            const error = renewalError(name, token);
            return error === null ? lock.renew(name, token) : Promise.reject(error);
          }),
        renewAll: lock.lacksAges
          ? (locks, options) =>
              this.#write("users", "renew all", options, () => Promise.all(locks.map(renewRow)))
          : undefined,
        release: (name, token, options) =>
          this.#write(writerOfLock(name), "release", options, () => lock.release(name, token)),
        listReleased: (after, limit, options) =>
          this.#call("list released", options, () => lock.listReleased(after, limit)),
        remove: (locks, options) =>
          this.#write("users", "remove", options, () => lock.remove(locks)),
      },
      settings: {
        read: (name, options) => this.#call("read a setting", options, () => settings.read(name)),
        list: (prefix, options) =>
          this.#call("list settings", options, () => settings.list(prefix)),
        change: (name, from, to, options) =>
          this.#write("own", "change a setting", options, () => settings.change(name, from, to)),
      },
      inbox: inbox && this.#inbox(inbox),
      shards: (lockName) => this.#shards(this.database.shards(lockName)),
      log: {
        timeline: this.server === null ? undefined : this.#timeline,
        abilities: () => log.abilities(),
        commit: (commit, fence, options) => this.#commit(log, commit, fence, options),
        lookUp: (lookup, options) =>
          this.#call("look up", options, () =>
            log.lookUp(lookup, { ignoresAbandonedCommits: options?.ignoresAbandonedCommits }),
          ),
        end: (options) => this.#call("end", options, () => log.end()),
        changes: (prefix, after, size, options) =>
          this.#call("changes", options, () => log.changes(prefix, after, size)),
        newest: (prefix, at, start, size, options) =>
          this.#call("newest", options, () => log.newest(prefix, at, start, size)),
        time: (options) => this.#call("time", options, () => log.time()),
        read: (key, limit, options) =>
          this.#call("get", options, () =>
            log.read(key, limit, { omitsLargeValue: options?.omitsLargeValue }),
          ),
        readPage: (key, before, size, options) =>
          this.#call("read a page", options, () => log.readPage(key, before, size)),
        readAfter: (key, after, limit, options) =>
          this.#call("read on", options, () => log.readAfter(key, after, limit)),
        keys: (after, limit, options) => this.#call("keys", options, () => log.keys(after, limit)),
        trim: (keys, keep, limit, fence, options) =>
          this.#write("log", "trim", options, () => log.trim(keys, keep, limit, fence)),
      },
      semaphores: {
        hasOtherWriters: semaphores.hasOtherWriters,
        read: (name, options) =>
          this.#readSettled("semaphores", "read permits", options, () => semaphores.read(name)),
        namesOf: (cluster, options) =>
          this.#call("list semaphores", options, () => semaphores.namesOf(cluster)),
        change: (changes, fence, options) =>
          this.#write("semaphores", "change permits", options, () =>
            semaphores.change(changes, fence),
          ),
      },
      identity: (options) => this.#call("identity", options, () => this.database.identity()),
      ping: (options) => this.#call("ping", options, () => this.database.ping()),
      close: async () => {},
    };
  }

  /** Only a commit with a fence is ordered by generations. The port promises no more. */
  #commit(
    log: LogStore,
    commit: Commit,
    fence: Fence | null,
    options?: CallOptions,
  ): Promise<CommitOutcome> {
    const apply = async () => {
      const { appendError } = this.faults;
      if (appendError !== null) throw new HedgerowError(appendError, "store: commit refused");
      return await log.commit(commit, fence);
    };
    const observe = ({ kind }: CommitOutcome) => {
      if (kind === "committed") this.observer.committed(commit, fence);
    };
    return fence === null
      ? this.#call("commit", options, apply, observe)
      : this.#write("log", "commit", options, apply, observe);
  }

  #write<T>(
    name: WriterName,
    what: string,
    options: CallOptions = {},
    apply: () => Promise<T>,
    committed: (result: T) => void = () => {},
  ): Promise<T> {
    if (!this.hasGenerations) return this.#call(what, options, apply, committed);
    const writer = this.#writer(name);
    const guarded = async (generation: number) =>
      writer.stored === generation ? { result: await apply() } : null;
    return writer.generations
      .write(what, options, (generation, rest) =>
        this.#call(
          what,
          rest,
          () => guarded(generation),
          (done) => done && committed(done.result),
        ),
      )
      .then(({ result }) => result);
  }

  async #readSettled<T>(
    name: WriterName,
    what: string,
    options: CallOptions = {},
    apply: () => Promise<T>,
  ): Promise<T> {
    const rest = timeLeft(this.machine, options);
    if (this.hasGenerations) await this.#writer(name).generations.settle(what, options);
    return this.#call(what, rest(), apply);
  }

  #writer(name: WriterName) {
    const writer = this.#writers.get(name) ?? {
      stored: 0,
      generations: new WriteGenerations(this.machine, (former, options) =>
        this.#call("raise the generation", options, async (): Promise<number> => {
          writer.stored = Math.max(writer.stored, former + 1);
          return writer.stored;
        }),
      ),
    };
    this.#writers.set(name, writer);
    return writer;
  }

  #call<T>(
    what: string,
    options: CallOptions = {},
    apply: () => Promise<T>,
    committed: (result: T) => void = () => {},
  ): Promise<T> {
    const { machine, faults, prng } = this;
    const timeoutMs = options.timeoutMs ?? DEFAULT_TIMEOUT_MS;
    return new Promise((resolve, reject) => {
      const end = () => {
        this.#unanswered.delete(end);
        reject(new HedgerowError("timeout", `store: ${what} not answered`));
      };
      this.#unanswered.add(end);
      const timer = machine.schedule(timeoutMs, end);
      const answer = (settle: () => void) =>
        this.#travel(`${what} answer`, () =>
          machine.arrive(() => {
            timer.cancel();
            this.#unanswered.delete(end);
            if (this.server !== null) this.#timeline.update(this.server.timeline);
            settle();
          }),
        );
      if (prng.chance(faults.refusal)) {
        answer(() => reject(new HedgerowError("unavailable", `store: ${what} refused`)));
        return;
      }
      const lost = prng.chance(faults.lostReply);
      const send = () =>
        this.#travel(what, () =>
          apply().then(
            (result) => {
              committed(result);
              if (!lost) answer(() => resolve(result));
            },
            (error: unknown) => answer(() => reject(HedgerowError.from(error))),
          ),
        );
      const lateCall = faults.lateCall(what);
      if (lateCall === 0 || !prng.chance(lateCall)) return send();
      const [minMs, maxMs] = prng.chance(VERY_LATE.share) ? VERY_LATE.ms : LATE_MS;
      this.scheduler.after(prng.between(minMs, maxMs), () => faults.deliversLate && send());
    });
  }

  /** Carries a message to or from the database, unless the database is unreachable on arrival. */
  #travel(what: string, arrive: () => void): void {
    const { prng, faults, address } = this;
    const delayMs = prng.between(faults.minDelayMs, faults.maxDelayMs);
    this.scheduler.after(delayMs + faults.lateMs(address, what), () => {
      if (faults.down || faults.cutOff.has(address)) return;
      this.trace.add(this.scheduler.now, `store ${what}`);
      arrive();
    });
  }
}
