import { onAbort } from "../runtime/abort.ts";
import { sleep } from "../runtime/operation.ts";
import type { Clock } from "../runtime/runtime.ts";
import type { ClientWorkers } from "./client-workers.ts";
import type { ScheduleDefinition } from "./schedule-definition.ts";
import type { ScheduleWorker } from "./schedule-worker.ts";

/**
 * One call of a client waits for many schedules. Once one of them is due, the call waits up to `longest` milliseconds
 * for the others that are just being read from the database, since they may be due too. It checks every `step`
 * milliseconds whether those reads have ended.
 */
const GATHER_MS = { longest: 1_000, step: 10 };
/**
 * The abort reason of a `Watch` that no call needs any more. The default reason is an exception, which is slow to
 * create.
 */
const NO_CALLS = "no call waits";

/** A schedule whose job a client wants to run. */
export interface WantedRun {
  readonly definition: ScheduleDefinition;
  /** Name of the client. It is stored with each of the client's runs, to show where the job ran. */
  readonly worker: string;
}

/** One `ScheduleWorker`'s wait until its job is due. All calls for that worker share it. */
interface Watch {
  readonly onDue: Set<() => void>;
  readonly end: AbortController;
}

/**
 * Serves `AwaitRuns`, with which a client waits until any of its schedules has a due attempt, that is, a job to run.
 * The call begins no attempt, so it holds no lock. Each schedule's `ScheduleWorker` polls the database for it.
 */
export class DueWaits {
  readonly #watches = new Map<ScheduleWorker, Watch>();

  constructor(
    private readonly clock: Clock,
    private readonly workers: ClientWorkers,
    stopping: AbortSignal,
  ) {
    // Abort each `Watch` as soon as the node stops. The stop rejects the workers' queued reads of the database, and a
    // worker would log that rejection as a failure unless its own signal has aborted.
    onAbort(stopping, () => {
      for (const { end } of this.#watches.values()) end.abort(stopping.reason);
    });
  }

  /**
   * Waits up to `waitMs` until a schedule in `wanted` is due, and returns the indexes of all that are. Throws if the
   * signal aborts, or if none is due and a worker's last read of the database has failed.
   */
  async wait(wanted: readonly WantedRun[], waitMs: number, signal: AbortSignal): Promise<number[]> {
    signal.throwIfAborted();
    const until = this.clock.now() + waitMs;
    using stack = new DisposableStack();
    const first = Promise.withResolvers<void>();
    const due: number[] = [];
    const pending = new Map<number, ScheduleWorker>();
    for (const [position, { definition, worker: name }] of wanted.entries()) {
      const { worker } = stack.use(this.workers.use(definition));
      pending.set(position, worker);
      const onDue = () => {
        pending.delete(position);
        due.push(position);
        first.resolve();
      };
      stack.defer(this.#follow(worker, name, onDue));
    }
    const timer = this.clock.schedule(waitMs, first.resolve);
    stack.defer(() => timer.cancel());
    stack.defer(onAbort(signal, first.resolve));
    await first.promise;
    signal.throwIfAborted();
    // Wait briefly for the workers that are still polling, so schedules that are due together share one response. Each
    // response is costly, since the client must then send all its other schedules again in a new call.
    const gatherUntil = Math.min(until, this.clock.now() + GATHER_MS.longest);
    while (this.clock.now() < gatherUntil && pending.values().some(({ isPolling }) => isPolling))
      await sleep(this.clock, GATHER_MS.step, signal);
    const failure = pending.values().find((worker) => worker.failure !== null)?.failure;
    if (due.length === 0 && failure) throw failure;
    return due;
  }

  /** Calls `onDue` once, when the worker has a due attempt. Returns a function that unsubscribes. */
  #follow(worker: ScheduleWorker, name: string, onDue: () => void): () => void {
    const watch = this.#watches.get(worker) ?? this.#startWatch(worker, name);
    watch.onDue.add(onDue);
    return () => {
      watch.onDue.delete(onDue);
      if (watch.onDue.size > 0 || this.#watches.get(worker) !== watch) return;
      this.#watches.delete(worker);
      watch.end.abort(NO_CALLS);
    };
  }

  #startWatch(worker: ScheduleWorker, name: string): Watch {
    const watch: Watch = { onDue: new Set(), end: new AbortController() };
    this.#watches.set(worker, watch);
    void worker.next({ name, ifDue: "due" }, watch.end.signal).then(() => {
      if (this.#watches.get(worker) !== watch) return;
      this.#watches.delete(worker);
      for (const onDue of watch.onDue) onDue();
    });
    return watch;
  }
}
