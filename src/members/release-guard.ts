import { version } from "../../package.json";
import { HedgerowError } from "../errors.ts";
import type { Logger } from "../observe/logger.ts";
import type { Clock } from "../runtime/runtime.ts";
import type { MemberRecord } from "./member.ts";

/** The oldest release whose nodes share a cluster with this version. */
export const LAST_RELEASE = "0.11.0";
/** Milliseconds, besides one lease, within which a node meets a cluster whose leader was down at the node's start. */
const MEETING_MS = 30_000;

/** Whether a node's release is before the last one. The first release, 0.1.0, reports none. */
export function isUnsupported(release: string | undefined): boolean {
  return Bun.semver.satisfies(release ?? "0.1.0", `<${LAST_RELEASE}`);
}

export interface ReleaseGuardOptions {
  readonly clock: Clock;
  readonly logger: Logger;
  /** This node's incarnation. */
  readonly incarnation: number;
  readonly leaseMs: number;
  /** Called when this node must stop. */
  readonly onFatal: (error: HedgerowError) => void;
}

/**
 * Keeps this node out of a cluster with a release before the last, and such a release out of this node's cluster. The
 * node that started later gives way, so a running cluster never stops: see "Releases" in DESIGN.md.
 */
export class ReleaseGuard {
  /** Time after which no member can stop this node; null until the node has joined. */
  #settledAt: number | null = null;

  constructor(private readonly options: ReleaseGuardOptions) {}

  /** Called once, when this node has joined. Throws `wrong_cluster` if a member has a release before the last. */
  check(members: readonly MemberRecord[]): void {
    const { clock, leaseMs } = this.options;
    const member = members.find(({ release }) => isUnsupported(release));
    if (member !== undefined) throw unsupportedMemberError(member);
    this.#settledAt = clock.now() + leaseMs + MEETING_MS;
  }

  /** Throws `wrong_cluster`, which ends the start of the `joiner`, if it has a release before the last. */
  checkJoiner({ release, incarnation }: MemberRecord): void {
    if (!isUnsupported(release) || incarnation < this.options.incarnation) return;
    const problem = `the cluster runs ${version}, which works with no release before ${LAST_RELEASE}`;
    throw new HedgerowError("wrong_cluster", `${problem}: update this node`);
  }

  onMembersJoined(joined: readonly MemberRecord[]): void {
    const { clock, logger, incarnation, onFatal } = this.options;
    if (this.#settledAt === null) return;
    for (const member of joined) {
      // A record without a release may be of any node, since 0.1.0 drops the field when it passes a record on.
      if (member.release === undefined || !isUnsupported(member.release)) continue;
      if (member.incarnation < incarnation && clock.now() < this.#settledAt) {
        onFatal(unsupportedMemberError(member));
        return;
      }
      const fields = { member: member.address, release: member.release };
      logger.error(`a member has a release before ${LAST_RELEASE}: update or stop it`, fields);
    }
  }
}

function unsupportedMemberError({ address, release = "0.1.0" }: MemberRecord): HedgerowError {
  const problem = `the member ${address} runs ${release}, and ${version} works with no release before ${LAST_RELEASE}`;
  const fix = `update all nodes to ${LAST_RELEASE} first, or stop them all before you start ${version}`;
  return new HedgerowError("wrong_cluster", `${problem}: ${fix}`);
}
