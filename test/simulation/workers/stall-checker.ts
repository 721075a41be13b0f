import { isUp, type SimulatedCluster } from "../world/cluster.ts";
import type { InboxRow } from "../world/inbox-table.ts";
import type { LeftoverChecker } from "./leftover-checker.ts";

const CHECK_EVERY_MS = 100;
/** Milliseconds for which a due call may wait while its key has no step. The periodic sweep takes longer, and so hides no lost key. */
const STALL_MS = 8_000;
/** Milliseconds after the faults within which the inbox must be empty, with all pauses between attempts. */
const DRAIN_MS = 120_000;

/** Checks that queued calls make progress once the faults have ended. Retries the calls that have stopped, as an operator must. */
export class StallChecker {
  /** For each key, when its owner last awaited a step, or a call of it last ended. */
  readonly #activeAt = new Map<string, number>();
  /** One violation for each key. */
  readonly #stalls = new Map<string, string>();
  readonly #calmAt: number;

  /** Create it when the faults end. */
  constructor(
    private readonly cluster: SimulatedCluster,
    private readonly steps: Pick<LeftoverChecker, "awaitsStep">,
  ) {
    this.#calmAt = cluster.scheduler.now;
    cluster.inbox.onChanged.add(({ key, state, changedAt }) => {
      if (state !== "waiting") this.#activeAt.set(key, changedAt);
    });
  }

  /** Passes at least `minMs` milliseconds, and then more until no call waits or runs. Returns the violations. */
  drain(minMs: number): string[] {
    const { scheduler, inbox } = this.cluster;
    const passedMs = () => scheduler.now - this.#calmAt;
    while (passedMs() < (this.#isDrained() ? minMs : DRAIN_MS)) {
      scheduler.runUntil(scheduler.now + CHECK_EVERY_MS);
      for (const [first] of Map.groupBy(inbox.waiting, ({ key }) => key).values())
        this.#checkFirstCall(first as InboxRow);
    }
    return [...this.#stalls.values()];
  }

  /** A discarded call has left the inbox. But if its step was lost on the way to a worker, that holds the key until its timeout. */
  #isDrained(): boolean {
    const { inbox, nodes } = this.cluster;
    const turns = nodes.filter(isUp).flatMap(({ core }) => core.owners.messages.busyKeys());
    const hasStep = turns.some(
      ({ key, work }) => work.isQueued && this.steps.awaitsStep(this.cluster, key),
    );
    return inbox.waiting.length === 0 && !hasStep;
  }

  #checkFirstCall(row: Readonly<InboxRow>): void {
    const { scheduler, inbox } = this.cluster;
    const { now } = scheduler;
    const { id, key, state, dueAt } = row;
    if (state === "stopped") inbox.retry(id);
    if (this.steps.awaitsStep(this.cluster, key)) this.#activeAt.set(key, now);
    const pauseEndsAt = typeof dueAt === "number" ? dueAt : 0;
    const activeAt = this.#activeAt.get(key) ?? this.#calmAt;
    const idleMs = now - Math.max(activeAt, pauseEndsAt);
    if (idleMs > STALL_MS && !this.#stalls.has(key))
      this.#stalls.set(key, `51 stalled: ${key} at ${now.toFixed(0)}: ${JSON.stringify(row)}`);
  }
}
