import type { VersionHead } from "../../store/ports.ts";
import { versionOf } from "../marks.ts";
import { dueKey, type DueVersion, isSameVersion } from "./due-rows.ts";
import { type Term, TRIM_KEYS } from "./term.ts";

export interface ExpiryFailure<Version> {
  readonly version: Version;
  readonly error: unknown;
}

/**
 * Purges each key whose newest version is still the given one, and deletes the due rows that were not written
 * meanwhile. `newest` has each key's newest version. Each key fails alone.
 */
export async function expireVersions<Version extends DueVersion>(
  term: Term,
  kind: "ttl" | "ephemeral",
  versions: readonly Version[],
  newest: ReadonlyMap<string, VersionHead>,
): Promise<ExpiryFailure<Version>[]> {
  const id = term.options.runtime.random.id();
  const done: Version[] = [];
  const failures: ExpiryFailure<Version>[] = [];
  const expire = async (version: Version) => {
    const { key } = version;
    const head = newest.get(key);
    try {
      if (head !== undefined && isSameVersion(version, head)) {
        const changes = [{ key, value: "", mark: "purged" as const }];
        const conditions = [{ key, version: versionOf(head) }];
        if (await term.writeIf({ id, changes, conditions })) term.counts.expiredKeys[kind]++;
      }
      done.push(version);
    } catch (error) {
      failures.push({ version, error });
    }
  };
  await Promise.all(versions.map(expire));
  const rows = done.map(({ key, timestamp }) => ({
    key: dueKey(kind, key),
    before: timestamp + 1,
  }));
  while (rows.length > 0) await term.trim(rows.splice(0, TRIM_KEYS), 0);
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
