import { HedgerowError } from "../errors.ts";
import { otherLocks } from "../lease/other-clusters.ts";
import type { Logger } from "../observe/logger.ts";
import type { CallOptions } from "../runtime/runtime.ts";
import {
  MARKS_FORMAT,
  mayHaveGoReaders,
  raiseFormatSetting,
  readFormatSetting,
} from "../store/format-setting.ts";
import type { Store } from "../store/ports.ts";

interface MigrationOptions extends CallOptions {
  readonly lockName: string;
  readonly logger: Logger;
}

/**
 * Returns the function that brings the tables of 0.1.0 to this version's format; undefined if they have it. The node calls
 * it after it has checked its members, since 0.1.0 would see deleted keys as empty values. Throws `store_failed` if only an
 * operator may migrate the tables. The tables of Go's hedge keep their format.
 */
export async function findMigration(
  store: Store | null,
  { lockName, logger, signal }: MigrationOptions,
): Promise<(() => Promise<void>) | undefined> {
  if (store === null || store.log === null || mayHaveGoReaders(store)) return undefined;
  const call = { signal };
  const hasFormat = async (): Promise<boolean> =>
    (await readFormatSetting(store.settings, call)).format >= MARKS_FORMAT;
  if (await hasFormat()) return store.migrate && (async () => store.migrate?.(call));
  const [other] = await otherLocks(store.lock, lockName);
  // The other cluster may have just migrated the tables, before it took its lock.
  if (other !== undefined && !(await hasFormat())) throw sharedTablesError(other);
  return async () => {
    await store.migrate?.(call);
    const { format } = await raiseFormatSetting(store.settings, false, call);
    logger.info("log format upgraded", { format });
  };
}

function sharedTablesError(otherLock: string): HedgerowError {
  const problem = `the log has format 1, and this node cannot check the releases of the cluster ${JSON.stringify(otherLock)}, which shares its tables`;
  const fix = "once no node of 0.1.0 uses them, run `hedgerow schema upgrade`";
  return new HedgerowError("store_failed", `${problem}: ${fix}`);
}
