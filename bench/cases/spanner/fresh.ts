import { ddlStatements } from "../../../src/store/spanner/ddl.ts";
import { createDatabase } from "../../../test/kit/spanner/database.ts";
import { type Emulator, startEmulator } from "../../../test/kit/spanner/emulator.ts";
import { findBinary } from "../../../test/kit/spanner/find.ts";
import { Sql } from "../../../test/kit/spanner/sql.ts";
import type { NodeStore } from "../../contenders/node.ts";
import { type Contender, NotHere, type Running, type Sample } from "../../harness/harness.ts";
import { type Pair, pair, type Server } from "../../harness/pair.ts";
import { waitUntil } from "../../harness/processes.ts";

/** Warm-up of the new processes in each round. */
const WARM_UP_SECONDS = 3;
const NAME = { project: "hedgerow", instance: "bench", database: "bench" };
const STATEMENTS = ddlStatements({ lockTable: "locktable", logTable: "logtable" });

const RECONNECT_DEADLINE_MS = 10_000;
const RECONNECT_SECONDS = 0.02;

/** A database in an emulator without other databases. */
export interface FreshStore extends NodeStore {
  /** `projects/P/instances/I/databases/D` */
  readonly path: string;
}

export interface SpannerPair extends Omit<Pair, "server"> {
  /** Starts the server that clients call, besides the emulator. */
  readonly server: (store: FreshStore) => Promise<Server>;
  /** Fills the database before the server starts. */
  readonly prepare?: (sql: Sql) => Promise<void>;
  /**
   * Restarts the emulator after the warm-up, and measures for at most this many seconds. For reads: each call moves the
   * emulator's clock ahead by about a microsecond. A strong read waits until the machine's clock has reached it.
   */
  readonly maxSecondsOfReads?: number;
  /** Reads the database at the end of the round, and adds values to the sample. */
  readonly inspect?: (sql: Sql) => Promise<Sample>;
}

/** Clients on an emulator that is new in each round, since an emulator becomes slower as it fills. */
export function onFreshEmulator(options: SpannerPair): Contender {
  return {
    name: options.name,
    role: options.role,
    async start() {
      const found = findBinary();
      if ("missing" in found) throw new NotHere(found.missing);
      return {
        measure: (seconds) => measureOnce(options, seconds),
        async [Symbol.asyncDispose]() {}, // each round stops its own processes
      };
    },
  };
}

/** Starts an emulator with one database, which ends with `stack`. */
export async function startFreshStore(stack: AsyncDisposableStack): Promise<NodeStore> {
  const found = findBinary();
  if ("missing" in found) throw new NotHere(found.missing);
  const { host } = stack.use(await startEmulator());
  return { store: `spanner:${await createDatabase(host, NAME, STATEMENTS)}`, emulator: host };
}

async function measureOnce(options: SpannerPair, seconds: number): Promise<Sample> {
  await using emulator = await startEmulator();
  const path = await createDatabase(emulator.host, NAME, STATEMENTS);
  await using sql = new Sql(emulator.host, path);
  await options.prepare?.(sql);
  const store = { store: `spanner:${path}`, emulator: emulator.host, path };
  await using running = await pair({ ...options, server: () => options.server(store) }).start();
  await running.measure(WARM_UP_SECONDS);
  if (options.maxSecondsOfReads !== undefined) await replace(emulator, options, running);
  const sample = await running.measure(Math.min(seconds, options.maxSecondsOfReads ?? seconds));
  return { ...sample, ...(await options.inspect?.(sql)) };
}

/** Replaces the emulator by a new one, with a database of the same name. */
async function replace(emulator: Emulator, { prepare }: SpannerPair, running: Running) {
  await emulator.stop();
  await emulator.start();
  const path = await createDatabase(emulator.host, NAME, STATEMENTS);
  await using sql = new Sql(emulator.host, path);
  await prepare?.(sql);
  // Calls fail until the clients have new connections and sessions.
  await waitUntil("the clients call the new emulator", RECONNECT_DEADLINE_MS, () =>
    running.measure(RECONNECT_SECONDS).then(
      () => true,
      () => false,
    ),
  );
}

/** The clients call the emulator directly. */
export async function noServer(store: FreshStore): Promise<Server> {
  return { info: store, async [Symbol.asyncDispose]() {} };
}
