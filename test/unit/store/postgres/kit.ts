import { systemRuntime } from "../../../../src/runtime/system.ts";
import { openPostgres } from "../../../../src/store/postgres/open.ts";
import { atEnd } from "../../../kit/at-end.ts";
import type { FullStore } from "../../../contract/world.ts";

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
