// The view in which a reporting role reads the keys of one prefix. DESIGN.md explains how it hides all other rows.
// Users' queries depend on the names and types of its columns.
import { usageError } from "../../../errors.ts";
import { exceeds } from "../../../limits.ts";
import { VERSION_FIELD } from "../../../portable/actors/state-version.ts";
import type { PrefixObject } from "../../adapter.ts";
import { checkTableNames } from "../../argument-checks.ts";
import { quoteText, revokeOthers, sortKey } from "../sql.ts";
import { MAX_TABLE_NAME } from "./ddl.ts";
import { indent } from "./order-ddl.ts";
import { asciiLiteral, MAX_SQL_NAME, parseObjectName } from "./prefix-objects.ts";
import { qualify, qualifyTables, type Tables } from "./tables.ts";

/** The index of the keys has their first 600 characters, so it finds each prefix of this size. */
const MAX_PREFIX_BYTES = 600;
/** The beginning of all of Hedgerow's own keys, including the one with the cluster's private key. */
const OWN_KEYS = "__";
/** Follows the view's name in the name of its function. */
const PARSER_SUFFIX = "_parse_json";
const MAX_VIEW_NAME = MAX_SQL_NAME - PARSER_SUFFIX.length;
const MAX_INTEGER = 2 ** 31 - 1;

/**
 * Creates or replaces the view. It is one statement, so default privileges never open a new view. A view that existed
 * keeps its grants. `schema` is that of the tables, and by default that of the view. Throws `invalid_argument` for an invalid prefix or name.
 */
export function keyViewStatement(
  { prefix, name, tables }: PrefixObject,
  schema: string | null,
): string {
  checkPrefix(prefix);
  checkTableNames(tables, { maxLength: MAX_TABLE_NAME });
  if (tables.logTable === "")
    throw usageError("without a log table there are no keys: give the nodes' --log-table");
  const { view, parser } = qualifiedNames(name, schema);
  const rights = `SELECT oid::regclass, relacl, relowner FROM pg_class WHERE oid = ${quoteText(view)}::regclass AND is_new`;
  const steps = [
    parserFunction(parser),
    `-- A view's readers call its functions with their own rights. This one reads no table.
GRANT EXECUTE ON FUNCTION ${parser}(text) TO PUBLIC`,
    `CREATE OR REPLACE VIEW ${view} WITH (security_barrier) AS
${indent(selectKeys(qualifyTables(tables, schema), prefix, parser))}`,
    `-- Default privileges must not open the view: other rights than SELECT can lock the tables beneath it.
${revokeOthers("TABLE", rights)}`,
    `-- Fails if the view's owner may not read the tables.
PERFORM FROM ${view} LIMIT 0`,
  ];
  return `DO $hedgerow$
DECLARE
  is_new boolean := to_regclass(${quoteText(view)}) IS NULL;
  granted record;
BEGIN
${steps.map((step) => indent(`${step};`)).join("\n")}
END
$hedgerow$`;
}

function checkPrefix(prefix: string): void {
  const fix = "give the beginning of your keys, such as subscriptions/";
  if (prefix === "") throw usageError(`the prefix is empty: ${fix}`);
  if (OWN_KEYS.startsWith(prefix) || prefix.startsWith(OWN_KEYS))
    throw usageError(`the prefix matches Hedgerow's own keys, which begin with __: ${fix}`);
  if (prefix.endsWith("*")) throw usageError(`the prefix ends in *, but is no pattern: ${fix}`);
  if (/\p{Cc}/u.test(prefix) || !prefix.isWellFormed())
    throw usageError(`the prefix has an unprintable character: ${fix}`);
  if (exceeds(prefix, MAX_PREFIX_BYTES))
    throw usageError(`the prefix has more than ${MAX_PREFIX_BYTES} bytes: shorten it`);
}

/** The view and its function as SQL text. */
function qualifiedNames(
  typed: string,
  defaultSchema: string | null,
): { readonly view: string; readonly parser: string } {
  const { schema: given, name } = parseObjectName("view", typed, MAX_VIEW_NAME);
  const schema = given ?? defaultSchema;
  return { view: qualify(schema, name), parser: qualify(schema, name + PARSER_SUFFIX) };
}

/**
 * A plain cast would fail the whole query for one value. The function names its only type in full, since its own
 * `search_path` would make a report a fifth slower.
 */
function parserFunction(parser: string): string {
  return `-- Gives NULL for a text that jsonb cannot hold.
CREATE OR REPLACE FUNCTION ${parser}(stored text) RETURNS jsonb
LANGUAGE plpgsql IMMUTABLE STRICT AS $body$
BEGIN
  RETURN stored::pg_catalog.jsonb;
EXCEPTION WHEN data_exception OR program_limit_exceeded THEN
  RETURN NULL;
END $body$`;
}

/** Selects the newest version of each key with the prefix, unless that is a tombstone. */
function selectKeys({ keys, log }: Tables, prefix: string, parser: string): string {
  const literal = asciiLiteral(prefix);
  const version = `(v.state -> '${VERSION_FIELD}')`;
  return `SELECT substr(k.key, length(${literal}) + 1) AS id,
  v.state,
  v.value || '' AS state_text, -- an expression, so EXPLAIN does not use the statistics of other keys' values
  CASE WHEN v.state IS NULL THEN NULL
    WHEN jsonb_typeof${version} IS DISTINCT FROM 'number' THEN 1
    WHEN ${version}::numeric % 1 <> 0 THEN 1
    ELSE least(greatest(${version}::numeric, 1), ${MAX_INTEGER})::integer
  END AS state_version,
  to_timestamp(0) + v.timestamp * interval '1 microsecond' AS updated_at
FROM ${keys} AS k, LATERAL (
  SELECT ${parser}(nullif(l.value, '')) AS state, l.value, l.leader, l.timestamp
  FROM ${log} AS l WHERE l.hash = k.hash ORDER BY l.timestamp DESC LIMIT 1) AS v
WHERE starts_with(${sortKey("k.key")}, ${literal})
  AND v.leader NOT LIKE '% deleted' AND v.leader NOT LIKE '% purged'`;
}
