import { HedgerowError } from "../../../errors.ts";
import type { Connection } from "./connection.ts";
import { asLogin } from "./login-rights.ts";

/** The activity of a connection's backend. `idle` also stands for a backend that is gone. */
export type BackendActivity = "idle" | "running" | "awaits-replica";

interface Backend {
  readonly pid: number;
  /** The tag of the backend's last statement. */
  readonly tag: string;
  readonly is_active: boolean;
  readonly wait_type: string | null;
  readonly wait: string | null;
  /** Milliseconds since the last statement began. */
  readonly age_ms: number;
}

const FIND = asLogin(`SELECT pid, split_part(query, ' ', 2) AS tag, state = 'active' AS is_active,
    wait_event_type AS wait_type, wait_event AS wait,
    (extract(epoch FROM clock_timestamp() - query_start) * 1000)::float8 AS age_ms
  FROM pg_stat_activity WHERE split_part(query, ' ', 2) = ANY ($1::text[])`);
const END = asLogin("SELECT pg_terminate_backend(pid) FROM unnest($1::int[]) AS pid");

/** The backends of some connections at one moment, as the server reports them over another connection. */
export class Backends {
  private constructor(
    private readonly inspector: Connection,
    private readonly backends: readonly Backend[],
  ) {}

  /** Throws the server's errors, and `store_failed` if it does not show statements. */
  static async find(inspector: Connection, connections: readonly Connection[]): Promise<Backends> {
    const tags = [inspector, ...connections].map(({ tag }) => tag);
    const backends = await inspector.read<Backend>(FIND, [tags]);
    if (backends.some(({ tag }) => tag === inspector.tag)) return new Backends(inspector, backends);
    throw new HedgerowError(
      "store_failed",
      "pg_stat_activity does not show this user's statements",
    );
  }

  activityOf(connection: Connection): BackendActivity {
    const own = this.#of(connection);
    if (own.some(({ wait }) => wait === "SyncRep")) return "awaits-replica";
    return own.some(({ is_active, wait }) => is_active && wait !== "ClientRead")
      ? "running"
      : "idle";
  }

  /** Whether the connection's backend has received a statement within the last `ms` milliseconds. */
  hasReceived(connection: Connection, ms: number): boolean {
    return this.#of(connection).some(({ age_ms }) => age_ms < ms);
  }

  /**
   * Ends the backends of closed connections that would otherwise linger: those that wait for a lock or for their
   * client. A backend that waits for a pooler's next statement stays, since it serves other clients. So does a backend
   * that waits for a replica, since ending it would make its commit visible.
   */
  async end(closed: readonly Connection[]): Promise<void> {
    const pids = closed.flatMap((connection) =>
      this.#of(connection)
        .filter(
          ({ wait_type: type, wait }) =>
            type === "Lock" ||
            wait === "ClientWrite" ||
            (type === "Client" && !connection.isPooled),
        )
        .map(({ pid }) => pid),
    );
    if (pids.length > 0) await this.inspector.read(END, [pids]);
  }

  #of(connection: Connection): Backend[] {
    return this.backends.filter(({ tag }) => tag === connection.tag);
  }
}
