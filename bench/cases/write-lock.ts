// Stops a busy leader at random moments, to measure for which share of the time it holds SQLite's write lock. Most of that time
// goes to syncing commits.
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { describeLockHolder } from "../../src/store/sqlite/lock-holder.ts";
import { type Benchmark, type Contender, NotHere, type Sample } from "../harness/harness.ts";
import {
  contenderPath,
  endProcess,
  removeFolder,
  scratchFolder,
  track,
  waitUntil,
} from "../harness/processes.ts";

const STOP_DEADLINE_MS = 5_000;
/** Minimum milliseconds between two stops. A random part is added. */
const PAUSE_MS = 5;

function isStopped(pid: number): boolean {
  const stat = readFileSync(`/proc/${pid}/stat`, "utf8");
  return stat.slice(stat.lastIndexOf(")")).startsWith(") T");
}

/** Suspends the leader at random moments, and checks whether it holds the file's write lock. */
async function sample(leader: Bun.Subprocess, path: string, seconds: number): Promise<Sample> {
  const end = performance.now() + seconds * 1_000;
  let [stops, held] = [0, 0];
  while (performance.now() < end) {
    await Bun.sleep(PAUSE_MS * (1 + Math.random()));
    leader.kill("SIGSTOP");
    await waitUntil("the leader is stopped", STOP_DEADLINE_MS, () => isStopped(leader.pid));
    if (describeLockHolder(path).startsWith(`process ${leader.pid} `)) held++;
    stops++;
    leader.kill("SIGCONT");
  }
  return { share: (100 * held) / stops, stops };
}

function writing(callers: number): Contender {
  return {
    name: `${callers} callers`,
    role: "ours",
    async start() {
      if (process.platform !== "linux") throw new NotHere("needs /proc/locks, as on Linux");
      const folder = await scratchFolder();
      const path = join(folder, "hedgerow.db");
      const script = contenderPath("busy-leader.ts");
      const leader = Bun.spawn([process.execPath, script, path, String(callers)], {
        stdin: "ignore",
        stdout: "pipe",
        stderr: "inherit",
      });
      track(leader);
      await leader.stdout.getReader().read();
      leader.kill("SIGSTOP"); // suspended while the others are measured
      return {
        async measure(seconds) {
          leader.kill("SIGCONT");
          const measured = await sample(leader, path, seconds);
          leader.kill("SIGSTOP");
          return measured;
        },
        async [Symbol.asyncDispose]() {
          leader.kill("SIGCONT");
          await endProcess(leader);
          await removeFolder(folder);
        },
      };
    },
  };
}

export const benchmark: Benchmark = {
  summary: "SQLite: share of time for which a leader that only writes holds the file's write lock",
  cases: [
    {
      title: "puts of 64 B, 10,000 keys",
      metrics: [
        { key: "share", title: "%", digits: 0 },
        { key: "stops", title: "stops", digits: 0 },
      ],
      contenders: [writing(1), writing(64), writing(1_000)],
      targets: [],
    },
  ],
};
