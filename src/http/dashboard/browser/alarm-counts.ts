import { call, type PrefixAlarmsJson, reasonOf } from "./api.ts";
import { now } from "./time.ts";

/** Reading the prefixes may query the database, so a page without the leader's counts does so rarely. */
const PREFIXES_EVERY_MS = 60_000;

/** What the page knows of the alarms. */
export interface AlarmSummary {
  /** The state prefixes. */
  readonly prefixes: readonly string[];
  /** Empty while there is a `problem`. */
  readonly counts: readonly PrefixAlarmsJson[];
  /** Whether the counts are estimates. */
  readonly partial: boolean;
  /** Why the leader gives no counts; empty if it does. */
  readonly problem: string;
}

let prefixes: readonly string[] = [];
let lastCounts: readonly PrefixAlarmsJson[] = [];
let prefixesReadAt = Number.NEGATIVE_INFINITY;

/** Reads the counts in the leader's memory. */
export async function readAlarmSummary(): Promise<AlarmSummary> {
  try {
    const { prefixes: counts = [], partial = false } = await call("AlarmCounts");
    prefixes = counts.map(({ prefix }) => prefix);
    prefixesReadAt = now();
    lastCounts = counts;
    return { prefixes, counts, partial, problem: "" };
  } catch (error) {
    lastCounts = [];
    if (now() - prefixesReadAt > PREFIXES_EVERY_MS) await readPrefixes();
    return { prefixes, counts: [], partial: false, problem: reasonOf(error) };
  }
}

/** Whether the key is an actor, by the last summary. */
export function hasStatePrefix(key: string): boolean {
  return prefixes.some((prefix) => key.startsWith(prefix));
}

/** Why alarms of this state prefix are late, by the last summary. */
export function lateCausesOf(prefix: string): PrefixAlarmsJson["lateCauses"] {
  return lastCounts.find((each) => each.prefix === prefix)?.lateCauses ?? [];
}

async function readPrefixes(): Promise<void> {
  prefixesReadAt = now();
  // After a failure the known prefixes stay. The page's header says why the node cannot read.
  const response = await call("StatePrefixes").catch(reasonOf);
  if (typeof response !== "string") prefixes = response.prefixes ?? [];
}
