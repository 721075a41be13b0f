import { statfsSync } from "node:fs";
import { tmpdir } from "node:os";
import { findPostgres, PostgresServer, type Settings } from "../../../test/kit/postgres/server.ts";
import type { NodeStore } from "../../contenders/node.ts";
import { NotHere } from "../../harness/harness.ts";
import type { Server } from "../../harness/pair.ts";

/** Linux' number for a file system in memory. */
const TMPFS = 0x01021994;

/** Throws NotHere unless this machine can run a PostgreSQL server on a disk. */
export function requirePostgres(): void {
  if (findPostgres() === null)
    throw new NotHere("there is no PostgreSQL: apt-get install postgresql");
  const folder = process.env.TEST_POSTGRES_FOLDER ?? tmpdir();
  if (statfsSync(folder).type === TMPFS) {
    throw new NotHere(
      `${folder} is in memory, so commits are free: set TEST_POSTGRES_FOLDER to a folder on a disk`,
    );
  }
}

/** Starts a new PostgreSQL server that syncs each commit to the disk. */
export async function startPostgres(settings: Settings = {}): Promise<PostgresServer> {
  requirePostgres();
  const durable = { fsync: "on", full_page_writes: "on", shared_buffers: "'256MB'" };
  return PostgresServer.start({ ...durable, ...settings });
}

/** Starts a new PostgreSQL server, and the server that clients call. */
export async function onPostgres(serve: (store: NodeStore) => Promise<Server>): Promise<Server> {
  const stack = new AsyncDisposableStack();
  try {
    const { url } = stack.use(await startPostgres());
    const { info } = stack.use(await serve({ store: url, emulator: "" }));
    return { info, [Symbol.asyncDispose]: () => stack.disposeAsync() };
  } catch (error) {
    await stack.disposeAsync();
    throw error;
  }
}

/** The clients call PostgreSQL directly. */
export async function noServer(store: NodeStore): Promise<Server> {
  return { info: store, async [Symbol.asyncDispose]() {} };
}
