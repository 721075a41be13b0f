import { expect, test } from "bun:test";
import { HedgerowError } from "../../../src/errors.ts";
import {
  lastTick,
  nextTick,
  Schedule,
  type ScheduledRun,
  type ScheduleOptions,
} from "../../../src/tasks/schedule.ts";
import type { SimulatedNode } from "../../simulation/world/cluster.ts";
import { Story } from "../../simulation/scenarios/world.ts";

type Log = ScheduleOptions["log"];

const logger = { debug() {}, info() {}, warn() {}, error() {} };

interface Run extends Pick<ScheduledRun, "attempt"> {
  readonly node: string;
  readonly time: number;
  readonly beganAt: number;
  ended: boolean;
}

/** Starts a job that takes `jobMs` on three nodes. */
function scheduled(cron: string, jobMs: number, wrapLog = (log: Log) => log) {
  const story = new Story();
  story.settledLeader();
  const runs: Run[] = [];
  const start = ({ machine, core, address }: SimulatedNode) => {
    const stop = new AbortController();
    const job = async ({ time, attempt, signal }: ScheduledRun) => {
      const run = { node: address, time: +time, beganAt: story.now, attempt, ended: false };
      runs.push(run);
      await new Promise<void>((resolve) => void machine.schedule(jobMs, resolve));
      run.ended = !signal.aborted;
    };
    const runtime = { clock: machine, random: story.cluster.prng };
    const options = {
      runtime,
      logger,
      locks: core.locks,
      log: wrapLog(core.log),
      signal: stop.signal,
    };
    void new Schedule("nightly", cron, job, options as never).run();
    return stop;
  };
  const startAll = () => story.cluster.nodes.map(start);
  return { story, runs, startAll, stops: startAll() };
}

test("a job runs once per scheduled time in the whole cluster", () => {
  const { story, runs } = scheduled("*/10 * * * *", 5_000);
  story.pass(1_800_000);
  const first = runs[0]?.time ?? 0;
  expect(first % 600_000).toBe(0);
  expect(runs).toMatchObject(
    [0, 1, 2].map((i) => ({ time: first + i * 600_000, attempt: 1, ended: true })),
  );
});

test("if a node crashes during a run, another node repeats the run with a higher attempt", () => {
  const { story, runs } = scheduled("*/10 * * * *", 60_000);
  story.until("a run begins", 700_000, () => runs.length === 1);
  story.pass(10_000);
  const [first] = runs as [Run];
  const node = story.cluster.nodes.find(({ address }) => address === first.node);
  node?.machine.kill();
  story.pass(120_000);
  expect(runs).toHaveLength(2);
  expect(runs[1]).toMatchObject({ time: first.time, attempt: 2, ended: true });
  expect(runs[1]?.node).not.toBe(first.node);
  story.pass(600_000);
  expect(runs[2]).toMatchObject({ time: first.time + 600_000, attempt: 1 });
});

test("W2: a put of a run's start that arrives after the run has ended does not repeat the run", () => {
  const delayed: (() => Promise<unknown>)[] = [];
  const delayFirstStart = (log: Log) =>
    ({
      get: log.get.bind(log),
      async put(...call: Parameters<Log["put"]>) {
        if (delayed.length > 0 || JSON.parse(call[1]).done) return log.put(...call);
        delayed.push(() => log.put(...call));
        throw new HedgerowError("timeout", "put: no reply");
      },
    }) as Log;
  const { story, runs, stops, startAll } = scheduled("*/10 * * * *", 1_000, delayFirstStart);
  story.until("a run ends", 700_000, () => runs[0]?.ended === true);
  story.pass(5_000);
  expect(delayed.map((deliver) => story.outcome(deliver()).error?.code)).toEqual(["fenced"]);
  for (const stop of stops) stop.abort();
  startAll();
  story.pass(60_000);
  expect(runs).toHaveLength(1);
});

test("after a time without nodes only the last missed run is made up for", () => {
  const { story, runs, stops, startAll } = scheduled("*/10 * * * *", 1_000);
  story.until("a run begins", 700_000, () => runs.length === 1);
  story.pass(5_000);
  for (const stop of stops) stop.abort();
  story.pass(3_600_000);
  expect(runs).toHaveLength(1);
  startAll();
  story.pass(20_000);
  expect(runs).toHaveLength(2);
  expect(runs[1]).toMatchObject({ time: (runs[0]?.time ?? 0) + 3_600_000, attempt: 1 });
});

const at = (text: string) => new Date(text).getTime();

test("the next time of a cron expression and its last missed time are known", () => {
  const noon = at("2026-03-02T12:00:30");
  expect(nextTick("*/5 * * * *", noon)).toBe(at("2026-03-02T12:05:00"));
  expect(lastTick("*/5 * * * *", at("2026-01-01T00:00:00"), noon)).toBe(at("2026-03-02T12:00:00"));
  expect(lastTick("30 2 * * *", at("2026-03-01T02:30:00"), noon)).toBe(at("2026-03-02T02:30:00"));
  expect(lastTick("30 2 * * *", at("2026-03-02T02:30:00"), noon)).toBeNull();
  expect(lastTick("0 0 1 1 *", at("2020-01-01T00:00:00"), noon)).toBe(at("2026-01-01T00:00:00"));
});

test.each([
  ["every day", /"every day" is not a cron expression: give five fields/],
  ["0 0 30 2 *", /never occurs/],
])("the cron expression %p is rejected", (cron, message) => {
  expect(() => nextTick(cron, 0)).toThrow(message);
});
