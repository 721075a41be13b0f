import { type SpannerWorld, spannerWorld } from "../../contract/spanner-world.ts";
import { Lease } from "../../../src/lease/lease.ts";
import { leaseTiming } from "../../../src/lease/timing.ts";
import { type Logger, silentLogger } from "../../../src/observe/logger.ts";
import { systemRuntime } from "../../../src/runtime/system.ts";
import type { Store } from "../../../src/store/ports.ts";
import { openSpanner } from "../../../src/store/spanner/open.ts";
import { microsOf } from "../../../src/store/spanner/values.ts";
import { TcpProxy } from "../tcp-proxy.ts";
import type { Sql } from "./sql.ts";

/** Row of the lock with the default name. */
export const ROW = "hedge/spindle/lockname/hedgerow";

export interface FaultyWorld extends SpannerWorld {
  /** Passes the calls of the stores that use its host. */
  readonly proxy: TcpProxy;
}

/** Creates a database with a proxy that loses messages. */
export async function faultyWorld(): Promise<FaultyWorld> {
  const world = await spannerWorld();
  const proxy = await TcpProxy.before(world.emulatorHost);
  return {
    ...world,
    proxy,
    [Symbol.asyncDispose]: async () => {
      await proxy[Symbol.asyncDispose]();
      await world[Symbol.asyncDispose]();
    },
  };
}

export function openStore(path: string, emulatorHost: string): Promise<Store> {
  const tables = { lockTable: "locktable", logTable: "logtable" };
  return openSpanner({ path, ...tables, runtime: systemRuntime(), emulatorHost });
}

export interface ContenderOptions {
  readonly path: string;
  /** `host:port` of the emulator, or of a proxy. */
  readonly host: string;
  readonly writer: string;
  readonly leaseMs: number;
}

/** A lease with its own store. Its disposal ends both. */
export interface Contender extends AsyncDisposable {
  readonly lease: Lease;
  readonly store: Store;
  /** Tokens of its terms as leader. */
  readonly tokens: readonly number[];
  /** Failed calls to the store, as in `renew unavailable`. */
  readonly failures: readonly string[];
}

export async function startContender(options: ContenderOptions): Promise<Contender> {
  const { path, host, writer, leaseMs } = options;
  const store = await openStore(path, host);
  const tokens: number[] = [];
  const failures: string[] = [];
  const failed: Logger["warn"] = (message, fields) => {
    if (message === "lock call failed") failures.push(`${fields?.call} ${fields?.code}`);
  };
  const lease = new Lease({
    store: store.lock,
    runtime: systemRuntime(),
    logger: { ...silentLogger, debug: failed, warn: failed }, // the lease logs repeated failures at debug
    timing: leaseTiming(leaseMs),
    rowName: ROW,
    writer,
    onChange: (leads, token) => {
      if (leads) tokens.push(token);
    },
    onRow: () => {},
    fenced: true,
  });
  lease.start();
  return {
    lease,
    store,
    tokens,
    failures,
    [Symbol.asyncDispose]: async () => {
      await lease.stop();
      await store.close();
    },
  };
}

/** Reads the lock's row without the proxy. Times are in microseconds. */
export async function lockRow(sql: Sql) {
  const query = "SELECT writer, token, heartbeat FROM locktable WHERE name = @name";
  const [row] = await sql.query(query, { name: ROW });
  if (row === undefined) return null;
  const [writer = null, token, heartbeat] = row;
  return { writer, token: micros(token), heartbeat: micros(heartbeat) };
}

function micros(timestamp: string | null | undefined): number {
  return microsOf(timestamp) ?? 0;
}
