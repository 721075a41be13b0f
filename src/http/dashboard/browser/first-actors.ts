import { call, reasonOf } from "./api.ts";
import { type Child, element, keyText } from "./dom.ts";
import { link } from "./route.ts";

/** Actors that the view names for one prefix. The tree of keys lists the others. */
const MAX_NAMED = 10;

/** By state prefix: its first keys, or why they could not be read. */
const firstKeys = new Map<string, readonly string[] | string>();

/** Reads the database, so the view calls this when it opens, and does not poll. */
export async function readFirstActors(prefixes: readonly string[]): Promise<void> {
  for (const prefix of prefixes) {
    try {
      const { keys = [] } = await call("Keys", { prefix, limit: MAX_NAMED });
      const names = keys.map(({ key }) => key);
      firstKeys.set(prefix, names);
    } catch (error) {
      firstKeys.set(prefix, reasonOf(error));
    }
  }
}

/** Links to the first actors of a prefix, and to all of them. */
export function firstActors(prefix: string): Child {
  const keys = firstKeys.get(prefix) ?? [];
  if (typeof keys === "string") return element("p", { class: "reason bad" }, keys);
  const links = keys.map((key) =>
    link("keys", { prefix, key }, keyText(key.slice(prefix.length) || key)),
  );
  return element("p", { class: "actors" }, ...links, link("keys", { prefix }, "All actors…"));
}
