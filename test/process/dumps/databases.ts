// Turns the databases of each store into SQL text, and back.
import { Database } from "bun:sqlite";
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { DatabaseAdminClient } from "@google-cloud/spanner-api";
import { $ } from "bun";
import { findPostgres, sharedPostgres } from "../../kit/postgres/server.ts";
import { emulatorOptions, freshDatabase } from "../../kit/spanner/database.ts";
import { Sql } from "../../kit/spanner/sql.ts";
import type { StoreName } from "./dump.ts";

export interface DumpDatabase extends AsyncDisposable {
  /** The value of `--store`. */
  readonly url: string;
  /** Returns the database's text, without anything that names this machine. No node may run. */
  dump(): Promise<string>;
}

/** Each function makes a database from a dump's text. The empty text gives one without tables. */
export const CREATE_DATABASE: Record<StoreName, (sql: string) => Promise<DumpDatabase>> = {
  sqlite: createSqlite,
  postgres: createPostgres,
  spanner: createSpanner,
};

async function createSqlite(sql: string): Promise<DumpDatabase> {
  const folder = await mkdtemp(join(tmpdir(), "hedgerow-test-"));
  const path = join(folder, "hedgerow.db");
  if (sql !== "") {
    using database = new Database(path);
    database.run("PRAGMA synchronous = OFF");
    database.run(sql);
  }
  return {
    url: `sqlite:${path}`,
    dump: () => dumpSqlite(path),
    [Symbol.asyncDispose]: () => rm(folder, { recursive: true }),
  };
}

async function dumpSqlite(path: string): Promise<string> {
  using database = new Database(path);
  const column = (query: string): string[] => database.query(query).values().flat().map(String);
  const pragmas = ["journal_mode", "application_id", "user_version"].map(
    (name) => `PRAGMA ${name} = ${column(`PRAGMA ${name}`)}`,
  );
  const rows = column("SELECT name FROM sqlite_schema WHERE type = 'table'").flatMap((table) => {
    const values = column(`SELECT 'quote(' || name || ')' FROM pragma_table_info('${table}')`);
    const list = values.join(" || ', ' || ");
    return column(`SELECT 'INSERT INTO ${table} VALUES (' || ${list} || ')' FROM ${table}`);
  });
  const schema = column("SELECT sql FROM sqlite_schema WHERE sql IS NOT NULL");
  const bootId = (await Bun.file("/proc/sys/kernel/random/boot_id").text()).trim();
  return script([...pragmas, ...schema, ...rows]).replaceAll(bootId, "an-earlier-boot");
}

let databases = 0;

async function createPostgres(sql: string): Promise<DumpDatabase> {
  const server = await sharedPostgres();
  const name = `dump${++databases}`;
  await server.sql(`CREATE DATABASE ${name}`);
  const url = `postgres://postgres@${server.host}/${name}`;
  if (sql !== "") await runSql(url, sql);
  return {
    url,
    dump: () => dumpPostgres(url),
    [Symbol.asyncDispose]: async () => void (await server.sql(`DROP DATABASE ${name} (FORCE)`)),
  };
}

/** Runs SQL on a new connection to PostgreSQL. */
export async function runSql(
  url: string,
  text: string,
  values: readonly unknown[] = [],
): Promise<Record<string, unknown>[]> {
  await using session = new Bun.SQL(url, { max: 1, tls: false });
  return await session.unsafe(text, [...values]);
}

/**
 * Leaves out psql's commands, the comments, and the row with the server's identity. With that row a node would find a
 * restored backup, and not the database that an update finds.
 */
async function dumpPostgres(url: string): Promise<string> {
  const program = join(findPostgres() ?? "", "pg_dump");
  const text = await $`PGTZ=UTC ${program} --inserts --no-owner ${url}`.text();
  const omitted = /^(--|\\|$|SET \w+_timeout |INSERT .*'hedge\/spindle\/setting\/origin')/;
  const lines = text.split("\n").filter((line) => !omitted.test(line));
  return `${lines.join("\n")}\n`;
}

async function createSpanner(sql: string): Promise<DumpDatabase> {
  const statements = sql.split(";\n").filter((statement) => statement !== "");
  const isRow = (statement: string): boolean => statement.startsWith("INSERT");
  const database = await freshDatabase(statements.filter((statement) => !isRow(statement)));
  const rows = statements.filter(isRow);
  if (rows.length > 0) {
    await using client = new Sql(database.host, database.path);
    await client.readWrite(async (transaction) => {
      for (const row of rows) await transaction.execute(row);
    });
  }
  return {
    url: `spanner:${database.path}`,
    dump: () => dumpSpanner(database.host, database.path),
    [Symbol.asyncDispose]: () => database[Symbol.asyncDispose](),
  };
}

/** All columns are texts or timestamps, and GoogleSQL reads both from a string of JSON. */
async function dumpSpanner(host: string, path: string): Promise<string> {
  const admin = new DatabaseAdminClient(emulatorOptions(host));
  const [{ statements }] = await admin.getDatabaseDdl({ database: path });
  await admin.close();
  await using client = new Sql(host, path);
  const rows: string[] = [];
  for (const table of ["locktable", "logtable"]) {
    const names = `SELECT column_name FROM information_schema.columns WHERE table_name = @table ORDER BY ordinal_position`;
    const columns = (await client.query(names, { table })).join(", ");
    for (const row of await client.query(`SELECT ${columns} FROM ${table}`)) {
      const values = row.map((value) => JSON.stringify(value)).join(", ");
      rows.push(`INSERT INTO ${table} (${columns}) VALUES (${values})`);
    }
  }
  return script([...(statements ?? []), ...rows]);
}

function script(statements: readonly string[]): string {
  return statements.map((statement) => `${statement};\n`).join("");
}
