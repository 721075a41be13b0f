import type { CallOptions } from "../../../runtime/runtime.ts";
import { timeLeft } from "../../calls.ts";
import type { Lookup, LookupResult, StoredEntry, VersionHead } from "../../ports.ts";
import { isUntranslatable } from "../errors.ts";
import type { ConnectionLane } from "../connection/connection-lane.ts";
import { keyHash, logTime, selectNewest, selectVersion, TIMELINE } from "../sql.ts";
import type { Tables } from "../schema/tables.ts";
import { BoundValues } from "./bound-values.ts";
import { unstorableTexts } from "./unstorable-texts.ts";

/** A row of `selectLookup`. */
export interface FoundRow {
  readonly list: keyof LookupResult;
  /** Position in the list, from 1. */
  readonly n: number;
  /** A timestamp or a token. */
  readonly number: string;
  readonly id: string;
  readonly leader: string;
  readonly value: string;
}

/** Reads versions and tokens in one statement. */
export async function lookUp(
  lane: ConnectionLane,
  tables: Tables,
  lookup: Lookup,
  options: CallOptions,
): Promise<LookupResult> {
  const rest = timeLeft(lane.runtime.clock, options);
  const read = (stored?: (text: string) => string | null) => {
    const bound = new BoundValues();
    const text = selectLookup(tables, lookup, bound, stored);
    return lane.read<FoundRow>("look up", rest(), text, bound.values);
  };
  const rows = await read().catch(async (error: unknown) => {
    if (!isUntranslatable(error)) throw error;
    // No row has a text that the database cannot store.
    const texts = [...lookup.ids.map(({ id }) => id), ...lookup.locks];
    const unstorable = await unstorableTexts(lane, "look up", texts, rest);
    return read((each) => (unstorable.has(each) ? null : each));
  });
  return lookupResult(lookup, rows);
}

/** Selects a lookup's rows, of which one always has the time. `stored` replaces the ids and the names of locks. */
export function selectLookup(
  tables: Tables,
  { keys, ids, locks }: Lookup,
  bound: BoundValues,
  stored: (text: string) => string | null = (text) => text,
): string {
  const keyHashes = bound.addColumn(keys, "uuid", keyHash);
  const idHashes = bound.addColumn(ids, "uuid", ({ key }) => keyHash(key));
  const idTexts = bound.addColumn(ids, "text", ({ id }) => stored(id));
  const names = bound.addColumn(locks, "text", stored);
  return `SELECT 'newest' AS list, n::int, v.timestamp AS number, v.id, v.leader, NULL AS value
      FROM unnest(${keyHashes}) WITH ORDINALITY AS a (hash, n), LATERAL (${selectNewest(tables, "a.hash")}) AS v
    UNION ALL SELECT 'versions', n::int, v.timestamp, v.id, v.leader, v.value
      FROM unnest(${idHashes}, ${idTexts}) WITH ORDINALITY AS a (hash, id, n),
        LATERAL (${selectVersion(tables, "a.id", "a.hash")}) AS v
    UNION ALL SELECT 'tokens', n::int, l.token, NULL, NULL, NULL FROM unnest(${names}) WITH ORDINALITY AS a (name, n),
      LATERAL (SELECT token FROM ${tables.lock} AS l WHERE l.name = a.name AND timeline = ${TIMELINE} LIMIT 1) AS l
    UNION ALL SELECT 'time', 1, ${logTime(tables)}, NULL, NULL, NULL`;
}

export function lookupResult(
  { keys, ids, locks }: Lookup,
  rows: readonly FoundRow[],
): LookupResult {
  const result = {
    newest: keys.map((): VersionHead | null => null),
    versions: ids.map((): StoredEntry | null => null),
    tokens: locks.map((): number | null => null),
    time: 0,
  };
  for (const { list, n, number, id, leader, value } of rows) {
    const [i, timestamp] = [n - 1, Number(number)];
    if (list === "time") result.time = timestamp;
    else if (list === "tokens") result.tokens[i] = Number(number);
    else if (list === "newest")
      result.newest[i] = { key: keys[i] as string, id, leader, timestamp };
    else result.versions[i] = { key: ids[i]?.key as string, id, value, leader, timestamp };
  }
  return result;
}
