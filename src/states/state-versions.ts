// The user's program has one handler for all keys under a prefix such as `games/`. The handler declares a version for
// the format of these keys' states, and each stored state records the version that wrote it.
import type { MemberInfo } from "../api/members.ts";
import type { StepOutcome, StepRunner } from "../api/step-runner.ts";
import { HedgerowError } from "../errors.ts";
import { parseJsonObject } from "../portable/faithful-json.ts";
import { newerStateError, VERSION_FIELD, versionOfFields } from "../portable/state-version.ts";

export interface StateVersionsOptions {
  readonly runner: StepRunner;
  readonly members: () => readonly MemberInfo[];
}

/** Keeps each state from handlers of an older version, which would drop or misread its fields. */
export class StateVersions {
  constructor(private readonly options: StateVersionsOptions) {}

  /**
   * Returns an error if the handler must not get this state, and else null. It must not get a state of a newer
   * version, nor migrate an older state while a member that checks no versions may own keys.
   */
  refusalOf(prefix: string, key: string, state: string | null): HedgerowError | null {
    const { runner, members } = this.options;
    const version = runner.versionOf?.(prefix) ?? null;
    if (version === null) return null;
    const stored = versionOfState(state);
    if (stored > version) return newerStateError(key, stored, version);
    return stored < version ? olderMemberError(prefix, version, members()) : null;
  }

  /** Throws `handler_failed` if the handler has returned a state of another version than it declares. */
  checkNewState(prefix: string, key: string, { state, declared }: StepOutcome): void {
    const version = declared?.version ?? this.options.runner.versionOf?.(prefix) ?? null;
    if (state === undefined || version === null) return;
    const given = versionOfState(state);
    if (given === version) return;
    const problem = `the step of ${JSON.stringify(key)} has stored nothing, since its handler has version ${version} and gives a state of version ${given}`;
    const fix = `declare the version, and give the same one in ${VERSION_FIELD}`;
    throw new HedgerowError("handler_failed", `${problem}: ${fix}`);
  }
}

/** A state without a valid version has version 1. A text search comes first, so most states need no parsing. */
export function versionOfState(state: string | null | undefined): number {
  if (state?.includes(VERSION_FIELD) !== true) return 1;
  return versionOfFields(parseJsonObject(state));
}

/** The error for a handler above version 1, if a member that checks no versions may get its keys; else null. */
export function olderMemberError(
  prefix: string,
  version: number,
  members: readonly MemberInfo[],
): HedgerowError | null {
  const older = version > 1 ? members.find(ignoresVersions) : undefined;
  if (older === undefined) return null;
  const problem = `the handler of ${JSON.stringify(prefix)} has version ${version}, but the member ${older.address} runs a release before 0.7.0, which checks no versions`;
  return new HedgerowError("not_supported", `${problem}: update all nodes in an earlier rollout`);
}

/**
 * Whether the member may own keys, and has a release before 0.7.0, which checks no versions. Passive members own no
 * keys. Neither do members that report no release: nodes of 0.1.0, and of hedge, the project that Hedgerow succeeds.
 */
function ignoresVersions({ release, passive }: MemberInfo): boolean {
  return passive !== true && release !== undefined && /^0\.[0-6]\./.test(release);
}
