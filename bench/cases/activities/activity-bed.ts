import { createInterface } from "node:readline";
import { Readable } from "node:stream";
import type { SQL, Subprocess } from "bun";
import { killProcess, track, waitUntil } from "../../harness/processes.ts";
import type { ProcessorTimes } from "../actors/counter-bed.ts";

const START_MS = 60_000;

/** The servers and the service of one contender. An input begins with the activity's number and a space. */
export interface ActivityBed extends AsyncDisposable {
  readonly service: ActivityService;
  /** Resolves when the start is synced to the disk. */
  start(number: number, input: string): Promise<unknown>;
  /** Number of the started activities whose end is not yet stored. */
  countUnfinished(): Promise<number>;
  processorTimes(): Promise<ProcessorTimes>;
  /** PostgreSQL's transactions that have written so far. */
  countCommits?(): Promise<number>;
  /** Suspends a service that would otherwise take CPU time from the other contenders. */
  setIdle?(isIdle: boolean): void;
}

/** A process that prints `ready`, and then a line for each run: the activity's number, and milliseconds since the epoch. */
export class ActivityService implements AsyncDisposable {
  onRun: (number: number, time: number) => void = () => {};
  readonly process: Subprocess<"pipe">;
  #isReady = false;

  private constructor(command: readonly string[]) {
    const child = Bun.spawn([...command], { stdin: "pipe", stderr: "inherit" });
    track(child);
    this.process = child;
    createInterface({ input: Readable.from(child.stdout) }).on("line", (line) => {
      const [number = Number.NaN, time = Number.NaN] = line.split(" ").map(Number);
      if (line === "ready") this.#isReady = true;
      else if (Number.isNaN(number + time)) console.error(line);
      else this.onRun(number, time);
    });
  }

  static async start(command: readonly string[]): Promise<ActivityService> {
    const service = new ActivityService(command);
    await waitUntil("the service is ready", START_MS, () => {
      if (service.process.exitCode !== null) throw new Error(`${command.join(" ")}: ended at once`);
      return service.#isReady;
    });
    return service;
  }

  [Symbol.asyncDispose](): Promise<void> {
    return killProcess(this.process);
  }
}

export async function countCommits(database: SQL): Promise<number> {
  const [{ next }] = await database`SELECT pg_snapshot_xmax(pg_current_snapshot())::text AS next`;
  return Number(next);
}
