import { versionOf } from "../../portable/keys/version-text.ts";
import type { VersionHead } from "../../store/ports.ts";
import { markOf, ttlOf } from "../marks.ts";
import { isPurge } from "../read/hidden-versions.ts";
import { ephemeralRowId, lockOfVersion } from "./due-rows.ts";
import type { EphemeralExpirer } from "./ephemeral-expirer.ts";
import type { ExpiryTerm } from "./expiry-term.ts";
import type { SeenVersion } from "./purge-due.ts";
import type { TtlExpirer } from "./ttl-expirer.ts";

/**
 * Purges a due key as soon as a user's call finds it. The leader's background loops purge such keys too. But a node
 * that leads only briefly may stop before its loops reach the key, and callers would keep seeing it.
 */
export class DueKeyPurger {
  /** Purges in flight, by version and key. All readers of a key share one. */
  readonly #purges = new Map<string, Promise<unknown>>();

  constructor(
    private readonly term: ExpiryTerm,
    private readonly ttl: TtlExpirer,
    private readonly ephemeral: EphemeralExpirer,
  ) {}

  /** Whether the version may have expired, so a purge is worth trying. Needs no I/O. */
  readonly mayBeDue = ({ leader, timestamp }: SeenVersion): boolean => {
    const mark = markOf(leader);
    if (mark === "ephemeral") return this.ephemeral.isBehind;
    const ttlMs = ttlOf(mark);
    return ttlMs !== null && this.ttl.isDue({ timestamp, ttlMs }, Infinity);
  };

  /**
   * Purges the expired keys among `seen`. Resolves to the keys that it checked and whose newest version is then a
   * purge's tombstone, no matter who wrote it.
   */
  async purge(seen: readonly SeenVersion[]): Promise<ReadonlySet<string>> {
    const { term } = this;
    const keys = seen.filter(this.mayBeDue);
    if (keys.length === 0) return new Set();
    const { newest, time } = await term.lookUpNewest(keys);
    const heads = [...newest.values()];
    const expired = heads.filter(({ leader, timestamp }) => {
      const ttlMs = ttlOf(markOf(leader));
      return ttlMs !== null && this.ttl.isDue({ timestamp, ttlMs }, time);
    });
    const ended = await this.#withEndedLocks(heads);
    const purges = [
      ...expired.map((head) => this.#purgeOnce("ttl", head)),
      ...ended.map((head) => this.#purgeOnce("ephemeral", head)),
    ];
    await Promise.all(purges);
    // Read the keys again to learn which are purged. A purge above does nothing if its key has a newer version, and
    // that may be a user's new value or the tombstone of a background loop.
    const after = purges.length === 0 ? newest : (await term.lookUpNewest(keys)).newest;
    return new Set([...after.values()].filter(isPurge).map(({ key }) => key));
  }

  async #withEndedLocks(heads: readonly VersionHead[]): Promise<VersionHead[]> {
    const ephemeral = heads.filter(({ leader }) => markOf(leader) === "ephemeral");
    if (ephemeral.length === 0) return [];
    const ids = ephemeral.map(({ key }) => ephemeralRowId(key));
    const { versions } = await this.term.store.lookUp({ keys: [], ids, locks: [] });
    const haveEnded = await Promise.all(
      ephemeral.map((head, i) => {
        const lock = lockOfVersion(head, versions[i] ?? null);
        return lock !== null && this.ephemeral.awaitVerdict(lock);
      }),
    );
    return ephemeral.filter((_, i) => haveEnded[i]);
  }

  #purgeOnce(kind: "ttl" | "ephemeral", head: VersionHead): Promise<unknown> {
    const name = JSON.stringify([head.key, versionOf(head)]);
    return this.#purges.getOrInsertComputed(name, () =>
      this.term.purgeVersion(kind, head).finally(() => this.#purges.delete(name)),
    );
  }
}
