import { LEASE_PREFIX } from "../claims/permits/lease-grants.ts";
import type { PermitRef } from "../claims/permits/leader/permit-queue.ts";
import { isName } from "../limits.ts";
import type { Permit, PermitChange, SemaphoreRows, SemaphoreStore } from "../store/ports.ts";
import type { CallOptions } from "../runtime/runtime.ts";

/** Prefix of the `hold` of a Go node's permit. */
export const GO_HOLD_PREFIX = "__hedge-";
const GO_GRANT_PREFIX = LEASE_PREFIX + GO_HOLD_PREFIX;

/** Whether a Go node holds the permit. Its owner is then that node's address. */
export function isGoPermit({ grant }: Pick<Permit, "grant">): boolean {
  return grant.startsWith(GO_GRANT_PREFIX);
}

/**
 * Wraps the store of semaphores, so leaders of both kinds can manage all rows. DESIGN.md has the layout.
 *
 * A Go leader pings the address in a permit's key, and deletes the row if it gets no response. So an owner's name
 * follows its holder's address in the key. Rows that hedge wrote have no grant, and get one here.
 */
export function sharedPermitRows(store: SemaphoreStore): SemaphoreStore {
  /** The stored row of each permit that `read` has returned. A change does not match a permit that has moved since. */
  const storedAs = new WeakMap<PermitRef, Permit>();

  async function read(name: string, options?: CallOptions): Promise<SemaphoreRows> {
    const { limit, permits: rows } = await store.read(name, options);
    const permits = decodeAll(name, rows);
    for (const [i, permit] of permits.entries()) storedAs.set(permit, rows[i] as Permit);
    return { limit, permits };
  }

  async function toStored(change: PermitChange, options?: CallOptions): Promise<PermitChange> {
    const { semaphore, release, acquire, revoke = [], limitRow = "keep" } = change;
    const isKnown = [...release, ...revoke].every((named) => storedAs.has(named));
    const current = isKnown ? [] : (await read(semaphore, options)).permits;
    const rows = new Map(current.map((permit) => [claimKey(permit), storedAs.get(permit)]));
    const rowsOf = (permits: readonly PermitRef[]) =>
      permits.flatMap((named) => storedAs.get(named) ?? rows.get(claimKey(named)) ?? []);
    const stored = { release: rowsOf(release), revoke: rowsOf(revoke) };
    return { ...change, ...stored, acquire: acquire.map(encode), limitRow };
  }

  return {
    ...store,
    read,
    async change(changes, fence, options) {
      const stored = await Promise.all(changes.map((change) => toStored(change, options)));
      return store.change(stored, fence, options);
    },
  };
}

function claimKey({ owner, grant }: PermitRef): string {
  return JSON.stringify([owner, grant]);
}

function encode(permit: Permit): Permit {
  const { owner, holder } = permit;
  // A leader without --hedge-peers recognizes a Go node's permit by the incarnation 0.
  if (isGoPermit(permit)) return { ...permit, holder: owner, incarnation: 0, detached: false };
  const inKey = `${holder}=${escapeOwner(owner)}`;
  return owner === holder || !isName(inKey) ? permit : { ...permit, owner: inKey };
}

/** If two rows have one owner, the later one keeps the name in its key. Its holder cannot renew it then. */
function decodeAll(semaphore: string, rows: readonly Permit[]): Permit[] {
  const owners = new Set(rows.map(({ owner }) => owner));
  return rows.map((row) => {
    if (row.grant === "") {
      return { ...row, grant: GO_GRANT_PREFIX + Bun.hash(`${semaphore} ${row.owner}`) };
    }
    const prefix = `${row.holder}=`;
    if (!row.owner.startsWith(prefix)) return row;
    const owner = unescapeOwner(row.owner.slice(prefix.length));
    if (owner === "" || owners.has(owner)) return row;
    owners.add(owner);
    return { ...row, owner };
  });
}

/** hedge puts the keys of permits into SQL without escaping them. */
function escapeOwner(owner: string): string {
  return owner.replace(/[%'\\\n\r]/g, (found) => `%${Buffer.from(found).toHex()}`);
}

function unescapeOwner(text: string): string {
  return text.replace(/%(25|27|5c|0a|0d)/g, (_, hex: string) => Buffer.from(hex, "hex").toString());
}
