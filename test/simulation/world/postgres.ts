import type { Clock } from "../../../src/runtime/runtime.ts";
import { type LockColumns, LockTable } from "../../kit/memory-store/lock-table.ts";
import type {
  ListedLock,
  LockRow,
  Store,
  StoredEntry,
  Takeover,
  TakeoverResult,
} from "../../../src/store/ports.ts";
import { HeartbeatAges } from "../../../src/store/postgres/heartbeats.ts";
import { isUsersRow } from "../../../src/store/reserved-names.ts";
import { mayTakeOver, rising, validLease, validToken } from "../../../src/store/store-rules.ts";
import { changedStore } from "./changed-store.ts";
import type { SimulatedCluster } from "./cluster.ts";

/** A lock's row in PostgreSQL. `heartbeat` counts the renewals; 0 is a released lock. */
interface PostgresColumns extends LockColumns {
  /** The server's timeline when the lock was acquired. A shard's row has none, so no simulation with shards promotes. */
  readonly timeline?: number;
}

/** The lock table with PostgreSQL's rules: the database's clock gives no heartbeat an age, and a promotion ends all claims. */
export class PostgresLocks extends LockTable {
  override readonly lacksAges = true;

  constructor(private readonly wallClock: Clock) {
    super(wallClock);
  }

  /** Makes a replica the primary. */
  promote(): void {
    this.timeline++;
  }

  /** Returns null also for a claim of an earlier timeline. */
  override token(name: string): number | null {
    const row = this.#row(name);
    return row !== undefined && (row.timeline ?? this.timeline) === this.timeline
      ? row.token
      : null;
  }

  /** Returns age 0 for a held lock: each node measures the age by its own clock. */
  override read(name: string): LockRow | null {
    const row = this.#row(name);
    if (row === undefined) return null;
    const isReleased = row.heartbeat === 0 && row.timeline === this.timeline;
    return {
      token: validToken(row.token),
      writer: row.writer ?? "",
      heartbeatId: `${this.timeline}/${row.token}/${row.heartbeat}`,
      ageMs: isReleased ? Infinity : 0,
      leaseMs: validLease(row.leaseMs),
      ...(row.timeline === this.timeline && !isReleased && { takeoverId: row.heartbeat ?? 0 }),
    };
  }

  /** Includes the rows of earlier timelines. */
  override unreleased(): ListedLock[] {
    return [...this.rows.keys()].toSorted().flatMap((name) => {
      const row = isUsersRow(name) ? this.read(name) : null;
      return row === null || row.ageMs === Infinity ? [] : [{ name, row: { ...row, ageMs: null } }];
    });
  }

  override acquire(takeover: Takeover): TakeoverResult {
    const { name, writer, leaseMs, minToken = 0 } = takeover;
    const row = this.read(name);
    const isOfEarlierTimeline = row !== null && this.token(name) === null;
    const terms = isOfEarlierTimeline ? { ...takeover, minAgeMs: Infinity } : takeover;
    if (!mayTakeOver(row, terms)) return { kind: "refused", row };
    const token = Math.max(rising(this.wallClock.wallMicros(), row?.token ?? 0), minToken);
    const heartbeat = takeover.releases === true ? 0 : (takeover.takeoverId ?? 1);
    this.#set(name, { token, writer, heartbeat, leaseMs, timeline: this.timeline });
    return { kind: "acquired", token };
  }

  override beat(name: string, token: number, change: "renew" | "release"): boolean {
    const row = this.#row(name);
    if (row === undefined || this.token(name) !== token) return false;
    const heartbeat = row.heartbeat ?? 0;
    if (change === "renew" && heartbeat === 0) return false;
    this.#set(name, { ...row, heartbeat: change === "renew" ? heartbeat + 1 : 0 });
    return true;
  }

  #row(name: string): PostgresColumns | undefined {
    return this.rows.get(name) as PostgresColumns | undefined;
  }

  #set(name: string, row: PostgresColumns): void {
    this.rows.set(name, row);
  }
}

/** A node's connection to such a database. The node's own clock measures how long a heartbeat has not changed. */
export function withOwnAges(store: Store, clock: Clock): Store {
  const ages = new HeartbeatAges(clock);
  const aged = (name: string, row: LockRow | null): LockRow | null => {
    if (row === null) return null;
    const ageMs = ages.observe(name, row.heartbeatId);
    return { ...row, ageMs: Math.max(ageMs, row.ageMs ?? 0) };
  };
  const withAges = changedStore({
    lock: (lock) => ({
      read: async (name) => aged(name, await lock.read(name)),
      acquire: async (takeover) => {
        if (takeover.minAgeMs === 0) return lock.acquire(takeover);
        const { name, minAgeMs, watchedHeartbeatId = ages.olderThan(name, minAgeMs) } = takeover;
        const watched = watchedHeartbeatId === null ? {} : { watchedHeartbeatId };
        const result = await lock.acquire({ ...takeover, ...watched, minAgeMs: Infinity });
        return result.kind === "refused" ? { ...result, row: aged(name, result.row) } : result;
      },
    }),
  });
  return withAges(store);
}

/** An asynchronous replica lacks the latest commits when it is promoted. */
export type Replication = "synchronous" | "asynchronous";

/** Minimum and maximum time between two promotions, in leases. */
const EVERY = [1, 5] as const;
/** Maximum lag of an asynchronous replica. */
const MAX_LAG_MS = 500;

/** Promotes replicas at random moments until `untilMs`. After some promotions the database is unreachable for a while. */
export function addPromotions(
  cluster: SimulatedCluster,
  replication: Replication,
  untilMs: number,
): void {
  const { scheduler, database, postgres, storeFaults, trace, options } = cluster;
  const { leaseMs, observer } = options;
  const prng = cluster.prng.fork();
  const promote = (restore: (() => StoredEntry[]) | null) => {
    if (scheduler.now >= untilMs) return;
    const lost = restore?.() ?? null;
    trace.add(scheduler.now, `promotion, ${lost?.length ?? 0} versions lost`);
    postgres?.promote();
    observer.promoted(lost, scheduler.now);
    storeFaults.down = true;
    scheduler.after(prng.pick([0, prng.between(0, 2)]) * leaseMs, () => {
      storeFaults.down = false;
    });
  };
  const next = () => {
    if (scheduler.now >= untilMs) return;
    const restore = replication === "asynchronous" ? database.snapshot() : null;
    scheduler.after(restore === null ? 0 : prng.between(0, MAX_LAG_MS), () => promote(restore));
    scheduler.after(prng.between(...EVERY) * leaseMs, next);
  };
  scheduler.after(prng.between(...EVERY) * leaseMs, next);
}
