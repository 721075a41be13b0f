// Makes a server behave as managed services and their operators do. Imports nothing of src.
import { $ } from "bun";
import { chmodSync } from "node:fs";
import { join } from "node:path";
import { findPostgres, type PostgresServer } from "./server.ts";

/** The functions that tell the timeline. */
export const WAL_FUNCTIONS = ["pg_current_wal_lsn()", "pg_walfile_name(pg_lsn)"];
export const CONTROL_FUNCTION = "pg_control_system()";

/** Makes the WAL functions fail for all users with this SQLSTATE, as on Aurora, already when a statement is planned. */
export async function imitateAurora(server: PostgresServer, state = "55000"): Promise<void> {
  const body = `LANGUAGE plpgsql IMMUTABLE AS
    $$BEGIN RAISE 'wal_level must be set to ''logical''' USING ERRCODE = '${state}'; END$$`;
  await server.sql(`CREATE FUNCTION pg_catalog.aurora_lsn() RETURNS pg_lsn ${body}`);
  await server.sql(`CREATE FUNCTION pg_catalog.aurora_name(pg_lsn) RETURNS text ${body}`);
  await replace(server, "pg_current_wal_lsn", "aurora_lsn", "()");
  await replace(server, "pg_walfile_name", "aurora_name", "(pg_lsn)");
}

/** Makes the server refuse one setting of sessions, as Windows refuses `client_connection_check_interval`. */
export async function refuseSetting(server: PostgresServer, name: string): Promise<void> {
  await server.sql(`CREATE FUNCTION pg_catalog.picky_config(name text, value text, is_local boolean) RETURNS text
    LANGUAGE plpgsql AS $$BEGIN
      IF name = '${name}' THEN RAISE 'invalid value for parameter "%"', name USING ERRCODE = '22023'; END IF;
      RETURN former_set_config(name, value, is_local);
    END$$`);
  await replace(server, "set_config", "picky_config", "(text, text, boolean)");
}

/** Creates a user who may use all tables, also later ones, but not these functions. */
export async function createUser(
  server: PostgresServer,
  name: string,
  revoked: readonly string[] = [],
): Promise<void> {
  await server.sql(`CREATE ROLE ${name} LOGIN IN ROLE pg_read_all_data, pg_write_all_data`);
  await server.sql(`GRANT CREATE ON SCHEMA public TO ${name}`);
  for (const each of revoked) await server.sql(`REVOKE EXECUTE ON FUNCTION ${each} FROM PUBLIC`);
}

/** Replaces a server's tables by a dump of another server's, or of its own. */
export async function restoreDump(from: PostgresServer, to: PostgresServer): Promise<void> {
  const programs = findPostgres();
  const dump = await $`${programs}/pg_dump --clean --if-exists ${from.url}`.quiet();
  await $`${programs}/psql --no-psqlrc --set=ON_ERROR_STOP=1 ${to.url} < ${dump.stdout}`.quiet();
}

/** Turns TLS on, with a self-signed certificate for a name. Returns the certificate's path. */
export async function enableTls(server: PostgresServer, name: string): Promise<string> {
  const [key, cert] = [
    join(server.folder, "data/server.key"),
    join(server.folder, "data/server.crt"),
  ];
  const kind = "-x509 -newkey ec -pkeyopt ec_paramgen_curve:prime256v1 -nodes".split(" ");
  const names = ["-subj", `/CN=${name}/O=${server.port}`, "-addext", `subjectAltName=DNS:${name}`];
  await $`openssl req ${kind} ${names} -keyout ${key} -out ${cert}`.quiet();
  chmodSync(key, 0o600);
  server.own("data/server.key");
  await server.sql("ALTER SYSTEM SET ssl = on");
  await server.sql("SELECT pg_reload_conf()");
  return cert;
}

/** Number of a user's backends. */
export async function countBackends(server: PostgresServer, user: string): Promise<number> {
  return (await server.sql("SELECT FROM pg_stat_activity WHERE usename = $1", [user])).length;
}

async function replace(
  server: PostgresServer,
  name: string,
  by: string,
  types: string,
): Promise<void> {
  await server.sql(`ALTER FUNCTION ${name}${types} RENAME TO former_${name}`);
  await server.sql(`ALTER FUNCTION ${by}${types} RENAME TO ${name}`);
}
