/** `bun run sim`: simulates a cluster for each seed, on all cores, or replays one seed. */
import { parseArgs } from "node:util";
import { runSeedTask, type SeedResult, type SeedTask } from "./seed-task.ts";
import type { RunOptions } from "./world/run-seed.ts";

const USAGE = `bun run sim [--seeds N | --minutes M] [--from N] [--seconds N] [--attach | --postgres REPLICATION] [--control]
       bun run sim --seed N [--seconds N] [--attach | --postgres REPLICATION] [--trace] [--control]`;

/** Without `--attach` and `--postgres`, one of this many seeds has attached processes. */
const ATTACH_EVERY = 7;

const options = {
  /** Runs only this seed, twice: both runs must have the same trace. */
  seed: { type: "string" },
  /** Number of seeds. */
  seeds: { type: "string", default: "200" },
  from: { type: "string", default: "1" },
  /** Runs as many seeds as this time allows. */
  minutes: { type: "string" },
  /** Simulated seconds with faults per seed. */
  seconds: { type: "string", default: "175" },
  /** Uses PostgreSQL's rules, and promotes synchronous or asynchronous replicas. */
  postgres: { type: "string" },
  /** Attaches processes to the nodes, in every seed. */
  attach: { type: "boolean", default: false },
  trace: { type: "boolean", default: false },
  /** Turns fence and deadline checks off. */
  control: { type: "boolean", default: false },
} as const;

function parse() {
  try {
    return parseArgs({ options }).values;
  } catch (error) {
    console.error(`${(error as Error).message}\nusage: ${USAGE}`);
    process.exit(2);
  }
}

const flags = parse();

function numberOf(flag: "seed" | "seeds" | "from" | "minutes" | "seconds", least = 0): number {
  const value = Number(flags[flag]);
  if (Number.isFinite(value) && value >= least) return value;
  console.error(`--${flag} ${flags[flag]} is not a number of ${least} or more\nusage: ${USAGE}`);
  process.exit(2);
}

const faultsMs = numberOf("seconds") * 1e3;
const { postgres } = flags;
if (postgres !== undefined && postgres !== "synchronous" && postgres !== "asynchronous") {
  console.error(`--postgres ${postgres} is neither synchronous nor asynchronous\nusage: ${USAGE}`);
  process.exit(2);
}
if (postgres !== undefined && flags.attach) {
  console.error(`--attach excludes --postgres, whose simulation has no shards\nusage: ${USAGE}`);
  process.exit(2);
}
const runOptions: RunOptions = {
  faultsMs,
  protections: !flags.control,
  keepLines: flags.trace,
  postgres,
};
const given = `${postgres === undefined ? "" : ` --postgres ${postgres}`}${flags.control ? " --control" : ""}`;
const replay = ({ seed, attach }: SeedTask) =>
  `bun run sim --seed ${seed} --seconds ${flags.seconds}${attach ? " --attach" : ""}${given}`;

process.exit(flags.seed === undefined ? await many() : one(numberOf("seed")));

/** Replays a seed. Returns the exit code. */
function one(seed: number): number {
  const task = { seed, attach: flags.attach, options: runOptions };
  const first = runSeedTask(task);
  const second = runSeedTask(task);
  for (const line of first.lines) console.log(line);
  for (const violation of first.violations) console.log(`  ${violation}`);
  const { traceHash, events, takeovers, acknowledged, simulatedMs } = first;
  const hours = (simulatedMs / 3.6e6).toFixed(3);
  console.log(`seed ${seed}: ${hours} cluster-hours, ${events} events, ${takeovers} takeovers`);
  console.log(`${acknowledged} puts acknowledged, ${first.violations.length} violations`);
  console.log(`trace ${traceHash}, replayed ${second.traceHash}`);
  return first.violations.length > 0 || traceHash !== second.traceHash ? 1 : 0;
}

/** Runs many seeds. Returns the exit code. */
async function many(): Promise<number> {
  const startedAt = performance.now();
  const from = numberOf("from");
  const untilMs = flags.minutes === undefined ? Infinity : numberOf("minutes") * 60_000;
  const last = flags.minutes === undefined ? from + numberOf("seeds", 1) : Infinity;
  const total = { seeds: 0, failed: 0, simulatedMs: 0, calls: 0, faults: 0, takeovers: 0 };
  let next = from;
  const nextTask = () =>
    next < last && performance.now() - startedAt < untilMs ? taskOf(next++) : undefined;
  const ended = (task: SeedTask, result: SeedResult) => {
    const { violations } = result;
    total.seeds++;
    total.simulatedMs += result.simulatedMs;
    total.takeovers += result.takeovers;
    total.calls += result.acknowledged + result.refused + result.gets;
    total.faults += [...result.faults.values()].reduce((sum, count) => sum + count, 0);
    if (violations.length === 0) return;
    total.failed++;
    for (const violation of violations.slice(0, 20)) console.log(`  ${violation}`);
    console.log(`  replay: ${replay(task)}`);
  };
  const cores = Math.max(1, navigator.hardwareConcurrency);
  await Promise.all(Array.from({ length: cores }, () => runOnCore(nextTask, ended)));
  const seconds = ((performance.now() - startedAt) / 1e3).toFixed(1);
  const hours = (total.simulatedMs / 3.6e6).toFixed(1);
  console.log(`${total.faults} faults, ${total.takeovers} takeovers, ${total.calls} puts and gets`);
  console.log(
    `${total.seeds} seeds, ${hours} cluster-hours in ${seconds} s on ${cores} cores, ${total.failed} with violations`,
  );
  return total.failed > 0 ? 1 : 0;
}

function taskOf(seed: number): SeedTask {
  const attach = flags.attach || (postgres === undefined && seed % ATTACH_EVERY === 0);
  return { seed, attach, options: runOptions };
}

/** Runs seeds on one core until `nextTask` returns none. */
function runOnCore(
  nextTask: () => SeedTask | undefined,
  ended: (task: SeedTask, result: SeedResult) => void,
): Promise<void> {
  return new Promise((resolve, reject) => {
    const worker = new Worker(new URL("./worker.ts", import.meta.url));
    const runNext = () => {
      const task = nextTask();
      if (task === undefined) {
        worker.terminate();
        resolve();
        return;
      }
      worker.onmessage = ({ data }: MessageEvent<SeedResult>) => {
        ended(task, data);
        runNext();
      };
      worker.postMessage(task);
    };
    worker.onerror = ({ message }) => reject(new Error(message));
    runNext();
  });
}
