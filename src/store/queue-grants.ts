// The items of the flag `--inbox`, such as `subs/=billing`. Each names a prefix, and a role that may queue calls for it.
import { exceeds } from "../limits.ts";

/** PostgreSQL truncates longer names, and would then find another role. */
const MAX_ROLE_BYTES = 63;
/** A prefix ends in a slash or a colon, and may itself contain `=`. */
const ITEM = /^(.+[/:])(?:=(.*))?$/su;
const UNTYPABLE = /["'\s\p{C}]/u;

export interface QueueGrant {
  readonly prefix: string;
  /** null: the item only asks for the function, which the tables' owner may call. */
  readonly role: string | null;
}

/** Returns the problem and its fix for an invalid item. The caller must check the prefix further. */
export function parseQueueGrant(item: string): QueueGrant | string {
  const [, prefix, role = null] = ITEM.exec(item) ?? [];
  if (prefix === undefined)
    return "give PREFIX=ROLE for each role, with a prefix that ends in / or :, as in subs/=billing,subs/=shop";
  if (role === null) return { prefix, role };
  if (role.toLowerCase() === "public")
    return "PUBLIC would let every role of the database call the actors: name your service's role";
  if (role === "" || UNTYPABLE.test(role) || exceeds(role, MAX_ROLE_BYTES))
    return `a role is invalid: give its name without quotes or white space, in 1 to ${MAX_ROLE_BYTES} bytes`;
  return { prefix, role };
}

/** The roles of each prefix, from items that are valid. */
export function rolesByPrefix(items: readonly string[]): Map<string, string[]> {
  const grants = items.map((item) => parseQueueGrant(item) as QueueGrant);
  const groups = [...Map.groupBy(grants, ({ prefix }) => prefix)];
  return new Map(groups.map(([prefix, all]) => [prefix, all.flatMap(({ role }) => role ?? [])]));
}
