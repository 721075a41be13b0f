import type { MemberInfo, MembersObserver } from "../api/members.ts";
import type { Logger } from "../observe/logger.ts";
import type { TokenSource } from "./token-report.ts";

/** Problem and fix of members that cannot read the lines of scopes. */
export const OLDER_READERS_PROBLEM =
  "a node before 0.8.0 finds tokens with a scope invalid, and then keeps its previous tokens or does not start: finish the update, or remove the scopes";

/** Whether a node of this release refuses a token file with a scope. */
export function lacksScopes(release: string): boolean {
  return Bun.semver.satisfies(release, "<0.8.0");
}

interface ObservedNode {
  readonly logger: Logger;
  observe(observer: MembersObserver, options: { readonly initial: true }): () => void;
}

/** Logs a warning each time that the tokens have scopes and the cluster begins to have an older member. */
export function warnOfOlderTokenReaders(tokens: TokenSource, node: ObservedNode): void {
  let endObserving: (() => void) | null = null;
  let hasWarned = false;
  const check = (members: readonly MemberInfo[]): void => {
    const older = members.find(({ release }) => release !== undefined && lacksScopes(release));
    if (older !== undefined && !hasWarned)
      node.logger.warn(OLDER_READERS_PROBLEM, { member: older.address, release: older.release });
    hasWarned = older !== undefined;
  };
  const observeIfScoped = (): void => {
    endObserving?.();
    hasWarned = false;
    const hasScopes = tokens.report.scopeRefusals.size > 0;
    endObserving = hasScopes ? node.observe(check, { initial: true }) : null;
  };
  observeIfScoped();
  tokens.onChange(observeIfScoped);
}
