import { constants, Database } from "bun:sqlite";
import { existsSync, statSync } from "node:fs";
import { resolve } from "node:path";
import { HedgerowError, usageError } from "../../errors.ts";
import { silentLogger } from "../../observe/logger.ts";
import { sleepWithBackoff } from "../../runtime/operation.ts";
import { machineBootId } from "../../runtime/runtime.ts";
import type { OpenOptions, TableNames } from "../adapter.ts";
import { DEFAULT_TIMEOUT_MS } from "../calls.ts";
import { checkSetting, checkTableNames } from "../argument-checks.ts";
import { settingRow } from "../reserved-names.ts";
import type { SettingStore, Store } from "../ports.ts";
import { Connection } from "./connection.ts";
import { createFile, newPathProblem } from "./create-file.ts";
import { fileError, isBusy, storeError } from "./errors.ts";
import { LAST_CHARACTER, sqliteLocks } from "./lock.ts";
import { describeLockHolder } from "./lock-holder.ts";
import { sqliteLog } from "./log.ts";
import { logRows } from "./log-rows.ts";
import { checkMount, describeMount } from "./mount.ts";
import { checkOwner, createTables, markNew, TABLE_NAME_RULES } from "./schema.ts";
import { sqliteSemaphores } from "./semaphores.ts";
import { sqliteShards } from "./shards.ts";
import { checkWal } from "./wal-base.ts";

export interface SqliteOptions extends OpenOptions {
  /** The file. A missing file is created with mode 0600, and a missing directory is an error. */
  readonly path: string;
}

/**
 * Number of WAL pages of 4 KiB from which on SQLite itself checkpoints. A commit waits for the part that Checkpointer
 * left.
 */
const CHECKPOINT_PAGES = 16_384;
const WRITE_CACHE_KIB = 1_024;
const READ_CACHE_KIB = 32_768;

/**
 * Opens the file and creates its tables. Any number of processes on one machine can share the file. Throws
 * `invalid_argument` for an invalid name, `store_failed` for an unusable file, and `unavailable` if others keep it
 * locked.
 */
export async function openSqlite(options: SqliteOptions): Promise<Store> {
  const { runtime, logger = silentLogger } = options;
  checkTableNames(options, TABLE_NAME_RULES);
  if (options.path === "" || options.path.includes("\0")) {
    throw usageError("the SQLite file's name is missing: give a path");
  }
  const path = resolve(options.path);
  const problem = existsSync(path) ? null : newPathProblem(options.path);
  if (problem !== null) {
    const message = `--store ${JSON.stringify(`sqlite:${options.path}`)}: ${problem}`;
    throw usageError(message);
  }
  checkMount(describeMount(path), options.sqliteOnShare ?? true, logger);
  createFile(path);
  checkWal(path);
  const opened: Database[] = [];
  const open = (mode: { readwrite: true } | { readonly: true }) => {
    const database = new Database(path, { ...mode, create: false });
    opened.unshift(database);
    // Calls wait in the event loop, not in SQLite.
    database.run("PRAGMA busy_timeout = 0");
    return database;
  };
  try {
    const writer = open({ readwrite: true });
    const reader = open({ readonly: true });
    await prepareFile(writer, reader, path, options);
    return sqliteStore(new Connection(writer, reader, path, runtime, logger), options);
  } catch (error) {
    for (const database of opened) database.close(true);
    throw storeError(path, error, "statement");
  }
}

/**
 * Prepares the file. Several processes may do this at once, so each attempt is synchronous, and is repeated while
 * others block it.
 */
async function prepareFile(
  database: Database,
  reader: Database,
  path: string,
  { runtime, signal, lockedMs = DEFAULT_TIMEOUT_MS, ...tables }: SqliteOptions,
): Promise<void> {
  const { clock } = runtime;
  const deadline = clock.now() + lockedMs;
  for (let attempt = 0; ; attempt++) {
    try {
      // In a transaction, since another node may be creating the tables.
      const hasTables = database.transaction(() => checkOwner(database, path)).deferred();
      if (!hasTables) database.transaction(() => markNew(database, path)).immediate();
      configure(database, path);
      database
        .transaction(() => {
          checkOwner(database, path);
          createTables(database, tables);
        })
        .immediate();
      reader.run(`PRAGMA cache_size = -${READ_CACHE_KIB}`); // also reads the schema
      return;
    } catch (error) {
      if (!isBusy(error)) throw error;
      if (clock.now() >= deadline) {
        throw new HedgerowError(
          "unavailable",
          `SQLite file ${path} stays locked by ${describeLockHolder(path)}: let that finish, or end it`,
        );
      }
      await sleepWithBackoff(runtime, attempt, { first: 1, longest: 50 }, signal);
    }
  }
}

function configure(database: Database, path: string): void {
  const { journal_mode } = database.query("PRAGMA journal_mode = WAL").get() as {
    journal_mode: string;
  };
  if (journal_mode !== "wal") {
    throw fileError(`${path}: its file system does not support shared memory: use a local disk`);
  }
  // Each commit is on the disk before it is read or acknowledged.
  database.run("PRAGMA synchronous = FULL");
  // Only affects macOS, where an fsync leaves the data in the disk's own cache.
  database.run("PRAGMA fullfsync = ON");
  database.run("PRAGMA checkpoint_fullfsync = ON");
  // Apple's SQLite would keep the -wal after the last node has stopped, and apply it to a restored backup.
  database.fileControl(constants.SQLITE_FCNTL_PERSIST_WAL, 0);
  database.run(`PRAGMA wal_autocheckpoint = ${CHECKPOINT_PAGES}`);
  database.run(`PRAGMA cache_size = -${WRITE_CACHE_KIB}`);
  // Overwrites deleted rows with zeros.
  database.run("PRAGMA secure_delete = ON");
}

function sqliteStore(connection: Connection, tables: TableNames): Store {
  const { lockTable, logTable } = tables;
  // All users of the file are processes of this boot. The connection rejects calls if the path refers to another
  // file.
  const { dev, ino } = statSync(connection.path, { bigint: true });
  const identity = `sqlite/${machineBootId(connection.runtime.clock)}/${dev}/${ino}`;
  const anyLock = connection.prepare(`SELECT name FROM "${lockTable}" LIMIT 1`);
  const rows = logTable === "" ? null : logRows(connection, tables);
  return {
    lock: sqliteLocks(connection, lockTable),
    settings: sqliteSettings(connection, lockTable),
    log: rows && sqliteLog(connection, rows, tables),
    semaphores: rows && sqliteSemaphores(connection, rows, logTable),
    shards: (lockName) => sqliteShards(connection, lockTable, lockName),
    identity: async () => identity,
    async ping(options = {}) {
      await connection.read("ping", options, () => anyLock.get());
    },
    close: () => connection.close(),
  };
}

/** Settings as rows of the lock table with only a writer. */
function sqliteSettings(connection: Connection, lockTable: string): SettingStore {
  const find = connection.prepare<{ readonly writer: string | null }, [string]>(
    `SELECT writer FROM "${lockTable}" WHERE name = ?`,
  );
  const findAll = connection.prepare<{ name: string; writer: string | null }, [string, string]>(
    `SELECT name, writer FROM "${lockTable}" WHERE name >= ? AND name < ?`,
  );
  const write = connection.prepare<unknown, [string, string]>(
    `INSERT INTO "${lockTable}" (name, writer) VALUES (?, ?)
     ON CONFLICT (name) DO UPDATE SET writer = excluded.writer`,
  );
  const readValue = (row: string) => find.get(row)?.writer ?? null;
  return {
    async read(name, options = {}) {
      const row = settingRow(name);
      return connection.read("read a setting", options, () => readValue(row));
    },

    async list(prefix, options = {}) {
      const start = settingRow(prefix);
      const rows = await connection.read("list settings", options, () =>
        findAll.all(start, `${start}${LAST_CHARACTER}`),
      );
      return new Map(rows.map(({ name, writer }) => [name.slice(start.length), writer ?? ""]));
    },

    async change(name, from, to, options = {}) {
      const row = checkSetting(name, to);
      return connection.write("change a setting", options, () => {
        const value = readValue(row);
        if (value !== from) return value;
        write.run(row, to);
        return to;
      });
    },
  };
}
