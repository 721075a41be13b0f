import { agreeOnLease } from "../lease/cluster-lease.ts";
import { findLockName } from "../lease/find-lock-name.ts";
import { checkQuotedLockName, otherClustersWarning } from "../lease/other-clusters.ts";
import { findShardCount } from "../owners/cluster-sharding.ts";
import { ClusterId } from "../peers/cluster-id.ts";
import type { Clock } from "../runtime/runtime.ts";
import type { Store } from "../store/ports.ts";
import { RESTORE_HOLD_SETTING } from "../store/restore-hold.ts";
import type { CheckedOptions } from "./options/check-options.ts";

type FindOptions = CheckedOptions & { readonly needsShards?: boolean };

/**
 * Reads the cluster's identity and shared settings from its store. Throws `wrong_cluster` if this node has others, and
 * the store's errors.
 */
export async function findCluster(checked: FindOptions, store: Store | null, clock: Clock) {
  if (store === null) {
    const lockName = checked.lockName.trim();
    const label = labelOf({ ...checked, lockName });
    return { settings: { lockName, label, leaseMs: 0 }, cluster: new ClusterId(label, null) };
  }
  const { lockTable, logger, leaseMs: givenMs } = checked;
  const lockName = await findLockName(store.lock, checked.lockName);
  if (lockName !== lockName.trim()) {
    const message =
      "the lock name keeps the white space around it, since a lock with this name exists";
    logger.warn(message, { lock: JSON.stringify(lockName) });
  }
  await checkQuotedLockName(store.lock, clock, lockName);
  const onWait = (holder: string, leaseMs: number): void =>
    logger.info("the last leader has another lease: waiting until it renews or expires", {
      holder,
      leaseMs,
    });
  const [lease, warning, implied] = await Promise.all([
    agreeOnLease({ store, clock, lockName, givenMs, onWait }),
    otherClustersWarning(store.lock, lockName),
    impliedSharding(checked, store, lockName),
  ]);
  if (warning !== null) logger.warn(warning);
  const settings = { lockName, label: labelOf({ ...checked, lockName }), ...lease, ...implied };
  const { servers } = store;
  const identity = () => store.identity();
  const database = { lockTable, lockName, identity, servers, clock, logger };
  const cluster = new ClusterId(settings.label, database);
  await cluster.read();
  // The read of the identity may have stored the hold. A node without a log table has no work to hold.
  const restoreSetting = store.log && (await store.settings.read(RESTORE_HOLD_SETTING));
  return { settings: { ...settings, restoreSetting }, cluster };
}

/** The settings that state prefixes or workers imply without `shards`; null if they imply none. */
async function impliedSharding(
  { sharding, statePrefixes, placement, sharedSettings, needsShards = false }: FindOptions,
  store: Store,
  lockName: string,
) {
  if (sharding !== undefined || (statePrefixes.length === 0 && !needsShards)) return null;
  const shards = await findShardCount({ store, lockName });
  return {
    sharding: { shards, placement },
    sharedSettings: { ...sharedSettings, shards: `${shards}` },
  };
}

/** Label that keeps clusters apart. */
export function labelOf(given: Pick<CheckedOptions, "label" | "lockTable" | "lockName">): string {
  return given.label ?? `${given.lockTable}/${given.lockName}`;
}
