import { contendFrom, type Contending, decideTakeover } from "../../lease/lease-state.ts";
import { holderOf } from "../../lease/lock-holder.ts";
import { OLDER_RELEASE_LEASE_MS } from "../../lease/older-release.ts";
import { leaseTiming } from "../../lease/timing.ts";
import { isUsersRow } from "../../store/reserved-names.ts";
import type { Fence, LockRow } from "../../store/ports.ts";
import { BackgroundLoop, RETRY_MS } from "./background-loop.ts";
import { DueScan } from "./due-reader.ts";
import type { ExpiryTerm } from "./expiry-term.ts";
import type { Timeline } from "./timeline.ts";

/** The leader contends with the shortest lease, so the holder's lease decides when the takeover is allowed. */
const TAKEOVER = leaseTiming(1_000, OLDER_RELEASE_LEASE_MS);
/** Maximum milliseconds between two reads of a lock, for releases that nobody reports. */
const READ_EVERY_MS = 5_000;
/** Maximum locks that one step reads. */
const BATCH_LOCKS = 16;
/** Minimum milliseconds between steps with less than a full batch. */
const COLLECT_MS = 20;

/** A lock with ephemeral keys. */
interface MonitoredLock {
  readonly fence: Fence;
  contender: Contending;
  readAt: number;
}

/**
 * Purges ephemeral keys when their lock's token has ended. One loop monitors the locks, and takes over those that have
 * expired. The other scans the due rows for the keys of ended tokens. So only locks take memory, and keys do not.
 */
export class EphemeralExpirer {
  readonly loop: BackgroundLoop;
  readonly #monitor: BackgroundLoop;
  /** The monitored locks, by the `idOf` of their fences. */
  readonly #locks = new Map<string, MonitoredLock>();
  /** The next verdicts on locks that are new or reported as released, by `idOf`. true: the token has ended. */
  readonly #verdicts = new Map<string, PromiseWithResolvers<boolean>>();
  /** Tokens that have ended since the start of the last scan, by `idOf`, with the moments. */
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
        Math.min(earliest(this.#ended.values()), earliest(this.#scan?.ended.values())),
    });
    this.loop.runBy(term.clock.now());
  }

  /** Whether a key may still exist although its lock has ended: the leader has locks to read, or keys to purge. */
  get isBehind(): boolean {
    return this.#verdicts.size > 0 || this.loop.isBusy;
  }

  /** Resolves to whether the token has ended. Causes no read of a lock that is monitored already. */
  async awaitVerdict(fence: Fence): Promise<boolean> {
    this.add(fence);
    return (await this.#verdicts.get(idOf(fence))?.promise) ?? false;
  }

  /** Monitors the lock until it no longer has this token. */
  add(fence: Fence): void {
    if (this.#locks.has(idOf(fence))) return;
    const readAt = this.term.clock.now();
    this.#locks.set(idOf(fence), { fence, contender: contendFrom(readAt), readAt });
    this.#verdicts.set(idOf(fence), Promise.withResolvers());
    this.#monitor.runBy(readAt);
  }

  /** Called when a holder reports a release. */
  lockReleased(fence: Fence): void {
    const lock = this.#locks.get(idOf(fence));
    if (lock === undefined) return;
    lock.readAt = this.term.clock.now();
    this.#verdicts.getOrInsert(idOf(fence), Promise.withResolvers());
    this.#monitor.runBy(lock.readAt);
  }

  async #checkLocks(): Promise<number> {
    const { clock } = this.term;
    const now = clock.now();
    const due = this.#locks.values().filter(({ readAt }) => readAt <= now);
    const batch = due.take(BATCH_LOCKS).toArray();
    await Promise.all(batch.map((lock) => this.#check(lock)));
    if (batch.length === BATCH_LOCKS) return now;
    const nextAt = earliest(this.#locks.values().map(({ readAt }) => readAt));
    return Math.max(nextAt, now + COLLECT_MS);
  }

  async #check(lock: MonitoredLock): Promise<void> {
    const { clock } = this.term;
    lock.readAt = clock.now() + READ_EVERY_MS;
    let hasEnded = false;
    try {
      hasEnded = await this.#hasEnded(lock);
    } catch (error) {
      lock.readAt = clock.now() + RETRY_MS;
      this.#monitor.reportFailure(error);
    }
    // A release may have been reported during the read.
    if (!hasEnded && lock.readAt <= clock.now()) return;
    this.#verdicts.get(idOf(lock.fence))?.resolve(hasEnded);
    this.#verdicts.delete(idOf(lock.fence));
    if (!hasEnded) return;
    this.#locks.delete(idOf(lock.fence));
    this.#ended.set(idOf(lock.fence), clock.now());
    this.loop.runBy(clock.now());
  }

  async #hasEnded(lock: MonitoredLock): Promise<boolean> {
    const { store, clock, options } = this.term;
    const { name, token } = lock.fence;
    // Leaders' locks and shards have contenders of their own.
    if (!isUsersRow(name)) {
      return (await store.lookUp({ keys: [], ids: [], locks: [name] })).tokens[0] !== token;
    }
    const row = await options.locks.read(name);
    if (!namesHolder(row, token)) return true;
    const { state, attempt } = decideTakeover(lock.contender, row, clock.now(), TAKEOVER);
    lock.contender = state;
    lock.readAt = Math.min(
      lock.readAt,
      attempt === null ? state.attemptAt : clock.now() + RETRY_MS,
    );
    if (attempt === null) return false;
    // Nobody renews a revoked row.
    if (row.token !== token) return true;
    // Without the takeover a late renewal could keep the lock, whose keys were already purged.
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

  async #expirePage(): Promise<number> {
    if (this.#scan === null && this.#ended.size === 0) return Infinity;
    this.#scan ??= this.#startScan();
    const { rows, ended } = this.#scan;
    const page = await rows.nextPage();
    const due = page.filter(({ fence }) => ended.has(idOf(fence)));
    for (const { fence } of page) if (!ended.has(idOf(fence))) this.add(fence);
    if (rows.isComplete) this.#scan = null;
    if (due.length === 0) return 0;
    const failures = await this.term
      .lookUpNewest(due)
      .then(({ newest }) => this.term.expireVersions("ephemeral", due, newest))
      .catch((error: unknown) => due.map((version) => ({ version, error })));
    for (const { version, error } of failures) {
      this.loop.reportFailure(error);
      // The next scan tries again.
      const id = idOf(version.fence);
      this.#ended.set(id, ended.get(id) as number);
    }
    return failures.length === 0 ? 0 : this.term.clock.now() + RETRY_MS;
  }
}

/** Whether the lock is neither released nor taken over. A revoked holder may work until its lease has expired. */
function namesHolder(row: LockRow | null, token: number): row is LockRow {
  return row !== null && row.ageMs !== Infinity && holderOf(row).token === token;
}

function idOf({ name, token }: Fence): string {
  return `${token} ${name}`;
}

function earliest(moments: IteratorObject<number> | undefined): number {
  return moments?.reduce((a, b) => Math.min(a, b), Infinity) ?? Infinity;
}
