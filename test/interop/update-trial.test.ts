// Programs on Node, in Python and in Go update one counter on PostgreSQL: update-trial/DRIVER.md.
import { expect, test } from "bun:test";
import { tmpdir } from "node:os";
import type { Process } from "../kit/cli/process-kit.ts";
import { startProcess } from "../kit/cli/serve-kit.ts";
import { LONG } from "../kit/long.ts";
import {
  describeTimed,
  Inconclusive,
  realTimeTests,
  Stopwatch,
  unlessStalled,
} from "../kit/real-time.ts";
import { until } from "../kit/wait.ts";
import { Cluster, type Entry, type Node } from "../process/processes.ts";
import { POSTGRES } from "../process/stores.ts";
import { preparedDrivers } from "./client-trial/prepared-drivers.ts";
import { UPDATING_DRIVERS } from "./update-trial/drivers.ts";
import { LANGUAGES, type Language } from "./watch-trial/programs.ts";

const PATIENCE_MS = 180_000;
/** The default lease, like the calls' timeout. */
const FLAGS = ["--lease", "5s"];
/** A longer stall can make calls time out. */
const TOLERATED_MS = 1_000;
const CALLERS = 64;
const KEY = "counter";
const UNKNOWN_OUTCOMES = ["timeout", "outcome_unknown", "stopped"];

interface Load {
  readonly callers: number;
  readonly calls: number;
  readonly changeMs?: number;
  readonly env?: Readonly<Record<string, string>>;
}

interface Call {
  readonly ms: number;
  /** `ok`, or the error's code. */
  readonly outcome: string;
  readonly value: number;
}

type Drivers = Readonly<Record<Language, Process>>;

const commandOf = preparedDrivers(UPDATING_DRIVERS);
const testConclusively = realTimeTests(2 * PATIENCE_MS);

/** Starts the drivers' updates at the same time. Each driver calls the first node, until that fails. */
async function startDrivers(nodes: readonly Node[], loadOf: (language: Language) => Load) {
  const urls = nodes.map(({ url }) => url).join();
  const start = (language: Language) => {
    const { callers, calls, changeMs = 0, env = {} } = loadOf(language);
    const argv = [urls, KEY, callers, calls, changeMs].map(String);
    return startProcess(argv, tmpdir(), env, commandOf(language));
  };
  const drivers: Drivers = { Node: start("Node"), Python: start("Python"), Go: start("Go") };
  for (const driver of Object.values(drivers))
    await until("a driver is ready", () => linesOf(driver).length > 0, PATIENCE_MS);
  for (const { child } of Object.values(drivers)) {
    await child.stdin.write("\n");
    await child.stdin.end();
  }
  return drivers;
}

/** Throws if the driver has failed. */
function linesOf(driver: Process): string[] {
  if (driver.child.exitCode) throw new Error(`a driver has failed: ${driver.stderr}`);
  return driver.stdout.split("\n").slice(0, -1);
}

function callsOf(...drivers: readonly Process[]): Call[] {
  return drivers
    .flatMap((driver) => linesOf(driver).slice(1))
    .map((line) => line.split(" "))
    .map(([ms, outcome = "", value]) => ({ ms: Number(ms), outcome, value: Number(value) }));
}

const failuresOf = (calls: readonly Call[]) => calls.filter(({ outcome }) => outcome !== "ok");

function report(drivers: Drivers, startedAt: number): void {
  const lines = LANGUAGES.map((language) => {
    const calls = callsOf(drivers[language]);
    const times = calls.map(({ ms }) => ms).sort((a, b) => a - b);
    const failed = failuresOf(calls).map(({ outcome }) => outcome);
    const latency = `median ${times[times.length >> 1]} ms, longest ${times.at(-1)} ms`;
    return `${language}: ${calls.length} calls, ${failed.length} failed [${[...new Set(failed)]}], ${latency}`;
  });
  console.log(`after ${Math.round(performance.now() - startedAt)} ms\n  ${lines.join("\n  ")}`);
}

/** The ways in which the calls and the counter's last value break the promise. */
function violationsOf(calls: readonly Call[], counter: number): string[] {
  const values = calls.filter(({ outcome }) => outcome === "ok").map(({ value }) => value);
  const unknown = calls.filter(({ outcome }) => UNKNOWN_OUTCOMES.includes(outcome)).length;
  console.log(`${values.length} acknowledged, ${unknown} unknown, the counter is ${counter}`);
  const checks = {
    "an update is lost": counter < values.length,
    "an update is applied twice, or after its refusal": counter > values.length + unknown,
    "two updates have one result": new Set(values).size < values.length,
  };
  return Object.entries(checks).flatMap(([violation, isFound]) => (isFound ? violation : []));
}

/** CALLERS make the calls. After a quarter of them the leader, which all drivers call, is killed. */
async function runThroughCrash(total: number, env: Load["env"] = {}) {
  await using cluster = await Cluster.start({ store: await POSTGRES.make(), flags: FLAGS });
  const nodes = await cluster.leaderAndFollowers();
  const share = (count: number, language: Language) =>
    Math.floor((count + LANGUAGES.indexOf(language)) / LANGUAGES.length);
  const drivers = await startDrivers(nodes, (language) => ({
    callers: share(CALLERS, language),
    calls: share(total, language),
    env,
  }));
  const startedAt = performance.now();
  const calls = () => callsOf(...Object.values(drivers));
  await until("a quarter of the calls", () => calls().length >= total / 4, PATIENCE_MS);
  nodes[0].signal("SIGKILL");
  const acknowledged = () => calls().length - failuresOf(calls()).length;
  const [beforeCrash, remaining] = [acknowledged(), total - calls().length];
  for (const driver of Object.values(drivers)) await driver.ended();
  report(drivers, startedAt);
  expect(calls()).toHaveLength(total);
  const { entries } = await until("a node reads the counter", async () => {
    const answer = await nodes[1].call<{ entries?: Entry[] }>("Get", { key: KEY });
    return answer.ok ? answer.value : null;
  });
  return {
    violations: violationsOf(calls(), Number(entries?.[0]?.value ?? 0)),
    acknowledged: acknowledged(),
    afterCrash: acknowledged() - beforeCrash,
    /** Whether all calls had begun before the crash. */
    isCrashLate: remaining <= CALLERS,
  };
}

POSTGRES.describe("updates of one counter", () => {
  for (let run = 1; run <= (LONG ? 4 : 1); run++) {
    testConclusively(
      `64 callers in three processes make 2,000 through a leader's crash, and each counts once: run ${run}`,
      async () => {
        const stopwatch = new Stopwatch();
        const { violations, acknowledged, afterCrash, isCrashLate } = await runThroughCrash(2_000);
        expect(violations).toEqual([]);
        unlessStalled(stopwatch.read(), TOLERATED_MS, () =>
          expect(acknowledged).toBeGreaterThanOrEqual(0.99 * 2_000),
        );
        if (isCrashLate) throw new Inconclusive("all updates had begun before the crash");
        expect(afterCrash).toBeGreaterThan(0);
      },
    );
  }

  test(
    "control: one process writes without a condition, and updates are lost",
    async () => {
      const { violations } = await runThroughCrash(300, { CONTROL: "1" });
      expect(violations).toContain("an update is lost");
    },
    2 * PATIENCE_MS,
  );

  describeTimed("two processes never stop", () => {
    for (const slow of LANGUAGES) {
      testConclusively(
        `a third in ${slow} with a slow change still meets its deadlines`,
        async () => {
          await using cluster = await Cluster.start({ store: await POSTGRES.make(), flags: FLAGS });
          const drivers = await startDrivers(await cluster.leaderAndFollowers(), (language) =>
            language === slow
              ? { callers: 8, calls: 40, changeMs: 20 }
              : { callers: 21, calls: 1e9 },
          );
          const [startedAt, stopwatch] = [performance.now(), new Stopwatch()];
          await drivers[slow].ended();
          report(drivers, startedAt);
          expect(callsOf(drivers[slow])).toHaveLength(40);
          unlessStalled(stopwatch.read(), TOLERATED_MS, () =>
            expect(failuresOf(callsOf(...Object.values(drivers)))).toEqual([]),
          );
        },
      );
    }
  });
});
