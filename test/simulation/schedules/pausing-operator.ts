import { HedgerowError } from "../../../src/errors.ts";
import type { ScheduleStory } from "../scenarios/schedule-story.ts";
import type { SimulatedNode } from "../world/cluster.ts";
import { describe, type SeenSchedule } from "./run-seed.ts";

const PAUSE_MS = 100_000;
const RESUMED_MS = 40_000;

/** From the response to a pause until the first request to resume, in milliseconds since the epoch. */
interface PausedSpan {
  readonly from: number;
  until: number;
}

/** Pauses and resumes one schedule in turn, and repeats each call until it succeeds. The wall clocks must agree. */
export class PausingOperator {
  readonly spans: PausedSpan[] = [];
  #isPaused = false;
  #nextCallAt = 0;
  /** The node's machine during a call; null between calls. */
  #caller: SimulatedNode["machine"] | null = null;

  constructor(private readonly name: string) {}

  /** Starts the next call if it is due. */
  act(story: ScheduleStory): void {
    const node = story.cluster.nodes.find(
      ({ machine, core }) => machine.alive && !machine.paused && core.running,
    );
    if (node === undefined || this.#caller?.alive || story.now < this.#nextCallAt) return;
    this.#caller = node.machine;
    void this.#call(story, node);
  }

  /** Finds attempts that began within a pause, or ran one of its times. */
  wrongAttempts(schedules: readonly SeenSchedule[]): string[] {
    const isInPause = (time: Date | null) =>
      time !== null && this.spans.some(({ from, until }) => +time > from && +time < until);
    const history = schedules.find(({ name }) => name === this.name)?.history ?? [];
    return history
      .filter(({ began, time }) => began !== null && (isInPause(began) || isInPause(time)))
      .map((run) => `${describe({ schedule: this.name, run, node: run.node })} ignored a pause`);
  }

  async #call(story: ScheduleStory, { core, machine }: SimulatedNode): Promise<void> {
    const now = () => machine.wallMicros() / 1e3;
    const span = this.spans.at(-1);
    try {
      if (this.#isPaused && span !== undefined) {
        span.until = Math.min(span.until, now());
        await core.schedules.admin.resume(this.name);
      } else {
        await core.schedules.admin.pause(this.name);
        this.spans.push({ from: now(), until: Infinity });
      }
      this.#isPaused = !this.#isPaused;
      this.#nextCallAt = story.now + (this.#isPaused ? PAUSE_MS : RESUMED_MS);
    } catch (error) {
      if (!(error instanceof HedgerowError)) throw error; // the next call repeats a failed one
    }
    this.#caller = null;
  }
}
