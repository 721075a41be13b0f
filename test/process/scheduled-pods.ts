import { join } from "node:path";
import type { ScheduleOptions } from "../../src/index.ts";
import type { Process } from "../kit/cli/process-kit.ts";
import { startProcess } from "../kit/cli/serve-kit.ts";
import { until } from "../kit/wait.ts";

const PROGRAM = [process.execPath, join(import.meta.dir, "children/scheduled-job.ts")];
const LIBRARY = join(import.meta.dir, "../../src/index.ts");

/** A line of the program about its job. Times are milliseconds since the epoch. */
export interface JobEvent {
  readonly time: number;
  readonly attempt: number;
  readonly at: number;
}

/** Starts scheduled-job.ts on the SQLite file in the folder. */
export function startJob(
  folder: string,
  job: string,
  options: ScheduleOptions = {},
  library = LIBRARY,
  lease = "2s",
): Process {
  return startProcess([library, job, JSON.stringify(options), lease], folder, {}, PROGRAM);
}

export async function stopPod(pod: Process): Promise<void> {
  pod.child.kill("SIGTERM");
  await pod.ended();
}

export function eventsOf({ stdout }: Process, kind: "begin" | "end"): JobEvent[] {
  const lines = [...stdout.matchAll(new RegExp(`^${kind} (\\d+) (\\d+) (\\d+)$`, "gm"))];
  return lines.map(([, time, attempt, at]) => ({
    time: Number(time),
    attempt: Number(attempt),
    at: Number(at),
  }));
}

export function firstBegin(pod: Process): Promise<JobEvent> {
  return until("the job begins", () => eventsOf(pod, "begin")[0]);
}
