// Nodes of `dev` and test nodes have no tokens. In a real cluster they would open all its data, and one could lead.
import { usageError } from "../../errors.ts";
import { GO_DEFAULT_LEASE_MS } from "../../lease/go-timing.ts";
import { leaseTiming } from "../../lease/timing.ts";
import { isLoopback, parseHostPort } from "../../runtime/hosts.ts";
import { sleep } from "../../runtime/operation.ts";
import { NO_STORE, openStore, shownStore } from "../../store/open.ts";
import type { ListedLock, LockRow, LockStore } from "../../store/ports.ts";
import { LOCK_ROW_PREFIX } from "../../store/reserved-names.ts";
import type { CliContext } from "../context.ts";
import { takesConnections } from "../doctor/network.ts";
import { interruptedError } from "../exit.ts";

const POLL_MS = 200;
/** Milliseconds within which a follower takes over a lock that is released or has expired. */
const TAKEOVER_MS = 2_000;

interface ClusterCheck {
  readonly store: string;
  readonly lockTable: string;
  readonly logTable: string | null;
  /** Whether the node may join a leader on this machine's loopback, as the test nodes of one suite do. */
  readonly joinsLocalNodes: boolean;
}

/** Throws `invalid_argument` if a cluster with any lock name runs on the tables, and the store's errors. */
export async function refuseRunningCluster(
  context: CliContext,
  check: ClusterCheck,
): Promise<void> {
  try {
    await checkLeaders(context, check);
  } catch (error) {
    throw context.stop.aborted ? interruptedError(error) : error;
  }
}

async function checkLeaders(
  context: CliContext,
  { store: url, lockTable, logTable, joinsLocalNodes }: ClusterCheck,
): Promise<void> {
  if (url === NO_STORE) return;
  const { runtime, stop } = context;
  const isAllowed = async ({ writer }: LockRow) =>
    joinsLocalNodes && isOnLoopback(writer) && (await takesConnections(writer, runtime.clock));
  await using stack = new AsyncDisposableStack();
  const store = await openStore(url, {
    lockTable,
    logTable: logTable ?? "",
    runtime,
    signal: stop,
  });
  stack.defer(() => store.close());
  const leader = await findRenewingLeader(context, store.lock, isAllowed);
  if (leader === null) return;
  const problem = `a cluster runs on ${shownStore(url)} with the leader ${leader}, and nodes without tokens must not share its data`;
  const fix =
    "stop that cluster, or use another database, or on PostgreSQL another schema, as with ?schema=hedgerow_dev";
  throw usageError(`${problem}: ${fix}`);
}

/** A crashed leader leaves its row behind, and on PostgreSQL a row has no age. So only a change shows a running cluster. */
async function findRenewingLeader(
  { runtime: { clock }, stop }: CliContext,
  locks: LockStore,
  isAllowed: (row: LockRow) => Promise<boolean>,
): Promise<string | null> {
  const list = async (): Promise<ListedLock[]> => {
    const listed = await locks.list(LOCK_ROW_PREFIX, { signal: stop });
    const allowed = await Promise.all(listed.map(({ row }) => isAllowed(row)));
    return listed.filter((_, i) => !allowed[i]);
  };
  const first = await list();
  const heartbeats = new Map(first.map(({ name, row }) => [name, row.heartbeatId]));
  const end = clock.now() + Math.max(0, ...first.map(({ row }) => timeToChangeMs(row)));
  while (clock.now() < end) {
    await sleep(clock, POLL_MS, stop);
    const changed = (await list()).find(
      ({ name, row }) => row.ageMs !== Infinity && row.heartbeatId !== heartbeats.get(name),
    );
    if (changed !== undefined) return changed.row.writer;
  }
  return null;
}

/** Milliseconds within which a running cluster changes its lock's row. */
function timeToChangeMs({ writer, ageMs, leaseMs }: LockRow): number {
  const { takeoverAgeMs } = leaseTiming(leaseMs ?? GO_DEFAULT_LEASE_MS);
  const leftMs = Math.max(0, takeoverAgeMs - (ageMs ?? 0));
  // `dev` and test nodes leave rows with a loopback address, and must restart without a delay.
  return isOnLoopback(writer) ? leftMs : leftMs + TAKEOVER_MS;
}

function isOnLoopback(address: string): boolean {
  return isLoopback(parseHostPort(address)?.host ?? "");
}
