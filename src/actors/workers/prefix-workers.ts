import type {
  ActivityHandlers,
  AlarmPolicies,
  AlarmPolicy,
  DeclaredActivities,
  StepRequest,
} from "../../api/step-runner.ts";
import type { ProcessStateHandlers } from "../../attach/state-handlers.ts";
import { parseJsonObject } from "../../portable/values/faithful-json.ts";
import { CALL_LEVELS, isTooDeep } from "../../portable/values/json-depth.ts";
import { versionOfState } from "../../portable/actors/state-version.ts";
import type { WorkerGroup } from "./worker-group.ts";
import { attemptLimitOf } from "./worker-slots.ts";
import { decodeUtf8 } from "../../runtime/utf8.ts";

/** The results of `joinedNames`. Otherwise each change of a list would sort all workers' names again. */
const JOINED_NAMES = new WeakMap<ReadonlySet<string>, string>();

export interface ChosenWorker {
  readonly group: WorkerGroup;
  readonly id: number;
}

/** The workers of one prefix on all nodes, until the next change of a list. */
export class PrefixWorkers {
  readonly count: number;
  /** The newest version of the prefix's states that a worker knows; null without workers. */
  readonly version: number | null;
  /** null if no worker takes the alarm without a name. */
  readonly alarmTimeoutMs: number | null;
  /** The names that any worker declares, each with the policy of the newest version. */
  readonly namedAlarms: AlarmPolicies | undefined;
  /** The activities that any worker declares, each with the steps that any has. */
  readonly activities: DeclaredActivities | undefined;
  /** The sums of the workers' limits. */
  readonly maxAttempts: number;
  readonly maxThreads: number;
  /** The handlers of the groups, and those that have just left. */
  readonly #known: readonly ProcessStateHandlers[];
  /** Whether those that name their methods differ in them, as in a rollout. */
  readonly #methodsDiffer: boolean;

  /**
   * `leaving` are handlers whose last worker has just left the lists, as when its home stops. A step that only they can
   * run waits for their return, rather than fail in an older worker.
   */
  constructor(
    private readonly prefix: string,
    readonly groups: readonly WorkerGroup[],
    leaving: readonly ProcessStateHandlers[],
  ) {
    const sumOf = (limitOf: (handlers: ProcessStateHandlers) => number) =>
      groups.reduce((sum, { handlers, ids }) => sum + ids.length * limitOf(handlers), 0);
    this.count = sumOf(() => 1);
    this.maxAttempts = sumOf((each) => attemptLimitOf(each, prefix));
    this.maxThreads = sumOf((each) => each.maxThreads(prefix) ?? Infinity);

    const versionOf = (handlers: ProcessStateHandlers) => handlers.versionOf(prefix) ?? 1;
    const known = [...leaving, ...groups.map(({ handlers }) => handlers)];
    this.#known = known.toSorted((a, b) => versionOf(a) - versionOf(b));
    const timeoutsMs = known.flatMap((each) => each.alarmTimeoutMs(prefix) ?? []);
    const hasWorkers = this.count > 0;
    this.version = hasWorkers ? Math.max(...known.map(versionOf)) : null;
    this.alarmTimeoutMs = hasWorkers && timeoutsMs.length > 0 ? Math.max(...timeoutsMs) : null;
    const policies = this.#known.flatMap((each) => [...(each.namedAlarms(prefix) ?? [])]);
    this.namedAlarms = policies.length === 0 ? undefined : new Map<string, AlarmPolicy>(policies);
    this.activities = mergedActivities(known.map((each) => each.activities(prefix)));
    const methodLists = known
      .map((each) => each.methods(prefix))
      .filter((names) => names !== undefined);
    this.#methodsDiffer = new Set(methodLists.map(joinedNames)).size > 1;
  }

  /** Whether the group may run this call in another's chain. A call of a method that it lacks may fit another group. */
  mayFollow({ handlers }: WorkerGroup, data: Uint8Array): boolean {
    const method = this.#methodsDiffer ? methodOf(data) : undefined;
    return typeof method !== "string" || handlers.methods(this.prefix)?.has(method) === true;
  }

  /** The groups that can run the step. A group without the called method fits only if no worker has that method. */
  fitting({ state, data, alarmName, endedActivity: ended }: StepRequest): readonly WorkerGroup[] {
    const { prefix } = this;
    const stored = versionOfState(state);
    const canRun = (handlers: ProcessStateHandlers) => {
      if ((handlers.versionOf(prefix) ?? 0) < stored) return false;
      if (ended) return handlers.endsActivity(prefix, ended.name, ended.failure === undefined);
      if (data !== null) return true;
      if (alarmName === undefined) return handlers.alarmTimeoutMs(prefix) !== null;
      return handlers.namedAlarms(prefix)?.has(alarmName) === true;
    };
    const method = this.#methodsDiffer && data && methodOf(data);
    const hasMethod = (handlers: ProcessStateHandlers) =>
      typeof method === "string" && handlers.methods(prefix)?.has(method) === true;
    const needsMethod = this.#known.some((each) => hasMethod(each) && canRun(each));
    return this.groups.filter(
      ({ handlers }) => canRun(handlers) && (!needsMethod || hasMethod(handlers)),
    );
  }
}

function mergedActivities(
  all: readonly (DeclaredActivities | undefined)[],
): DeclaredActivities | undefined {
  const merged = new Map<string, ActivityHandlers>();
  for (const [name, own] of all.flatMap((each) => [...(each ?? [])])) {
    const { hasDone, hasFailed } = merged.get(name) ?? own;
    merged.set(name, { hasDone: hasDone || own.hasDone, hasFailed: hasFailed || own.hasFailed });
  }
  return merged.size === 0 ? undefined : merged;
}

/** The field `method` of a call. Every worker refuses a call that is too deep, so parsing it would only cost time. */
function methodOf(data: Uint8Array): unknown {
  const text = decodeUtf8(data);
  return isTooDeep(text, CALL_LEVELS) ? undefined : parseJsonObject(text)?.method;
}

function joinedNames(names: ReadonlySet<string>): string {
  return JOINED_NAMES.getOrInsertComputed(names, () => [...names].toSorted().join());
}

/**
 * Chooses by rendezvous hashing, so all owners choose the same worker for a key, and a worker that comes or goes moves only
 * its own keys. Returns null if `excluded` leaves none.
 */
export function chooseWorker(
  key: string,
  groups: readonly WorkerGroup[],
  excluded: ReadonlySet<WorkerGroup | number> | null,
): ChosenWorker | null {
  let hash = 0x811c9dc5; // FNV-1a
  for (let at = 0; at < key.length; at++) hash = Math.imul(hash ^ key.charCodeAt(at), 0x01000193);
  let chosen: ChosenWorker | null = null;
  let best = -1;
  for (const group of groups) {
    if (excluded?.has(group)) continue;
    for (const id of group.ids) {
      const score = mix(hash ^ id);
      if (score <= best || excluded?.has(id)) continue;
      best = score;
      chosen = { group, id };
    }
  }
  return chosen;
}

/** The last step of MurmurHash3, in 30 bits, which are a small integer. */
function mix(value: number): number {
  const first = Math.imul(value ^ (value >>> 16), 0x85ebca6b);
  const second = Math.imul(first ^ (first >>> 13), 0xc2b2ae35);
  return (second ^ (second >>> 16)) >>> 2;
}
