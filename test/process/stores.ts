// The stores that clusters of real processes are tested on.
import { Database, SQLiteError } from "bun:sqlite";
import { describe } from "bun:test";
import { existsSync } from "node:fs";
import { join } from "node:path";
import { LONG } from "../kit/long.ts";
import { TIMED } from "../kit/real-time.ts";
import { describeWithPostgres } from "../kit/postgres/rule.ts";
import { type PostgresServer, sharedPostgres } from "../kit/postgres/server.ts";
import { freshDatabase } from "../kit/spanner/database.ts";
import { describeWithEmulator } from "../kit/spanner/rule.ts";

/** Flags and variables for the nodes that use a store. */
export interface StoreSettings {
  readonly flags: readonly string[];
  readonly env: Readonly<Record<string, string>>;
}

/** A database on a server, which may also be reached through a relay. */
export interface ServedStore {
  /** `host:port` of the server. */
  readonly host: string;
  readonly settingsAt: (host: string) => StoreSettings;
}

/** A store for the nodes of one cluster. */
export interface ClusterStore extends StoreSettings, AsyncDisposable {
  /** null for a file. */
  readonly served: ServedStore | null;
}

export interface StoreKind {
  readonly name: string;
  readonly describe: (name: string, tests: () => void) => void;
  readonly make: () => Promise<ClusterStore>;
  /** Milliseconds from a leader's kill -9 until writes are accepted again, at a lease of 2 s. */
  readonly killedMs: number;
  readonly clusterSizes: readonly number[];
  /**
   * Pause of each of many callers between two calls, in milliseconds. The emulator reads the whole log for each query,
   * so long histories make its transactions slow. It aborts slow transactions first.
   */
  readonly pauseMs: number;
  /**
   * Maximum attempts to suspend a node until another one takes over: a node that is suspended within a transaction
   * keeps SQLite's file locked.
   */
  readonly pauseAttempts: number;
  /** Milliseconds after which such an attempt ends without a takeover. */
  readonly takeoverWaitMs: number;
}

export const SQLITE: StoreKind = {
  name: "SQLite",
  describe,
  // The nodes' default: a file in the folder that they run in.
  make: async () => ({
    flags: [],
    env: {},
    served: null,
    [Symbol.asyncDispose]: async () => {},
  }),
  killedMs: 3_500,
  clusterSizes: [3],
  pauseMs: 60,
  pauseAttempts: 10,
  takeoverWaitMs: 20_000,
};

/** The reason for which an attempt to suspend a node is repeated. */
export const LOCKED_STORE = "the node was suspended within a transaction of SQLite";

/** Call it if no node takes over from a suspended one. Throws unless that node keeps SQLite's file locked. */
export function requireLockedStore({ folder }: { readonly folder: string }): void {
  const path = join(folder, "hedgerow.db");
  if (existsSync(path)) {
    using database = new Database(path);
    database.run("PRAGMA busy_timeout = 2000"); // outlasts the transactions of running nodes
    try {
      database.run("BEGIN IMMEDIATE; ROLLBACK");
    } catch (error) {
      if (error instanceof SQLiteError && error.code?.startsWith("SQLITE_BUSY")) return;
      throw error;
    }
  }
  throw new Error(
    "no node has taken over from the suspended one, although the store is not locked",
  );
}

/** The database in an emulator. */
export function onSpanner(host: string, path: string): ServedStore {
  const flags = ["--store", `spanner:${path}`];
  return { host, settingsAt: (at) => ({ flags, env: { SPANNER_EMULATOR_HOST: at } }) };
}

export const SPANNER: StoreKind = {
  name: "Spanner",
  describe: describeWithEmulator,
  make: async () => {
    const database = await freshDatabase();
    const served = onSpanner(database.host, database.path);
    return {
      ...served.settingsAt(served.host),
      served,
      [Symbol.asyncDispose]: () => database[Symbol.asyncDispose](),
    };
  },
  killedMs: 4_000,
  clusterSizes: [3, 4],
  pauseMs: 250,
  pauseAttempts: 1,
  takeoverWaitMs: 60_000,
};

/** `hosts`: each `host:port`, with commas between them. */
export function postgresSettings(hosts: string, database = "postgres"): StoreSettings {
  // The server has no TLS, which in a network namespace is beyond loopback.
  const query = hosts.split(",").every((at) => at.startsWith("127.")) ? "" : "?sslmode=disable";
  return { flags: [], env: { HEDGEROW_STORE: `postgres://postgres@${hosts}/${database}${query}` } };
}

export function onPostgres(server: PostgresServer, database = "postgres"): ServedStore {
  return { host: server.host, settingsAt: (at) => postgresSettings(at, database) };
}

let databases = 0;

export const POSTGRES: StoreKind = {
  name: "PostgreSQL",
  describe: describeWithPostgres,
  make: async () => {
    const server = await sharedPostgres();
    const name = `cluster${++databases}`;
    await server.sql(`CREATE DATABASE ${name}`);
    const served = onPostgres(server, name);
    return {
      ...served.settingsAt(served.host),
      served,
      [Symbol.asyncDispose]: async () =>
        void (await server.sql(`DROP DATABASE ${name} WITH (FORCE)`)),
    };
  },
  killedMs: 4_500,
  clusterSizes: [3],
  pauseMs: 60,
  pauseAttempts: 1,
  takeoverWaitMs: 60_000,
};

/** Runs the tests on each store. CI has only PostgreSQL, the store of most users. */
export function describeOnStores(what: string, tests: (store: StoreKind) => void): void {
  for (const store of LONG || TIMED ? [SQLITE, POSTGRES, SPANNER] : [POSTGRES]) {
    store.describe(`${what} on ${store.name}`, () => tests(store));
  }
}
