import {
  activityNameOf,
  parseActivity,
  type StoredActivity,
} from "../../../../src/actors/activities/stored-activity.ts";
import { ACTIVITY_ROWS } from "../../../../src/keys/read/prefix-rules.ts";
import { exists, type Version } from "../../../kit/histories/table-history.ts";
import {
  type ActivityHistory,
  type Attempt,
  type Change,
  EFFECTS,
  PREFIX,
  type Start,
  type StepRun,
} from "../history.ts";

export interface Moment {
  readonly commit: number;
  readonly at: number;
}

export const NEVER: Moment = { commit: Infinity, at: Infinity };

/** The time from an actor's first step to its deletion. */
export interface Life {
  readonly key: string;
  /** null if a deleted state was stored again. */
  readonly firstStep: StepRun | null;
  end: Moment;
}

export interface StoredStep extends StepRun {
  readonly stored: Moment;
  readonly life: Life;
}

/** A version of an activity's row. `stored` is null after its deletion. */
export interface RowVersion extends Moment {
  readonly stored: StoredActivity | null;
}

/** All that a history has about one id. */
export interface Activity {
  readonly id: string;
  /** Absent if no stored step has started the activity. */
  start?: Start & { readonly step: StoredStep };
  /** The commit of the first step of its actor's life that has canceled it. */
  canceled: Moment;
  /** The commit by which its row must show that. It is a later one if the step has stored a list of its cancellations. */
  marked: Moment;
  /** Present if the rows are no activity's, but such a list. */
  listOf?: Life | undefined;
  readonly rows: RowVersion[];
  readonly attempts: Attempt[];
  /** The stored `done` and `failed` steps. */
  readonly endings: StoredStep[];
  readonly effects: Version[];
  readonly changes: Change[];
}

export type StartedActivity = Activity & Required<Pick<Activity, "start">>;

/** Groups a history by activity, and finds the steps that were stored. */
export class ActivityIndex {
  readonly lives: Life[] = [];
  readonly #activities = new Map<string, Activity>();

  constructor(readonly history: ActivityHistory) {
    const states = history.versions.filter(({ key }) => key.startsWith(PREFIX));
    for (const versions of Map.groupBy(states, ({ key }) => key).values())
      this.#addStates(versions);
    for (const version of history.versions) {
      const { key, value, commit, at } = version;
      if (key.startsWith(EFFECTS)) this.#of(key.slice(EFFECTS.length)).effects.push(version);
      if (!key.startsWith(ACTIVITY_ROWS)) continue;
      const stored = exists(version) ? parseActivity(value) : null;
      this.#of(activityNameOf(key)?.id ?? key).rows.push({ commit, at, stored });
    }
    for (const activity of this.all) this.#addIfList(activity);
    for (const attempt of history.attempts) this.#of(attempt.id).attempts.push(attempt);
    for (const change of history.changes) this.#of(change.id).changes.push(change);
  }

  get all(): Activity[] {
    return [...this.#activities.values()];
  }

  get started(): StartedActivity[] {
    return this.all.filter((each): each is StartedActivity => each.start !== undefined);
  }

  /** The steps of one commit may delete an actor and create it again. The list of its steps then has another beginning. */
  #addStates(versions: readonly Version[]): void {
    const { steps } = this.history;
    const seen = new Set<number>();
    let life: Life | null = null;
    let known: readonly number[] = [];
    for (const version of versions) {
      const numbers: number[] = exists(version) ? JSON.parse(version.value).steps : [];
      if (life !== null && known.some((number, index) => numbers[index] !== number)) {
        life.end = version;
        [life, known] = [null, []];
      }
      for (const number of numbers.slice(known.length)) {
        const step = steps[number] as StepRun;
        const isOld = seen.has(number);
        if (life === null) {
          life = { key: version.key, firstStep: isOld ? null : step, end: NEVER };
          this.lives.push(life);
        }
        seen.add(number);
        if (!isOld) this.#addStep({ ...step, stored: version, life });
      }
      known = numbers;
    }
  }

  #addStep(step: StoredStep): void {
    for (const start of step.started) this.#of(start.id).start = { ...start, step };
    if (step.ended !== undefined) this.#of(step.ended.id).endings.push(step);
    for (const id of step.canceled) {
      const activity = this.#activities.get(id);
      if (activity?.start?.step.life === step.life && activity.canceled === NEVER)
        activity.marked = activity.canceled = step.stored;
    }
  }

  #addIfList(list: Activity): void {
    const [first] = list.rows;
    for (const id of first?.stored?.cancels ?? []) {
      const activity = this.#of(id);
      list.listOf ??= activity.start?.step.life;
      if (activity.canceled.commit === first?.commit)
        activity.marked = list.rows.find(({ stored }) => stored === null) ?? NEVER;
    }
  }

  #of(id: string): Activity {
    const empty = () => ({
      id,
      canceled: NEVER,
      marked: NEVER,
      rows: [],
      attempts: [],
      endings: [],
      effects: [],
      changes: [],
    });
    return this.#activities.getOrInsertComputed(id, empty);
  }
}

/** The commit that has given the attempt to its worker. */
export function grantOf({ rows }: Activity, { token }: Attempt): Moment | undefined {
  return rows.find(({ stored }) => stored?.running?.token === String(token));
}

/** The time of the first request that ends the activity early: a cancellation, a discard or its actor's deletion. */
export function revokedAt({ start, canceled, changes }: StartedActivity): number {
  const requests = changes.filter(({ action }) => action !== "retry").map(({ at }) => at);
  return Math.min(canceled.at, start.step.life.end.at, ...requests);
}

export function hasChange({ changes }: Activity, action: Change["action"]): boolean {
  return changes.some((change) => change.action === action);
}

/** Whether the attempts, or those of `done` or `failed`, wait for an operator. */
export function isStopped({ at, running, ending }: StoredActivity): boolean {
  return (at ?? running ?? ending?.at) === undefined;
}
