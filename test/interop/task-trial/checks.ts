/** An order's task. Its transaction may have rolled back. */
export interface EnqueuedTask {
  readonly order: number;
  readonly id: string;
  /** The status that the task's function must lead to. */
  readonly ends: "SUCCESSFUL" | "FAILED";
}

export interface TaskRun {
  readonly order: number;
  /** The run's name, which a task returns. */
  readonly run: string;
  readonly beganAt: number;
  /** Whether the run has raised, or its worker was killed. Only then may another run follow. */
  readonly mayRepeat: boolean;
}

/** What `get_result` has returned. */
export interface Reading {
  readonly id: string;
  readonly status: "MISSING" | "READY" | "RUNNING" | "SUCCESSFUL" | "FAILED";
  readonly value?: string | null;
  readonly finishedAt?: string;
  readonly readAt: number;
}

export interface TaskHistory {
  readonly tasks: readonly EnqueuedTask[];
  /** The rows of the table that the tasks' transactions have written. */
  readonly committed: ReadonlySet<number>;
  readonly runs: readonly TaskRun[];
  /** In the order of their times. Each task has one from after the last run. */
  readonly readings: readonly Reading[];
}

export const isFinished = ({ status }: Reading): boolean =>
  status === "SUCCESSFUL" || status === "FAILED";

/** Returns a line for each task that breaks a promise. */
export function checkTasks({ tasks, committed, runs, readings }: TaskHistory): string[] {
  const runsByOrder = Map.groupBy(
    runs.toSorted((a, b) => a.beganAt - b.beganAt),
    ({ order }) => order,
  );
  const readingsById = Map.groupBy(readings, ({ id }) => id);
  return tasks.flatMap((task) => {
    const check = committed.has(task.order) ? checkCommitted : checkRolledBack;
    const [ownRuns, ownReadings] = [runsByOrder.get(task.order), readingsById.get(task.id)];
    const problem = check(ownRuns ?? [], ownReadings ?? [], task);
    return problem === null ? [] : [`${problem}: ${JSON.stringify([task, ownRuns, ownReadings])}`];
  });
}

function checkRolledBack(runs: readonly TaskRun[], readings: readonly Reading[]): string | null {
  if (runs.length > 0) return "ran after a rollback";
  return readings.at(-1)?.status === "MISSING" ? null : "has a result after a rollback";
}

function checkCommitted(
  runs: readonly TaskRun[],
  readings: readonly Reading[],
  { ends }: EnqueuedTask,
): string | null {
  const [first, lastRun] = [readings.find(isFinished), runs.at(-1)];
  if (first === undefined || lastRun === undefined) return "is lost";
  const outcomeOf = ({ status, value, finishedAt }: Reading) => `${status} ${value} ${finishedAt}`;
  if (new Set(readings.slice(readings.indexOf(first)).map(outcomeOf)).size > 1)
    return "has changed its result";
  if (!runs.slice(0, -1).every(({ mayRepeat }) => mayRepeat)) return "ran again without a cause";
  if (lastRun.beganAt > first.readAt) return "ran after its result";
  if (first.status !== ends) return "has the wrong status";
  return ends === "FAILED" || first.value === lastRun.run ? null : "lacks its last run's result";
}
