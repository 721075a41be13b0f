import { HedgerowError } from "../../errors.ts";
import { Operation, sleep } from "../../runtime/operation.ts";
import { backoffMs, type CallOptions, type Runtime } from "../../runtime/runtime.ts";
import {
  canceledError,
  checkStart,
  DEFAULT_TIMEOUT_MS,
  storeClosedError,
  unknownOutcomeError,
} from "../calls.ts";
import type { SpannerClient } from "./client.ts";
import {
  Grpc,
  grpcCode,
  isAborted,
  isSessionGone,
  isTransient,
  noResponseMessage,
  retryDelayMs,
  spannerError,
} from "./errors.ts";
import { LiveClient } from "./live-client.ts";
import { Sessions } from "./sessions.ts";
import {
  type ResultSize,
  type SnapshotReader,
  SpannerTransaction,
  type Work,
} from "./transaction.ts";
import { microsOf, type Mutation, type Row, type Statement } from "./values.ts";

/** An account may have the permission for reads only. */
type Access = "read" | "write";

/**
 * Back-off before the retry of a call that did nothing, in milliseconds: doubled each time, minus a jitter of up to a
 * half.
 */
const PAUSE_MS = { first: 20, longest: 1_000 };
/** Maximum retries of a call that did nothing because its connection or session was lost. */
const RECONNECTIONS = 3;
/** Milliseconds that `close` waits for the clean-up after calls. */
const CLOSE_MS = 1_000;

export interface ConnectionOptions {
  readonly client: SpannerClient;
  readonly database: string;
  readonly runtime: Runtime;
  /** Creates a client to replace one with a silent connection; null: clients are not replaced. */
  readonly another?: ((former: SpannerClient) => Promise<SpannerClient>) | null;
  /** Whether a read-write transaction waits until earlier ones with an unknown outcome can no longer be committed. */
  readonly ordered?: boolean;
}

/**
 * One client with its own sessions. Every call ends by its deadline, and its error shows whether anything may have
 * been written. Throws `conflict` if a row to insert exists; nothing was written then.
 */
export class Connection implements AsyncDisposable {
  readonly database: string;
  readonly runtime: Runtime;
  readonly #clients: LiveClient;
  readonly #sessions: Sessions;
  readonly #shutdown = new AbortController();
  /** Aborts when nothing can be sent any more. */
  readonly #closed = new AbortController();
  /** Rollbacks of transactions that ended calls have left open. */
  readonly #cleanUps = new Set<Promise<void>>();
  /** Resolves when transactions with an unknown outcome can no longer be committed. */
  #settled: Promise<void> = Promise.resolve();
  readonly #hasSucceeded: Record<Access, boolean> = { read: false, write: false };

  constructor(private readonly options: ConnectionOptions) {
    const { client, database, runtime, another = null } = options;
    this.database = database;
    this.runtime = runtime;
    this.#clients = new LiveClient(client, another, database, runtime.clock);
    this.#sessions = new Sessions(this.#clients, database);
  }

  /** The rows of a strong read. */
  query<Columns extends Row>(
    what: string,
    options: CallOptions,
    statement: Statement,
    size?: ResultSize,
  ): Promise<readonly Columns[]> {
    return this.#run("read", what, options, (attempt) => attempt.query(statement, size));
  }

  /** Runs reads on one snapshot. They take no locks. */
  readOnly<T>(
    what: string,
    options: CallOptions,
    work: (snapshot: SnapshotReader) => Promise<T>,
  ): Promise<T> {
    return this.#run("read", what, options, work);
  }

  /** Like `query`, but first waits until all commits with an unknown outcome have taken effect or never will. */
  querySettled<Columns extends Row>(
    what: string,
    options: CallOptions,
    statement: Statement,
    size?: ResultSize,
  ): Promise<readonly Columns[]> {
    return this.#run("read", what, options, async (attempt) => {
      await attempt.operation.race(this.#settled);
      return attempt.query(statement, size);
    });
  }

  /** The database's time, in microseconds since the epoch. */
  async time(options: CallOptions = {}): Promise<number> {
    const [[time] = []] = await this.query("store", options, { sql: "SELECT CURRENT_TIMESTAMP" });
    return microsOf(time) ?? 0;
  }

  /** Writes without a previous read, in one round trip. Returns the commit timestamp in microseconds. */
  write(what: string, options: CallOptions, mutations: readonly Mutation[]): Promise<number> {
    return this.#run("write", what, options, (attempt) =>
      this.#repeat(attempt.operation, isAborted, () => attempt.commitOnce(mutations)),
    );
  }

  /** Runs one read-write transaction. `work` runs again if another transaction went first. */
  readWrite<T>(what: string, options: CallOptions, work: Work<T>): Promise<T> {
    return this.#run("write", what, options, async (attempt) => {
      const { operation } = attempt;
      if (this.options.ordered === true) await operation.race(this.#settled);
      return this.#repeat(operation, isAborted, () => attempt.readWrite(work, this.runtime));
    });
  }

  /** Fails calls in progress with `stopped`, and rolls back their transactions. */
  async close(): Promise<void> {
    if (this.#shutdown.signal.aborted) return;
    this.#shutdown.abort(storeClosedError("store"));
    const { clock } = this.runtime;
    using bound = new Operation(clock, "close", {}, CLOSE_MS);
    await bound.race(Promise.all(this.#cleanUps)).catch(() => {}); // Spanner ends the rest by itself
    this.#closed.abort();
    await this.#sessions.close();
    await this.#clients.close();
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  async #run<T>(
    access: Access,
    what: string,
    options: CallOptions,
    work: (attempt: SpannerTransaction) => Promise<T>,
  ): Promise<T> {
    const shutdown = this.#shutdown.signal;
    if (shutdown.aborted) throw storeClosedError(what);
    checkStart(what, options);
    const { clock } = this.runtime;
    using operation = new Operation(clock, what, options, DEFAULT_TIMEOUT_MS, shutdown);
    try {
      let reconnections = 0;
      // Another session or connection may succeed.
      const again = (error: unknown) =>
        (isSessionGone(error) || isTransient(error)) && reconnections++ < RECONNECTIONS;
      const result = await this.#repeat(operation, again, () => this.#attempt(operation, work));
      this.#hasSucceeded.read = true;
      this.#hasSucceeded[access] = true;
      return result;
    } catch (error) {
      const ended = error === operation.ended || HedgerowError.is(error, "timeout", "stopped");
      if (!ended) throw this.#callError(access, what, error);
      if (shutdown.aborted) throw storeClosedError(what);
      if (options.signal?.aborted) throw canceledError(what, options.signal);
      const message = `${what}: ${noResponseMessage(this.database)}`;
      throw new HedgerowError("unavailable", message, { cause: error });
    }
  }

  /** Credentials and permissions that have worked once are no mistake: their refusal is then an outage, as during a rotation. */
  #callError(access: Access, what: string, cause: unknown): HedgerowError {
    const error = spannerError(what, this.database, cause);
    const code = grpcCode(cause);
    const isOutage =
      (code === Grpc.UNAUTHENTICATED && this.#hasSucceeded.read) ||
      (code === Grpc.PERMISSION_DENIED && this.#hasSucceeded[access]);
    return isOutage ? new HedgerowError("unavailable", error.message, { cause }) : error;
  }

  /** Repeats `run` until it succeeds, `again` returns false, or the time is over. Then throws the last error. */
  async #repeat<T>(
    operation: Operation,
    again: (error: unknown) => boolean,
    run: () => Promise<T>,
  ): Promise<T> {
    const { clock, random } = this.runtime;
    for (let tries = 0; ; tries++) {
      try {
        return await run();
      } catch (error) {
        if (!again(error)) throw error;
        const pauseMs =
          retryDelayMs(error) ?? backoffMs(random, tries, PAUSE_MS.first, PAUSE_MS.longest);
        if (pauseMs >= operation.remainingMs()) throw error;
        await sleep(clock, pauseMs, operation.signal);
      }
    }
  }

  async #attempt<T>(
    operation: Operation,
    work: (attempt: SpannerTransaction) => Promise<T>,
  ): Promise<T> {
    const session = await this.#sessions.take(operation);
    const attempt = new SpannerTransaction(operation, this.#clients, session);
    const working = work(attempt);
    const cleanUp = this.#cleanUp(session, attempt, working);
    this.#cleanUps.add(cleanUp);
    void cleanUp.finally(() => this.#cleanUps.delete(cleanUp));
    try {
      return await operation.race(working);
    } catch (error) {
      if (!attempt.committing) throw error;
      this.#settled = Promise.all([this.#settled, cleanUp]).then(() => {});
      throw unknownOutcomeError(operation.what, `spanner:${this.database}`, { cause: error });
    }
  }

  /** Ends an attempt's transaction, which would block others. Waits until nothing of the attempt is in progress. */
  async #cleanUp(
    session: string,
    attempt: SpannerTransaction,
    working: Promise<unknown>,
  ): Promise<void> {
    const error = await working.then(
      () => null,
      (thrown: unknown) => thrown,
    );
    const state = await attempt.end(error, this.runtime, this.#closed.signal);
    this.#sessions.release(session, state);
  }
}
