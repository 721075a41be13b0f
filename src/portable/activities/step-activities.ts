import type { StartedActivity, StepOutcome } from "../../api/step-runner.ts";
import { HedgerowError, usageError } from "../../errors.ts";
import { type Random, uuidOf } from "../../runtime/runtime.ts";
import { kindOf } from "../../runtime/value-kinds.ts";
import {
  isActivityId,
  MAX_ACTOR_ACTIVITIES,
  MAX_STEP_INPUT_BYTES,
} from "../actors/activity-limits.ts";
import type { CheckedActivities } from "./checked-activities.ts";

const UTF8 = new TextEncoder();

/** Collects the activities that one step starts and cancels. */
export class StepActivities {
  readonly #started: StartedActivity[] = [];
  readonly #canceled = new Set<string>();
  #inputBytes = 0;

  constructor(
    private readonly declared: CheckedActivities | undefined,
    private readonly random: Pick<Random, "id">,
  ) {}

  get hasStarted(): boolean {
    return this.#started.length > 0;
  }

  get change(): Pick<StepOutcome, "startedActivities" | "canceledActivities"> {
    return {
      ...(this.hasStarted && { startedActivities: this.#started }),
      ...(this.#canceled.size > 0 && { canceledActivities: [...this.#canceled] }),
    };
  }

  start(name: string, given: unknown): string {
    const activity = this.declared?.get(name);
    if (activity === undefined) {
      const shown = typeof name === "string" ? JSON.stringify(name.slice(0, 80)) : kindOf(name);
      const fix = "correct it, or add it to the activities of an actor";
      throw usageError(`start: no activity has the name ${shown}: ${fix}`);
    }
    if (this.#started.length === MAX_ACTOR_ACTIVITIES)
      throw tooLargeError(`an actor has at most ${MAX_ACTOR_ACTIVITIES} unfinished activities`);
    const input = activity.encodeInput(given);
    const bytes = this.#inputBytes + UTF8.encode(input).length;
    if (bytes > MAX_STEP_INPUT_BYTES)
      throw tooLargeError(`the inputs of one step have at most ${MAX_STEP_INPUT_BYTES} bytes`);
    const id = uuidOf(this.random.id());
    this.#inputBytes = bytes;
    this.#started.push({ id, name, input });
    return id;
  }

  cancel(id: string): void {
    if (typeof id !== "string")
      throw usageError(`cancel: the id is ${kindOf(id)}: give the result of step.start`);
    if (isActivityId(id)) this.#canceled.add(id);
  }
}

function tooLargeError(limit: string): HedgerowError {
  return new HedgerowError("too_large", `start: ${limit}: start the others in later steps`);
}
