import * as z from "zod/mini";
import { parseEntry } from "../../http/access/scope.ts";
import { SECRET_KEYS, tokenKeyOf } from "./secret-keys.ts";

/** The rights of each scope, by its name. */
export type ScopeRights = ReadonlyMap<string, readonly string[]>;

const ITEM = /^([\w-]{1,15})=(\S+)$/;

/** `billing=rw:subscriptions/*,billing=call:orders/*`. */
export const scopeList = {
  value: "NAME=RIGHT,...",
  schema: z.pipe(
    z.string(),
    z.transform((text, { issues }): ScopeRights => {
      const scopes = new Map<string, string[]>();
      for (const item of text === "" ? [] : text.split(",")) {
        const [, name = "", right = ""] = ITEM.exec(item.trim()) ?? [];
        const message = problemOf(name, right);
        if (message !== null) issues.push({ code: "custom", message, input: text });
        scopes.set(name, [...(scopes.get(name) ?? []), right]);
      }
      return scopes;
    }),
  ) as z.ZodMiniType<ScopeRights, string>,
  neverEmpty: "give a name and a right, such as billing=rw:subscriptions/*",
};

function problemOf(name: string, right: string): string | null {
  if (name === "")
    return "give a name of up to 15 letters, digits, - and _, and one right, and repeat the name for each further right, as in billing=rw:subscriptions/*,billing=call:orders/*";
  if (Object.values(SECRET_KEYS).includes(tokenKeyOf(name)))
    return `the Secret already has the key ${tokenKeyOf(name)}: give the scope another name`;
  const entry = parseEntry(right);
  return typeof entry === "string" ? `the right of ${name} ${entry}` : null;
}
