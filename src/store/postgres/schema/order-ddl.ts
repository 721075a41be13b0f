import { LAST_MICROS } from "../../store-rules.ts";
import {
  isNewest,
  logTime,
  MICROS,
  quoteText,
  REPLACE_ROW,
  revokeOthers,
  tableEnd,
  VERSION_ROWS,
} from "../sql.ts";
import { type LogTables, qualifyLog, quoteName } from "./tables.ts";

// The objects that give the log table one order, as SQL. DESIGN.md explains them. Databases keep the functions, and
// nodes of several releases call them: a function that changes its meaning needs a new name.

/** First half of the id of each advisory lock: "HDGR". The table's lock has the oid of its sequence as the second. */
export const LOCK_CLASS = 0x48444752;
/** Maximum timestamps of one commit. */
const MAX_TICKS = 10_000;
/** Marks rows of `logtable_keys` that have their timestamps already. No version has an id with this prefix. */
const STAMPED = "limit=";
/** Maximum milliseconds for which the holder of the table's lock waits for a row. */
const ROW_WAIT_MS = 50;
/** Like ROW_WAIT_MS, for the writers that the trigger stamps, which set no limit and may not retry. */
const DEFAULT_ROW_WAIT_MS = 1_000;
/** Maximum milliseconds for which a change of the schema waits for a lock, and so delays writes. */
export const TABLE_WAIT_MS = 100;
/** Milliseconds of a wait for autovacuum, which yields after a second. This wait delays no write. */
const VACUUM_WAIT_MS = 3_000;

const TICK_TYPES = "(integer, bigint)";
const COMMIT_TYPES = "(uuid[], text[], text[], text[], text[], uuid[], text[], bigint[], bigint)";

/** Creates the index of the table's order. `mode`: `CONCURRENTLY` blocks no write, but runs in no transaction. */
export function createOrderIndex(tables: LogTables, mode: "CONCURRENTLY" | "BLOCKING"): string {
  const create = mode === "CONCURRENTLY" ? "CREATE INDEX CONCURRENTLY" : "CREATE INDEX";
  const name = quoteName(`${tables.logName}_order`);
  return `${create} IF NOT EXISTS ${name} ON ${tables.log} (timestamp) WHERE ${VERSION_ROWS}`;
}

/** Whether the index is valid; null if it is missing. */
export function isIndexValid({ log, orderIndex }: LogTables): string {
  return `(SELECT indisvalid FROM pg_index
  WHERE indexrelid = to_regclass(${quoteText(orderIndex)}) AND indrelid = to_regclass(${quoteText(log)}))`;
}

/** Whether a build of an index runs on the log table. Other users' builds show only their pids. */
export function isIndexBuilding({ log }: LogTables): string {
  return `EXISTS (SELECT FROM pg_stat_progress_create_index JOIN pg_locks AS l USING (pid)
  JOIN pg_database AS d ON d.oid = l.database
  WHERE d.datname = current_database() AND l.relation = to_regclass(${quoteText(log)}))`;
}

/** Whether the sequence, the functions and the trigger exist. Functions do not follow a schema's change of name. */
export function hasOrderObjects(tables: LogTables): string {
  return `(to_regclass(${quoteText(tables.clock)}) IS NOT NULL
  AND ${callableOids(tables).join(" IS NOT NULL\n  AND ")} IS NOT NULL
  AND EXISTS (SELECT FROM pg_trigger AS t JOIN pg_proc AS p ON p.oid = t.tgfoid
    WHERE t.tgrelid = to_regclass(${quoteText(tables.keys)}) AND t.tgenabled IN ('O', 'A')
      AND p.oid = to_regprocedure(${quoteText(`${tables.stamp}()`)})
      AND strpos(p.prosrc, quote_literal(p.pronamespace::regnamespace::text || ${suffixOf(tables, "_clock")})) > 0))`;
}

/** The oids of the functions that nodes call. */
export function callableOids({ tick, commit }: LogTables): string[] {
  return [tick + TICK_TYPES, commit + COMMIT_TYPES].map(
    (signature) => `to_regprocedure(${quoteText(signature)})`,
  );
}

/** Selects the row of `pg_locks` of the transaction that holds the table's lock. `clockOid`: the sequence's oid as SQL. */
export function selectLockHolder(clockOid: string): string {
  return `SELECT l.* FROM pg_locks AS l JOIN pg_database AS d ON d.oid = l.database
    WHERE d.datname = current_database() AND l.locktype = 'advisory' AND l.granted
      AND l.classid = ${LOCK_CLASS} AND l.objid = ${clockOid}`;
}

/** A PL/pgSQL statement that drops what an interrupted build has left. No build runs while it has the table's lock. */
export function dropInvalidIndex(tables: LogTables): string {
  return `IF NOT ${isIndexValid(tables)} THEN
${indent(awaitVacuum(tables.log))};
  LOCK ${tables.log} IN ACCESS EXCLUSIVE MODE;
  IF NOT ${indent(isIndexValid(tables)).trimStart()} THEN
    DROP INDEX ${tables.orderIndex};
  END IF;
END IF`;
}

/**
 * A PL/pgSQL block that creates the sequence, the functions and the trigger. It needs the valid index, and the isolation
 * level READ COMMITTED. The functions name their schema, which the server fills in.
 */
export function createOrderObjects(tables: LogTables): string {
  const { log, keys, clock, tick, stamp, commit } = tables;
  const functions = [tick + TICK_TYPES, `${stamp}()`, commit + COMMIT_TYPES];
  const inHome = qualifyLog(tables.logName, (name) => `%1$s.${quoteName(name)}`);
  const create = (text: string) => `EXECUTE format($function$${text}$function$, home, clock, log)`;
  const steps = [
    awaitVacuum(keys),
    `CREATE SEQUENCE IF NOT EXISTS ${clock} MINVALUE 0`,
    ...[tickFunction, stampFunction, commitFunction].map((define) => create(define(inHome))),
    `-- Each user of the tables needs the functions. They check the caller's rights on the tables.
${revokeOthers("SEQUENCE", `SELECT oid::regclass, relacl, relowner FROM pg_class WHERE oid = clock::regclass`)}`,
    revokeOthers(
      "FUNCTION",
      `SELECT oid::regprocedure, coalesce(proacl, acldefault('f', proowner)), proowner FROM pg_proc
    WHERE oid = ANY (ARRAY[${functions.map(quoteText).join(", ")}]::regprocedure[])`,
    ),
    `GRANT EXECUTE ON FUNCTION ${tick}${TICK_TYPES}, ${commit}${COMMIT_TYPES} TO PUBLIC`,
    `BEGIN
  EXECUTE format('ALTER SEQUENCE %s OWNER TO %s', clock, owner);
${functions.map((name) => `  EXECUTE format('ALTER FUNCTION %s OWNER TO %s', ${quoteText(name)}, owner);`).join("\n")}
EXCEPTION WHEN insufficient_privilege THEN -- they work with their creator as the owner, too
END`,
    `-- Waits for running writes, so the table's end is final.
LOCK ${keys} IN SHARE ROW EXCLUSIVE MODE`,
    `PERFORM setval(clock, greatest((SELECT last_value FROM ${clock}), ${tableEnd(tables)}))`,
    `IF EXISTS (SELECT FROM pg_trigger WHERE tgrelid = ${quoteText(keys)}::regclass AND tgname = 'stamp') THEN
  DROP TRIGGER stamp ON ${keys};
END IF`,
    `CREATE TRIGGER stamp BEFORE INSERT ON ${keys} FOR EACH ROW
  WHEN (NEW.expected IS DISTINCT FROM '${STAMPED}' AND NEW.newest_id <> '') EXECUTE FUNCTION ${stamp}()`,
  ];
  const ofLog = (column: string) =>
    `(SELECT ${column}::text FROM pg_class WHERE oid = ${quoteText(log)}::regclass)`;
  return `DECLARE
  home text := ${ofLog("relnamespace::regnamespace")};
  owner text := ${ofLog("relowner::regrole")};
  clock text := home || ${suffixOf(tables, "_clock")};
  log text := home || ${suffixOf(tables, "")};
  granted record;
BEGIN
${steps.map((step) => indent(`${step};`)).join("\n")}
END`;
}

// In the functions' texts, %1$s is the schema, %2$L the sequence's name, and %3$L the log table's.

const TAKE_LOCK = `PERFORM pg_advisory_xact_lock(${LOCK_CLASS}, %2$L::regclass::oid::integer)`;
const DEFINER = "LANGUAGE plpgsql SECURITY DEFINER SET search_path = pg_catalog, pg_temp";

/**
 * Locks the table until the commit, and reserves `count` timestamps greater than `table_end`. Returns the last one. The
 * sequence is behind the table's end only after rows came another way, as by logical replication.
 */
function tickFunction({ tick }: LogTables): string {
  return `CREATE OR REPLACE FUNCTION ${tick}(count integer, table_end bigint) RETURNS bigint
${DEFINER} AS $body$
BEGIN
  IF NOT has_any_column_privilege(coalesce(nullif(current_setting('role'), 'none'), session_user), %3$L::regclass, 'INSERT') THEN
    RAISE insufficient_privilege USING MESSAGE = 'permission denied for table ' || %3$L;
  END IF;
  IF (count BETWEEN 1 AND ${MAX_TICKS} AND table_end BETWEEN 0 AND ${LAST_MICROS}) IS NOT TRUE THEN
    RAISE numeric_value_out_of_range;
  END IF;
  ${TAKE_LOCK};
  RETURN setval(%2$L, greatest(nextval(%2$L), table_end + 1, ${MICROS}) + count - 1);
END $body$`;
}

/**
 * Like `tickFunction`, for each row of a writer that does not know the order, such as an operator's SQL. Only the
 * trigger can call it.
 */
function stampFunction({ stamp }: LogTables): string {
  return `CREATE OR REPLACE FUNCTION ${stamp}() RETURNS trigger
${DEFINER} AS $body$
BEGIN
  ${TAKE_LOCK};
  IF current_setting('lock_timeout') = '0' THEN
    PERFORM set_config('lock_timeout', '${DEFAULT_ROW_WAIT_MS}', true);
  END IF;
  NEW.newest := setval(%2$L, greatest(nextval(%2$L), ${MICROS}));
  RETURN NEW;
END $body$`;
}

/**
 * Writes the rows with consecutive timestamps, and returns the last one; null if the commit is refused. It runs with the
 * caller's rights. Each of its statements has a new snapshot, so it sees the commits that held the lock before.
 */
function commitFunction(tables: LogTables): string {
  const { log, keys, tick, commit } = tables;
  const insertRows = `INSERT INTO ${log} (hash, id, timestamp, key, value, leader)`;
  const input = `unnest(hashes, keys, ids, contents, leaders) WITH ORDINALITY AS i (hash, key, id, value, leader, n)`;
  return `CREATE OR REPLACE FUNCTION ${commit}(hashes uuid[], keys text[], ids text[], contents text[], leaders text[],
  expected_hashes uuid[], expected_ids text[], expected_times bigint[], valid_until bigint) RETURNS bigint
LANGUAGE plpgsql SET plan_cache_mode = force_generic_plan SET enable_seqscan = off SET jit = off AS $body$
DECLARE
  total integer := cardinality(hashes);
  base bigint := ${tableEnd(tables)};
  probes uuid[];
BEGIN
  IF total = 0 THEN
    base := greatest(base, ${MICROS});
  ELSE
    base := ${tick}(total, base) - total;
    PERFORM set_config('lock_timeout', '${ROW_WAIT_MS}', true);
  END IF;
  IF cardinality(expected_hashes) > 0 THEN
    IF current_setting('transaction_isolation') <> 'read committed' THEN
      -- The snapshot is older than the lock. These inserts fail if a key was written since.
      WITH probed AS (INSERT INTO ${keys} (hash, key, newest, newest_id)
        SELECT hash, '', 0, '' FROM unnest(expected_hashes) AS hash ON CONFLICT DO NOTHING RETURNING hash)
      SELECT array_agg(hash) INTO probes FROM probed;
      DELETE FROM ${keys} WHERE hash = ANY (probes);
    END IF;
    PERFORM FROM unnest(expected_hashes, expected_ids, expected_times) AS e (hash, id, timestamp)
      WHERE NOT ${isNewest(tables, "e.hash", "e.id", "e.timestamp")};
    IF FOUND THEN RETURN NULL; END IF;
  END IF;
  IF base >= valid_until THEN
    IF ${logTime(tables)} > valid_until THEN RETURN NULL; END IF;
  END IF;
  IF total = 0 THEN RETURN base; END IF;
  BEGIN
    ${insertRows}
      SELECT hash, id, base + n, key, value, leader FROM ${input} WHERE id <> '-';
  EXCEPTION WHEN unique_violation THEN
    RETURN NULL;
  END;
  INSERT INTO ${keys} (hash, key, newest, newest_id, expected)
    SELECT DISTINCT ON (hash) hash, key, base + n, id, '${STAMPED}'
      FROM unnest(hashes, keys, ids) WITH ORDINALITY AS i (hash, key, id, n) ORDER BY hash, n DESC
    ON CONFLICT (hash) DO UPDATE SET newest = excluded.newest, newest_id = excluded.newest_id;
  IF '-' = ANY (ids) THEN
    ${insertRows}
      SELECT DISTINCT ON (hash) hash, id, base + n, key, value, leader FROM ${input}
        WHERE id = '-' ORDER BY hash, n DESC ${REPLACE_ROW};
  END IF;
  RETURN base + total;
END $body$`;
}

/** Makes autovacuum yield, by a lock that blocks no write. Must precede all stronger locks, and limits the wait for them. */
export function awaitVacuum(...tables: readonly string[]): string {
  return `SET LOCAL lock_timeout = ${VACUUM_WAIT_MS};
LOCK ${tables.join(", ")} IN SHARE UPDATE EXCLUSIVE MODE;
SET LOCAL lock_timeout = ${TABLE_WAIT_MS}`;
}

/** The part of an object's qualified name that follows its schema, as a literal. */
function suffixOf({ logName }: LogTables, ending: string): string {
  return quoteText(`.${quoteName(logName + ending)}`);
}

export function indent(text: string): string {
  return text.replace(/^/gm, "  ");
}
