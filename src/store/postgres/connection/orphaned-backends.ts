import type { Clock } from "../../../runtime/runtime.ts";
import { DEFAULT_APPLICATION_NAME, type PostgresHost } from "./address.ts";
import type { Connection } from "./connection.ts";

/** Maximum number of closed connections that are remembered. */
const MAX_CLOSED = 1_000;
/** Milliseconds after which a backend without any statement is an orphan. A node sends its first statement at once. */
const UNUSED_MS = 2_000;
/** Milliseconds from a loss to its inspection. */
const INSPECTION_DELAY_MS = UNUSED_MS + 500;

const END = `SELECT pg_terminate_backend(pid) FROM pg_stat_activity
  WHERE usename = session_user AND datname = current_database() AND wait_event_type = 'Client' AND (
    split_part(query, ' ', 2) = ANY ($1::text[])
    OR (query = '' AND state = 'idle' AND application_name = '${DEFAULT_APPLICATION_NAME}'
      AND state_change < clock_timestamp() - interval '${UNUSED_MS} ms'))`;

/** The backends that may still wait for a closed connection, since the network has lost its end. */
export class OrphanedBackends {
  /** Hosts of the closed connections by their tags, the oldest first. */
  readonly #closed = new Map<string, PostgresHost>();
  /** Times of the first and the last scheduled inspection. */
  #firstDueAt = Infinity;
  #lastDueAt = Infinity;
  /** Whether a scheduled inspection has begun. It must search for unused backends, even without any tag. */
  #isSearchDue = false;

  constructor(private readonly clock: Clock) {}

  /** Whether an inspection is scheduled. */
  get isScheduled(): boolean {
    return this.#firstDueAt < Infinity;
  }

  add({ tag, host }: Connection): void {
    this.#closed.set(tag, host);
    if (this.#closed.size > MAX_CLOSED)
      this.#closed.delete(this.#closed.keys().next().value as string);
  }

  /** Schedules an inspection after a loss that leaves no statement overdue. */
  scheduleInspection(): void {
    this.#lastDueAt = this.clock.now() + INSPECTION_DELAY_MS;
    this.#firstDueAt = Math.min(this.#firstDueAt, this.#lastDueAt);
  }

  /** Returns whether an inspection is due, and removes it from the schedule. */
  takeDueInspection(): boolean {
    const now = this.clock.now();
    if (now < this.#firstDueAt) return false;
    this.#firstDueAt = now < this.#lastDueAt ? this.#lastDueAt : Infinity;
    this.#isSearchDue = true;
    return true;
  }

  /** Ends the orphans at the inspector's host. A pooler's backends stay, since they serve other clients. */
  async end(inspector: Connection): Promise<void> {
    if (inspector.isPooled) return;
    const tags = [...this.#closed]
      .filter(([, host]) => host === inspector.host)
      .map(([tag]) => tag);
    if (tags.length === 0 && !this.#isSearchDue) return;
    await inspector.run(END, [tags]);
    this.#isSearchDue = false;
    for (const tag of tags) this.#closed.delete(tag);
  }
}
