import { failed, failedBy, type Finding, passed } from "../../observe/finding.ts";
import type { CheckOptions, StoreReport } from "../adapter.ts";
import { checkBackupRights } from "./backup-rights.ts";
import { shownAddress } from "./connection/address.ts";
import { ConnectionCensus } from "./connection/connection-census.ts";
import { findShortage } from "./connection/connection-shares.ts";
import { isDenied } from "./errors.ts";
import { readInboxTable } from "./inbox/inbox-catalog.ts";
import { foreignTableProblem } from "./inbox/inbox-plan.ts";
import { type DatabaseCatalog, readCatalog } from "./schema/catalog.ts";
import { findOwnerProblem } from "./schema/object-owners.ts";
import { findOldSnapshots } from "./old-snapshots.ts";
import { connectorOf, standaloneLane } from "./open.ts";
import { findPooledReplicas } from "./pooled-replicas.ts";
import type { ConnectionLane } from "./connection/connection-lane.ts";
import { engineProblems, findProblems, type SetupProblem } from "./schema/schema.ts";
import { lostGuarantees, type PrimaryServer } from "./connection/server-reader.ts";
import { findObstacle, type OrderState, readOrderState } from "./schema/order-state.ts";
import { qualifyTables, type Tables } from "./schema/tables.ts";
import { findLongLocks, tryWrites } from "./trial.ts";

const CALL = { timeoutMs: 5_000 };

/** Checks a PostgreSQL store as a node does, and tries its writes. Leaves no table and no row behind. */
export async function checkPostgres(url: string, options: CheckOptions): Promise<StoreReport> {
  const findings: Finding[] = [];
  let leader: string | null = null;
  try {
    await using stack = new AsyncDisposableStack();
    const connector = connectorOf({ ...options, url });
    // One connection for the trial, and one that watches it.
    const lane = stack.adopt(standaloneLane(connector), (opened) => opened.close());
    const catalog = await readCatalog(lane, connector.address, options, CALL);
    const engine = engineProblems(catalog, connector.address);
    findings.push(...engine.map(findingOf));
    if (engine.some(({ severity }) => severity === "fatal"))
      return { findings, writtenMs: null, leader };
    const server = await readServer(lane);
    const replicas = server.isPooled ? await findPooledReplicas(connector, CALL) : [];
    // The other checks would fail at random.
    if (replicas.length > 0)
      return { findings: [...findings, ...replicas], writtenMs: null, leader };
    const problems = await findProblems(lane, catalog, options, CALL);
    findings.push(...problems.map(findingOf), ...otherSchemas(catalog));
    const tables = qualifyTables(options, catalog.schema);
    if (options.logTable !== "") findings.push(...(await checkInboxOwner(lane, tables)));
    if (problems.some(({ severity }) => severity === "fatal"))
      return { findings, writtenMs: null, leader };
    const notes = [...describeServer(server), ...refusedFunctions(connector.servers.current)];
    const locks = await findLongLocks(lane, catalog, tables, CALL);
    findings.push(...locks);
    notes.push(...(await findOldSnapshots(lane, CALL)), ...(await checkConnections(lane)));
    if (catalog.missing.length === 0) notes.push(...(await checkBackupRights(lane, tables, CALL)));
    if (catalog.missing.length === 0 && options.logTable !== "") {
      notes.push(orderFinding(tables, await readOrderState(lane, tables, CALL)));
    }
    const owners = await checkOwners(lane, tables);
    findings.push(...owners);
    // The trial would only queue behind a commit that waits for a replica, and then advise ending that commit.
    const lacksReplica = locks.some(({ check }) => check === "replicas");
    if (owners.every(({ ok }) => ok) && !lacksReplica)
      findings.push(...(await tryWrites(lane, catalog)));
    await lane.close();
    if (catalog.missing.length === 0) {
      const opened = await options.open();
      leader = opened.leader;
      const answers = `${shownAddress(url)} answers in ${opened.pingMs} ms, with the tables in schema ${catalog.schema}`;
      findings.push(passed("store", answers), ...opened.lease);
    } else if (findings.every(({ ok }) => ok)) {
      const lacks = `${shownAddress(url)} has no ${catalog.missing.map(({ name }) => name).join(", ")} yet`;
      findings.push(passed("store", `${lacks}: serve creates them in schema ${catalog.schema}`));
    }
    findings.push(...notes.filter(({ check }) => !findings.some((found) => found.check === check)));
  } catch (error) {
    findings.push(failedBy("store", error));
  }
  return { findings, writtenMs: null, leader };
}

function findingOf({ check, severity, problem, fix }: SetupProblem): Finding {
  return severity === "notable"
    ? passed(check, `warning: ${problem}: ${fix}`)
    : failed(check, problem, fix);
}

/** Tables in other schemas are not a problem if the URL names its own. */
function otherSchemas({ isSchemaNamed, otherSchemas: others }: DatabaseCatalog): Finding[] {
  if (!isSchemaNamed || others.length === 0) return [];
  return [
    passed(
      "schema",
      `warning: the tables are also in ${others.join(", ")}: nodes that use those form another cluster`,
    ),
  ];
}

function orderFinding(tables: Tables, state: OrderState): Finding {
  if (state.isComplete) return passed("migration", "the log table has its order");
  const progress = {
    missing: "is not migrated",
    building: "is being migrated, its index is being built",
    invalid: "is not migrated, the build of its index was interrupted",
    valid: "has its index, but lacks the trigger or functions",
  }[state.index];
  const obstacle = findObstacle(tables, state);
  if (obstacle !== null && state.index !== "building")
    return failed("migration", obstacle.problem, obstacle.fix);
  return passed(
    "migration",
    `warning: the log table ${progress}: start a node, or run hedgerow schema apply`,
  );
}

async function checkOwners(lane: ConnectionLane, tables: Tables): Promise<Finding[]> {
  const found = await findOwnerProblem(lane, tables, CALL).catch((error: unknown) => {
    if (isDenied(error)) return null; // this user may not use the schema, and the trial of the writes names the fix
    throw error;
  });
  if (found === null) return [];
  return [
    findingOf({ ...found, check: "ownership", severity: found.isBroken ? "harmful" : "notable" }),
  ];
}

/** A node reports this too, but is not asked while this user lacks its rights on that table. */
async function checkInboxOwner(lane: ConnectionLane, tables: Tables): Promise<Finding[]> {
  const table = await readInboxTable(lane, tables, CALL).catch((error: unknown) => {
    if (isDenied(error)) return undefined; // this user may not use the schema, which another finding says
    throw error;
  });
  const found = table && foreignTableProblem(tables, table);
  return found ? [failed("inbox", found.problem, found.fix)] : [];
}

async function checkConnections(lane: ConnectionLane): Promise<Finding[]> {
  const shortage = findShortage(await new ConnectionCensus(lane, "").take(CALL), 0);
  return shortage === null ? [] : [failed("connections", shortage.problem, shortage.fix)];
}

function refusedFunctions(server: PrimaryServer): Finding[] {
  return lostGuarantees(server).map(({ level, message }) =>
    passed("functions", level === "warn" ? `warning: ${message}` : message),
  );
}

interface ServerFacts {
  readonly hasReplicas: boolean;
  readonly isPooled: boolean;
}

async function readServer(lane: ConnectionLane): Promise<ServerFacts> {
  const text = `SELECT current_setting('synchronous_standby_names') <> '' AS "hasReplicas",
    current_setting('hedgerow.mark', true) IS NULL AS "isPooled"`;
  const [facts] = await lane.read<ServerFacts>("look at the server", CALL, text);
  return facts as ServerFacts;
}

function describeServer({ hasReplicas, isPooled }: ServerFacts): Finding[] {
  const replicas = hasReplicas
    ? "commits wait for synchronous ones"
    : "warning: cannot confirm synchronous ones: without them a failover may lose the latest writes";
  const pooler = passed("pooler", "statements pass a pooler, so they are not prepared by name");
  return [...(isPooled ? [pooler] : []), passed("replicas", replicas)];
}
