import { HedgerowError } from "../../../errors.ts";
import type { CallOptions } from "../../../runtime/runtime.ts";
import { isDenied } from "../errors.ts";
import type { ConnectionLane } from "./connection-lane.ts";
import { asLogin, backendGrant, HAS_NODES_NAME } from "./login-rights.ts";
import { quoteText } from "../sql.ts";
import type { Tables } from "../schema/tables.ts";

/** Minimum age of a stalled statement, in milliseconds. A healthy one may wait for the rest of a packet. */
const STALLED_MS = 200;

const IS_STALLED = `state = 'active' AND wait_event_type = 'Client'
  AND query_start NOT BETWEEN clock_timestamp() - interval '${STALLED_MS} ms' AND clock_timestamp()
  AND starts_with(query, '/* hedgerow:')`;
/** The server hides what another login's backend does. Such a backend may be stalled unless it waits for a lock itself. */
const MAY_BE_STALLED = `state IS NULL AND ${HAS_NODES_NAME} AND pg_blocking_pids(pid) = '{}'`;
/** The server's own rule. A backend that it refuses to end would fail the statement, and so save the other backends. */
const MAY_END = `(pg_has_role(usesysid, 'USAGE') OR pg_has_role('pg_signal_backend', 'USAGE'))
  AND (current_setting('is_superuser')::boolean OR NOT EXISTS (SELECT FROM pg_roles WHERE oid = usesysid AND rolsuper))`;
const END_STALLED = `SELECT pid, (SELECT role FROM assumed),
    CASE WHEN ${IS_STALLED} AND ${MAY_END} THEN pg_terminate_backend(pid) END AS "isEnded"
  FROM pg_stat_activity WHERE datname = current_database() AND (${IS_STALLED} OR ${MAY_BE_STALLED})
    AND pid = ANY (ARRAY(SELECT pid FROM pg_locks, assumed WHERE relation = ANY (tables) AND mode <> 'AccessShareLock'))`;

interface SuspectedWriter {
  readonly pid: number;
  /** This node's role, quoted for SQL where necessary. */
  readonly role: string;
  /** null if this node may not see or end the backend. */
  readonly isEnded: boolean | null;
}

/**
 * Terminates the backends of nodes that hold locks on the tables and wait for their clients. A statement is committed at
 * the message after it, which a paused or disconnected node may not have sent. Warns if such a backend belongs to
 * another login, and this node lacks the grant to end it. Called after a write has waited too long for a lock.
 */
export async function endStalledWriters(
  lane: ConnectionLane,
  { lock, lastTokens, keys }: Tables,
  options: CallOptions,
): Promise<void> {
  const oids = [lock, lastTokens, keys].map((table) => `to_regclass(${quoteText(table)})::oid`);
  const text = asLogin(END_STALLED, `quote_ident(current_user) AS role, ARRAY[${oids}] AS tables`);
  const writers = await lane
    .read<SuspectedWriter>("end stalled writers", options, text, [])
    .catch((error: unknown) => {
      // The caller reports its own timeout. If the server denies these functions, the backend stays until its TCP timeout.
      if (!isDenied(error) && !HedgerowError.is(error, "unavailable")) throw error;
      return [];
    });
  const [first] = writers;
  if (first === undefined || writers.some(({ isEnded }) => isEnded !== null)) return;
  const problem =
    "writes wait for a node of another login, whose backend this node cannot end if that node is cut off";
  const fix = `as an administrator, run ${backendGrant(first.role)}, or end the backend with pg_terminate_backend`;
  lane.warner.warn("other login", `${problem}: ${fix}`, { backend: first.pid });
}
