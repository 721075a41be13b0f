import type { HistoryTimes } from "../../keys/state-prefixes/history-setting.ts";
import { prefixesOverlap } from "../../keys/state-prefixes/prefix-checks.ts";
import type { HedgerowClient } from "../client.ts";
import { DEFAULT_HISTORY_MS } from "../states/history-time.ts";
import type { ExportedPrefixes } from "./export-format.ts";

/** The time of history of each state prefix. */
export async function readHistoryTimes(client: HedgerowClient): Promise<HistoryTimes> {
  return new Map(Object.entries((await client.statePrefixes({})).history?.msByPrefix ?? {}));
}

/** The header's part for an export of `prefix`. */
export async function readExportedPrefixes(
  client: HedgerowClient,
  prefix: string,
): Promise<ExportedPrefixes> {
  const response = await client.statePrefixes({});
  const isCovered = (each: string) => prefixesOverlap(each, prefix);
  const times = Object.entries(response.history?.msByPrefix ?? {});
  return {
    prefixes: response.prefixes.filter(isCovered),
    historyTimes: new Map(times.filter(([each, ms]) => ms > DEFAULT_HISTORY_MS && isCovered(each))),
  };
}
