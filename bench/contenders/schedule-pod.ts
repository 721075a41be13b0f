// A pod with many schedules that are due together: `bun schedule-pod.ts ROOT STORE COUNT PERIOD_MS OFFSET_MS`. It runs the library
// in the folder ROOT, and answers each message, a due time, with its `PodReport`.
import type * as library from "../../src/index.ts";

export interface PodReport {
  /** Numbers of the schedules whose jobs this pod has run at that time. */
  readonly ran: readonly number[];
  /** Milliseconds from that time until the pod's last job began. */
  readonly lastMs: number;
  /** Processor time since the previous report, in milliseconds. */
  readonly cpuMs: number;
}

const [root = "", store = "", count = "", period = "", offset = ""] = process.argv.slice(2);
const { Hedgerow }: typeof library = await import(`${root}/src/index.ts`);
const [periodMs, offsetMs] = [Number(period), Number(offset)];

// Cron expressions count minutes. The real call stays for its cost.
const realParse = Bun.cron.parse;
const parse = (cron: string, after: number, options?: Bun.CronOptions) => {
  realParse(cron, after, options);
  return new Date((Math.floor((after - offsetMs) / periodMs) + 1) * periodMs + offsetMs);
};
Object.assign(Bun.cron, { parse });

const node = await Hedgerow.start({ store, address: "127.0.0.1:0" });
const runs: { index: number; time: number; lateMs: number }[] = [];
for (let index = 0; index < Number(count); index++) {
  node.schedule(`job-${index}`, "* * * * *", ({ time }) => {
    runs.push({ index, time: +time, lateMs: Date.now() - +time });
  });
}

let reportedCpu = process.cpuUsage();
process.on("message", (due: number) => {
  const own = runs.filter(({ time }) => time === due);
  const { user, system } = process.cpuUsage(reportedCpu);
  reportedCpu = process.cpuUsage();
  const lastMs = Math.max(0, ...own.map(({ lateMs }) => lateMs));
  const report: PodReport = {
    ran: own.map(({ index }) => index),
    lastMs,
    cpuMs: (user + system) / 1e3,
  };
  process.send?.(report);
});
process.on("disconnect", () => process.exit());
process.send?.("started");
