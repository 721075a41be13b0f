import { bearerToken, type ClientTokens } from "../access/access.ts";
import { type Permission, Scope } from "../access/scope.ts";

/**
 * Decides whether the page shows actions: only with `write` and `dev`. `tokenless`: the node has no client tokens, and
 * actions would put every visitor one click from a change. `scope`: the token may not read most of the page.
 */
export type PageAccess = Permission | "scope" | "dev" | "tokenless";

export function pageAccess(
  tokens: ClientTokens | null,
  authorization: string | null,
  isDev: boolean,
): PageAccess {
  if (tokens === null) return isDev ? "dev" : "tokenless";
  const permission = tokens.permissionOf(bearerToken(authorization) ?? "") ?? "read";
  return permission instanceof Scope ? "scope" : permission;
}
