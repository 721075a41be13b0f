// Multiplies the rows that real steps have stored in PostgreSQL.
import { expect } from "bun:test";
import { hashOf } from "../../kit/postgres/released-tables.ts";
import type { PostgresServer } from "../../kit/postgres/server.ts";
import { markTrimmed } from "./sleeping-alarms.ts";

export const PREFIX = "subs/";
/** The actors with numbers below this are the originals. Each batch of copies has as many. */
export const ORIGINALS = 1_000;
/** The beginning of the originals' keys, as SQL. */
const STEM = `'${PREFIX}0000'`;
const DAY_MICROS = 86_400e6;
const HOUR_MICROS = 3_600e6;
const MINUTE_MICROS = 60e6;
/** The state, the named alarms, the id and its due row. */
const ROWS_PER_ACTOR = 4;

/** Seven digits, of which the first four name the batch. */
export function idAt(number: number): string {
  return String(number).padStart(7, "0");
}

export interface Copies {
  /** Number of batches, including the originals. */
  readonly batches: number;
  /** The first copies were written almost a day ago, so their ids end in the second minute after the copy. */
  readonly endingBatches: number;
}

/** Call it while no node runs. The other batches get timestamps in the last 20 hours. */
export async function copyActors(
  server: PostgresServer,
  { batches, endingBatches }: Copies,
): Promise<void> {
  await markTrimmed(server, "logtable");
  await server.sql(`CREATE TABLE originals AS
    SELECT l.key, id, value, leader, expected, row_number() OVER (ORDER BY timestamp) AS place
    FROM logtable AS l JOIN logtable_keys USING (hash) WHERE strpos(l.key, ${STEM}) > 0`);
  const [stored] = await server.sql("SELECT count(*)::int FROM originals");
  expect(stored?.count).toBe(ORIGINALS * ROWS_PER_ACTOR);

  const start = Date.now() * 1e3 - 21 * HOUR_MICROS;
  await withoutIndexes(server, () =>
    insertBatches(server, endingBatches + 1, batches - 1, start, 20 * HOUR_MICROS),
  );
  const dayAgo = Date.now() * 1e3 - DAY_MICROS;
  await insertBatches(server, 1, endingBatches, dayAgo + MINUTE_MICROS, MINUTE_MICROS);
  await server.sql("DROP TABLE originals");
  // Otherwise the server would do this during the test.
  await server.sql("VACUUM ANALYZE");
}

/** Spreads the timestamps of the batches from `first` to `last` over a span of microseconds. */
async function insertBatches(
  server: PostgresServer,
  first: number,
  last: number,
  start: number,
  span: number,
): Promise<void> {
  const renamed = (column: string): string =>
    `replace(${column}, ${STEM}, '${PREFIX}' || lpad(batch::text, 4, '0'))`;
  const step = Math.floor(span / (last - first + 1));
  await server.sql(`WITH copies AS (SELECT ${hashOf("key")} AS hash, * FROM (
        SELECT ${renamed("key")} AS key, id, ${start} + (batch - ${first}) * ${step}::bigint + place AS timestamp,
          ${renamed("value")} AS value, leader, expected
        FROM generate_series(${first}, ${last}) AS batch,
          LATERAL (SELECT * FROM originals OFFSET 0 * batch) AS batch_rows OFFSET 0) AS renamed),
      versions AS (INSERT INTO logtable SELECT hash, id, timestamp, key, value, leader FROM copies)
    INSERT INTO logtable_keys SELECT hash, key, timestamp, id, expected FROM copies`);
}

/** Building the indexes afterwards takes a fraction of the time. */
async function withoutIndexes(server: PostgresServer, insert: () => Promise<void>): Promise<void> {
  const indexes = await server.sql(`SELECT
      coalesce('ALTER TABLE ' || conrelid::regclass || ' DROP CONSTRAINT ' || conname,
        'DROP INDEX ' || indexrelid::regclass) AS drop,
      coalesce('ALTER TABLE ' || conrelid::regclass || ' ADD CONSTRAINT ' || conname || ' ' || pg_get_constraintdef(c.oid),
        pg_get_indexdef(indexrelid)) AS create
    FROM pg_index LEFT JOIN pg_constraint AS c ON conindid = indexrelid
    WHERE indrelid IN ('logtable'::regclass, 'logtable_keys'::regclass)`);
  for (const { drop } of indexes) await server.sql(String(drop));
  await insert();
  for (const { create } of indexes) await server.sql(String(create));
}
