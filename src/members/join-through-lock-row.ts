import { HedgerowError, messageOf } from "../errors.ts";
import type { Election } from "../leader/election.ts";
import { lockRowName } from "../lease/row-name.ts";
import { leaseTiming } from "../lease/timing.ts";
import type { Logger } from "../observe/logger.ts";
import type { Peers } from "../rpc/port.ts";
import { isAddress } from "../runtime/hosts.ts";
import type { LockRow, LockStore } from "../store/ports.ts";
import { otherLeaseError } from "./gossip-rpc.ts";
import type { SeedJoiner } from "./seed-joiner.ts";

const READ_TIMEOUT_MS = 2_000;

export interface LockRowJoinOptions {
  readonly store: LockStore;
  readonly peers: Peers;
  readonly logger: Logger;
  readonly election: Pick<Election, "learnRow" | "discovery">;
  readonly joining: Pick<SeedJoiner, "meet" | "meetQuietly">;
  /** This node's address. */
  readonly address: string;
  readonly lockName: string;
  readonly leaseMs: number;
}

/**
 * Contacts the holder of the leader's lock, before this node contends for it. While Go's hedge leads, contacts the
 * other Hedgerow nodes. Throws `wrong_cluster` if this node's settings differ from the cluster's. Does not throw if no
 * node responds.
 */
export async function joinThroughLockRow(options: LockRowJoinOptions): Promise<void> {
  const { store, peers, logger, election, joining, address, lockName, leaseMs } = options;
  const row = await store
    .read(lockRowName(lockName), { timeoutMs: READ_TIMEOUT_MS })
    .catch((error: unknown) => {
      logger.warn("cannot read the lock at start", { error: messageOf(error) });
      return null;
    });
  if (row === null) return;
  checkLease(row, leaseMs);
  election.learnRow(row);
  const { writer, ageMs } = row;
  // Any program may have written the row, so the address is checked.
  const isReachable = ageMs !== Infinity && isAddress(writer) && writer !== address;
  if (row.isGoTerm === true) {
    // The holder may be a Hedgerow node whose marker a Go process has deleted.
    const nodes = [...(isReachable ? [writer] : []), ...(await election.discovery.search())];
    await Promise.all(nodes.map((node) => joining.meetQuietly(node)));
    return;
  }
  if (!isReachable) return;
  const error = await joining.meet(writer);
  const holds = ageMs !== null && ageMs < leaseTiming(leaseMs).takeoverAgeMs;
  if (error?.code !== "other_cluster" || !holds) return;
  if (peers.isForeign?.(writer) === true) {
    const problem = "the lock's holder is of another cluster, as in a copied database";
    logger.warn(`${problem}: its lease must end first`, { holder: writer });
    return;
  }
  const fix = "start all nodes that share a lock with one --label";
  throw new HedgerowError("wrong_cluster", `${error.message}: ${fix}`, { cause: error });
}

/**
 * Checks this node's lease against the one in the lock's row. The holder's lease is the cluster's, even if the holder
 * does not respond.
 */
function checkLease(row: LockRow, ownMs: number): void {
  const { leaseMs, ageMs } = row;
  if (leaseMs === null || leaseMs === ownMs) return;
  if (ageMs !== null && ageMs >= leaseTiming(leaseMs).takeoverAgeMs) return;
  throw otherLeaseError(ownMs, leaseMs);
}
