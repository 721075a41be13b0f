// Compares the catalog with the functions and grants that a node wants. DESIGN.md has the rules.
import { queueFunctionName } from "../../../portable/actors/queue-function-name.ts";
import { printedCommand } from "../../../runtime/printed-command.ts";
import type { CallOptions } from "../../../runtime/runtime.ts";
import type { InboxProblem } from "../../inbox-admin-ports.ts";
import type { ConnectionLane } from "../connection/connection-lane.ts";
import { asciiLiteral } from "../schema/prefix-objects.ts";
import type { Tables } from "../schema/tables.ts";
import {
  type CallerRole,
  type InboxTable,
  type QueueFunction,
  readCallerRoles,
  readInboxTable,
  readQueueFunctions,
} from "./inbox-catalog.ts";
import { advanceSequenceStatement, queueFunctionStatement } from "./inbox-ddl.ts";

export interface WantedFunctions {
  /** The roles of each prefix in the flag `--inbox`. */
  readonly flagged: ReadonlyMap<string, readonly string[]>;
  /** Further prefixes, of a node for development. Their functions get no grants. */
  readonly implied: ReadonlySet<string>;
  /** The cluster's lock name. */
  readonly cluster: string;
}

/** A difference from what the node wants. */
export interface InboxGap {
  /** What `doctor` says of the gap; null if it harms no caller. */
  readonly report: InboxProblem | null;
  /** The statement that closes the gap; null if only an administrator may close it. */
  readonly statement: string | null;
}

interface Catalog {
  readonly tables: Tables;
  readonly table: InboxTable;
  readonly functions: readonly QueueFunction[];
  readonly roles: readonly CallerRole[];
}

/** A role's right to call a function. */
interface Grant {
  readonly found: QueueFunction;
  readonly role: string;
}

const RESTART = "restart a node";

/** A missing function hides the gaps of its grants. Costs one statement on a database that neither has nor needs an inbox. */
export async function findInboxGaps(
  lane: ConnectionLane,
  tables: Tables,
  { flagged, implied, cluster }: WantedFunctions,
  rest: () => CallOptions,
): Promise<InboxGap[]> {
  const prefixes = [...new Set([...flagged.keys(), ...implied])];
  const table = await readInboxTable(lane, tables, rest());
  if (table === undefined || (!table.hasTable && prefixes.length === 0)) return [];
  const foreign = foreignTableProblem(tables, table);
  if (foreign !== null) return [{ report: foreign, statement: null }];
  const functions = table.hasTable ? await readQueueFunctions(lane, tables, table, rest()) : [];
  const names = [...new Set([...flagged.values()].flat())];
  const roles = await readCallerRoles(lane, tables, names, rest());
  const catalog = { tables, table, functions, roles };
  const comment = `The nodes of the cluster ${JSON.stringify(cluster)} keep this function for --inbox.`;

  const gaps = functions.flatMap((each) => staleFunctionGaps(catalog, each));
  const unwanted: Grant[] = [];
  for (const prefix of prefixes) {
    const sqlName = `${table.schema}.${queueFunctionName(prefix)}`;
    const found = functions.find((each) => each.sqlName === sqlName && each.prefix === prefix);
    const allowed = flagged.get(prefix);
    if (found === undefined) gaps.push(missingFunctionGap(catalog, prefix, sqlName, !allowed));
    if (found === undefined || allowed === undefined) continue;
    const callers = roles.filter(({ name }) => allowed.includes(name));
    gaps.push(...callers.flatMap((role) => grantGaps(table, found, role)));
    unwanted.push(...unwantedGrants(found, callers));
    if (found.isOwner && found.comment !== comment) {
      const statement = `COMMENT ON FUNCTION ${signatureOf(found)} IS ${asciiLiteral(comment)}`;
      gaps.push({ report: null, statement });
    }
  }
  // The comment tells these functions from those of `schema inbox`, whose grants are the administrator's.
  const left = functions.filter((each) => each.comment === comment && !flagged.has(each.prefix));
  unwanted.push(...left.flatMap((each) => unwantedGrants(each, [])));
  gaps.push(...formerCallerGaps(catalog, unwanted));
  if (table.hasNewSequence)
    gaps.push({ report: null, statement: advanceSequenceStatement(tables) });
  return gaps;
}

function missingFunctionGap(
  { tables, table }: Catalog,
  prefix: string,
  sqlName: string,
  isWarning: boolean,
): InboxGap {
  const problem = `the function ${sqlName} for ${prefix} is missing`;
  if (table.mayCreate) {
    const statement = queueFunctionStatement(tables, prefix, sqlName);
    return { report: { problem, fix: RESTART, isWarning }, statement };
  }
  const report = {
    problem: `${problem}, and the nodes' role does not own the tables or lacks CREATE on their schema`,
    fix: `as an administrator, run the SQL of "${printedCommand("schema inbox", [prefix])}"`,
    isWarning,
  };
  return { report, statement: null };
}

function staleFunctionGaps({ tables, table }: Catalog, found: QueueFunction): InboxGap[] {
  const { sqlName, prefix, state, isInSchema, mayReplace } = found;
  if (state === "current") return [];
  const problem =
    state === "broken"
      ? `the function ${sqlName} queues calls in a table that is gone`
      : `the function ${sqlName} is outdated, so its callers get a wrong lastval()`;
  const command = printedCommand("schema inbox", [prefix, sqlName.replaceAll('"', "")]);
  const fix = `as an administrator, run the SQL of "${command}"`;
  // A broken function in another schema may belong to another stage, whose calls must not come here.
  const isOurs = state === "outdated" || isInSchema;
  const mayRepair = isOurs && mayReplace && table.mayCreate;
  return [
    {
      report: { problem, fix, isWarning: state === "outdated" || !isOurs },
      statement: mayRepair ? queueFunctionStatement(tables, prefix, sqlName) : null,
    },
  ];
}

function grantGaps({ schema }: InboxTable, found: QueueFunction, role: CallerRole): InboxGap[] {
  const { sqlName, exists, mayUseSchema, callable } = role;
  if (!exists) {
    const problem = `the role ${sqlName}, which --inbox names for ${found.prefix}, does not exist`;
    const report = { problem, fix: "create the role, or correct the flag", isWarning: false };
    return [{ report, statement: null }];
  }
  const gap = (right: string): InboxGap => {
    const statement = `GRANT ${right} TO ${sqlName}`;
    const problem = `the role ${sqlName} cannot queue calls for ${found.prefix}`;
    const report = { problem, fix: `as an administrator, run ${statement}`, isWarning: false };
    return { report, statement: found.isOwner ? statement : null };
  };
  return [
    ...(mayUseSchema ? [] : [gap(`USAGE ON SCHEMA ${schema}`)]),
    ...(callable.includes(found.sqlName) ? [] : [gap(`EXECUTE ON FUNCTION ${signatureOf(found)}`)]),
  ];
}

/**
 * One gap for each role, with all that the role no longer needs. A node revokes nothing, since pods of the previous
 * rollout may still call as such a role.
 */
function formerCallerGaps({ table, functions }: Catalog, grants: readonly Grant[]): InboxGap[] {
  return [...Map.groupBy(grants, ({ role }) => role)].map(([role, ofRole]) => {
    const former = ofRole.map(({ found }) => found);
    const prefixes = former.map(({ prefix }) => prefix).join(" and ");
    const problem = `${role} may queue calls for ${prefixes}, although --inbox does not say so`;
    const signatures = former.map(signatureOf).join(", ");
    const revokes = [`REVOKE EXECUTE ON FUNCTION ${signatures} FROM ${role}`];
    // DROP ROLE fails while a role has its right on the schema.
    const isIdle =
      former.some((each) => each.isInSchema && each.usersWithoutTables.includes(role)) &&
      functions.every((each) => former.includes(each) || !each.grantees.includes(role));
    if (isIdle) revokes.push(`REVOKE USAGE ON SCHEMA ${table.schema} FROM ${role}`);
    const fix = `unless that is needed, run ${revokes.join("; ")}`;
    return { report: { problem, fix, isWarning: true }, statement: null };
  });
}

function unwantedGrants(found: QueueFunction, callers: readonly CallerRole[]): Grant[] {
  return found.grantees
    .filter((role) => !callers.some(({ sqlName }) => sqlName === role))
    .map((role) => ({ found, role }));
}

/** The table's owner can queue calls for any actor, and its triggers run with the rights of each caller and node. */
export function foreignTableProblem(
  { logName }: Tables,
  { schema, owner, foreignOwner }: InboxTable,
): InboxProblem | null {
  if (foreignOwner === null) return null;
  const name = `${schema}."${logName}_inbox"`;
  const problem = `the table ${name} belongs to ${foreignOwner}, who may not write Hedgerow's tables`;
  const fix = `drop it, or if you trust its grants and triggers, run ALTER TABLE ${name} OWNER TO ${owner}`;
  return { problem, fix, isWarning: false };
}

function signatureOf({ sqlName }: QueueFunction): string {
  return `${sqlName}(text, text)`;
}
