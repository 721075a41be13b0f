import { HedgerowError } from "../../errors.ts";
import { Operation } from "../../runtime/operation.ts";
import type { OpenOptions, TableNames } from "../adapter.ts";
import { databaseId } from "../calls.ts";
import type { Store } from "../ports.ts";
import { makeClient, type SpannerClient } from "./client.ts";
import { Connection } from "./connection.ts";
import { checkSchema } from "./inspect.ts";
import { spannerLocks } from "./lock.ts";
import { spannerLog } from "./log.ts";
import { parsePath, type SpannerLocation } from "./path.ts";
import { spannerSemaphores } from "./semaphores.ts";
import { spannerSettings } from "./settings.ts";
import { spannerShards } from "./shards.ts";
import { recordOrigin } from "./origin.ts";

/**
 * Opens a Spanner database whose tables exist. Throws `invalid_argument` for an invalid path or table name,
 * `unavailable` if Spanner cannot be reached, and `store_failed` if it rejects the calls or lacks a table. `make`
 * creates the clients.
 */
export async function openSpanner(
  options: OpenOptions & SpannerLocation,
  make = makeClient,
): Promise<Store> {
  const { path, lockTable, logTable, runtime, emulatorHost, signal } = options;
  parsePath(path);
  using opening = new Operation(runtime.clock, "open the store", { signal }, Infinity);
  const another = (former: SpannerClient) => make(emulatorHost, former);
  const shared = { database: path, runtime, another };
  await using opened = new AsyncDisposableStack();
  const connect = async (ordered: boolean) => {
    const client = await opening.race(make(emulatorHost));
    const connection = new Connection({ ...shared, client, ordered });
    opened.defer(() => connection.close());
    return connection;
  };
  const lockConnection = await connect(false);
  await checkSchema(lockConnection, { lockTable, logTable }, { signal });
  const connection = await connect(true);
  opened.move();
  return spannerStore(lockConnection, connection, { lockTable, logTable });
}

/** `lockConnection` is only for the lock, so the application's reads and writes never delay a renewal. */
function spannerStore(
  lockConnection: Connection,
  connection: Connection,
  tables: TableNames,
): Store {
  const { lockTable, logTable } = tables;
  const settings = spannerSettings(lockConnection, lockTable);
  return {
    lock: spannerLocks(lockConnection, lockTable),
    settings,
    log: logTable === "" ? null : spannerLog(connection, tables),
    semaphores: logTable === "" ? null : spannerSemaphores(connection, tables),
    shards: (lockName) => spannerShards(lockConnection, connection, lockTable, lockName),

    /** The database's name distinguishes a restored backup from the original. */
    async identity(options = {}) {
      const { database, runtime } = lockConnection;
      await recordOrigin(lockConnection, settings, lockTable, options);
      return `spanner/${database}/${await databaseId(settings, runtime.random, options)}`;
    },

    async ping(options = {}) {
      // Uses the lock's connection, since a node that is only busy is ready.
      const lock = `(SELECT name FROM \`${lockTable}\` LIMIT 1)`;
      const log = `(SELECT key FROM \`${logTable}\` LIMIT 1)`;
      const sql = logTable === "" ? lock : `${lock} UNION ALL ${log}`;
      try {
        await lockConnection.query("ping", options, { sql });
      } catch (error) {
        // Spanner names only one missing table. This error names all, and the command that creates them.
        if (HedgerowError.is(error, "store_failed")) {
          await checkSchema(lockConnection, tables, options);
        }
        throw error;
      }
    },

    async close() {
      await Promise.all([lockConnection.close(), connection.close()]);
    },
  };
}
