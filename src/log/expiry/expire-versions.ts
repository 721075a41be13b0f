import type { VersionHead } from "../../store/ports.ts";
import { versionOf } from "../marks.ts";
import { type DueVersion, isSameVersion } from "./due-rows.ts";
import { deleteDueRows } from "./erase-keys.ts";
import { type Term, TRIM_KEYS } from "./term.ts";

export interface ExpiryFailure<Version> {
  readonly version: Version;
  readonly error: unknown;
}

/**
 * Purges each key whose newest version is still the given one. Its due row goes with the purged versions. Deletes the
 * due rows of the other keys, unless they were written meanwhile. Each key fails alone.
 */
export async function expireVersions<Version extends DueVersion>(
  term: Term,
  kind: "ttl" | "ephemeral",
  versions: readonly Version[],
  newest: ReadonlyMap<string, VersionHead>,
): Promise<ExpiryFailure<Version>[]> {
  const id = term.options.runtime.random.id();
  const replaced: Version[] = [];
  const failures: ExpiryFailure<Version>[] = [];
  const expire = async (version: Version) => {
    const { key } = version;
    const head = newest.get(key);
    if (head === undefined || !isSameVersion(version, head)) return void replaced.push(version);
    const changes = [{ key, value: "", mark: "purged" as const }];
    const conditions = [{ key, version: versionOf(head) }];
    try {
      if (await term.writeIf({ id, changes, conditions })) term.counts.expiredKeys[kind]++;
      else replaced.push(version);
    } catch (error) {
      failures.push({ version, error });
    }
  };
  await Promise.all(versions.map(expire));
  while (replaced.length > 0) await deleteDueRows(term, [kind], replaced.splice(0, TRIM_KEYS));
  return failures;
}

/** The newest versions of these keys, and the log's time. */
export async function lookUpNewest(
  { store }: Term,
  versions: readonly DueVersion[],
): Promise<{ readonly newest: ReadonlyMap<string, VersionHead>; readonly time: number }> {
  const keys = versions.map(({ key }) => key);
  const { newest, time } = await store.lookUp({ keys, ids: [], locks: [] });
  const heads = newest.filter((head) => head !== null);
  return { newest: new Map(heads.map((head) => [head.key, head])), time };
}
