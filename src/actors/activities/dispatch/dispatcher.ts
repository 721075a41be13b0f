import type { LogEntry } from "../../../api/keys.ts";
import { errorFields } from "../../../errors.ts";
import type { Log } from "../../../keys/log.ts";
import { ACTIVITY_ROWS, NAMED_ALARM_ROWS } from "../../../keys/read/prefix-rules.ts";
import { type LeaderAccess, notLeaderError } from "../../../leader/call-leader.ts";
import { RateLimitedWarner } from "../../../observe/rate-limited-warner.ts";
import type { Owners } from "../../../owners/owners.ts";
import { anySignal, onAbort } from "../../../runtime/abort.ts";
import { sleep } from "../../../runtime/operation.ts";
import type { CallOptions } from "../../../runtime/runtime.ts";
import type { LockStore, LogStore } from "../../../store/ports.ts";
import type { RestoreHold } from "../../../store/restore-hold.ts";
import type { AlarmRow } from "../../alarms/alarm-rows.ts";
import { RowFollower } from "../../alarms/row-follower.ts";
import { activityNameOf, parseActivity } from "../stored-activity.ts";
import type { WorkerPoll } from "../worker-requests.ts";
import { type ActivityCounts, ActivityTable, type ActivityTableOptions } from "./activity-table.ts";
import { AttemptLocks } from "./attempt-locks.ts";
import { AttemptStarter } from "./attempt-starter.ts";
import { CrashFinder } from "./crash-finder.ts";
import type { DispatchParts } from "./dispatch-parts.ts";
import { EndNotifier } from "./end-notifier.ts";
import { OrphanSweeper } from "./orphan-sweeper.ts";
import { type PollResponse, PollServer } from "./poll-server.ts";
import type { TrackedActivity } from "./tracked-activity.ts";
import { WorkerTable } from "./worker-table.ts";

/** Milliseconds between two checks of the workers. */
const CHECK_MS = 1_000;
/** Milliseconds before the rows are read again after an error that the watch cannot retry. */
const RESTART_MS = 1_000;
/** Minimum milliseconds between two scans for forgotten activities: if the table has capacity, and otherwise. */
const SCAN_PAUSE_MS = { withCapacity: 5_000, full: 60_000 } as const;
/** Milliseconds that a count waits for the first scan. */
const COUNT_WAIT_MS = 1_000;

export interface DispatcherOptions
  extends
    LeaderAccess,
    Pick<DispatchParts, "rows" | "recorder" | "counts" | "leaseMs" | "signal">,
    Pick<ActivityTableOptions, "maxTracked"> {
  readonly store: Pick<LogStore, "abilities" | "end" | "newest">;
  readonly lockRows: LockStore;
  readonly log: Pick<Log, "commits" | "reader" | "writer" | "statePrefixes">;
  readonly restoreHold: RestoreHold;
  /** null if keys have no owners. */
  readonly owners: Pick<Owners, "ownerOf" | "shardHolder"> | null;
}

/**
 * The leader's work for activities. It follows their rows in an `ActivityTable`. The `PollServer` gives the due ones to
 * workers, the `CrashFinder` ends the attempts of dead workers, the `EndNotifier` has the owners run `done`, and the
 * `OrphanSweeper` deletes those without an actor.
 */
export class Dispatcher {
  readonly #parts: DispatchParts;
  readonly #workers: WorkerTable;
  readonly #polls: PollServer;
  readonly #orphans: OrphanSweeper;
  readonly #warner: RateLimitedWarner;
  /** Resolves when the first scan has ended; null afterwards, and before the start. */
  #firstScan: PromiseWithResolvers<void> | null = null;
  #isScanning = false;

  constructor(private readonly options: DispatcherOptions) {
    const { runtime, logger, log, signal, restoreHold, leadership } = options;
    const { clock } = runtime;
    this.#warner = new RateLimitedWarner(clock, logger);
    const workers = new WorkerTable(clock);
    this.#workers = workers;
    const table: ActivityTable = new ActivityTable({
      ...options,
      clock,
      prefixOf: (key) => log.statePrefixes.prefixOf(key),
      onDue: (queue, list) =>
        list === "endings" ? notifier.notify(queue) : workers.wakeFor(queue),
      onRunningChange: (before, after, isGone) => this.#onRunningChange(before, after, isGone),
    });
    const notifier = new EndNotifier({ ...options, table });
    const warn = (what: string, error: unknown) => {
      if (!signal.aborted) this.#warner.warn(what, `cannot ${what}: retrying`, errorFields(error));
    };
    this.#parts = { ...options, table, locks: new AttemptLocks(options), warn };
    this.#orphans = new OrphanSweeper(this.#parts);
    this.#polls = new PollServer({
      ...this.#parts,
      workers,
      starter: new AttemptStarter(this.#parts, (key) => this.#orphans.checkSoon(key)),
      isStatePrefix: (prefix) => log.statePrefixes.prefixOf(prefix) === prefix,
      isHeld: () => restoreHold.isHeld,
      refusal: () =>
        signal.aborted || leadership.heldLease() === null
          ? notLeaderError("activities: this node does not lead", options)
          : null,
    });
    onAbort(signal, () => this.endPolls());
  }

  /** Follows the rows and the workers until the signal aborts. */
  start(): void {
    this.#firstScan = Promise.withResolvers();
    void this.#followRows();
    void this.#checkWorkers();
  }

  serve(poll: WorkerPoll, call: CallOptions): Promise<PollResponse> {
    return this.#polls.serve(poll, call);
  }

  /** Lets the waiting polls find that this node no longer leads. */
  endPolls(): void {
    this.#workers.wakeAll();
  }

  count(): ActivityCounts {
    const { table } = this.#parts;
    const partial = this.#firstScan !== null || this.#isScanning || table.hasForgotten;
    return { names: table.count(), partial };
  }

  /** Like `count`, but waits briefly for the first scan. */
  async countWhenRead(): Promise<ActivityCounts> {
    if (this.#firstScan !== null) {
      const { promise, resolve } = Promise.withResolvers<void>();
      const timer = this.options.runtime.clock.schedule(COUNT_WAIT_MS, resolve);
      await Promise.race([promise, this.#firstScan.promise]);
      timer.cancel();
    }
    return this.count();
  }

  /** Takes versions of alarms' rows as hints that an actor was deleted. */
  onMarkerRows(rows: readonly AlarmRow[]): void {
    for (const { root, key, life } of rows) {
      if (root !== NAMED_ALARM_ROWS) continue;
      for (const activity of this.#parts.table.ofKey(key)) {
        if (activity.life === life) break; // a new life follows a tombstone, which had its own hint
        if (activity.phase === "ending") continue; // the owner judges it
        this.#orphans.checkSoon(key);
        break;
      }
    }
  }

  #onRunningChange(
    before: TrackedActivity | undefined,
    after: TrackedActivity | undefined,
    isGone: boolean,
  ): void {
    const { runtime, leaseMs, locks, warn } = this.#parts;
    const token = isGone ? before?.running?.token : undefined;
    const listsUntil = token === undefined ? null : runtime.clock.now() + leaseMs;
    this.#workers.onRunningChange(before, after, listsUntil);
    // An attempt may be stored after the poll that lists it as failed, and a closing worker makes no further one.
    const worker = after?.running && this.#workers.find(after.running.worker);
    if (after && worker?.failedSequences.length) void this.#polls.takeBack(worker, [after]);
    if (before === undefined || token === undefined) return;
    locks.revoke(before, token).catch((error: unknown) => warn("revoke an activity's lock", error));
  }

  async #checkWorkers(): Promise<void> {
    const { runtime, signal, owners } = this.options;
    const lastOutageAt = () => owners?.shardHolder.outageAt ?? -Infinity;
    const crashes = new CrashFinder({ ...this.#parts, workers: this.#workers, lastOutageAt });
    while (!signal.aborted) {
      this.#workers.dropSilent();
      this.#parts.table.dropUnusedQueues();
      this.#parts.table.followWallClock();
      await crashes.check();
      await sleep(runtime.clock, CHECK_MS, signal).catch(() => {}); // the loop ends
    }
  }

  async #followRows(): Promise<void> {
    const { runtime, signal: dispatcherEnded } = this.options;
    const { warn } = this.#parts;
    while (!dispatcherEnded.aborted) {
      const failed = new AbortController();
      const { signal, leave } = anySignal(dispatcherEnded, failed.signal);
      const follower = new RowFollower<LogEntry>({
        ...this.options,
        signal,
        rowPrefix: ACTIVITY_ROWS,
        what: "read activities",
        rowOf: (entry) => entry,
        onFailure: warn,
        onRows: (rows, source) => this.#apply(rows, source === "watch"),
      });
      try {
        const position = await follower.readPosition();
        await Promise.all([follower.watch(position), this.#scanWhenNeeded(follower, signal)]);
      } catch (error) {
        warn("read activities", error);
      }
      failed.abort();
      leave();
      await sleep(runtime.clock, RESTART_MS, dispatcherEnded).catch(() => {}); // the loop ends
      // The watch has missed changes, perhaps a promotion's loss of some. A scan finds no deleted row.
      this.#parts.table.clear();
    }
  }

  async #scanWhenNeeded(follower: RowFollower<LogEntry>, signal: AbortSignal): Promise<never> {
    const { clock } = this.options.runtime;
    const { table } = this.#parts;
    for (;;) {
      const startedAt = clock.now();
      table.hasForgotten = false;
      this.#isScanning = true;
      await follower.scan();
      this.#isScanning = false;
      this.#firstScan?.resolve();
      this.#firstScan = null;
      const scannedAt = clock.now();
      do await sleep(clock, Math.max(SCAN_PAUSE_MS.withCapacity, scannedAt - startedAt), signal);
      while (
        !table.hasForgotten ||
        !(table.hasCapacity || clock.now() > scannedAt + SCAN_PAUSE_MS.full)
      );
      const problem = "the leader cannot keep all activities in memory, so some may be late";
      this.#warner.warn(
        "forgotten",
        `${problem}: add workers, and retry or discard failed ones`,
        {},
      );
    }
  }

  #apply(rows: readonly LogEntry[], isChange: boolean): void {
    const { table } = this.#parts;
    for (const { key: row, value, timestamp, deleted } of rows) {
      const name = activityNameOf(row);
      if (name === null) continue;
      if (deleted) {
        table.delete(name, timestamp);
        continue;
      }
      const tracked = table.apply(name, { activity: parseActivity(value), timestamp });
      if (tracked === undefined) continue;
      if (isChange) tracked.isFresh = true;
      else this.#orphans.checkLater(name.key);
    }
  }
}
