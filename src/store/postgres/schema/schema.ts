import { HedgerowError } from "../../../errors.ts";
import type { Logger } from "../../../observe/logger.ts";
import type { CallOptions } from "../../../runtime/runtime.ts";
import type { TableNames } from "../../adapter.ts";
import type { PostgresAddress } from "../connection/address.ts";
import { settingsOfOptions } from "../connection/parameters.ts";
import {
  type DatabaseCatalog,
  defaultGrantees,
  type ExistingTable,
  readCatalog,
  readersOf,
  setupError,
} from "./catalog.ts";
import type { ConnectionLane } from "../connection/connection-lane.ts";
import { isMissingObject } from "../errors.ts";
import { createStatement, schemaTransaction } from "./ddl.ts";
import { findSeparateLogins } from "../separate-logins.ts";
import { quoteText } from "../sql.ts";
import { qualifyTables, type Tables } from "./tables.ts";

// Prepares a database for nodes. `serve` and `doctor` check it by the same rules.

/** Maximum number of roles that a message names. */
const MAX_NAMED_ROLES = 20;

/** Servers that speak PostgreSQL's protocol but have their own transactions, each with its mark in `version()`. */
const OTHER_ENGINES: Readonly<Record<string, string>> = {
  YugabyteDB: "-YB-",
  CockroachDB: "CockroachDB",
  Redshift: "Redshift",
  Greenplum: "Greenplum",
  CrateDB: "CrateDB",
  Materialize: "Materialize",
  RisingWave: "RisingWave",
  QuestDB: "QuestDB",
};

/** The setting in `options` that accepts such an engine. All commands and the last release pass it on, unlike a new parameter. */
const ANY_ENGINE = "hedgerow.any_engine";

export interface SetupOptions extends TableNames {
  readonly logger?: Logger | undefined;
}

export interface SetupProblem {
  /** Name of the check in `doctor`. */
  readonly check: string;
  /** `fatal`: a node does not start. `harmful`: a node warns, and `doctor` fails. `notable`: both warn. */
  readonly severity: "fatal" | "harmful" | "notable";
  readonly problem: string;
  readonly fix: string;
}

/** Creates the missing tables, and logs the database's problems. Throws `store_failed` if a node cannot work on it. */
export async function prepareTables(
  lane: ConnectionLane,
  address: PostgresAddress,
  options: SetupOptions,
  call: CallOptions,
): Promise<Tables> {
  const { catalog } = await createMissingTables(lane, address, options, call);
  const problems = await findProblems(lane, catalog, options, call);
  const fatal = problems.find(({ severity }) => severity === "fatal");
  if (fatal !== undefined) throw setupError(fatal.problem, fatal.fix);
  for (const { problem, fix } of problems) options.logger?.warn(`${problem}: ${fix}`);
  return qualifyTables(options, catalog.schema);
}

/** Returns the names of the new tables, and the catalog with them. Throws `store_failed` if they cannot be created. */
export async function createMissingTables(
  lane: ConnectionLane,
  address: PostgresAddress,
  options: SetupOptions,
  call: CallOptions,
): Promise<{ readonly catalog: DatabaseCatalog; readonly created: readonly string[] }> {
  const before = await readCatalog(lane, address, options, call);
  for (const { severity, problem, fix } of engineProblems(before, address)) {
    if (severity === "fatal") throw setupError(problem, fix);
    options.logger?.warn(`${problem}: ${fix}`);
  }
  if (before.missing.length === 0) return { catalog: before, created: [] };
  const [fatal] = [...readOnlyProblems(before), ...encodingProblems(before)];
  if (fatal !== undefined) throw setupError(fatal.problem, fatal.fix);
  try {
    await lane.runScript("create the tables", call, creationScript(before));
  } catch (error) {
    if (!HedgerowError.is(error, "store_failed")) throw error;
    // Another user may have created the tables meanwhile, also in another schema.
    const catalog = await readCatalog(lane, address, options, call);
    if (catalog.missing.length > 0) throw creationError(catalog, error);
    return { catalog, created: [] };
  }
  const catalog = await readCatalog(lane, address, options, call);
  const grantees = await defaultGrantees(lane, catalog.schema, call);
  if (grantees.length > 0) {
    const problem = `the new tables are closed to ${rolesText(grantees)} despite default privileges`;
    options.logger?.warn(
      `${problem}: if nodes connect as such a role, run ${grantStatement(catalog.existing, "ROLE")}`,
    );
  }
  return { catalog, created: before.missing.map(({ name }) => name) };
}

/** One transaction that creates the missing tables, unless a user with another `search_path` has just created them. */
export function creationScript(
  { missing, schema, isSchemaNamed }: DatabaseCatalog,
  lockWaitMs = 0,
): string {
  const duplicates = missing.map(
    ({
      name,
      columns,
    }) => `EXISTS (SELECT FROM pg_class AS c JOIN pg_namespace AS n ON n.oid = c.relnamespace
      WHERE c.relname = ${quoteText(name)} AND n.nspname <> ${quoteText(schema)} AND c.relpersistence <> 't'
        AND ARRAY[${columns.map(quoteText)}]::name[] <@ ARRAY(SELECT attname FROM pg_attribute WHERE attrelid = c.oid))`,
  );
  const refuseDuplicates = `DO $hedgerow$ BEGIN IF ${duplicates.join(" OR ")} THEN RAISE duplicate_table; END IF; END $hedgerow$`;
  return schemaTransaction(
    [...(isSchemaNamed ? [] : [refuseDuplicates]), createStatement(missing, schema)],
    lockWaitMs,
  );
}

/** The error for tables that could not be created, with the server's reason. */
export function creationError(
  { missing, schema }: DatabaseCatalog,
  cause: HedgerowError,
): HedgerowError {
  if (isMissingObject(cause)) return cause; // no other user could create them
  const reason = /says ".*" \(SQLSTATE \w+\)/.exec(cause.message)?.[0] ?? "refuses to create them";

  return setupError(
    `schema ${schema} has no ${missing.map(({ name }) => name).join(", ")}, and the server ${reason}`,
    "run hedgerow schema apply as a user who may create tables",
  );
}

export async function findProblems(
  lane: ConnectionLane,
  catalog: DatabaseCatalog,
  { lockTable, logTable }: TableNames,
  call: CallOptions,
): Promise<SetupProblem[]> {
  const log = catalog.existing.find(({ name }) => name === logTable);
  const lock = catalog.existing.find(({ name }) => name === lockTable);
  const logins = lock === undefined ? null : await findSeparateLogins(lane, lock, call);
  return [
    ...readOnlyProblems(catalog),
    ...encodingProblems(catalog),
    ...rightsProblems(catalog),
    ...rowSecurityProblems(catalog),
    ...schemaProblems(catalog),
    ...(log === undefined ? [] : readerProblems(log, await readersOf(lane, log, call))),
    ...(logins === null ? [] : [{ ...logins, check: "logins", severity: "notable" } as const]),
  ];
}

/** Found before the tables are created, since another engine may fail at that. */
export function engineProblems(
  { version }: DatabaseCatalog,
  { startup }: PostgresAddress,
): SetupProblem[] {
  const [engine] = Object.entries(OTHER_ENGINES).find(([, mark]) => version.includes(mark)) ?? [];
  if (engine === undefined) return [];
  const problem = `the server is ${engine}, whose locks and isolation may allow two holders and lost writes`;
  if (settingsOfOptions(startup.options ?? "").get(ANY_ENGINE) === "on")
    return [{ check: "engine", severity: "harmful", problem, fix: "use PostgreSQL itself" }];
  const fix = `use PostgreSQL itself, or add options=--${ANY_ENGINE}%3Don to the URL to run without the guarantees`;
  return [{ check: "engine", severity: "fatal", problem, fix }];
}

function readOnlyProblems({ isReadOnly }: DatabaseCatalog): SetupProblem[] {
  if (!isReadOnly) return [];
  const problem = "the database is read-only for this user";
  const fix =
    "name the primary, and turn default_transaction_read_only off for server, database and user";
  return [{ check: "writes", severity: "fatal", problem, fix }];
}

function encodingProblems({ encoding, missing }: DatabaseCatalog): SetupProblem[] {
  if (encoding === "UTF8") return [];
  const effect =
    encoding === "SQL_ASCII" ? "knows no characters beyond ASCII" : "cannot store all characters";
  const problem = `the database has the encoding ${encoding}, which ${effect}`;
  const fix = "use a database that was created with ENCODING 'UTF8'";
  return [{ check: "encoding", severity: missing.length > 0 ? "fatal" : "harmful", problem, fix }];
}

function rightsProblems(catalog: DatabaseCatalog): SetupProblem[] {
  const { existing, inbox, user } = catalog;
  const tables = tablesWithInbox(catalog).filter(({ lackingRights }) => lackingRights.length > 0);
  const closed = existing.find(({ mayUseSchema }) => !mayUseSchema);
  if (tables.length === 0 && closed === undefined) return [];
  const lacks = [...Map.groupBy(tables, ({ lackingRights }) => lackingRights.join(", "))].map(
    ([rights, group]) => `${rights} on ${group.map(({ name }) => name).join(", ")}`,
  );
  const grants = tables.length === 0 ? [] : [grantStatement(tables, user)];
  if (closed !== undefined) {
    lacks.unshift(`USAGE on schema ${closed.schema}`);
    grants.unshift(`GRANT USAGE ON SCHEMA ${closed.sqlSchema} TO ${user}`);
  }
  // Without DELETE a node could lead and put, but it would never erase the rows of a purged key.
  const isFatal = closed !== undefined || tables.some((table) => table !== inbox);
  const problem = `this user lacks ${lacks.join("; ")}`;
  return [
    {
      check: "rights",
      severity: isFatal ? "fatal" : "harmful",
      problem,
      fix: `as the owner, run ${grants.join("; ")}`,
    },
  ];
}

function tablesWithInbox({ existing, inbox }: DatabaseCatalog): readonly ExistingTable[] {
  return inbox === undefined ? existing : [...existing, inbox];
}

function grantStatement(tables: readonly ExistingTable[], role: string): string {
  return `GRANT SELECT, INSERT, UPDATE, DELETE ON ${tables.map(({ sqlName }) => sqlName).join(", ")} TO ${role}`;
}

function rowSecurityProblems(catalog: DatabaseCatalog): SetupProblem[] {
  const hidden = tablesWithInbox(catalog).filter(({ isHidden }) => isHidden);
  if (hidden.length === 0) return [];
  const severity = hidden.every((table) => table === catalog.inbox) ? "harmful" : "fatal";
  const names = hidden.map(({ sqlName }) => sqlName);
  return [{ check: "row security", severity, ...rowSecurityProblem(names, catalog.user) }];
}

export function rowSecurityProblem(
  tables: readonly string[],
  user: string,
): Pick<SetupProblem, "problem" | "fix"> {
  const policies = tables.map(
    (table) => `CREATE POLICY hedgerow ON ${table} TO ${user} USING (true)`,
  );
  return {
    problem: `row security keeps this user from the rows of ${tables.join(", ")}`,
    fix: `as the owner, run ${policies.join("; ")}`,
  };
}

function schemaProblems({ schema, isSchemaNamed, otherSchemas }: DatabaseCatalog): SetupProblem[] {
  if (isSchemaNamed || otherSchemas.length === 0) return [];
  const problem = `the tables are in schema ${schema} and also in ${otherSchemas.join(", ")}, so nodes with another search_path form another cluster`;
  return [
    {
      check: "schema",
      severity: "harmful",
      problem,
      fix: "add ?schema=NAME to the URL of each node",
    },
  ];
}

function readerProblems({ sqlName }: ExistingTable, readers: readonly string[]): SetupProblem[] {
  if (readers.length === 0) return [];
  const problem = `${rolesText(readers)} can read ${sqlName}, where --tls auto keeps the private key of the cluster's authority`;
  const fix = "revoke the rights of each role that no node uses, then run hedgerow ca rotate";
  return [{ check: "readers", severity: "notable", problem, fix }];
}

function rolesText(roles: readonly string[]): string {
  const more = roles.length - MAX_NAMED_ROLES;
  return roles.slice(0, MAX_NAMED_ROLES).join(", ") + (more > 0 ? ` and ${more} more` : "");
}
