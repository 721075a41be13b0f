import type { LeaderTerm } from "../api/leader.ts";
import type { OwnedKey } from "../api/owners.ts";
import { HedgerowError } from "../errors.ts";
import type { Leadership } from "../lease/lease.ts";
import { lockRowName } from "../lease/row-name.ts";
import {
  AbandonedHandlers,
  type AbandonedHandlersOptions,
  runTask,
} from "../portable/messages/abandoned-handlers.ts";
import type { Owners } from "../owners/owners.ts";
import { WORK_GRACE_MS } from "../owners/shard-claim.ts";
import { checkOnRead } from "../runtime/abort.ts";
import { HeldTask, type HeldTaskOptions, untilEnded } from "../portable/claims/held-task.ts";
import { LockedTasks } from "../portable/claims/locked-tasks.ts";

interface NodeTasksOptions extends AbandonedHandlersOptions {
  readonly lockName: string;
  readonly leadership: Leadership;
  /** Throws `not_supported` if keys have no owners. */
  readonly owners: () => Owners;
  /** Called at each failure of a `whileLeader` task that keeps failing. */
  readonly onLeaderKeepsFailing: () => void;
}

/** Application work that exactly one node does: the leader, a key's owner, or a lock's holder. A `HeldTask` runs each task. */
export class NodeTasks {
  /** How often tasks have thrown since the node's start. */
  readonly failures = { whileLeader: 0, whileOwner: 0, whileLocked: 0 };
  readonly locked: LockedTasks;
  readonly #leaderTasks = new Set<HeldTask>();
  /** Runs of leader tasks. A stop waits for them before it releases the lease. */
  readonly #leaderRuns = new Set<Promise<unknown>>();
  readonly #abandoned: AbandonedHandlers;
  #term: AbortController | null = null;

  constructor(private readonly options: NodeTasksOptions) {
    this.#abandoned = new AbandonedHandlers(options);
    this.locked = new LockedTasks(this.#counting("whileLocked"));
  }

  get hasLeaderTasks(): boolean {
    return this.#leaderTasks.size > 0;
  }

  /**
   * Aborts the signals of the tasks of the leader and of locks. Resolves when they have ended, or after WORK_GRACE_MS. Returns null if none
   * runs. Tasks of owners end with their keys' hand-over.
   */
  stop(): Promise<void> | null {
    for (const task of this.#leaderTasks) task.end();
    const ending = [this.endTerm(), this.locked.stop()].filter((each) => each !== null);
    return ending.length === 0 ? null : Promise.all(ending).then(() => {});
  }

  /** Like `stop` for leader tasks, but they run again in this node's next term. */
  endTerm(): Promise<void> | null {
    this.#term?.abort();
    return untilEnded(this.options.runtime.clock, [...this.#leaderRuns], WORK_GRACE_MS);
  }

  onLeaderChange(leads: boolean): void {
    this.#term?.abort();
    const term = leads ? new AbortController() : null;
    this.#term = term;
    if (term === null) return;
    checkOnRead(term.signal, () => this.options.leadership.heldLease() ?? term.abort());
    for (const task of this.#leaderTasks) void task.begin(term.signal);
  }

  /** The returned function ends the task. */
  whileLeader(task: (term: LeaderTerm) => unknown): () => void {
    const { lockName, leadership, onLeaderKeepsFailing } = this.options;
    const options = { ...this.#counting("whileLeader"), onKeepsFailing: onLeaderKeepsFailing };
    const held = new HeldTask("whileLeader", options, (signal) => {
      const claim = leadership.heldLease();
      if (claim === null) throw new HedgerowError("not_leader", "this node no longer leads");
      const term = { name: lockRowName(lockName), token: String(claim.token), signal };
      const run = runTask(this.#abandoned, "whileLeader", signal, () => task(term));
      this.#leaderRuns.add(run);
      return run.finally(() => this.#leaderRuns.delete(run));
    });
    this.#leaderTasks.add(held);
    if (this.#term !== null) void held.begin(this.#term.signal);
    return () => {
      this.#leaderTasks.delete(held);
      held.end();
    };
  }

  /** The returned function ends the task. */
  whileOwner(key: string, task: (owned: OwnedKey) => unknown): () => void {
    const owners = this.options.owners();
    const name = `whileOwner ${key}`;
    const held = new HeldTask(name, this.#counting("whileOwner"), async (signal) => {
      const owned = owners.messages.owned(key, signal);
      if (owned === null) throw new HedgerowError("moved", "this node no longer owns the key");
      using _ = owners.beginWork(key);
      return await runTask(this.#abandoned, name, signal, () => task(owned));
    });
    const begin = () => {
      const owned = owners.messages.owned(key);
      if (owned !== null) void held.begin(owned.signal);
    };
    const leave = owners.observe(({ gained }) => {
      if (gained.has(key)) begin();
    });
    begin();
    return () => {
      leave();
      held.end();
    };
  }

  #counting(kind: keyof NodeTasks["failures"]): HeldTaskOptions {
    const { runtime, logger } = this.options;
    return { runtime, logger, onFailure: () => this.failures[kind]++ };
  }
}
