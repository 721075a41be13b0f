import { microsOf } from "../../rpc/timestamp.ts";
import type { Clock } from "../../runtime/runtime.ts";
import type { HedgerowClient } from "../client.ts";

/**
 * Returns a function for the cluster's present time, in milliseconds since the epoch. Keys expire by the database's
 * clock, which may differ from this machine's. A node without a log reports no time, so this machine's is used.
 */
export async function readClusterClock(
  client: HedgerowClient,
  clock: Clock,
): Promise<() => number> {
  const { logTime } = await client.status({ askLogTime: true });
  const micros = logTime === undefined ? clock.wallMicros() : microsOf(logTime);
  const readAt = clock.now();
  return () => Math.floor(micros / 1e3 + clock.now() - readAt);
}
