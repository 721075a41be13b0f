import { type Finding, passed } from "../../observe/finding.ts";
import type { CallOptions } from "../../runtime/runtime.ts";
import type { LogStore } from "../../store/ports.ts";

/** The size in bytes from which the alert `HedgerowKeysGrow` may fire too. */
const LARGE_BYTES = 10e9;

/** Reports the size of the keys' table. A large table is no failure, since a cluster may keep that much on purpose. */
export async function checkTableSize(
  log: Pick<LogStore, "size"> | null,
  options: CallOptions,
): Promise<Finding[]> {
  if (log?.size === undefined) return [];
  const bytes = await log.size(options);
  if (bytes === null) return [passed("keys", "the database does not report their table's size")];
  const size = bytes < 1e9 ? `${(bytes / 1e6).toFixed(1)} MB` : `${(bytes / 1e9).toFixed(1)} GB`;
  const says = `${size} with their versions`;
  const fix = "to delete old versions, give the nodes --keep-versions or --keep-age";
  return [passed("keys", bytes > LARGE_BYTES ? `warning: ${says}: ${fix}` : says)];
}
