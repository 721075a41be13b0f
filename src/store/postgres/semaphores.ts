import type { CallOptions } from "../../runtime/runtime.ts";
import { fencedError, timeLeft } from "../calls.ts";
import { checkChanges } from "../argument-checks.ts";
import { checkName } from "../../limits.ts";
import type { Entry, Fence, PermitChange, SemaphoreStore } from "../ports.ts";
import {
  CALLER_PREFIX,
  clusterText,
  decodeRows,
  MAX_CALLER_KEY_BYTES,
  namedPermits,
  type PermitWrites,
  planPermitChange,
  semaphoreKey,
  semaphoreName,
  semaphoreRows,
} from "../semaphore-rows.ts";
import { RememberedSemaphores } from "./remembered-semaphores.ts";
import { GuardedWriter, writeGuard } from "./connection/guarded-writer.ts";
import type { LogLanes } from "./keys/log.ts";
import {
  fenceTable,
  fenceValues,
  keyHash,
  keysAfter,
  MICROS,
  pastPrefix,
  prefixRange,
  selectVersion,
  sortKey,
  TIMELINE,
} from "./sql.ts";
import { SettledReader } from "./settled-reader.ts";
import type { Tables } from "./schema/tables.ts";

/** Microseconds for which rows of drained semaphores stay. A change that was planned earlier must find them. */
const DRAINED_MICROS = 3_600_000_000;
const FIRST_HASH = "00000000-0000-0000-0000-000000000000";

/** Maximum semaphores in one read. A new leader has about 3 s to read all that are held, and each read is a round trip. */
const MAX_READ = 500;

type StoredRow = Omit<Entry, "leader">;

/** A row of a semaphore with the semaphore's key and version. A semaphore without rows has one whose `key` is null. */
interface ReadRow {
  readonly name: string;
  readonly version: string | null;
  readonly key: string | null;
}

/** The planned change of one semaphore. */
interface Plan extends PermitWrites {
  /** Key of the semaphore's own row. */
  readonly key: string;
  /** The semaphore's version when it was read; null if it was never changed. */
  readonly version: string | null;
  /** All rows of the semaphore before the change, oldest first; null if only some were read. */
  readonly rows: readonly StoredRow[] | null;
}

/**
 * A change reads the semaphores, plans in TypeScript, and writes only if no other change came in between. The row of
 * `logtable_keys` with the semaphore's key has its version, which each change raises, and an empty `newest_id`.
 */
export function postgresSemaphores({ reads, writes }: LogLanes, tables: Tables): SemaphoreStore {
  const table = tables.log;
  const isPermit = `starts_with(l.key, '${CALLER_PREFIX}') AND octet_length(l.key) <= ${MAX_CALLER_KEY_BYTES}`;
  const isSemaphore = (text: string) => prefixRange(text, semaphoreKey(""));
  const writer = new GuardedWriter(writes, tables);
  // LIMIT and OFFSET make the planner search the indexes for each semaphore.
  const reader = new SettledReader<ReadRow>(writer, {
    what: "read a semaphore",
    maxNames: MAX_READ,
    text: `SELECT s.id AS name, k.newest AS version, l.key, l.id, l.value
      FROM unnest($1::uuid[], $2::text[]) AS s (hash, id)
      LEFT JOIN LATERAL (SELECT newest FROM ${tables.keys} AS k WHERE k.hash = s.hash LIMIT 1) AS k ON true
      LEFT JOIN LATERAL (SELECT * FROM ${table} AS l WHERE l.hash = s.hash OR l.id = s.id AND ${isPermit} OFFSET 0)
        AS l ON true
      ORDER BY l.timestamp, l.key`,
    valuesOf: (keys) => [keys.map(keyHash), keys],
  });
  const remembered = new RememberedSemaphores<
    Pick<Plan, "version"> & { readonly rows: readonly StoredRow[] }
  >();

  /**
   * Plans a change without a read; null if the remembered rows do not allow all of it. The write checks the version.
   * Only another program's deletion escapes that check, and it leaves fewer permits than the plan has counted.
   */
  function planFromMemory(change: PermitChange): Plan | null {
    const { semaphore, acquire, release, revoke = [] } = change;
    const key = semaphoreKey(semaphore);
    const last = remembered.get(key);
    if (last === undefined || acquire.length + release.length === 0 || revoke.length > 0)
      return null;
    const found = decodeRows(semaphore, last.rows);
    const grants = new Map(found.permits.map(({ owner, grant }) => [owner, grant]));
    // A repetition would write nothing, and so check no version.
    if (release.some(({ owner, grant }) => grants.get(owner) !== grant)) return null;
    if (acquire.some(({ owner, grant }) => grants.get(owner) === grant)) return null;
    const planned = planPermitChange(found, change);
    return planned.outcomes.every((outcome) => outcome === "acquired")
      ? { ...planned, ...last, key }
      : null;
  }

  function remember({ key, rows, remove, insert }: Plan, version: string | undefined): void {
    if (rows === null || version === undefined) return;
    const replaced = new Set([...remove, ...insert].map(rowName));
    const after = [...rows.filter((row) => !replaced.has(rowName(row))), ...insert];
    remembered.set(key, { version, rows: after });
  }

  /** Reads only the rows that the changes need. Their number does not depend on other owners' permits. */
  async function plan(
    changes: readonly PermitChange[],
    fence: Fence | null,
    options: CallOptions,
  ): Promise<Plan[]> {
    // Returns a row without a key per semaphore, then the existing rows.
    const text = `SELECT s.id AS semaphore, k.newest AS version, NULL AS key, NULL AS id, NULL AS value, 0 AS timestamp,
        (SELECT count(*) FROM ${table} AS l WHERE l.id = s.id AND ${isPermit}) AS permits,
        $1::text IS NULL AND $2::bigint IS NULL OR EXISTS (SELECT FROM ${tables.lock}
          WHERE name = $1 AND token = $2 AND timeline = ${TIMELINE}) AS holds
      FROM unnest($3::uuid[], $4::text[]) AS s (hash, id) LEFT JOIN ${tables.keys} AS k USING (hash)
      UNION ALL SELECT s.id, NULL, l.key, l.id, l.value, l.timestamp, NULL, NULL
        FROM unnest($3::uuid[], $4::text[]) AS s (hash, id) JOIN ${table} AS l USING (hash)
      UNION ALL SELECT p.id, NULL, l.key, l.id, l.value, l.timestamp, NULL, NULL
        FROM unnest($5::text[], $6::uuid[]) AS p (id, hash), LATERAL (${selectVersion(tables, "p.id", "p.hash")}) AS l
      ORDER BY timestamp`;
    const keys = changes.map(({ semaphore }) => semaphoreKey(semaphore));
    const permits = changes.flatMap(namedPermits);
    const values = [
      ...fenceValues(fence),
      keys.map(keyHash),
      keys,
      permits.map(({ id }) => id),
      permits.map(({ key }) => keyHash(key)),
    ];
    const rows = await writer.readSettled("change permits", options, text, values);
    const bySemaphore = Map.groupBy(rows, ({ semaphore }) => semaphore);
    return changes.map((change) => {
      const key = semaphoreKey(change.semaphore);
      const own = bySemaphore.get(key) ?? [];
      const head = own.find((row) => row.key === null);
      if (head?.holds !== true) throw fencedError(fence?.name ?? "");
      const stored = own.filter((row) => row.key !== null) as unknown as StoredRow[];
      const found = decodeRows(change.semaphore, stored, Number(head.permits));
      const version = head.version === null ? null : String(head.version);
      const isComplete = found.permits.length === found.count;
      return { ...planPermitChange(found, change), key, version, rows: isComplete ? stored : null };
    });
  }

  /** Writes the changes. Returns false if another change came first. */
  async function write(
    plans: readonly Plan[],
    fence: Fence | null,
    options: CallOptions,
  ): Promise<boolean> {
    for (const { key } of plans) remembered.delete(key);
    const changed = plans.filter(({ remove, insert }) => remove.length + insert.length > 0);
    if (changed.length === 0) return true;
    const text = `WITH ${fenceTable(tables, fence !== null, writeGuard(tables, 13))},
      gate AS (INSERT INTO ${tables.keys} AS k (hash, key, newest, newest_id, expected)
        SELECT hash, key, ${MICROS}, '', version FROM fence, unnest($3::uuid[], $4::text[], $5::text[])
          AS s (hash, key, version) ORDER BY hash
        ON CONFLICT (hash) DO UPDATE SET newest = greatest(k.newest + 1, excluded.newest)
          WHERE k.newest = excluded.expected::bigint RETURNING hash, newest, xmax = 0 AS is_new),
      go AS MATERIALIZED (SELECT max(newest) AS newest FROM gate JOIN unnest($3::uuid[], $5::text[]) AS s (hash, version)
          USING (hash) WHERE is_new = (version IS NULL) HAVING count(*) = cardinality($3::uuid[])),
      gone AS (DELETE FROM ${table} AS l USING go, unnest($6::uuid[], $7::text[]) AS r (hash, id)
        WHERE l.id = r.id AND l.hash = r.hash),
      added AS (INSERT INTO ${table} (hash, id, timestamp, key, value, leader)
        SELECT a.hash, a.id, go.newest + a.n, a.key, a.value, a.leader
          FROM go, unnest($8::uuid[], $9::text[], $10::text[], $11::text[], $12::text[])
            WITH ORDINALITY AS a (hash, id, key, value, leader, n)
        ON CONFLICT (id, hash) DO UPDATE SET timestamp = excluded.timestamp, value = excluded.value,
          leader = excluded.leader)
      SELECT EXISTS (SELECT FROM fence) AS holds, EXISTS (SELECT FROM go) AS done,
        (SELECT string_agg(hash || '=' || newest, ' ') FROM gate) AS versions`;
    const insert = changed.flatMap((each) => each.insert);
    // Rows that are written again are replaced, not deleted.
    const written = new Set(insert.map(rowName));
    const remove = changed
      .flatMap((each) => each.remove)
      .filter((row) => !written.has(rowName(row)));
    const values = [
      ...fenceValues(fence),
      changed.map(({ key }) => keyHash(key)),
      changed.map(({ key }) => key),
      changed.map(({ version }) => version),
      remove.map(({ key }) => keyHash(key)),
      remove.map(({ id }) => id),
      insert.map(({ key }) => keyHash(key)),
      insert.map(({ id }) => id),
      insert.map(({ key }) => key),
      insert.map(({ value }) => value),
      insert.map(({ leader }) => leader),
    ];
    const [row] = await writer.write("change permits", options, text, values);
    if (row?.holds !== true) throw fencedError(fence?.name ?? "");
    if (row.done !== true) return false;
    const versions = new Map(
      String(row.versions)
        .split(" ")
        .map((pair) => pair.split("=") as [string, string]),
    );
    for (const each of changed) remember(each, versions.get(keyHash(each.key)));
    return true;
  }

  return {
    hasOtherWriters: false,

    async read(name, options = {}) {
      checkName(name, "semaphore name");
      const key = semaphoreKey(name);
      remembered.delete(key); // the read may show another program's changes
      const found = await reader.read(key, options);
      const rows = found.filter((row): row is ReadRow & StoredRow => row.key !== null);
      const version = found[0]?.version ?? null;
      remembered.set(key, { version, rows });
      return semaphoreRows(decodeRows(name, rows));
    },

    /** A position is a hash, a space and a key. Skips locked rows, so it never waits for one while it locks others. */
    async removeDrained(after, limit, options = {}) {
      const order = `${sortKey("k.key")}, k.hash`;
      const text = `WITH page AS MATERIALIZED (SELECT k.hash, k.key FROM ${tables.keys} AS k
          WHERE ${keysAfter("$1::text", "$2::uuid")} AND ${sortKey("k.key")} < '${pastPrefix(semaphoreKey(""))}'
          ORDER BY ${order} LIMIT (SELECT $3::bigint)),
        drained AS MATERIALIZED (SELECT found.hash FROM page, LATERAL (SELECT hash FROM ${tables.keys} AS k
            WHERE k.hash = page.hash AND newest_id = '' AND newest < ${MICROS} - ${DRAINED_MICROS}
              AND NOT EXISTS (SELECT FROM ${table} AS l WHERE l.hash = k.hash OFFSET 0) FOR UPDATE SKIP LOCKED) AS found
          WHERE ${writeGuard(tables, 4)}),
        gone AS (DELETE FROM ${tables.keys} WHERE hash = ANY (ARRAY(SELECT hash FROM drained)))
        SELECT k.hash || ' ' || k.key AS position FROM page AS k ORDER BY ${order} OFFSET $3::bigint - 1`;
      const [, hash = FIRST_HASH, key = semaphoreKey("")] = /^(\S+) (.*)$/s.exec(after ?? "") ?? [];
      const values = [key, hash, limit];
      const [last] = await writer.write("remove drained semaphores", options, text, values);
      return last === undefined ? null : String(last.position);
    },

    async namesOf(cluster, options = {}) {
      const text = `SELECT DISTINCT l.id FROM ${table} AS l
        WHERE ${isSemaphore("l.id")} AND ${isPermit} AND strpos(l.value, $1) > 0`;
      const rows = await reads.read("list semaphores", options, text, [clusterText(cluster)]);
      return rows.map(({ id }) => semaphoreName(String(id)));
    },

    async change(changes, fence, options = {}) {
      checkChanges(changes, fence);
      if (changes.length === 0) return [];
      const rest = timeLeft(writes.runtime.clock, options);
      for (;;) {
        const known = changes.map(planFromMemory).filter((each) => each !== null);
        const plans = known.length === changes.length ? known : await plan(changes, fence, rest());
        if (await write(plans, fence, rest())) return plans.map(({ outcomes }) => outcomes);
      }
    },
  };
}

function rowName({ key, id }: Pick<Entry, "key" | "id">): string {
  return JSON.stringify([key, id]);
}
