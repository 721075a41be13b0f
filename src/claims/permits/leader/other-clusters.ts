import { errorFields } from "../../../errors.ts";
import { GO_DEFAULT_LEASE_MS } from "../../../lease/go-timing.ts";
import { lockRowName } from "../../../lease/row-name.ts";
import { leaseTiming } from "../../../lease/timing.ts";
import { sleep } from "../../../runtime/operation.ts";
import type { LockRow, Permit } from "../../../store/ports.ts";
import { LOCK_ROW_PREFIX } from "../../../store/reserved-names.ts";
import type { SemaphoreContext } from "../context.ts";
import { permitTiming } from "../timing.ts";

/** Timeout of a read, in milliseconds. */
const READ_TIMEOUT_MS = 2_000;
/** Milliseconds between two lists of all clusters' leader locks. */
const LIST_EVERY_MS = 60_000;

interface ClusterState {
  /** The lock's heartbeat, null without a row, and the time since which this node has seen it unchanged. */
  readonly heartbeat: string | null;
  readonly since: number;
  hasEnded: boolean;
}

/**
 * Other clusters on the same tables that hold permits of the same semaphores. Their own leaders revoke these permits.
 * This cluster's leader does so only if the other cluster had no leader for a permit's lease.
 */
export class OtherClusters {
  readonly #states = new Map<string, ClusterState>();

  constructor(private readonly context: SemaphoreContext) {}

  /**
   * Whether another cluster holds the permit. Permits of Go's hedge and stored data of 0.1.0 name no cluster, and
   * all clusters revoke those.
   */
  hold({ cluster }: Permit): boolean {
    return cluster !== undefined && cluster !== this.context.cluster;
  }

  /** Reads the leader locks of the clusters that hold these permits. */
  async observe(permits: readonly Permit[]): Promise<void> {
    const others = permits.filter((permit) => this.hold(permit));
    const clusters = new Set(others.map(({ cluster = "" }) => cluster));
    await Promise.all([...clusters].map((cluster) => this.#observe(cluster)));
  }

  /** Whether the permit's cluster had no leader for a permit's lease, as of the last `observe`. */
  hasEnded({ cluster = "" }: Permit): boolean {
    return this.#states.get(cluster)?.hasEnded === true;
  }

  /** Records the heartbeats of all clusters, so the first caller after a cluster's end need not watch its lock. */
  async watchWhile(leads: () => boolean): Promise<void> {
    const { locks, runtime, shutdown, logger } = this.context;
    for (;;) {
      await sleep(runtime.clock, LIST_EVERY_MS, shutdown).catch(() => {}); // the next line checks the signal
      if (shutdown.aborted || !leads()) return;
      try {
        for (const { name, row } of await locks.list(LOCK_ROW_PREFIX))
          this.#record(name.slice(LOCK_ROW_PREFIX.length), row);
      } catch (error) {
        logger.debug("cannot list the other clusters", errorFields(error));
      }
    }
  }

  async #observe(cluster: string): Promise<void> {
    const { locks, runtime } = this.context;
    // The response may be late, so the heartbeat is only known to be unchanged until the request.
    const sentAt = runtime.clock.now();
    const row = await locks.read(lockRowName(cluster), { timeoutMs: READ_TIMEOUT_MS });
    const state = this.#record(cluster, row);
    const leaseMs = row?.leaseMs ?? GO_DEFAULT_LEASE_MS;
    // The last leader may have led for one lease after its last heartbeat, and renewed permits until then.
    const endsAfterMs = leaseTiming(leaseMs).takeoverAgeMs + permitTiming(leaseMs).revokeAfterMs;
    state.hasEnded = sentAt - state.since >= endsAfterMs;
  }

  #record(cluster: string, row: LockRow | null): ClusterState {
    const heartbeat = row?.heartbeatId ?? null;
    const before = this.#states.get(cluster);
    if (before?.heartbeat === heartbeat) return before;
    const state = { heartbeat, since: this.context.runtime.clock.now(), hasEnded: false };
    this.#states.set(cluster, state);
    return state;
  }
}
