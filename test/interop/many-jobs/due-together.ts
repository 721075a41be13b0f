// Thousands of jobs of one process are due at the same moment, on PostgreSQL, as DRIVER.md describes.
import { expect, test } from "bun:test";
import { join } from "node:path";
import { connect } from "../../../src/client/node.ts";
import { atEnd, closeAll } from "../../kit/at-end.ts";
import { limitCpu } from "../../kit/cpu-limit.ts";
import { conclusively, Inconclusive, MAX_RUNS } from "../../kit/real-time.ts";
import { until } from "../../kit/wait.ts";
import { Cluster } from "../../process/processes.ts";
import { POSTGRES } from "../../process/stores.ts";
import { preparedDrivers } from "../client-trial/prepared-drivers.ts";
import { JOB_DRIVERS, JobDriver, NODE_DRIVER } from "./drivers.ts";

const RUN_MS = 600_000;
const LOCKS = 20;
/** Share of the schedules that a first process declares, to show how long all will take. */
const SAMPLE = 0.05;
export const LIBRARY = "the library";

interface Load {
  readonly count: number;
  readonly jobSeconds: number;
  /** The node's limit. Default: none. */
  readonly cores?: number;
}

type Client = ReturnType<typeof connect>;

const commandOf = preparedDrivers<string>({
  ...JOB_DRIVERS,
  [LIBRARY]: async () => [
    "env",
    `CLIENT=${join(import.meta.dir, "../../../src/index.ts")}`,
    process.execPath,
    NODE_DRIVER,
  ],
});

/** An interval of at least an hour, whose next time is at most a few seconds after `earliest`. */
function intervalDueAt(earliest: number): { cron: string; dueAt: number } {
  for (let second = Math.ceil(earliest / 1e3); ; second++) {
    for (let interval = 3_600; interval < 100_000; interval++)
      if (second % interval === 0) return { cron: `@every ${interval}s`, dueAt: second * 1e3 };
  }
}

/** Waits until the nodes have stored all these schedules. */
async function untilDeclared(client: Client, prefix: string, count: number): Promise<void> {
  const isDeclared = async () => {
    await Bun.sleep(count / 2);
    let stored = 0;
    for (let pageToken: string | null = ""; pageToken !== null;) {
      const page = await client.keys({
        prefix: `__schedule/state/${prefix}`,
        pageToken,
        timeoutMs: RUN_MS,
      });
      stored += page.keys.length;
      pageToken = page.nextPageToken;
    }
    return stored === count;
  };
  await until("all schedules are declared", isDeclared, RUN_MS);
}

async function runTogether(language: string, { count, jobSeconds, cores }: Load): Promise<void> {
  const store = await POSTGRES.make();
  await using cluster = await Cluster.start({ nodes: 1, store, lease: "5s" });
  const node = await cluster.settled();
  using _limit = cores === undefined ? null : limitCpu(node.pid, cores);
  const neighbor = connect(node.url);
  atEnd(() => neighbor.close());
  const locks = await Promise.all(
    Array.from({ length: LOCKS }, (_, n) => neighbor.lock(`lock-${n}`).acquire()),
  );
  const url = language === LIBRARY ? (store.env.HEDGEROW_STORE ?? "") : node.url;

  const sampled = Math.ceil(SAMPLE * count);
  const sample = new JobDriver(commandOf(language), url, 0, ["sample-", sampled, "@yearly"]);
  await sample.process.waitForOutput(/^ready/);
  const sampledAt = Date.now();
  await untilDeclared(neighbor, "sample-", sampled);
  const { cron, dueAt } = intervalDueAt(Date.now() + 10_000 + (Date.now() - sampledAt) / SAMPLE);
  sample.process.child.kill();

  const startedAt = Date.now();
  const driver = new JobDriver(commandOf(language), url, jobSeconds, ["job-", count, cron]);
  await untilDeclared(neighbor, "job-", count);
  const declaredMs = Date.now() - startedAt;
  if (Date.now() > dueAt) throw new Inconclusive("the jobs were due before all were declared");
  await Bun.sleep(new Date(dueAt - 1_000));
  const idle = { descriptors: driver.descriptors, threads: driver.threads };
  const hasEnded = async () => {
    await Bun.sleep(250);
    return driver.begun.size === count || driver.troubles.length > 0;
  };
  await until("all jobs have begun", hasEnded, RUN_MS);
  const lastBeganMs = Date.now() - dueAt;
  expect(driver.troubles.slice(0, 10)).toEqual([]);
  await Bun.sleep(jobSeconds * 1e3);
  const runs = await until(
    "all outcomes are recorded",
    async () => {
      await Bun.sleep(2_000);
      const schedules = await neighbor.schedules({ timeoutMs: RUN_MS });
      const all = schedules.flatMap((schedule) => schedule.runs);
      return all.every(({ outcome }) => outcome !== null) ? all : null;
    },
    RUN_MS,
  );
  const lostLocks = locks.filter(({ signal }) => signal.aborted).length;
  const figures = { count, jobSeconds, cores, declaredMs, ...idle, lastBeganMs, lostLocks };
  console.log(`${language}: ${JSON.stringify(figures)}`);
  await Promise.all(locks.map((lock) => lock.release()));

  const failed = runs.filter(({ attempt, outcome }) => attempt !== 1 || outcome !== "ok");
  const reported = `${driver.troubles.length} troubles, and ${driver.process.stderr.slice(-2_000)}`;
  expect(failed.slice(0, 5), `${failed.length} attempts; the client has ${reported}`).toEqual([]);
  expect(runs).toHaveLength(count);
  expect(lostLocks).toBe(0);
}

export function testLoad(languages: readonly string[], load: Load): void {
  const jobs = `${load.count} jobs of ${load.jobSeconds} s`;
  test.each([...languages])(
    `%s: ${jobs} all succeed at their first attempt, and another client keeps its locks`,
    (language) => conclusively(() => runTogether(language, load), closeAll),
    MAX_RUNS * RUN_MS,
  );
}
