import { MomentHeap } from "../../concurrency/moment-heap.ts";
import { onAbort } from "../../runtime/abort.ts";
import type { Clock, Timer } from "../../runtime/runtime.ts";
import type { TrackedAlarm } from "./tracked-alarm.ts";

/** Maximum milliseconds of the timer. Timers follow the monotonic clock, so this bounds the delay after a jump of the wall clock. */
const MAX_TIMER_MS = 1_000;
/**
 * Maximum sleeping alarms, and maximum paused ones, that are passed to `onDue` in one tick of the event loop. So a
 * burst of due alarms blocks the loop for only a few milliseconds.
 */
const DUE_PER_TICK = 1_000;

/**
 * Calls `onDue` with the alarms that have become due, using one timer. A sleeping alarm waits for its stored time. A
 * paused alarm has been reported to its key's owner, and waits until the leader reports it again.
 */
export class AlarmSchedule {
  readonly #sleeping = new MomentHeap<TrackedAlarm>();
  readonly #paused = new MomentHeap<TrackedAlarm>();
  #timer: Timer | null = null;
  #firesAt = Infinity;

  constructor(
    private readonly clock: Clock,
    private readonly signal: AbortSignal,
    private readonly onDue: (alarms: readonly TrackedAlarm[]) => void,
  ) {
    onAbort(signal, () => this.#timer?.cancel());
  }

  /** Makes the alarm due at its time. */
  add(alarm: TrackedAlarm): void {
    alarm.stage = "sleeping";
    alarm.checkAt = alarm.at;
    this.#sleeping.add(alarm);
    if (alarm.index === 0) this.#arm();
  }

  /** Makes a due alarm due again in `ms` milliseconds. */
  pause(alarm: TrackedAlarm, ms: number): void {
    alarm.stage = "paused";
    alarm.checkAt = this.clock.now() + ms;
    alarm.pauses++;
    this.#paused.add(alarm);
    if (alarm.index === 0) this.#arm();
  }

  remove(alarm: TrackedAlarm): void {
    if (alarm.stage === "sleeping") this.#sleeping.remove(alarm);
    if (alarm.stage === "paused") this.#paused.remove(alarm);
    alarm.stage = "unscheduled";
  }

  #arm(): void {
    const { clock } = this;
    const now = clock.now();
    const sleepsMs = this.#sleeping.nextAt - clock.wallMicros() / 1e3;
    const nextMs = Math.min(sleepsMs, this.#paused.nextAt - now);
    const ms = Math.min(MAX_TIMER_MS, Math.max(0, Math.ceil(nextMs)));
    if (nextMs === Infinity || now + ms >= this.#firesAt || this.signal.aborted) return;
    this.#timer?.cancel();
    this.#firesAt = now + ms;
    this.#timer = clock.schedule(ms, () => this.#fire());
  }

  #fire(): void {
    const { clock } = this;
    const due = [
      ...this.#sleeping.take(clock.wallMicros() / 1e3, DUE_PER_TICK),
      ...this.#paused.take(clock.now(), DUE_PER_TICK),
    ];
    for (const alarm of due) alarm.stage = "due";
    this.#firesAt = Infinity;
    this.#arm();
    if (due.length > 0) this.onDue(due);
  }
}
