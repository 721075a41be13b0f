// A program with one schedule and no logger: `bun scheduled-job.ts LIBRARY JOB OPTIONS_AS_JSON LEASE`.
import type * as library from "../../../src/index.ts";

const TICK_MS = 500;

const JOBS: Readonly<Record<string, (run: library.ScheduledRun) => unknown>> = {
  returns() {},
  throws: () => Promise.reject(new Error("no paper")),
  crashes: () => process.kill(process.pid, "SIGKILL"),
  /** Ignores its signal. */
  slow: () => Bun.sleep(2_000),
};

// Cron expressions count minutes.
const parse = (_: string, after: number) => new Date((Math.floor(after / TICK_MS) + 1) * TICK_MS);
Object.assign(Bun.cron, { parse });

const [path = "", job = "", options = "{}", lease = "2s"] = process.argv.slice(2);
const { Hedgerow }: typeof library = await import(path);
const node = await Hedgerow.start({
  store: "sqlite:hedgerow.db",
  lease,
  address: "127.0.0.1:0",
});
await node.semaphore("permits", 9).acquire();
node.whileLeader(() => job === "throws" && Promise.reject(new Error("no ink")));
const logged = async (run: library.ScheduledRun) => {
  console.log("begin", run.time.getTime(), run.attempt, Date.now());
  await JOBS[job]?.(run);
  console.log("end", run.time.getTime(), run.attempt, Date.now());
};
node.schedule("job", "* * * * *", logged, JSON.parse(options));
