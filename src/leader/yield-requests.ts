import type { CallOptions } from "../runtime/runtime.ts";
import { YIELD_ROW_PREFIX } from "../store/reserved-names.ts";
import type { LockStore } from "../store/ports.ts";
import { Lease, type LeaseOptions } from "../lease/lease.ts";
import type { LeaseTiming } from "../lease/timing.ts";

/**
 * Whether a node must give up what it leads or owns: more nodes ask it to yield than it reaches, including itself. A
 * node that asks does not count as reached, whatever the member list says. All arguments are addresses.
 */
export function mustYield(
  self: string,
  members: Iterable<string>,
  askers: ReadonlySet<string>,
): boolean {
  const reached = new Set(members).add(self).difference(askers);
  return askers.size > reached.size;
}

/** Request of a node that reaches the store, but not the holder. `holder` and `asker` are addresses. */
export interface YieldRequest {
  readonly lockName: string;
  readonly holder: string;
  /** Equals `holder` if two nodes have one address. */
  readonly asker: string;
  /** Whether the asker reaches no other node either. Default false. */
  readonly isIsolated?: boolean;
}

/** A request as read from the store. */
export interface StoredYieldRequest extends YieldRequest {
  readonly heartbeatId: string;
}

/** The leader whose requests are read. */
export type AskedHolder = Pick<YieldRequest, "lockName" | "holder">;

/** Name of the lock row that the asking node holds until it withdraws the request. */
export function yieldRequestRow({ lockName, holder, asker, isIsolated }: YieldRequest): string {
  return `${YIELD_ROW_PREFIX}${holder}/${isIsolated ? "isolated/" : ""}${asker}/${lockName}`;
}

/** Starts the lease of the request's row. The request counts until the lease is stopped. */
export function holdYieldRequest(
  { store, runtime, logger, timing }: Pick<LeaseOptions, "store" | "runtime" | "logger" | "timing">,
  request: YieldRequest,
  onChange: LeaseOptions["onChange"] = () => {},
): Lease {
  const row = { rowName: yieldRequestRow(request), writer: request.asker };
  const lease = new Lease({ store, runtime, logger, timing, ...row, onChange, fenced: true });
  lease.start();
  return lease;
}

/** The requests to the holder that have not expired. */
export async function readYieldRequests(
  store: Pick<LockStore, "list">,
  { lockName, holder }: AskedHolder,
  { takeoverAgeMs }: LeaseTiming,
  options: CallOptions,
): Promise<StoredYieldRequest[]> {
  const rows = await store.list(`${YIELD_ROW_PREFIX}${holder}/`, options);
  return rows.flatMap(({ name, row: { writer: asker, ageMs, heartbeatId } }) => {
    if (ageMs === null || ageMs >= takeoverAgeMs) return [];
    return [false, true]
      .map((isIsolated) => ({ lockName, holder, asker, isIsolated, heartbeatId }))
      .filter((request) => yieldRequestRow(request) === name);
  });
}

/**
 * Addresses of the nodes whose requests count against the holder. An isolated node, or one with the holder's address,
 * would be no better leader.
 */
export function countedAskers(requests: readonly YieldRequest[]): Set<string> {
  const counted = requests.filter(
    ({ holder, asker, isIsolated }) => asker !== holder && !isIsolated,
  );
  return new Set(counted.map(({ asker }) => asker));
}

/** Reads the `countedAskers` of the holder. */
export async function readAskers(
  store: Pick<LockStore, "list">,
  asked: AskedHolder,
  timing: LeaseTiming,
  options: CallOptions,
): Promise<Set<string>> {
  return countedAskers(await readYieldRequests(store, asked, timing, options));
}
