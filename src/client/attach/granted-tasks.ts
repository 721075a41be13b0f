import type { LeaderTerm } from "../../api/leader.ts";
import type { OwnedKey } from "../../api/owners.ts";
import type { CallGate } from "../../concurrency/call-gate.ts";
import {
  AbandonedHandlers,
  type AbandonedHandlersOptions,
  runTask,
} from "../../portable/messages/abandoned-handlers.ts";
import { HeldTask } from "../../portable/claims/held-task.ts";
import { type ClientGrant, grantLostError, LEADERSHIP } from "./client-grant.ts";

/** The kinds of tasks, named as their counts in a renewal. */
export type TaskKind = "leader" | "owner" | "lock";

export interface GrantedTasksOptions extends AbandonedHandlersOptions {
  /** Counts the running tasks. */
  readonly work: CallGate;
  readonly shardOf: (key: string) => number;
  /** The grant of a shard or of LEADERSHIP; null if the process does not hold it now. */
  readonly held: (shard: number) => ClientGrant | null;
  /** Called each time a task throws under its grant. */
  readonly onFailure: (kind: TaskKind) => void;
}

/** The tasks of `whileLeader` and `whileOwner` of an attached process. A task without its grant has no timer. */
export class GrantedTasks {
  /** Each task with a function that returns its shard, since a restarted node may have another number of shards. */
  readonly #tasks = new Map<HeldTask, () => number>();
  readonly #leaderTasks = new Set<HeldTask>();
  readonly #abandoned: AbandonedHandlers;

  constructor(private readonly options: GrantedTasksOptions) {
    this.#abandoned = new AbandonedHandlers(options);
  }

  get leaderKeepsFailing(): boolean {
    return [...this.#leaderTasks].some((task) => task.keepsFailing);
  }

  /** The returned function ends the task. */
  whileLeader(task: (term: LeaderTerm) => unknown): () => void {
    const run = ({ name, token }: ClientGrant, signal: AbortSignal) =>
      task({ name, token, signal });
    return this.#add("leader", "whileLeader", () => LEADERSHIP, run);
  }

  /** The returned function ends the task. */
  whileOwner(key: string, task: (owned: OwnedKey) => unknown): () => void {
    const run = (grant: ClientGrant, signal: AbortSignal) =>
      task(grant.ownedKey(key, () => signal));
    return this.#add("owner", `whileOwner ${key}`, () => this.options.shardOf(key), run);
  }

  /** Starts the tasks of new grants. */
  begin(gained: readonly ClientGrant[]): void {
    const byShard = new Map(gained.map((grant) => [grant.shard, grant]));
    for (const [task, shard] of this.#tasks) {
      const grant = byShard.get(shard());
      if (grant !== undefined) void task.begin(grant.signal);
    }
  }

  #add(
    kind: TaskKind,
    name: string,
    shard: () => number,
    run: (grant: ClientGrant, signal: AbortSignal) => unknown,
  ): () => void {
    const { runtime, logger, work, held } = this.options;
    const onFailure = () => this.options.onFailure(kind);
    const task = new HeldTask(name, { runtime, logger, onFailure }, (signal) => {
      const grant = held(shard());
      if (grant === null) throw grantLostError(shard());
      const start = () => runTask(this.#abandoned, name, signal, () => run(grant, signal));
      return work.run(() => grant.work.run(start));
    });
    this.#tasks.set(task, shard);
    if (kind === "leader") this.#leaderTasks.add(task);
    const grant = held(shard());
    if (grant !== null) void task.begin(grant.signal);
    return () => {
      this.#tasks.delete(task);
      this.#leaderTasks.delete(task);
      task.end();
    };
  }
}
