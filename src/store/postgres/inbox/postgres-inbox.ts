import { TickBatcher } from "../../../concurrency/tick-batcher.ts";
import type { CallOptions } from "../../../runtime/runtime.ts";
import { timeLeft } from "../../calls.ts";
import type {
  CallProgress,
  InboxStore,
  PolledKeys,
  StoredCall,
  SweptKeys,
  WaitingCall,
} from "../../inbox-ports.ts";
import type { SharedCall } from "../connection/connection-lane.ts";
import { GuardedWriter, type WriteBatch } from "../connection/guarded-writer.ts";
import type { LogLanes } from "../keys/log.ts";
import { setupError } from "../schema/catalog.ts";
import { rowSecurityProblem } from "../schema/schema.ts";
import type { Tables } from "../schema/tables.ts";
import { pastPrefix } from "../sql.ts";
import {
  eraseKeyStatement,
  FIND_INBOX,
  nextCallsStatement,
  pollStatement,
  readStatement,
  removeRejectedStatement,
  removeStatement,
  sweepStatement,
  updateStatement,
} from "./inbox-statements.ts";

/** With the largest messages, the response to a batch of reads has 4 MiB. */
const BATCHES = { pending: 1, size: 64 } as const;
/** Milliseconds between the checks of the policies, while the table has row security. */
const CHECK_POLICIES_MS = 10_000;
const READ = "read queued calls";
const WRITE = "write queued calls";

type RowVersion = Pick<StoredCall, "id" | "version">;
type KeyRequest = { readonly key: string; readonly limit: number };
type RowRequest = { readonly id: string };
type UpdateRequest = RowVersion & { readonly progress: CallProgress };
/** A request that waits for a statement that it shares with others. */
type Shared<Request, Result> = Request & { readonly call: SharedCall<Result> };
type SweptRow = SweptKeys["keys"][number] & { readonly isIdle: boolean };

/** The inbox on PostgreSQL. Concurrent calls for single keys and rows share their statements. */
export class PostgresInbox implements InboxStore {
  readonly #writer: GuardedWriter;
  readonly #nextCalls: (request: KeyRequest) => Promise<WaitingCall[]>;
  readonly #read: (request: RowRequest) => Promise<StoredCall | null>;
  readonly #update: (request: UpdateRequest) => Promise<string | null>;
  readonly #remove: (request: RowRequest) => Promise<string | null>;
  #checksPoliciesAt = -Infinity;

  constructor(
    private readonly lanes: LogLanes,
    private readonly tables: Tables,
  ) {
    this.#writer = new GuardedWriter(lanes.writes, tables);
    this.#nextCalls = this.#batched("read", (batch) => this.#readKeys(batch));
    this.#read = this.#batched("read", (batch) => this.#readRows(batch));
    this.#update = this.#batched("write", (batch) => this.#updateRows(batch));
    this.#remove = this.#batched("write", (batch) =>
      this.#writeRows(batch, (part) => [removeStatement(tables), [part.map(({ id }) => id)]]),
    );
  }

  /** Throws `store_failed` if row security hides the calls, since each other statement would then find none in silence. */
  async exists(options: CallOptions = {}): Promise<boolean> {
    const { reads } = this.lanes;
    const [row] = await reads.read(READ, options, FIND_INBOX, [this.tables.inbox]);
    if (row?.isHidden === true) {
      const { problem, fix } = rowSecurityProblem([String(row.sqlName)], String(row.user));
      reads.warner.warn("hidden inbox", `no queued call can run, since ${problem}: ${fix}`, {});
      throw setupError(problem, fix);
    }
    if (row?.hasRowSecurity === true)
      this.#checksPoliciesAt = reads.runtime.clock.now() + CHECK_POLICIES_MS;
    return row !== undefined;
  }

  /** A cursor has a snapshot and its server, since a restarted or promoted server may use a transaction id again. */
  async poll(cursor: string | null, limit: number): Promise<PolledKeys> {
    const [snapshot = null, server] = cursor?.split(" ") ?? [];
    const rows = await this.lanes.reads.read(READ, {}, pollStatement(this.tables), [
      snapshot,
      limit,
    ]);
    const now = rows.find(({ key }) => key === null);
    const keysOf = (isBulk: boolean) =>
      rows.filter((row) => row.isBulk === isBulk).map(({ key }) => String(key));
    if (now?.hasRowSecurity === true && this.#writer.runtime.clock.now() >= this.#checksPoliciesAt)
      await this.exists();
    const hasGap = now?.hasGap === true || now?.server !== server || rows.length > limit;
    return {
      keys: keysOf(false),
      bulkKeys: keysOf(true),
      cursor: `${now?.snapshot} ${now?.server}`,
      hasGap,
    };
  }

  async sweep(prefix: string, start: string, limit: number): Promise<SweptKeys> {
    const values = [start, pastPrefix(prefix), limit + 1];
    const rows = await this.lanes.reads.read<SweptRow>(
      READ,
      {},
      sweepStatement(this.tables),
      values,
    );
    return {
      keys: rows.slice(0, limit).filter(({ isIdle }) => !isIdle),
      next: rows[limit]?.key ?? null,
    };
  }

  nextCalls(key: string, limit: number): Promise<WaitingCall[]> {
    return this.#nextCalls({ key, limit });
  }

  read(id: string): Promise<StoredCall | null> {
    return this.#read({ id });
  }

  update({ id, version }: RowVersion, progress: CallProgress): Promise<string | null> {
    return this.#update({ id, version, progress });
  }

  async remove(id: string): Promise<boolean> {
    return (await this.#remove({ id })) !== null;
  }

  async erase(key: string, options: CallOptions = {}): Promise<number> {
    const rest = timeLeft(this.#writer.runtime.clock, options);
    if (!(await this.exists(rest()))) return 0;
    const [row] = await this.#writer.write(WRITE, rest(), eraseKeyStatement(this.tables), [key]);
    return Number(row?.count);
  }

  async removeRejected(ageMs: number, limit: number): Promise<number> {
    const [row] = await this.#writer.write(WRITE, {}, removeRejectedStatement(this.tables), [
      ageMs,
      limit,
    ]);
    return Number(row?.count);
  }

  /** Returns a function that adds a request to the next batch of `run`. */
  #batched<Request, Result>(
    kind: "read" | "write",
    run: (batch: readonly Shared<Request, Result>[]) => Promise<void>,
  ): (request: Request) => Promise<Result> {
    const [lane, what] = kind === "read" ? [this.lanes.reads, READ] : [this.lanes.writes, WRITE];
    const { clock } = lane.runtime;
    const batcher = new TickBatcher<Shared<Request, Result>>(clock, BATCHES, async (batch) => {
      // In an outage, requests whose callers have left would otherwise pile up.
      const awaited = batch.filter(({ call }) => call.deadline > clock.now());
      try {
        if (awaited.length > 0) await run(awaited);
      } catch (error) {
        for (const { call } of awaited) call.reject(error);
      }
    });
    return (request) =>
      lane.share<Result>(kind, what, {}, (call) => batcher.add({ ...request, call }));
  }

  async #readKeys(batch: readonly Shared<KeyRequest, WaitingCall[]>[]): Promise<void> {
    const values = [batch.map(({ key }) => key), batch.map(({ limit }) => limit)];
    const text = nextCallsStatement(this.tables);
    const rows = await this.lanes.reads.read<WaitingCall & { n: number }>(READ, {}, text, values);
    const byPosition = Map.groupBy(rows, ({ n }) => n - 1);
    for (const [i, { call }] of batch.entries()) call.resolve(byPosition.get(i) ?? []);
  }

  async #readRows(batch: readonly Shared<RowRequest, StoredCall | null>[]): Promise<void> {
    const ids = batch.map(({ id }) => id);
    const rows = await this.lanes.reads.read<StoredCall>(READ, {}, readStatement(this.tables), [
      ids,
    ]);
    for (const { id, call } of batch) call.resolve(rows.find((row) => row.id === id) ?? null);
  }

  #updateRows(batch: readonly Shared<UpdateRequest, string | null>[]): Promise<void> {
    return this.#writeRows(batch, (part) => {
      const all = part.map(({ progress }) => progress);
      const values = [
        part.map(({ id }) => id),
        part.map(({ version }) => version),
        all.map(({ attempts }) => attempts),
        all.map(({ unended }) => unended),
        all.map(({ error }) => error),
        all.map(({ dueInMs, rests }) => (rests ? -1 : dueInMs)),
        all.map(({ end = "" }) => end),
      ];
      const hasRejection = all.some(({ end }) => end === "rejected");
      return [updateStatement(this.tables, hasRejection), values];
    });
  }

  /** Resolves each request with the version of its row, or with null if the statement has not written that row. */
  #writeRows<Item extends Shared<RowRequest, string | null>>(
    items: readonly Item[],
    statement: WriteBatch<Item, RowVersion>["statement"],
  ): Promise<void> {
    const batch: WriteBatch<Item, RowVersion> = {
      items,
      statement,
      rowOf: ({ id }) => id,
      onWritten(part, rows) {
        for (const { id, call } of part)
          call.resolve(rows.find((row) => row.id === id)?.version ?? null);
      },
      onFailed: ({ call }, error) => call.reject(error),
    };
    return this.#writer.writeBatch(WRITE, {}, batch);
  }
}
