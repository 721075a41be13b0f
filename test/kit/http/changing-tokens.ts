import type { ClientTokens } from "../../../src/http/access/access.ts";
import { tokensOf } from "../../../src/http/access/tokens.ts";

type Listed = Parameters<typeof tokensOf>[0];

/** Tokens that a test replaces with `list`. At first `a` may write. */
export function changingTokens() {
  let current = tokensOf([{ token: "a", permission: "write" }]);
  const followers = new Set<() => void>();
  const tokens: ClientTokens = {
    permissionOf: (token) => current.permissionOf(token),
    onChange(changed) {
      followers.add(changed);
      return () => void followers.delete(changed);
    },
  };
  const list = (listed: Listed) => {
    current = tokensOf(listed);
    for (const changed of followers) changed();
  };
  return { tokens, list, followers };
}
