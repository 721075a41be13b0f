import { spannerWorld } from "../../contract/spanner-world.ts";
import { entry, type FullStore, useWorld, WRITER } from "../../contract/world.ts";
import { HedgerowError } from "../../../src/errors.ts";
import type { Fence } from "../../../src/store/ports.ts";
import { GoContender } from "./go-contender.ts";
import { append } from "../append.ts";
import type { Sql } from "./sql.ts";

/** The lock that both systems contend for. */
export const NAME = "hedge/spindle/lockname/demo";
/** The row with the time of Hedgerow's last takeover of that lock. */
export const TERM = "hedge/spindle/term/demo";
export const GO_ID = "10.0.0.8:8080";
export const OUR_ID = WRITER;

/** Lease of the Go system. */
export const GO_LEASE_MS = 2_000;

/** Makes a database of both systems for each test of the current `describe` block. */
export function useBoth() {
  const { world, ...stores } = useWorld(spannerWorld);
  const sql = () => world().sql;
  const options = { name: NAME, id: GO_ID, leaseMs: GO_LEASE_MS };
  return { ...stores, sql, contender: () => new GoContender(sql(), options) };
}

/** Timestamp of an earlier time. The emulator uses this machine's clock. */
export function ago(ms: number): { readonly timestamp: string } {
  return { timestamp: new Date(Date.now() - ms).toISOString() };
}

/** Inserts the row of a Go leader with these ages of its last renewal and of its takeover. */
export async function insertGoRow(
  sql: Sql,
  ageMs: number,
  tokenAgeMs = ageMs + 60_000,
): Promise<void> {
  const heartbeat = ago(ageMs);
  const token = ago(tokenAgeMs);
  await sql.execute(
    "insert locktable (name, heartbeat, token, writer) values (@name, @heartbeat, @token, @writer)",
    { name: NAME, heartbeat, token, writer: "10.0.0.7:8080" },
  );
}

/** Sets the age of the lock's heartbeat. */
export async function ageHeartbeat(sql: Sql, ageMs: number): Promise<void> {
  const heartbeat = ago(ageMs);
  await sql.execute("update locktable set heartbeat = @heartbeat where name = @name", {
    name: NAME,
    heartbeat,
  });
}

let appended = 0;

/** Writes an entry with a fence. Checks that it exists only after "written". */
export async function tryAppend(store: FullStore, fence: Fence): Promise<"written" | "fenced"> {
  const key = `probe-${appended++}`;
  try {
    await append(store.log, [entry(key, "1", "v")], fence);
  } catch (error) {
    if (!HedgerowError.is(error, "fenced")) throw error;
    if ((await store.log.read(key, -1)).length > 0) throw new Error("fenced, and written");
    return "fenced";
  }
  if ((await store.log.read(key, -1)).length !== 1) throw new Error("acknowledged, not written");
  return "written";
}

/** Sorted names of all rows of the lock table, except TERM. */
export async function rowNames(sql: Sql): Promise<string[]> {
  const rows = await sql.query("select name from locktable order by name");
  return rows.map(([name]) => name ?? "").filter((name) => name !== TERM);
}
