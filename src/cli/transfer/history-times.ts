// Gives a cluster's state prefixes the times of history that an export's header has.
import { HedgerowError } from "../../errors.ts";
import type { HistoryTimes } from "../../keys/state-prefixes/history-setting.ts";
import type { HedgerowClient } from "../client.ts";
import { DEFAULT_HISTORY_MS, historyText } from "../states/history-time.ts";
import type { ProgressLine } from "./progress-line.ts";
import { quotedKey } from "./read-input.ts";
import { readHistoryTimes } from "./read-state-prefixes.ts";

interface HistoryImport {
  readonly client: HedgerowClient;
  readonly progress: ProgressLine;
  readonly dryRun: boolean;
}

/** Gives the input's times to the state prefixes that have the default time. Warns of each prefix that keeps less. */
export async function importHistoryTimes(
  options: HistoryImport,
  wanted: HistoryTimes,
): Promise<void> {
  if (wanted.size === 0) return;
  const { client, progress, dryRun } = options;
  const stored = await readHistoryTimes(client);
  for (const [prefix, ms] of wanted) {
    const storedMs = stored.get(prefix);
    if (storedMs !== undefined && storedMs >= ms) continue;
    const time = historyText(ms);
    const obstacle = await trySetTime(options, prefix, ms, storedMs);
    const fix = `run "hedgerow states add PREFIX --keep-history ${time}"`;
    await progress.remark(
      obstacle === null
        ? `${quotedKey(prefix)} ${dryRun ? "would keep" : "now keeps"} its states' history for ${time}, as in the export`
        : `${quotedKey(prefix)} does not get the export's history of ${time} (${obstacle}): ${fix}`,
    );
  }
}

/** Returns the reason why the prefix does not get the time; null if it does. */
async function trySetTime(
  { client, dryRun }: HistoryImport,
  prefix: string,
  keepHistoryMs: number,
  storedMs: number | undefined,
): Promise<string | null> {
  if (storedMs === undefined) return "it is no state prefix here";
  if (storedMs !== DEFAULT_HISTORY_MS) return `it has its own time of ${historyText(storedMs)}`;
  if (dryRun) return null;
  try {
    await client.addStatePrefix({ prefix, keepHistoryMs });
    return null;
  } catch (error) {
    if (!HedgerowError.is(error, "too_large")) throw error;
    return error.message;
  }
}
