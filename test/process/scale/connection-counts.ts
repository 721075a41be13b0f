import type { PostgresServer } from "../../kit/postgres/server.ts";

const SAMPLE_MS = 1_000;

/** The server's connections of other programs than this one. */
export async function countConnections(server: PostgresServer): Promise<number> {
  const [row] = await server.sql(
    "SELECT count(*) FROM pg_stat_activity WHERE backend_type = 'client backend' AND pid <> pg_backend_pid()",
  );
  return Number(row?.count);
}

/** Returns the maximum of the connections until `work` ends, from one sample a second. */
export async function maxConnectionsDuring(
  server: PostgresServer,
  work: Promise<void>,
): Promise<number> {
  const ended = work.then(() => true);
  let max = 0;
  do max = Math.max(max, await countConnections(server));
  while (!(await Promise.race([ended, Bun.sleep(SAMPLE_MS)])));
  return max;
}
