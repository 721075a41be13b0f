import { systemRuntime } from "../../../../src/runtime/system.ts";
import { openPostgres } from "../../../../src/store/postgres/open.ts";
import { atEnd } from "../../../kit/at-end.ts";
import { PostgresProxy } from "../../../kit/postgres/proxy.ts";
import type { FullStore } from "../../../contract/world.ts";

/** Starts a proxy that is closed after the test. */
export async function proxyBefore(server: { readonly host: string }): Promise<PostgresProxy> {
  const proxy = await PostgresProxy.listen(server);
  atEnd(() => proxy[Symbol.asyncDispose]());
  return proxy;
}

/**
 * Opens the tables `NAME_locks` and `NAME_log` on the primary among the servers, relays or poolers. The store is closed
 * after the test.
 */
export async function openTables(
  name: string,
  ...servers: readonly { readonly host: string }[]
): Promise<FullStore> {
  const url = `postgres://postgres@${servers.map(({ host }) => host).join(",")}/postgres`;
  const tables = { lockTable: `${name}_locks`, logTable: `${name}_log` };
  const store = await openPostgres({ ...tables, url, runtime: systemRuntime() });
  atEnd(() => store.close());
  return store as FullStore;
}
