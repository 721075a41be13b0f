// Measures how late jobs begin when many schedules are due at the same time. `--with 18001a7e6` adds that release's library,
// built from git.
import { join } from "node:path";
import { LAST_RELEASE, type Release } from "../../test/kit/released.ts";
import type { PodReport } from "../contenders/schedule-pod.ts";
import type { Benchmark, Running, Sample } from "../harness/harness.ts";
import type { Database } from "./owners.ts";
import {
  contenderPath,
  endProcess,
  removeFolder,
  repository,
  scratchFolder,
  track,
} from "../harness/processes.ts";
import { alwaysAtMost, timesAsFast } from "../harness/targets.ts";

const NAME = "hedgerow";
const PODS = 3;
const SCHEDULES = 500;
const PERIOD_MS = 10_000;
/** Milliseconds before the next due time at which the pods report. */
const REPORT_MS = 1_000;
const PROGRAM = contenderPath("schedule-pod.ts");

class SchedulePod implements AsyncDisposable {
  readonly #child: Bun.Subprocess;
  #answer = Promise.withResolvers<unknown>();
  readonly started = this.#answer.promise;

  constructor(root: string, store: string, offsetMs: number) {
    const argv = [root, store, `${SCHEDULES}`, `${PERIOD_MS}`, `${offsetMs}`];
    this.#child = Bun.spawn([process.execPath, PROGRAM, ...argv], {
      stdio: ["ignore", "ignore", "inherit"],
      ipc: (message) => this.#answer.resolve(message),
      onExit: () => this.#answer.reject(new Error("a pod has ended")),
    });
    track(this.#child);
  }

  report(due: number): Promise<PodReport> {
    this.#answer = Promise.withResolvers();
    this.#child.send(due);
    return this.#answer.promise as Promise<PodReport>;
  }

  [Symbol.asyncDispose](): Promise<void> {
    return endProcess(this.#child);
  }
}

async function measure(pods: readonly SchedulePod[], offsetMs: number): Promise<Sample> {
  await Promise.all(pods.map((pod) => pod.report(0))); // the CPU time counts from here
  const due = Math.ceil((Date.now() - offsetMs) / PERIOD_MS) * PERIOD_MS + offsetMs;
  await Bun.sleep(due + PERIOD_MS - REPORT_MS - Date.now());
  const reports = await Promise.all(pods.map((pod) => pod.report(due)));
  const ran = reports.flatMap((report) => report.ran);
  const distinct = new Set(ran).size;
  return {
    ms: Math.max(...reports.map(({ lastMs }) => lastMs)),
    wrong: SCHEDULES - distinct + (ran.length - distinct),
    cpuMs: reports.reduce((sum, { cpuMs }) => sum + cpuMs, 0),
  };
}

async function startPods(open: () => Promise<Database>, release?: Release): Promise<Running> {
  await using stack = new AsyncDisposableStack();
  const root = release ? await scratchFolder() : repository;
  if (release) {
    stack.defer(() => removeFolder(root));
    await release.extract(root);
  }
  const { url } = stack.use(await open());
  // Both contenders run all the time, so their jobs must not be due together.
  const offsetMs = release ? PERIOD_MS / 2 : 0;
  const pods = Array.from({ length: PODS }, () => stack.use(new SchedulePod(root, url, offsetMs)));
  await Promise.all(pods.map(({ started }) => started));
  const opened = stack.move();
  return {
    measure: () => measure(pods, offsetMs),
    [Symbol.asyncDispose]: () => opened.disposeAsync(),
  };
}

export function scheduleBenchmark(open: () => Promise<Database>): Benchmark {
  return {
    summary: "three processes: how late the last job begins when 500 schedules are due at once",
    cases: [
      {
        title: `${SCHEDULES} schedules on ${PODS} pods, due at the same time`,
        metrics: [
          { key: "ms", title: "last job begins, ms", digits: 0 },
          { key: "wrong", title: "missed or repeated", digits: 0 },
          { key: "cpuMs", title: "pods' CPU, ms", digits: 0 },
        ],
        targets: [
          alwaysAtMost(NAME, 2_000, "ms"),
          alwaysAtMost(NAME, 0, "wrong"),
          timesAsFast(NAME, 0.95, LAST_RELEASE.name, "ms"),
        ],
        contenders: [
          { name: NAME, role: "ours", start: () => startPods(open) },
          {
            name: LAST_RELEASE.name,
            role: "peer",
            isOptional: true,
            start: () => startPods(open, LAST_RELEASE),
          },
        ],
      },
    ],
  };
}

export const benchmark = scheduleBenchmark(async () => {
  const folder = await scratchFolder();
  return {
    url: `sqlite:${join(folder, "hedgerow.db")}`,
    [Symbol.asyncDispose]: () => removeFolder(folder),
  };
});
