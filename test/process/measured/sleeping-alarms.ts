// Fills a PostgreSQL database with games whose alarms sleep for a day or two. Steps would take half an hour for a million.
import { expect } from "bun:test";
import { GAMES, SHARDS } from "../../../bench/cases/postgres/state-cluster.ts";
import { Hedgerow, keyState, silentLogger } from "../../../src/index.ts";
import { TRIM_PROGRESS_KEY } from "../../../src/keys/expiry/trim-progress.ts";
import { memoryNetwork } from "../../../src/peers/memory-network.ts";
import { hashOf } from "../../kit/postgres/released-tables.ts";
import type { PostgresServer } from "../../kit/postgres/server.ts";
import { until } from "../../kit/wait.ts";

const DAY_MS = 86_400_000;
const KEY_DIGITS = 7;

/** The key of a game, from 0. Keys sort by their numbers. */
export function gameAt(number: number): string {
  return GAMES + String(number).padStart(KEY_DIGITS, "0");
}

const FIRST_ROWS = `(SELECT * FROM logtable WHERE key LIKE '%${gameAt(0)}')`;

/** Creates the tables and the prefix, and runs the step that sets the first game's alarm. */
async function storeFirstGame(server: PostgresServer): Promise<void> {
  const games = keyState({
    initial: { player: "x", turns: 0, notes: [] },
    onMessage: (_game, _data, step) => step.setAlarm(DAY_MS),
    onAlarm() {},
  });
  await using node = await Hedgerow.start({
    store: server.url,
    network: memoryNetwork(),
    address: "127.0.0.1:8080",
    shards: SHARDS,
    keyStates: { [GAMES]: games },
    logger: silentLogger,
  });
  await node.sendToOwner(gameAt(0), "", { timeoutMs: 60_000 });
  const hasProgress = async (): Promise<boolean> =>
    (await server.sql("SELECT FROM logtable WHERE key = $1", [TRIM_PROGRESS_KEY])).length > 0;
  await until("the leader has stored the trimming's progress", hasProgress);
}

/** Copies the first game's rows, with older timestamps. */
async function copyFirstGame(server: PostgresServer, count: number): Promise<void> {
  const copies = `(SELECT replace(key, '${gameAt(0)}', '${GAMES}' || lpad(n::text, ${KEY_DIGITS}, '0')) AS key,
      left(id, 18) || upper(lpad(to_hex(n), 8, '0')) AS id,
      timestamp - ${DAY_MS * 1e3} + 2 * n AS timestamp, leader,
      CASE WHEN key LIKE '${GAMES}%' THEN value
        ELSE '{"at":' || (value::json ->> 'at')::bigint + (random() * ${DAY_MS})::bigint || '}' END AS value,
      (SELECT expected FROM logtable_keys AS k WHERE k.hash = first.hash) AS expected
    FROM generate_series(1, ${count - 1}) AS n, ${FIRST_ROWS} AS first) AS copies`;
  await Promise.all([
    server.sql(
      `INSERT INTO logtable SELECT ${hashOf("key")}, id, timestamp, key, value, leader FROM ${copies}`,
    ),
    server.sql(
      `INSERT INTO logtable_keys SELECT ${hashOf("key")}, key, timestamp, id, expected FROM ${copies}`,
    ),
  ]);
}

/** Moves the trimming past these rows, where it is a minute after their steps. */
export async function markTrimmed(server: PostgresServer, rows = FIRST_ROWS): Promise<void> {
  const end = `(SELECT max(timestamp) FROM ${rows} AS first)`;
  await server.sql(
    `UPDATE logtable SET value = regexp_replace(value, '("limit"|"trimmed"):[0-9]+', '\\1:' || ${end}, 'g') WHERE key = $1`,
    [TRIM_PROGRESS_KEY],
  );
}

/** All columns of a game's rows in both tables, with 0 in place of each digit of a number, a hash or an id. */
async function shapeOf(server: PostgresServer, key: string): Promise<unknown[]> {
  const rows = await server.sql(
    `SELECT regexp_replace((l, k)::text, '[0-9a-fA-Z]', '0', 'g') AS shape
      FROM logtable AS l JOIN logtable_keys AS k ON k.hash = l.hash AND (newest, newest_id) = (timestamp, id)
      WHERE l.hash IN (${hashOf("$1")}, ${hashOf("'__alarms/' || $1")}) ORDER BY timestamp`,
    [key],
  );
  return rows.map(({ shape }) => shape);
}

/** Stores the games from 0 to `count - 1`, each with its state and its alarm. Call it before any node starts. */
export async function storeSleepingAlarms(server: PostgresServer, count: number): Promise<void> {
  await storeFirstGame(server);
  await markTrimmed(server);
  await copyFirstGame(server, count);
  // Otherwise the server would do this during the measurement.
  await server.sql("VACUUM ANALYZE");
  await server.sql("CHECKPOINT");
  const written = await shapeOf(server, gameAt(0));
  expect(written).toHaveLength(2);
  expect(await shapeOf(server, gameAt(count - 1))).toEqual(written);
}
