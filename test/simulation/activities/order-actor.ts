// The actor of the simulation. Its calls and inputs say what each handler does, and each handler records itself.
import type { Activity, ActivityFailure, FinishedActivity } from "../../../src/api/activities.ts";
import type { Actors } from "../../../src/api/actors.ts";
import type { KeyStep } from "../../../src/api/key-states.ts";
import { Rejected } from "../../../src/errors.ts";
import { actor, method } from "../../../src/portable/actors/actor.ts";
import { sleep } from "../../../src/runtime/operation.ts";
import type { Machine } from "../world/machine.ts";
import {
  type Attempt,
  DECLARED,
  FIRST_PAUSE_MS,
  type Name,
  PREFIX,
  type StepRun,
  TIMEOUT_MS,
  type WorkerLife,
} from "./history.ts";
import type { Recorder } from "./recorder.ts";

export const PLANNED_FAILURE = "a planned failure";

/** The input of an activity. */
export interface Plan {
  readonly name: Name;
  readonly workMs: number;
  /** What its first runs do after their work. The later ones do the last. */
  readonly runs: readonly ("return" | "throw" | "reject" | "hang" | "kill")[];
  /** Whether it works on after its signal, and even writes. */
  readonly ignoresSignal?: boolean;
  /** Number of the first calls of `done` or `failed` that throw. */
  readonly endingThrows?: number;
  /** What `done` or `failed` does. */
  readonly next?: Order;
  readonly padding?: string;
}

/** What a step does. */
export interface Order {
  readonly start?: readonly Plan[];
  /** Ids, or positions among the actor's activities from the newest, which may be this step's. */
  readonly cancel?: readonly (string | number)[];
  readonly alarm?: { readonly ms: number; readonly order: Order };
  readonly end?: "delete" | "throw" | "reject";
}

interface State {
  /** The numbers of all stored steps. */
  steps: number[];
  /** Ids. One without `done` stays here. */
  open: string[];
  /** JSON of the alarm's order. */
  later: string;
}

/** The process that runs the handlers. */
export interface Host {
  readonly machine: Machine;
  readonly life: WorkerLife;
  crashAndRestart(): void;
  /** Writes the activity's effect under this fence, and does not wait for that. */
  write(id: string, fence: Activity["fence"]): void;
}

export function messageOf(order: Order): string {
  return JSON.stringify({ method: "place", args: [JSON.stringify(order)] });
}

export function orderActors(host: Host, recorder: Recorder): Actors {
  const end = (
    state: State,
    step: KeyStep,
    { id, name, input }: FinishedActivity<Plan>,
    outcome: { result: string } | { failure: ActivityFailure },
  ) => {
    const ended = { id, name: name as Name, input: JSON.stringify(input), ...outcome };
    const run = recorder.beginStep(step.key, "result" in outcome ? "done" : "failed", ended);
    state.open = state.open.filter((other) => other !== id);
    carryOut(input.next ?? {}, state, step, run);
    if (recorder.countRun(`end ${id}`) < (input.endingThrows ?? 0))
      throw new Error(PLANNED_FAILURE);
  };
  const steps = {
    done: (state: State, step: KeyStep, result: string, activity: FinishedActivity<Plan>) =>
      end(state, step, activity, { result }),
    failed: (
      state: State,
      step: KeyStep,
      failure: ActivityFailure,
      activity: FinishedActivity<Plan>,
    ) => end(state, step, activity, { failure }),
  };
  const declarations = Object.entries(DECLARED).map(
    ([name, { hasSteps, attempts, maxConcurrent }]) => [
      name,
      {
        run: (activity: Activity, plan: Plan) => runAttempt(host, recorder, activity, plan),
        ...{
          firstPauseMs: FIRST_PAUSE_MS,
          longestPauseMs: 2_000,
          timeoutMs: TIMEOUT_MS,
          maxConcurrent,
        },
        ...(attempts < Infinity && { attempts }),
        ...(hasSteps && steps),
      },
    ],
  );
  const place = (state: State, step: KeyStep, order: string) =>
    carryOut(JSON.parse(order), state, step, recorder.beginStep(step.key, "call"));
  const later = (state: State, step: KeyStep) =>
    carryOut(JSON.parse(state.later), state, step, recorder.beginStep(step.key, "alarm"));
  const initial: State = { steps: [], open: [], later: "{}" };
  return [
    actor({
      prefix: PREFIX,
      initial,
      methods: { place: method([String], place) },
      alarms: { later },
      activities: Object.fromEntries(declarations),
    }),
  ];
}

function carryOut(
  { start = [], cancel = [], alarm, end }: Order,
  state: State,
  step: KeyStep,
  run: StepRun,
): void {
  state.steps.push(run.number);
  for (const plan of start) {
    const id = step.start(plan.name, plan);
    state.open.push(id);
    run.started.push({ id, name: plan.name, input: JSON.stringify(plan) });
  }
  for (const which of cancel) {
    const id = typeof which === "string" ? which : (state.open.at(-1 - which) ?? "");
    step.cancel(id);
    run.canceled.push(id);
  }
  if (alarm !== undefined) {
    state.later = JSON.stringify(alarm.order);
    step.setAlarm(alarm.ms, "later");
  }
  if (end === "throw") throw new Error(PLANNED_FAILURE);
  if (end === "reject") throw new Rejected("planned");
  run.deletes = end === "delete";
  if (run.deletes) step.delete();
}

async function runAttempt(
  host: Host,
  recorder: Recorder,
  activity: Activity,
  plan: Plan,
): Promise<string> {
  const { id, signal, fence } = activity;
  const attempt = recorder.beginAttempt(host.life, activity, JSON.stringify(plan));
  const action = plan.runs[recorder.countRun(id)] ?? plan.runs.at(-1);
  const end = (ending: Attempt["ending"]) => recorder.endAttempt(attempt, ending);
  host.write(id, fence);
  try {
    const heeded = plan.ignoresSignal && action !== "hang" ? undefined : signal;
    await sleep(host.machine, action === "hang" ? 2 * TIMEOUT_MS : plan.workMs, heeded);
  } catch (reason) {
    end("aborted");
    throw reason;
  }
  host.write(id, fence);
  if (action === "kill") {
    end("killed its worker");
    host.crashAndRestart();
    return await new Promise(() => {});
  }
  end(action === "return" ? "returned" : action === "reject" ? "rejected" : "threw");
  if (action === "return") return attempt.result;
  throw action === "reject" ? new Rejected("planned") : new Error(PLANNED_FAILURE);
}
