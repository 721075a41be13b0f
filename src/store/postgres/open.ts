import { silentLogger } from "../../observe/logger.ts";
import type { CallOptions } from "../../runtime/runtime.ts";
import type { OpenOptions } from "../adapter.ts";
import { databaseId, timeLeft } from "../calls.ts";
import type { Store } from "../ports.ts";
import { rolesByPrefix } from "../queue-grants.ts";
import { parseAddress } from "./connection/address.ts";
import { ConnectionPool } from "./connection/connection-pool.ts";
import { Connector } from "./connection/connector.ts";
import { followUser } from "./connection/follow-user.ts";
import { GuardedWriter } from "./connection/guarded-writer.ts";
import type { LaneName } from "./connection/lane-limits.ts";
import { openPool } from "./connection/open-pool.ts";
import { fixedBudget } from "./connection/pool-size.ts";
import { InboxGuard } from "./inbox/inbox-guard.ts";
import { InboxSetup } from "./inbox/inbox-setup.ts";
import { PostgresInbox } from "./inbox/postgres-inbox.ts";
import { postgresLocks } from "./lock.ts";
import { postgresLog } from "./keys/log.ts";
import { postgresInboxAdmin } from "./inbox/inbox-admin.ts";
import { Migration } from "./schema/migration.ts";
import { adoptRows } from "./schema/adopt-rows.ts";
import { ConnectionLane } from "./connection/connection-lane.ts";
import { createMissingTables, prepareTables } from "./schema/schema.ts";
import { postgresSemaphores } from "./semaphores.ts";
import { postgresSettings } from "./settings.ts";
import { lostGuarantees, ServerReader } from "./connection/server-reader.ts";
import { serverHistory } from "./connection/server-history.ts";
import { postgresShards } from "./shards.ts";
import { PendingMigration } from "./schema/pending-migration.ts";
import { qualifyTables, type Tables } from "./schema/tables.ts";

export interface PostgresOptions extends OpenOptions {
  /** `postgres://USER@HOST:PORT/DATABASE`. Missing parts come from the environment. */
  readonly url: string;
}

/**
 * Opens a PostgreSQL database. Creates missing tables if the user is allowed to. Throws `invalid_argument` for an
 * invalid URL or table name, `unavailable` if no primary can be reached, and `store_failed` if the server rejects the
 * calls.
 */
export async function openPostgres(options: PostgresOptions): Promise<Store> {
  const { logTable } = options;
  const connector = connectorOf(options);
  const { pool, shareConnections } = openPool(connector);
  const lane = (name: LaneName, guard?: InboxGuard) => new ConnectionLane(pool, name, guard);
  const own = lane("own");
  const users = lane("users");
  const { tables, migration } = await findTables(own, lane("reads"), connector, options).catch(
    async (error: unknown) => {
      await own.close();
      throw error;
    },
  );
  for (const { level, message } of lostGuarantees(connector.servers.current))
    connector.logger[level](message);
  const { hasPasswordFile, readUrlFile } = connector.address;
  if (hasPasswordFile || readUrlFile !== null) void followUser(connector, pool.closed);
  const ownWriter = new GuardedWriter(own, tables);
  const settings = postgresSettings(ownWriter, tables);
  const guard = new InboxGuard(users, tables.inbox);
  const log = { reads: lane("reads", guard), writes: lane("writes", guard) };
  const inbox = logTable === "" ? undefined : new PostgresInbox(log, tables);
  const setup = inboxSetup(connector, lane("reads"), tables, options, pool.closed);
  if (inbox !== undefined && options.migrates === true) await setup.start();
  const keys = { ...postgresLog(log, tables), timeline: connector.servers.timeline };
  return {
    lock: postgresLocks(ownWriter, new GuardedWriter(users, tables), tables),
    settings,
    log: logTable === "" ? null : (migration?.wrapLog(keys) ?? keys),
    migrate: migration?.run,
    semaphores: logTable === "" ? null : postgresSemaphores(log, tables),
    inbox,
    inboxAdmin: inbox && postgresInboxAdmin(log, tables, inbox, setup),
    shards: (lockName) => postgresShards(ownWriter, tables, lockName),
    servers: serverHistory(connector, own),
    shareConnections,

    /**
     * The server's own id distinguishes a restored dump from the original. A copy of the server's files has the same
     * identity, so `servers` distinguishes it.
     */
    async identity(call = {}) {
      const id = await databaseId(settings, options.runtime.random, call);
      const server = connector.servers.current;
      await adoptRows(own, tables, server, connector.logger, call);
      return `postgres/${server.system}/${server.database}/${id}`;
    },

    async ping(call = {}) {
      const anyLock = `(SELECT name FROM ${tables.lock} LIMIT 1)`;
      const anyEntry = `(SELECT id FROM ${tables.log} LIMIT 1)`;
      const text = logTable === "" ? anyLock : `${anyLock} UNION ALL ${anyEntry}`;
      await own.read("ping", call, text);
    },

    close: async () => pool.close(),
  };
}

/** Creates the missing tables, and finds out whether a node must migrate the others. */
async function findTables(
  own: ConnectionLane,
  reads: ConnectionLane,
  connector: Connector,
  options: PostgresOptions,
): Promise<{ readonly tables: Tables; readonly migration: PendingMigration | null }> {
  const { address, reader, logger } = connector;
  const call = { signal: options.signal };
  const tables = await prepareTables(own, address, options, call);
  reader.expectsTables = true;
  if (options.logTable === "" || options.migrates !== true) return { tables, migration: null };
  const openLane = () => standaloneLane(connector);
  return {
    tables,
    migration: await PendingMigration.find({ tables, reads, openLane, logger }, call),
  };
}

/** Creates the missing tables, and migrates the others. Returns what was added, as in `table locktable`. */
export async function applySchema(
  options: PostgresOptions,
  call: CallOptions = {},
): Promise<string[]> {
  const connector = connectorOf(options);
  const lane = standaloneLane(connector);
  const rest = timeLeft(options.runtime.clock, call);
  const ended = new AbortController();
  try {
    const { catalog, created } = await createMissingTables(
      lane,
      connector.address,
      options,
      rest(),
    );
    connector.reader.expectsTables = true;
    const added = created.map((table) => `table ${table}`);
    if (options.logTable === "") return added;
    const tables = qualifyTables(options, catalog.schema);
    const hasMigrated = await new Migration(lane, tables, connector.logger).run(rest());
    if (catalog.inbox !== undefined)
      await inboxSetup(connector, lane, tables, options, ended.signal).start();
    return hasMigrated ? [...added, `order of ${options.logTable}`] : added;
  } finally {
    ended.abort();
    await lane.close();
  }
}

function inboxSetup(
  connector: Connector,
  reads: ConnectionLane,
  tables: Tables,
  { inbox = [], clusterName = "" }: PostgresOptions,
  closed: AbortSignal,
): InboxSetup {
  const openLane = () => standaloneLane(connector);
  const wanted = { flagged: rolesByPrefix(inbox), cluster: clusterName };
  return new InboxSetup({ ...wanted, tables, reads, openLane, logger: connector.logger, closed });
}

export function connectorOf(options: PostgresOptions): Connector {
  const { url, runtime, lockTable, clusterName, logger = silentLogger } = options;
  const address = parseAddress(url);
  const reader = new ServerReader(options, address.schema);
  const cluster =
    clusterName === undefined || address.poolSize !== null
      ? null
      : Bun.hash.crc32(JSON.stringify([address.schema, lockTable, clusterName])).toString(36);
  return new Connector(address, reader, runtime, logger, cluster, options);
}

/** A pool of two connections with one lane, for a command that opens no store, or for a migration. */
export function standaloneLane(connector: Connector): ConnectionLane {
  return new ConnectionLane(new ConnectionPool(connector, fixedBudget(2)), "own");
}
