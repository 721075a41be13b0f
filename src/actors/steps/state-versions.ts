import type { StepOutcome, StepRunner } from "../../api/step-runner.ts";
import { HedgerowError } from "../../errors.ts";
import {
  newerStateError,
  VERSION_FIELD,
  versionOfState,
} from "../../portable/actors/state-version.ts";

/** Keeps each state from handlers of an older version, which would drop or misread its fields. */
export class StateVersions {
  constructor(private readonly runner: StepRunner) {}

  /** Returns an error if the state has a newer version than the handler, and else null. */
  refusalOf(prefix: string, key: string, state: string | null): HedgerowError | null {
    const version = this.runner.versionOf?.(prefix) ?? null;
    if (version === null) return null;
    const stored = versionOfState(state);
    return stored > version ? newerStateError(key, stored, version) : null;
  }

  /** Throws `handler_failed` if the handler has returned a state of another version than it declares. */
  checkNewState(prefix: string, key: string, { state, declared }: StepOutcome): void {
    const version = declared?.version ?? this.runner.versionOf?.(prefix) ?? null;
    if (state === undefined || version === null) return;
    const given = versionOfState(state);
    if (given === version) return;
    const problem = `the step of ${JSON.stringify(key)} has stored nothing, since its handler has version ${version} and gives a state of version ${given}`;
    const fix = `declare the version, and give the same one in ${VERSION_FIELD}`;
    throw new HedgerowError("handler_failed", `${problem}: ${fix}`);
  }
}
