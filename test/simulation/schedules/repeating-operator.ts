import type { RunInfo } from "../../../src/api/schedules.ts";
import { HedgerowError, isOutcomeUnknown } from "../../../src/errors.ts";
import { MINUTE_MS, type ScheduleStory } from "../scenarios/schedule-story.ts";
import type { SimulatedNode } from "../world/cluster.ts";
import type { SeenSchedule } from "./run-seed.ts";

const EVERY_MS = 25_000;

/** A call that repeats a time. "unknown": it has not returned, or its error leaves that open. */
interface Repetition {
  readonly time: number;
  result: RunInfo | "refused" | "unknown";
}

/** Keeps repeating one of a schedule's last two times. */
export class RepeatingOperator {
  readonly #calls: Repetition[] = [];
  #nextCallAt = 2 * MINUTE_MS;

  constructor(private readonly name: string) {}

  /** Number of calls that have returned a run. */
  get begun(): number {
    return this.#calls.filter(({ result }) => typeof result === "object").length;
  }

  /** Starts the next call if it is due. */
  act(story: ScheduleStory): void {
    const node = story.cluster.nodes.find(
      ({ machine, core }) => machine.alive && !machine.paused && core.running,
    );
    if (node === undefined || story.now < this.#nextCallAt) return;
    this.#nextCallAt = story.now + EVERY_MS;
    void this.#call(node);
  }

  /** Finds times with more runs by hand than the operator may have requested, or fewer than it was told. */
  wrongRepetitions(schedules: readonly SeenSchedule[]): string[] {
    const history = schedules.find(({ name }) => name === this.name)?.history ?? [];
    const byHand = history.filter(({ manual }) => manual).map(({ time }) => +time);
    return [...new Set([...byHand, ...this.#calls.map(({ time }) => time)])].flatMap((time) => {
      const results = this.#calls.filter((call) => call.time === time).map(({ result }) => result);
      const min = results.filter((result) => typeof result === "object").length;
      const max = results.filter((result) => result !== "refused").length;
      const count = byHand.filter((each) => each === time).length;
      const text = `${this.name} ${new Date(time).toISOString()} ran ${count} times by hand`;
      return count < min || count > max ? [`${text}, instead of ${min} to ${max}`] : [];
    });
  }

  async #call({ core, machine }: SimulatedNode): Promise<void> {
    const minute = Math.floor(machine.wallMicros() / 1e3 / MINUTE_MS) - (this.#calls.length % 2);
    const call: Repetition = { time: minute * MINUTE_MS, result: "unknown" };
    this.#calls.push(call);
    try {
      call.result = await core.schedules.admin.repeat(this.name, call.time);
    } catch (error) {
      if (!(error instanceof HedgerowError)) throw error;
      // A node that stops during the call may have stored the request, which another node then runs.
      if (!isOutcomeUnknown(error) && error.code !== "stopped") call.result = "refused";
    }
  }
}
