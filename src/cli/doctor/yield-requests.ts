import {
  CUT_OFF_FIX,
  SHARED_ADDRESS_FIX,
  sharedAddressProblem,
} from "../../leader/network-problems.ts";
import { type AskedHolder, readYieldRequests } from "../../leader/yield-requests.ts";
import type { LeaseTiming } from "../../lease/timing.ts";
import { failed, type Finding } from "../../observe/finding.ts";
import { sleep } from "../../runtime/operation.ts";
import type { Clock } from "../../runtime/runtime.ts";
import type { LockStore } from "../../store/ports.ts";

const READ_TIMEOUT_MS = 2_000;

/**
 * Reports the nodes that cannot reach the leader, or have its address. Waits for a renewal of their requests: on
 * PostgreSQL the request of a crashed node looks new to each new reader.
 */
export async function checkYieldRequests(
  store: Pick<LockStore, "list">,
  asked: AskedHolder,
  timing: LeaseTiming,
  clock: Clock,
): Promise<Finding[]> {
  const read = () => readYieldRequests(store, asked, timing, { timeoutMs: READ_TIMEOUT_MS });
  const before = await read();
  if (before.length === 0) return [];
  await sleep(clock, 1.5 * timing.renewEveryMs);
  const renewed = (await read()).filter(
    ({ asker, heartbeatId }) =>
      !before.some((old) => old.asker === asker && old.heartbeatId === heartbeatId),
  );
  const { holder } = asked;
  const askers = new Set(renewed.map(({ asker }) => asker));
  const findings = askers.delete(holder)
    ? [failed("address", sharedAddressProblem(holder), SHARED_ADDRESS_FIX)]
    : [];
  if (askers.size === 0) return findings;
  const problem = `${holder} leads, but ${[...askers].sort().join(", ")} cannot reach it`;
  return [...findings, failed("leader", problem, CUT_OFF_FIX)];
}
