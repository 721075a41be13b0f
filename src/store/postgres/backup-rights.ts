import { type Finding, passed } from "../../observe/finding.ts";
import type { CallOptions } from "../../runtime/runtime.ts";
import type { ConnectionLane } from "./connection/connection-lane.ts";
import type { Tables } from "./schema/tables.ts";

/** One of the relations $1, or of their columns' sequences, that the database's owner cannot read. */
const UNREADABLE = `SELECT d.datdba::regrole::text AS "databaseOwner", c.relowner::regrole::text AS "tableOwner",
    c.relname::text AS name
  FROM pg_database AS d, unnest($1::text[]) AS given (name) JOIN pg_class AS c ON c.oid = ANY (to_regclass(given.name)::oid
    || ARRAY(SELECT objid FROM pg_depend WHERE classid = 'pg_class'::regclass AND refobjid = to_regclass(given.name) AND deptype = 'i'))
  WHERE d.datname = current_database() AND c.relkind IN ('r', 'S')
    AND NOT (has_schema_privilege(d.datdba, c.relnamespace, 'USAGE') AND has_table_privilege(d.datdba, c.oid, 'SELECT'))
  ORDER BY c.relname LIMIT 1`;

interface Unreadable {
  readonly databaseOwner: string;
  readonly tableOwner: string;
  readonly name: string;
}

/** The warning of `doctor` if the owner of the database cannot dump it. One unreadable table fails the whole dump. */
export async function checkBackupRights(
  lane: ConnectionLane,
  { lock, lastTokens, log, keys, clock, inbox, logName }: Tables,
  call: CallOptions,
): Promise<Finding[]> {
  const relations = [lock, lastTokens, ...(logName === "" ? [] : [log, keys, clock, inbox])];
  const what = "check the rights of backups";
  const found = await lane.read<Unreadable>(what, call, UNREADABLE, [relations]);
  return found.map(({ databaseOwner, tableOwner, name }) => {
    const problem = `${databaseOwner} owns the database and cannot read ${name}, so its pg_dump of the whole database fails`;
    return passed("backup", `warning: ${problem}: run GRANT ${tableOwner} TO ${databaseOwner}`);
  });
}
