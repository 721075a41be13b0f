// The Go system's lock (spindle). Tests can pause it between two statements. Imports nothing of src.
import { grpcCodeOf, isAborted, type Parameters, type Sql } from "./sql.ts";

/** Steps of an attempt in order. Before a commit the attempt's transaction stays open. */
export const GO_STEPS = [
  "checked the lock",
  "read the token",
  "inserted the marker",
  "committed the marker",
  "updated the row",
  "committed the row",
] as const;
export type GoStep = (typeof GO_STEPS)[number];

/** An attempt to take the lock over, which yields each step. Returns whether it succeeded. */
export type GoAttempt = AsyncGenerator<GoStep, boolean, void>;

const ALREADY_EXISTS = 6;
/** Milliseconds after the lease during which a heartbeat does not count as expired. */
const DRIFT_MS = 1_000;

export interface GoContenderOptions {
  /** Name of the lock's row, such as `hedge/spindle/lockname/demo`. */
  readonly name: string;
  /** `host:port` */
  readonly id: string;
  readonly leaseMs: number;
}

export class GoContender {
  /** Token of the last takeover, in Go's time format; empty before the first one. */
  token = "";

  constructor(
    private readonly sql: Sql,
    readonly options: GoContenderOptions,
  ) {}

  /** Reads the token, and the heartbeat's age. Without a row they are empty and 0. */
  async check(): Promise<{ token: string; diffMs: number }> {
    const [row] = await this.sql.query(
      "select timestamp_diff(current_timestamp(), heartbeat, millisecond) as diff, token from locktable where name = @name",
      { name: this.options.name },
    );
    return { diffMs: Number(row?.[0] ?? 0), token: tokenOf(row?.[1]) };
  }

  /** Reads the leader's token and address. */
  async leader(): Promise<{ token: string; writer: string }> {
    const [row] = await this.sql.query("select token, writer from locktable where name = @name", {
      name: this.options.name,
    });
    return { token: tokenOf(row?.[0]), writer: row?.[1] ?? "" };
  }

  /** Whether this or another node holds the lock. */
  async locked(): Promise<boolean> {
    const { token, diffMs } = await this.check();
    if (this.token !== "" && this.token === token) return true;
    return diffMs > 0 && diffMs <= this.options.leaseMs + DRIFT_MS;
  }

  /** The first attempt of a process. Returns whether there was no row, so the attempt inserted one. */
  async insertFirst(): Promise<boolean> {
    const { name, id } = this.options;
    try {
      const commit = await this.sql.execute(
        `insert locktable (name, heartbeat, token, writer) values ('${name}',PENDING_COMMIT_TIMESTAMP(),PENDING_COMMIT_TIMESTAMP(),'${id}')`,
      );
      this.token = goTime(commit);
      return true;
    } catch (error) {
      if (grpcCodeOf(error) === ALREADY_EXISTS) return false;
      throw error;
    }
  }

  /** A later attempt. Repeats a step whose transaction was aborted. */
  async *attempt(): GoAttempt {
    const locked = await this.locked();
    yield "checked the lock";
    if (locked) return false;
    const { token } = await this.leader();
    yield "read the token";
    const { name, id } = this.options;
    const marker = `${name}_${goMarkerSuffix(token)}`;
    let commit: string;
    try {
      commit = yield* this.#transaction(
        "inserted the marker",
        `insert locktable (name) values ('${marker}')`,
      );
    } catch (error) {
      if (grpcCodeOf(error) === ALREADY_EXISTS) return false;
      throw error;
    }
    yield "committed the marker";
    yield* this.#transaction(
      "updated the row",
      "update locktable set heartbeat = PENDING_COMMIT_TIMESTAMP(), token = @token, writer = @writer where name = @name",
      { name, token: { timestamp: commit }, writer: id },
    );
    this.token = goTime(commit);
    yield "committed the row";
    return true;
  }

  /** Renews the row without a check of its token, and deletes all rows whose names look like markers. */
  async heartbeat(): Promise<void> {
    const { name } = this.options;
    await this.sql.readWrite(async (transaction) => {
      await transaction.execute(
        "update locktable set heartbeat = PENDING_COMMIT_TIMESTAMP() where name = @name",
        { name },
      );
      await transaction.execute(`delete from locktable where starts_with(name, '${name}_')`);
    });
  }

  /** Runs a transaction, again after each abort, like Go's client. */
  async *#transaction(
    step: GoStep,
    statement: string,
    parameters: Parameters = {},
  ): AsyncGenerator<GoStep, string, void> {
    for (;;) {
      const transaction = await this.sql.transaction();
      try {
        await transaction.execute(statement, parameters);
        yield step;
        return await transaction.commit();
      } catch (error) {
        if (!isAborted(error)) throw error;
      }
    }
  }
}

/** Continues the attempt until it has done `step`. */
export async function goOnUntil(attempt: GoAttempt, step: GoStep): Promise<void> {
  for (;;) {
    const next = await attempt.next();
    if (next.done) throw new Error(`the attempt ended before it ${step}`);
    if (next.value === step) return;
  }
}

/** Continues the attempt to its end. Returns whether it took the lock over. */
export async function finish(attempt: GoAttempt): Promise<boolean> {
  for (;;) {
    const next = await attempt.next();
    if (next.done) return next.value;
  }
}

/** The token in Go's format: empty without a row, and Go's zero time for a row without a token. */
function tokenOf(column: string | null | undefined): string {
  if (column === undefined) return "";
  return column === null ? "0001-01-01T00:00:00Z" : goTime(column);
}

/** Converts a timestamp of Spanner to Go's format RFC3339Nano. */
export function goTime(timestamp: string): string {
  const [, seconds, fraction = ""] = /^([^.]*?)(?:\.(\d+))?Z$/.exec(timestamp) ?? [];
  const trimmed = fraction.replace(/0+$/, "");
  return `${seconds}${trimmed === "" ? "" : `.${trimmed}`}Z`;
}

/** Suffix of the marker for a token. `token`: empty without a row. */
export function goMarkerSuffix(token: string): string {
  return Bun.hash.xxHash64(token).toString();
}
