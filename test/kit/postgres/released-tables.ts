// The tables and the statement of puts as the first release on PostgreSQL has them. Imports nothing of src.

/** Creates the tables. */
export function releasedTables(lock: string, log: string): string {
  return `CREATE TABLE ${lock} (name text COLLATE "C" PRIMARY KEY, token bigint NOT NULL, heartbeat bigint NOT NULL,
      timeline text NOT NULL, lease_ms bigint NOT NULL, writer text NOT NULL) WITH (fillfactor = 50);
    CREATE UNIQUE INDEX ${lock}_fence ON ${lock} (name, token);
    CREATE TABLE ${lock}_last (name text COLLATE "C" PRIMARY KEY, token bigint NOT NULL);
    CREATE TABLE ${log}_keys (hash uuid PRIMARY KEY, key text NOT NULL, newest bigint NOT NULL, newest_id text NOT NULL,
      expected text) WITH (fillfactor = 70);
    CREATE INDEX ${log}_by_key ON ${log}_keys (left(key, 600) COLLATE "C", hash);
    CREATE TABLE ${log} (hash uuid NOT NULL, id text COLLATE "C" NOT NULL, timestamp bigint NOT NULL, key text NOT NULL,
      value text NOT NULL, leader text NOT NULL, PRIMARY KEY (id, hash));
    CREATE INDEX ${log}_by_time ON ${log} (hash, timestamp)`;
}

/** Creates a user who may change the rows of the tables, and nothing else. */
export function rowsUser(user: string, lock: string, log: string): string {
  return `DO $$ BEGIN CREATE ROLE ${user} LOGIN; EXCEPTION WHEN duplicate_object THEN END $$;
    GRANT SELECT, INSERT, UPDATE, DELETE ON ${lock}, ${lock}_last, ${log}, ${log}_keys TO ${user}`;
}

/** A key's hash as SQL. */
export function hashOf(key: string): string {
  return `left(encode(sha256(convert_to(${key}, 'UTF8')), 'hex'), 32)::uuid`;
}

/**
 * The direct put, without its check of locks. Values: arrays of keys, ids, values, and expected ids. Returns the keys
 * that it has written.
 */
export function releasedAppend(log: string): string {
  return `WITH input AS MATERIALIZED (SELECT i.*, l.timestamp AS there, k.newest_id AS current
      FROM (SELECT ${hashOf("key")} AS hash, *, 'old:1' AS leader
        FROM unnest($1::text[], $2::text[], $3::text[], $4::text[]) AS i (key, id, value, expected)) AS i
      LEFT JOIN LATERAL (SELECT * FROM ${log} AS l WHERE l.id = i.id AND l.hash = i.hash AND i.id <> '-' LIMIT 1)
        AS l ON true
      LEFT JOIN LATERAL (SELECT * FROM ${log}_keys AS k WHERE k.hash = i.hash AND i.expected IS NOT NULL LIMIT 1)
        AS k ON true),
    head AS (INSERT INTO ${log}_keys AS k (hash, key, newest, newest_id, expected)
      SELECT hash, key, (extract(epoch FROM clock_timestamp()) * 1000000)::bigint, id, expected FROM input
        WHERE there IS NULL AND (coalesce(expected, '') = '' OR current IS NOT NULL) ORDER BY hash
      ON CONFLICT (hash) DO UPDATE SET newest = greatest(k.newest + 1, excluded.newest), newest_id = excluded.newest_id
        WHERE excluded.expected IS NULL OR excluded.expected = k.newest_id RETURNING hash, newest),
    rows AS (SELECT hash, id, newest, key, value, leader FROM input JOIN head USING (hash)),
    added AS (INSERT INTO ${log} (hash, id, timestamp, key, value, leader) SELECT * FROM rows WHERE id <> '-'),
    replaced AS (INSERT INTO ${log} (hash, id, timestamp, key, value, leader)
      SELECT * FROM rows WHERE id = '-' ON CONFLICT (id, hash) DO UPDATE
        SET timestamp = excluded.timestamp, value = excluded.value, leader = excluded.leader)
    SELECT key FROM rows`;
}
