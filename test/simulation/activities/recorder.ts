import type { Activity } from "../../../src/api/activities.ts";
import {
  ACTIVITY_INPUT_ROWS,
  ACTIVITY_ROWS,
  NAMED_ALARM_ROWS,
} from "../../../src/keys/read/prefix-rules.ts";
import { ACTIVITY_LOCKS } from "../../../src/portable/actors/activity-limits.ts";
import { TableHistory } from "../../kit/histories/table-history.ts";
import type { SimulatedCluster } from "../world/cluster.ts";
import {
  type ActivityHistory,
  type Attempt,
  type Call,
  type Change,
  type Conditions,
  EFFECTS,
  LOCK_LEASE_MS,
  type Name,
  PREFIX,
  type StepRun,
  type WorkerLife,
} from "./history.ts";

const ROOTS = [PREFIX, EFFECTS, ACTIVITY_ROWS, ACTIVITY_INPUT_ROWS, NAMED_ALARM_ROWS];

/** Records the database's commits, below all faults and controls, and the calls of all handlers. */
export class Recorder {
  readonly table = new TableHistory();
  readonly steps: StepRun[] = [];
  readonly attempts: Attempt[] = [];
  readonly calls: Call[] = [];
  readonly removals: { key: string; at: number }[] = [];
  readonly changes: Change[] = [];
  readonly #runs = new Map<string, number>();

  constructor(private readonly cluster: SimulatedCluster) {
    cluster.database.observe({
      inserted: (rows) => {
        const marked = rows
          .filter(({ key }) => ROOTS.some((root) => key.startsWith(root)))
          .map((row) => ({ ...row, mark: row.leader.split(" ")[1] ?? "" }));
        this.table.add(marked, { notBefore: this.#now, at: this.#now });
        if (!cluster.trace.keepLines) return;
        for (const { key, value, mark } of marked)
          cluster.trace.lines.push(`  ${key} ${mark || value.replace(/x{20,}/g, "…")}`);
      },
      erased() {},
    });
  }

  get heldLocks(): string[] {
    const held = this.cluster.database.locks
      .held()
      .filter(({ row }) => (row.ageMs ?? 0) < LOCK_LEASE_MS);
    return held.map(({ name }) => name).filter((name) => name.startsWith(ACTIVITY_LOCKS));
  }

  history(conditions: Conditions): ActivityHistory {
    const {
      table: { versions },
      steps,
      attempts,
      calls,
      removals,
      changes,
      heldLocks,
    } = this;
    return { conditions, versions, steps, attempts, calls, removals, changes, heldLocks };
  }

  /** Returns how often this was called with the name before. */
  countRun(name: string): number {
    const before = this.#runs.get(name) ?? 0;
    this.#runs.set(name, before + 1);
    return before;
  }

  beginStep(key: string, kind: StepRun["kind"], ended?: StepRun["ended"]): StepRun {
    const number = this.steps.length;
    const run = {
      number,
      key,
      kind,
      at: this.#now,
      started: [],
      canceled: [],
      deletes: false,
      ...(ended && { ended }),
    };
    this.steps.push(run);
    this.#trace(`step ${number} of ${key}: ${kind} ${ended?.id ?? ""}`);
    return run;
  }

  beginAttempt(worker: WorkerLife, activity: Activity, input: string): Attempt {
    const { id, key, name, attempt: number, fence, signal } = activity;
    const attempt: Attempt = {
      ...{ id, key, name: name as Name, input, worker, number, token: Number(fence.token) },
      ...{
        beganAt: this.#now,
        signaledAt: signal.aborted ? this.#now : Infinity,
        endedAt: Infinity,
      },
      ending: null,
      result: `result ${this.attempts.length}`,
    };
    signal.addEventListener("abort", () => {
      if (attempt.ending !== null) return;
      attempt.signaledAt = this.#now;
      this.#trace(`${worker.name}: the attempt of ${id} is signaled: ${signal.reason}`);
    });
    this.attempts.push(attempt);
    this.#trace(`${worker.name}: the attempt of ${id} begins, as number ${number}`);
    return attempt;
  }

  endAttempt(attempt: Attempt, ending: Attempt["ending"]): void {
    attempt.endedAt = this.#now;
    attempt.ending = ending;
    this.#trace(`${attempt.worker.name}: the attempt of ${attempt.id} ends: ${ending}`);
  }

  get #now(): number {
    return this.cluster.scheduler.now;
  }

  #trace(line: string): void {
    this.cluster.trace.add(this.#now, line);
  }
}
