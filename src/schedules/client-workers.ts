import type { CronTimetable } from "./cron-timetable.ts";
import { declaredTimetable, type ScheduleDefinition } from "./schedule-definition.ts";
import { type ScheduleParts, ScheduleWorker } from "./schedule-worker.ts";

/**
 * Maximum workers that are kept while no call uses them. Once a worker is dropped, the next call for its schedule reads
 * the schedule from the database again.
 */
const MAX_IDLE = 10_000;
/**
 * A client may pause for up to 100 ms before its next `AwaitRuns`. It still counts as waiting for this many milliseconds
 * after any call has ended. Otherwise a deletion during the pause would conclude that no client has the schedule any more.
 */
export const SHARED_WAIT_GAP_MS = 300;

interface Entry {
  readonly worker: ScheduleWorker;
  /** Number of clients' calls that use the worker now. */
  calls: number;
  /** End of the last call, by the monotonic clock. */
  askedAt: number;
}

/** A call's hold on a worker. The call disposes of it at its end, and the worker may then be dropped as idle. */
export interface UsedWorker extends Disposable {
  readonly worker: ScheduleWorker;
}

/**
 * The `ScheduleWorker`s that wait on this node for the due runs of clients' schedules. All clients with the same
 * definition share one worker. It remembers when the schedule is next due, so a client's calls cost the database
 * nothing until then.
 */
export class ClientWorkers {
  /** The workers by the schedule's name, one for each definition. A name usually has several only during a rollout. */
  readonly #byName = new Map<string, readonly Entry[]>();
  /** The entries without a call, oldest first. */
  readonly #idle = new Set<Entry>();

  constructor(private readonly parts: ScheduleParts) {}

  use(definition: ScheduleDefinition): UsedWorker {
    const entry =
      this.#entriesOf(definition.name).find(({ worker }) =>
        isSame(worker.definition, definition),
      ) ?? this.#add(definition);
    entry.calls++;
    this.#idle.delete(entry);
    return { worker: entry.worker, [Symbol.dispose]: () => this.#leave(entry) };
  }

  wake(name: string): void {
    for (const { worker } of this.#entriesOf(name)) worker.wake();
  }

  /** Whether a client waits at this node for a run of the schedule, or may be about to call `AwaitRuns`. */
  hasWaiter(name: string): boolean {
    const now = this.parts.runtime.clock.now();
    return this.#entriesOf(name).some(
      ({ calls, askedAt }) => calls > 0 || now - askedAt < SHARED_WAIT_GAP_MS,
    );
  }

  /**
   * Milliseconds since a client with this expression and zone last asked this node for a run of the schedule. Returns
   * 0 while such a client waits, and undefined if none has asked.
   */
  declarationAgeMs(name: string, timetable: CronTimetable): number | undefined {
    const now = this.parts.runtime.clock.now();
    const ages = this.#entriesOf(name)
      .filter(({ worker }) => declaredTimetable(worker.definition, timetable).equals(timetable))
      .map(({ calls, askedAt }) => (calls > 0 ? 0 : now - askedAt));
    return ages.length === 0 ? undefined : Math.min(...ages);
  }

  #entriesOf(name: string): readonly Entry[] {
    return this.#byName.get(name) ?? [];
  }

  #add(definition: ScheduleDefinition): Entry {
    this.parts.monitor.onDeclared(definition);
    const worker = new ScheduleWorker(definition, "", this.parts);
    const entry = { worker, calls: 0, askedAt: 0 };
    this.#byName.set(definition.name, [...this.#entriesOf(definition.name), entry]);
    return entry;
  }

  #leave(entry: Entry): void {
    entry.askedAt = this.parts.runtime.clock.now();
    if (--entry.calls > 0) return;
    this.#idle.add(entry);
    if (this.#idle.size <= MAX_IDLE) return;
    const [oldest = entry] = this.#idle;
    this.#idle.delete(oldest);
    const { name } = oldest.worker.definition;
    const others = this.#entriesOf(name).filter((each) => each !== oldest);
    if (others.length === 0) this.#byName.delete(name);
    else this.#byName.set(name, others);
  }
}

function isSame(a: ScheduleDefinition, b: ScheduleDefinition): boolean {
  return Bun.deepEquals(a, b);
}
