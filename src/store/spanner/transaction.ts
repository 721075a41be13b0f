import type { protos } from "@google-cloud/spanner-api";
import { HedgerowError } from "../../errors.ts";
import { Operation, sleepWithBackoff } from "../../runtime/operation.ts";
import type { Runtime } from "../../runtime/runtime.ts";
import { callOptions, type SpannerClient } from "./client.ts";
import {
  Grpc,
  grpcCode,
  isAborted,
  isGrpcOutcomeUnknown,
  isSessionGone,
  mayStillCommit,
} from "./errors.ts";
import type { LiveClient } from "./live-client.ts";
import {
  epochMicros,
  type Key,
  keySet,
  type Mutation,
  type Result,
  resultOf,
  type Row,
  type Statement,
  streamedResult,
  type Timestamp,
} from "./values.ts";

/** Pauses before a commit without a response, or a rollback, is sent again, in milliseconds. */
const REPLAY_PAUSE_MS = { first: 20, longest: 500 };
/**
 * Milliseconds during which a transaction without a commit is rolled back. Spanner itself ends blocking transactions
 * that were idle for 10 s.
 */
const ROLLBACK_MS = 30_000;
const ROLLBACK_TIMEOUT_MS = 2_000;

/** `large`: the response is streamed, since a plain one has at most 10 MiB. Small ones are cheaper as plain ones. */
export type ResultSize = "small" | "large";

/** State of a session after its use. */
export type SessionState =
  | "usable"
  /** The session may be invalid. Nothing is in progress, so it can be deleted. */
  | "stale"
  /** Spanner may still be using the session. */
  | "unknown"
  /** Spanner has deleted the session. */
  | "gone";

/**
 * Reads, and returns the result, or a function that makes the result from the commit's time in microseconds. What it
 * reads is unchanged when its writes are committed.
 */
export type Work<T> = (
  transaction: SpannerTransaction,
) => Promise<T | ((commitMicros: number) => T)>;

/** Reads that all see the database at one timestamp, which the first read chooses. */
export type SnapshotReader = Pick<
  SpannerTransaction,
  "read" | "query" | "readMicros" | "lowerPriority"
>;

/** One attempt of a call, on its own session: reads, a write, or sequential reads and then writes. */
export class SpannerTransaction {
  /** The read-write transaction, which its first read begins; undefined outside of `readWrite`. */
  #selector: protos.google.spanner.v1.ITransactionSelector | undefined;
  /** Timestamp of the reads outside of `readWrite`; null before the first. */
  #readAt: Timestamp | null = null;
  #mutations: Mutation[] = [];
  #committing = false;
  #isLowPriority = false;

  constructor(
    readonly operation: Operation,
    private readonly clients: LiveClient,
    private readonly session: string,
  ) {}

  /** Whether a commit was sent and not rejected. It may take effect later. */
  get committing(): boolean {
    return this.#committing;
  }

  /** Timestamp of the snapshot, in microseconds. It has all earlier commits, and later ones get greater timestamps. */
  get readMicros(): number {
    return epochMicros(this.#readAt ?? {});
  }

  /** Makes the following reads yield to other work of the instance. */
  lowerPriority(): void {
    this.#isLowPriority = true;
  }

  /** Reads rows by key. Locks only these columns of these rows. Sends nothing without a key. */
  async read<Columns extends Row>(
    table: string,
    keys: readonly Key[],
    columns: string[],
    size: ResultSize = "small",
  ): Promise<readonly Columns[]> {
    if (keys.length === 0) return [];
    const request = { ...this.#target(), table, keySet: keySet(keys), columns };
    return this.#rows(async (client, call) =>
      size === "large"
        ? streamedResult(client.streamingRead(request, call), call.signal)
        : resultOf((await client.read(request, call))[0]),
    );
  }

  query<Columns extends Row>(
    statement: Statement,
    size: ResultSize = "small",
  ): Promise<readonly Columns[]> {
    const request = { ...this.#target(), ...statement };
    return this.#rows(async (client, call) =>
      size === "large"
        ? streamedResult(client.executeStreamingSql(request, call), call.signal)
        : resultOf((await client.executeSql(request, call))[0]),
    );
  }

  /** Adds writes, which are committed after the transaction's work. Without any the transaction is rolled back. */
  write(...mutations: readonly Mutation[]): void {
    this.#mutations.push(...mutations);
  }

  /** Commits mutations without a previous read. Never repeated, since Spanner would execute it twice. */
  commitOnce(mutations: readonly Mutation[]): Promise<number> {
    return this.#commit({ singleUseTransaction: { readWrite: {} } }, mutations);
  }

  /** Runs one transaction. ABORTED ends it, and another one may follow. */
  async readWrite<T>(work: Work<T>, runtime: Runtime): Promise<T> {
    this.#selector = { begin: { readWrite: {} } };
    this.#mutations = [];
    try {
      const result = await work(this);
      const commitMicros =
        this.#mutations.length === 0 ? 0 : await this.#commitWithRetries(runtime);
      return typeof result === "function"
        ? (result as (commitMicros: number) => T)(commitMicros)
        : result;
    } catch (error) {
      if (isAborted(error)) this.#selector = undefined;
      throw error;
    }
  }

  /** Rolls back what the attempt has left open, until `closed`. `error`: the attempt's error; null if it succeeded. */
  async end(error: unknown, runtime: Runtime, closed: AbortSignal): Promise<SessionState> {
    if (isSessionGone(error)) return "gone";
    const code = grpcCode(error);
    if (code === Grpc.NOT_FOUND) return "stale"; // the session may belong to a database that was created again
    if (this.#selector === undefined) return "usable";
    if (this.#selector.begin) {
      const isReadOutcomeUnknown =
        error !== null && !(error instanceof HedgerowError) && isGrpcOutcomeUnknown(error);
      return isReadOutcomeUnknown ? "unknown" : "usable";
    }
    if (code === Grpc.ALREADY_EXISTS) return "usable"; // Spanner itself has ended the transaction
    if (this.#committing && error === null) return "usable";
    return (await this.#rollBack(runtime, closed)) ? "usable" : "unknown";
  }

  #target() {
    const readOnly =
      this.#readAt === null
        ? { strong: true, returnReadTimestamp: true }
        : { readTimestamp: this.#readAt };
    return {
      session: this.session,
      transaction: this.#selector ?? { singleUse: { readOnly } },
      ...(this.#isLowPriority && { requestOptions: { priority: "PRIORITY_LOW" as const } }),
    };
  }

  async #rows<Columns extends Row>(
    read: (client: SpannerClient, call: ReturnType<typeof callOptions>) => Promise<Result>,
  ): Promise<readonly Columns[]> {
    const isWriting = this.#selector !== undefined;
    const { rows, startedId, readAt } = await this.clients.use(this.operation, (client) =>
      read(client, callOptions(this.operation, isWriting)),
    );
    if (startedId !== null) this.#selector = { id: startedId };
    this.#readAt ??= readAt;
    return rows as readonly Columns[];
  }

  /**
   * Commits the transaction. Without a response, sends the same commit again: Spanner executes it once, and responds
   * each time.
   */
  async #commitWithRetries(runtime: Runtime): Promise<number> {
    const transactionId = this.#selector?.id;
    if (transactionId === undefined) return this.commitOnce(this.#mutations); // nothing was read
    for (let sent = 0; ; sent++) {
      try {
        return await this.#commit({ transactionId }, this.#mutations);
      } catch (error) {
        // Only these two errors of a retry show the outcome of the first attempt.
        if (sent > 0)
          this.#committing = !isAborted(error) && grpcCode(error) !== Grpc.ALREADY_EXISTS;
        if (!this.#committing || !mayStillCommit(error) || this.operation.ended !== null)
          throw error;
        await sleepWithBackoff(runtime, sent, REPLAY_PAUSE_MS, this.operation.signal);
      }
    }
  }

  async #commit(
    transaction: protos.google.spanner.v1.ICommitRequest,
    mutations: readonly Mutation[],
  ): Promise<number> {
    const request = { ...transaction, session: this.session, mutations: [...mutations] };
    try {
      const [{ commitTimestamp }] = await this.clients.use(this.operation, (client) => {
        const call = callOptions(this.operation, true);
        this.#committing = true;
        return client.commit(request, call);
      });
      return epochMicros(commitTimestamp ?? {});
    } catch (error) {
      this.#committing &&= isGrpcOutcomeUnknown(error);
      throw error;
    }
  }

  /** Returns whether the transaction certainly cannot be committed any more. */
  async #rollBack(runtime: Runtime, closed: AbortSignal): Promise<boolean> {
    const request = { session: this.session, transactionId: this.#selector?.id ?? null };
    const call = { timeout: ROLLBACK_TIMEOUT_MS, retry: null };
    // A commit that was sent may arrive at any time, until Spanner has confirmed the rollback.
    const limitMs = this.#committing ? Infinity : ROLLBACK_MS;
    using operation = new Operation(runtime.clock, "roll back", {}, limitMs, closed);
    for (let tries = 0; operation.ended === null; tries++) {
      try {
        await this.clients.use(operation, (client) => client.rollback(request, call));
        return true;
      } catch (error) {
        // Spanner refuses a rollback once the commit has arrived, even if that still waits for its locks.
        const isCommitCalled = this.#committing && grpcCode(error) === Grpc.FAILED_PRECONDITION;
        if (isCommitCalled ? await this.#hasCommitEnded(operation) : !mayStillCommit(error))
          return true;
      }
      await sleepWithBackoff(runtime, tries, REPLAY_PAUSE_MS);
    }
    return false;
  }

  /** Sends a commit again that Spanner has received. Returns whether Spanner has responded with its outcome. */
  async #hasCommitEnded(operation: Operation): Promise<boolean> {
    const transactionId = this.#selector?.id ?? null;
    const request = { session: this.session, transactionId, mutations: this.#mutations };
    const call = { timeout: ROLLBACK_TIMEOUT_MS, retry: null };
    try {
      await this.clients.use(operation, (client) => client.commit(request, call));
      return true;
    } catch (error) {
      return !mayStillCommit(error);
    }
  }
}
