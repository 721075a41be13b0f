// One trial of faults for the clients of all languages: client-trial/DRIVER.md.
import { afterAll, beforeAll, expect, test } from "bun:test";
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { LONG } from "../kit/long.ts";
import {
  allConclusive,
  conclusively,
  Inconclusive,
  Stopwatch,
  unlessStalled,
} from "../kit/real-time.ts";
import { BATCH_RACES } from "./client-trial/batch-races.ts";
import {
  lateSignals,
  lateWork,
  overlaps,
  putErrors,
  scheduleErrors,
  successions,
  watchErrors,
} from "./client-trial/checks.ts";
import { ClientTrial } from "./client-trial/client-trial.ts";
import { CONTROL, changedNodeDriver, DRIVERS, RELEASED_DRIVERS } from "./client-trial/drivers.ts";
import { FAULTS, lateGrant, lateRenewal } from "./client-trial/faults.ts";
import { LONG_RACES, type Race, runRace, SHORT_RACES } from "./client-trial/races.ts";

/** A lane runs its rounds one after another, and all lanes run at once. A round mostly waits, for about 80 s. */
const ROUNDS_PER_LANE = LONG ? 10 : 1;
/** The long form has two lanes for each language. Python's two drivers have one each. */
const lanesOf = (driver: string) => (LONG && !driver.startsWith("Python") ? 2 : 1);
const TIMEOUT_MS = 300_000 * (1 + ROUNDS_PER_LANE);
/** Time between the end of a holder's lease and the next holder's begin. A longer stall delays the lost signal. */
const MARGIN_MS = 1_500;
/** A slow machine can make a fault miss its moment. */
const CONTROL_ATTEMPTS = 10;

const commands = new Map<string, readonly string[]>();
let folder = "";

// All builds come first, since they would take the processors from the nodes.
beforeAll(async () => {
  folder = await mkdtemp(join(tmpdir(), "hedgerow-drivers-"));
  for (const [name, prepare] of Object.entries({ ...DRIVERS, control: CONTROL }))
    commands.set(name, await prepare(await mkdtemp(join(folder, name))));
  for (const [name, prepare] of Object.entries(RELEASED_DRIVERS))
    commands.set(`released ${name}`, await prepare(await mkdtemp(join(folder, name))));
}, TIMEOUT_MS);
afterAll(() => rm(folder, { recursive: true, force: true }));

/** Runs each fault once on new nodes, beginning with fault number `round`. Returns the counts of the events. */
async function runRound(driver: string, round: number): Promise<Record<string, number>> {
  await using trial = await ClientTrial.start(commands.get(driver) ?? []);
  const step = async (name: string, act: () => Promise<void>) => {
    const stopwatch = new Stopwatch();
    await act();
    await trial.recovered();
    expect(await trial.violations(), name).toEqual([]);
    unlessStalled(stopwatch.read(), MARGIN_MS, () => expect(trial.lateSignals(), name).toEqual([]));
  };
  const faults = Object.entries(FAULTS);
  faults.push(...faults.splice(0, round % faults.length));
  await trial.recovered();
  try {
    for (const [name, fault] of faults) {
      await trial.requestRun();
      await step(name, async () => fault(trial, await trial.holder()));
    }
    await step("a scheduled time", () => trial.scheduledRun());
  } catch (error) {
    if (error instanceof Inconclusive) expect(await trial.historyViolations()).toEqual([]);
    throw error;
  }
  expect(await trial.historyViolations()).toEqual([]);
  expect(trial.unsharedKinds(), "kinds of calls that shared no request").toEqual([]);
  return { faults: faults.length, ...trial.counts() };
}

for (const driver of Object.keys(DRIVERS)) {
  test.concurrent(
    `${driver}: under each fault, a lock has one holder, watches are whole, puts and jobs happen once, and calls are linearizable`,
    async () => {
      const totals: Record<string, number> = {};
      const runLane = async (lane: number) => {
        for (let round = 0; round < ROUNDS_PER_LANE; round++) {
          await conclusively(async () => {
            const counts = await runRound(driver, lane * ROUNDS_PER_LANE + round);
            for (const [name, count] of Object.entries(counts))
              totals[name] = (totals[name] ?? 0) + count;
            console.log(`${driver} so far: ${JSON.stringify(totals)}`);
          });
        }
      };
      await allConclusive(Array.from({ length: lanesOf(driver) }, (_, lane) => runLane(lane)));
    },
    TIMEOUT_MS,
  );
}

test.concurrent(
  "control: a client that counts its lease from the reply works beyond it, and beside the next holder",
  async () => {
    await using trial = await ClientTrial.start(commands.get("control") ?? []);
    for (const [fault, violation] of [
      [lateRenewal, "ms after the lease of its last request"],
      [lateGrant, "ms after the next holder began"],
    ] as const) {
      let found = "";
      await trial.recovered();
      for (let i = 0; i < CONTROL_ATTEMPTS && !found.includes(violation); i++) {
        await fault(trial, await trial.holder());
        await trial.recovered();
        found = (await trial.violations()).join();
      }
      expect(found).toContain(violation);
    }
  },
  TIMEOUT_MS,
);

/** Adds a test of each driver in these races, and a control for each of the `controlled` drivers. */
function testRaces(
  what: string,
  races: Readonly<Record<string, Race>>,
  controlled = Object.keys(DRIVERS),
): void {
  for (const driver of Object.keys(DRIVERS)) {
    test.concurrent(
      `${driver}: ${what}`,
      async () => {
        for (const [name, race] of Object.entries(races)) {
          await conclusively(async () => {
            const { violations, leaks, duration } = await runRace(race, commands.get(driver) ?? []);
            expect(violations, name).toEqual([]);
            unlessStalled(duration, MARGIN_MS, () => expect(leaks, name).toEqual([]));
          });
        }
      },
      TIMEOUT_MS,
    );

    if (!controlled.includes(driver)) continue;
    test.concurrent(
      `control: ${driver} with a defective client breaks the rule that ${what}`,
      async () => {
        for (const [name, race] of Object.entries(races)) {
          const command =
            commands.get(`released ${driver}`) ??
            (await changedNodeDriver(race.defect)(await mkdtemp(join(folder, "defective"))));
          let found = "";
          for (let i = 0; i < CONTROL_ATTEMPTS && !race.symptom.test(found); i++) {
            const { violations, leaks } = await runRace(race, command);
            found = [...violations, ...leaks].join("\n");
          }
          expect(found, name).toMatch(race.symptom);
        }
      },
      TIMEOUT_MS,
    );
  }
}

// These wait for most of their time, so they run beside the trial.
if (LONG) testRaces("a purged value stays gone", LONG_RACES);

test("control: each check finds its violation", () => {
  const event = (event: "held" | "working" | "lost", token: string, at: number) => ({
    event,
    token,
    at,
  });
  const lateLoss = [event("held", "1", 0), event("held", "2", 10), event("lost", "1", 11)];
  expect(lateSignals(lateLoss, new Set())).toHaveLength(1);
  expect(lateSignals(lateLoss, new Set(["1"]))).toEqual([]);
  expect(lateWork([event("working", "1", 10)], successions(lateLoss), "")).toEqual([]);
  expect(lateWork([event("working", "1", 11)], successions(lateLoss), "")).toHaveLength(1);

  const worked = (name: string, from: number) =>
    ({ event: "worked", name, from, at: from + 10 }) as const;
  expect(overlaps([worked("a", 10), worked("b", 5), worked("a", 0)])).toEqual([]);
  expect(overlaps([worked("a", 9), worked("a", 0)])).toHaveLength(1);

  expect(watchErrors(["1", "3"], ["1", "2", "3"])).toHaveLength(1);
  expect(watchErrors(["1", "1"], ["1", "2"])).toHaveLength(1);
  expect(putErrors([{ event: "put", value: "1" }], ["1", "1"])).toHaveLength(1);
  expect(putErrors([{ event: "put", value: "1" }], [])).toHaveLength(1);
  expect(putErrors([{ event: "put", value: "1", error: "unavailable" }], ["1"])).toHaveLength(1);
  expect(putErrors([{ event: "put", value: "1", error: "timeout" }], ["1"])).toEqual([]);

  const first = { event: "ran", time: 60_000, attempt: 1 } as const;
  const second = { ...first, attempt: 2 };
  const ok = { time: 60_000, attempt: 1, outcome: "ok", manual: false };
  expect(scheduleErrors([first, first], [])).not.toEqual([]);
  expect(scheduleErrors([first, second], [ok])).toHaveLength(1);
  expect(scheduleErrors([first, second], [{ ...ok, attempt: 2 }])).toEqual([]);
  expect(scheduleErrors([], [ok])).toHaveLength(1);
});

testRaces(
  "a refused write is never made, and a lock outlasts its work but not its cancellation",
  SHORT_RACES,
);

// The released clients of the other languages share no requests, so they are no controls here.
testRaces(
  "a broken batch has an unknown outcome, and a batched grant without a caller is released",
  BATCH_RACES,
  ["Node"],
);
