import { type HeapEntry, MomentHeap } from "../../concurrency/moment-heap.ts";
import { contendFrom, type Contending, decideTakeover } from "../../lease/lease-state.ts";
import { holderOf } from "../../lease/lock-holder.ts";
import { GO_DEFAULT_LEASE_MS } from "../../lease/go-timing.ts";
import { leaseTiming } from "../../lease/timing.ts";
import { isUsersRow } from "../../store/reserved-names.ts";
import type { Fence, LockRow } from "../../store/ports.ts";
import { BackgroundLoop, RETRY_MS } from "./background-loop.ts";
import { DueScan, PAGE } from "./due-reader.ts";
import { EphemeralKeys, type EphemeralRow } from "./ephemeral-keys.ts";
import type { ExpiryTerm } from "./expiry-term.ts";
import type { Timeline } from "./timeline.ts";

// An ephemeral key's fence is the name of its writer's lock, and the writer's fencing token. The token "ends" when the
// lock is released or taken over. Each write of an ephemeral key also commits a due row, which names the key and the
// fence.

/**
 * The timing by which the leader takes over an expired lock. A takeover waits for the longer of two leases: the
 * holder's and the new owner's. The leader therefore uses the shortest possible lease, and only the holder's counts.
 */
const TAKEOVER = leaseTiming(1_000, GO_DEFAULT_LEASE_MS);
/**
 * Maximum milliseconds between two reads of a lock. These reads find a release whose report never reached the leader.
 */
const READ_EVERY_MS = 5_000;
/** Maximum locks that one step reads. */
const BATCH_LOCKS = 16;
/**
 * Minimum pause in milliseconds after a step that read fewer than BATCH_LOCKS, so the next step reads more locks
 * together.
 */
const COLLECT_MS = 20;

/** A lock with ephemeral keys. */
interface MonitoredLock extends HeapEntry {
  readonly fence: Fence;
  contender: Contending;
  checkAt: number;
  /** Whether a step has taken the lock from the heap to read it. */
  isBeingRead: boolean;
}

/**
 * Purges ephemeral keys once their token has ended. One loop monitors the locks, and takes over those that have
 * expired. A second loop purges the keys. If a lock's keys did not fit in memory, that loop finds them by a scan of the
 * due rows.
 */
export class EphemeralExpirer {
  readonly loop: BackgroundLoop;
  readonly #monitor: BackgroundLoop;
  /** The monitored locks, by the `idOf` of their fences. */
  readonly #locks = new Map<string, MonitoredLock>();
  readonly #heap = new MomentHeap<MonitoredLock>();
  readonly #keys = new EphemeralKeys();
  /** The keys to purge, each with the moment at which its token ended. The oldest come first. */
  readonly #due = new Map<EphemeralRow, number>();
  /**
   * The locks that must be read soon, since they are new or were reported as released, by `idOf`. Each promise
   * resolves after that read, to whether the token has ended.
   */
  readonly #verdicts = new Map<string, PromiseWithResolvers<boolean>>();
  /**
   * Ended tokens whose keys are not in memory, so the next scan must find them. Maps `idOf` to the moment of the end.
   */
  #ended = new Map<string, number>();
  #scan: { readonly rows: DueScan<"ephemeral">; readonly ended: Map<string, number> } | null;

  constructor(
    private readonly term: ExpiryTerm,
    private readonly timeline: Timeline,
  ) {
    this.#scan = this.#startScan();
    this.#monitor = new BackgroundLoop(term, {
      what: "check the locks of ephemeral keys",
      step: () => this.#checkLocks(),
    });
    this.loop = new BackgroundLoop(term, {
      what: "delete ephemeral keys",
      step: () => this.#expirePage(),
      dueSince: () =>
        Math.min(
          earliest(this.#due.values().take(1)),
          earliest(this.#ended.values()),
          earliest(this.#scan?.ended.values()),
        ),
    });
    this.loop.runBy(term.clock.now());
  }

  /** Whether a key may still exist although its token has ended: the leader has locks to read, or keys to purge. */
  get isBehind(): boolean {
    return this.#verdicts.size > 0 || this.loop.isBusy;
  }

  /**
   * Resolves to whether the fence's token has ended. If the lock is new to the leader or was reported as released,
   * first waits until it has been read. For any other monitored lock, resolves to false at once.
   */
  async awaitVerdict(fence: Fence): Promise<boolean> {
    this.#monitorLock(fence);
    return (await this.#verdicts.get(idOf(fence))?.promise) ?? false;
  }

  /**
   * Makes the loops purge the row's key once its token has ended. Must be called with each due row of an ephemeral key
   * that is written while this node leads.
   */
  add(row: EphemeralRow): void {
    this.#monitorLock(row.fence);
    this.#keys.add(idOf(row.fence), row);
  }

  /** Called when a holder reports that it has released its lock. Makes the monitoring loop read the lock at once. */
  lockReleased(fence: Fence): void {
    const lock = this.#locks.get(idOf(fence));
    if (lock === undefined) return;
    if (!lock.isBeingRead) this.#heap.remove(lock);
    lock.checkAt = this.term.clock.now();
    if (!lock.isBeingRead) this.#heap.add(lock);
    this.#verdicts.getOrInsert(idOf(fence), Promise.withResolvers());
    this.#monitor.runBy(lock.checkAt);
  }

  #monitorLock(fence: Fence): void {
    if (this.#locks.has(idOf(fence))) return;
    const checkAt = this.term.clock.now();
    const lock = { fence, contender: contendFrom(checkAt), checkAt, index: 0, isBeingRead: false };
    this.#locks.set(idOf(fence), lock);
    this.#heap.add(lock);
    this.#verdicts.set(idOf(fence), Promise.withResolvers());
    this.#monitor.runBy(checkAt);
  }

  async #checkLocks(): Promise<number> {
    const now = this.term.clock.now();
    const batch = this.#heap.take(now, BATCH_LOCKS);
    await Promise.all(batch.map((lock) => this.#check(lock)));
    return batch.length === BATCH_LOCKS ? now : Math.max(this.#heap.nextAt, now + COLLECT_MS);
  }

  async #check(lock: MonitoredLock): Promise<void> {
    const { clock } = this.term;
    const id = idOf(lock.fence);
    lock.isBeingRead = true;
    lock.checkAt = clock.now() + READ_EVERY_MS;
    let hasEnded = false;
    try {
      hasEnded = await this.#hasEnded(lock);
    } catch (error) {
      lock.checkAt = clock.now() + RETRY_MS;
      this.#monitor.reportFailure(error);
    }
    lock.isBeingRead = false;
    if (!hasEnded) this.#heap.add(lock);
    // If a release was reported during the read, the result may be stale. The callers of `awaitVerdict` then wait for
    // the next read.
    if (!hasEnded && lock.checkAt <= clock.now()) return;
    this.#verdicts.get(id)?.resolve(hasEnded);
    this.#verdicts.delete(id);
    if (!hasEnded) return;
    this.#locks.delete(id);
    const rows = this.#keys.take(id);
    if (rows === null) this.#ended.set(id, clock.now());
    else for (const row of rows) this.#due.set(row, clock.now());
    this.loop.runBy(clock.now());
  }

  async #hasEnded(lock: MonitoredLock): Promise<boolean> {
    const { store, clock, options } = this.term;
    const { name, token } = lock.fence;
    // This is one of the cluster's own locks: a leader's or a shard's. The nodes that compete for such a lock take it
    // over when it expires, so this code only checks whether the token has changed.
    if (!isUsersRow(name)) {
      return (await store.lookUp({ keys: [], ids: [], locks: [name] })).tokens[0] !== token;
    }
    const row = await options.locks.read(name);
    if (!namesHolder(row, token)) return true;
    const { state, attempt } = decideTakeover(lock.contender, row, clock.now(), TAKEOVER);
    lock.contender = state;
    lock.checkAt = Math.min(
      lock.checkAt,
      attempt === null ? state.attemptAt : clock.now() + RETRY_MS,
    );
    if (attempt === null) return false;
    // The row has another token but still names this holder: the lock was revoked, and the holder's lease has now
    // expired. A revoked lock cannot be renewed, so no takeover is needed.
    if (row.token !== token) return true;
    // Take the expired lock over before its keys are purged. Otherwise a late renewal could succeed, and the holder
    // would keep its lock but have lost its keys.
    const leaseMs = row.leaseMs ?? TAKEOVER.assumedLeaseMs;
    const takeover = { name, writer: options.self, leaseMs, ...attempt, releases: true };
    const result = await options.locks.acquire(takeover);
    return result.kind === "acquired" || !namesHolder(result.row, token);
  }

  #startScan() {
    const ended = this.#ended;
    this.#ended = new Map();
    return { rows: new DueScan(this.term.store, "ephemeral", this.timeline.position), ended };
  }

  /**
   * Purges one page of the keys in `#due`. Also reads one page of the scan, and purges the keys in it whose token has
   * ended. Each step does both, so a long scan does not delay the keys in `#due`.
   */
  async #expirePage(): Promise<number> {
    if (this.#due.size === 0 && this.#scan === null && this.#ended.size === 0) return Infinity;
    const due = await this.#scanPage();
    for (const [row, endedAt] of this.#due.entries().take(PAGE.count)) {
      this.#due.delete(row);
      due.set(row, endedAt);
    }
    if (due.size === 0) return 0;
    const versions = [...due.keys()];
    const failures = await this.term
      .lookUpNewest(versions)
      .then(({ newest }) => this.term.expireVersions("ephemeral", versions, newest))
      .catch((error: unknown) => versions.map((version) => ({ version, error })));
    for (const { version, error } of failures) {
      this.loop.reportFailure(error);
      // The next scan tries again.
      this.#ended.set(idOf(version.fence), due.get(version) as number);
    }
    return failures.length === 0 ? 0 : this.term.clock.now() + RETRY_MS;
  }

  /** Reads the scan's next page. Returns the rows whose token has ended, each with the moment of that end. */
  async #scanPage(): Promise<Map<EphemeralRow, number>> {
    const due = new Map<EphemeralRow, number>();
    if (this.#scan === null && this.#ended.size === 0) return due;
    this.#scan ??= this.#startScan();
    const { rows, ended } = this.#scan;
    for (const row of await rows.nextPage()) {
      const endedAt = ended.get(idOf(row.fence));
      if (endedAt === undefined) this.add(row);
      else due.set(row, endedAt);
    }
    if (rows.isComplete) this.#scan = null;
    return due;
  }
}

/**
 * Whether the lock is neither released nor taken over. A revoked lock still counts as held, since its holder may work
 * until its lease has expired.
 */
function namesHolder(row: LockRow | null, token: number): row is LockRow {
  return row !== null && row.ageMs !== Infinity && holderOf(row).token === token;
}

function idOf({ name, token }: Fence): string {
  return `${token} ${name}`;
}

function earliest(moments: IteratorObject<number> | undefined): number {
  return moments?.reduce((a, b) => Math.min(a, b), Infinity) ?? Infinity;
}
