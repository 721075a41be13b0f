// One trial of faults for the attached processes of all languages: attach-trial/DRIVER.md.
import { afterAll, beforeAll, expect, test } from "bun:test";
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { LONG } from "../kit/long.ts";
import {
  allConclusive,
  conclusively,
  expectWithin,
  Stopwatch,
  unlessStalled,
} from "../kit/real-time.ts";
import { UNPROTECTED_BINARY } from "../process/processes.ts";
import { POSTGRES } from "../process/stores.ts";
import { AttachTrial } from "./attach-trial/attach-trial.ts";
import { KEYS, longestVacancyMs } from "./attach-trial/checks.ts";
import { ATTACHED_DRIVERS, COUNTING_FROM_RESPONSE } from "./attach-trial/drivers.ts";
import {
  ATTACH_FAULTS,
  LEASE_MS,
  stopWithoutConfirmation,
  victimOf,
} from "./attach-trial/faults.ts";

/** A cluster takes a quarter of a core, and more when pods start. Ten at once stall a machine with two cores. */
const MAX_CLUSTERS = 4;
/** A lane runs its rounds one after another. A round mostly waits, for about 50 s. */
const ROUNDS_PER_LANE = 10;
/** Each language has two lanes. Python's two drivers have one each. */
const lanesOf = (driver: string) => (driver.startsWith("Python") ? 1 : 2);
const TIMEOUT_MS = 300_000 * (LONG ? 1 + ROUNDS_PER_LANE : 2);
/** A slow machine can make a fault miss its moment. */
const CONTROL_ATTEMPTS = 10;
/** The lease of the manifests. */
const DEFAULT_LEASE_MS = 5_000;
/** What a node logs if an attachment or its own lease expires. */
const EXPIRY =
  /.*(stopped renewing|not renewed in time|it will expire|cannot close the session).*/g;

const commands = new Map<string, readonly string[]>();
const commandOf = (driver: string) => commands.get(driver) ?? [];
let folder = "";

// All builds come first, since they would take the processors from the nodes.
beforeAll(async () => {
  folder = await mkdtemp(join(tmpdir(), "hedgerow-attached-"));
  for (const [name, prepare] of Object.entries(ATTACHED_DRIVERS))
    commands.set(name, await prepare(await mkdtemp(join(folder, name))));
  for (const [name, prepare] of Object.entries(COUNTING_FROM_RESPONSE))
    commands.set(`control ${name}`, await prepare(await mkdtemp(join(folder, name))));
}, TIMEOUT_MS);
afterAll(() => rm(folder, { recursive: true, force: true }));

let clusters = 0;
const waiting: (() => void)[] = [];

/** Waits until fewer than MAX_CLUSTERS run. Dispose the result after the cluster's end. */
async function clusterPermit(): Promise<Disposable> {
  if (++clusters > MAX_CLUSTERS) await new Promise<void>((resolve) => waiting.push(resolve));
  return {
    [Symbol.dispose]() {
      clusters--;
      waiting.shift()?.();
    },
  };
}

async function expectNoViolation(trial: AttachTrial, after: string): Promise<void> {
  await trial.recovered();
  const violations = await trial.violations();
  if (violations.length > 0)
    throw new Error(`after "${after}":\n${violations.join("\n")}\n${trial.report}`);
}

/** Runs each fault once on new pods, beginning with fault number `round`. Returns the counts of the events. */
async function runRound(driver: string, round: number): Promise<Record<string, number>> {
  using _ = await clusterPermit();
  await using trial = await AttachTrial.start({ command: commandOf(driver), leaseMs: LEASE_MS });
  const faults = [...Object.entries(ATTACH_FAULTS).entries()];
  faults.push(...faults.splice(0, round % faults.length));
  for (const [i, [name, fault]] of faults) {
    const task = (round + i) % 2 === 0 ? "leader" : (KEYS[i % KEYS.length] as string);
    await fault(trial, await victimOf(trial, task));
    await expectNoViolation(trial, name);
  }
  await trial.load.settled();
  await expectNoViolation(trial, "the last calls");
  return { faults: faults.length, ...trial.counts() };
}

/** Runs all rounds of a driver, and prints their totals. A failed round ends only its lane. */
async function runLanes(driver: string): Promise<void> {
  const totals: Record<string, number> = {};
  const runLane = async (lane: number) => {
    for (let round = 0; round < ROUNDS_PER_LANE; round++) {
      const counts = await runRound(driver, lane * ROUNDS_PER_LANE + round);
      for (const [name, count] of Object.entries(counts))
        totals[name] = (totals[name] ?? 0) + count;
      console.log(`${driver} so far: ${JSON.stringify(totals)}`);
    }
  };
  await allConclusive(Array.from({ length: lanesOf(driver) }, (_, lane) => runLane(lane)));
}

/** Evidence of expired leases: lines of the nodes' logs, and a task that had no holder for half a lease. */
function expiriesOf(trial: AttachTrial): string[] {
  const vacancyMs = longestVacancyMs(trial.services);
  const lines = trial.pods.flatMap(({ node }) => node.stderr.match(EXPIRY) ?? []);
  return vacancyMs < DEFAULT_LEASE_MS / 2 ? lines : [...lines, `no holder for ${vacancyMs} ms`];
}

async function restartPods(driver: string, trial: AttachTrial): Promise<void> {
  const [since, stopwatch] = [Date.now(), new Stopwatch()];
  for (const pod of [...trial.pods]) {
    await trial.addPod();
    await pod.stop();
  }
  await trial.load.settled();
  await expectNoViolation(trial, "a rolling restart");
  const messages = trial.load.messages.filter(({ sentAt }) => sentAt >= since);
  const failed = messages.filter(
    ({ outcome, failed = [] }) => outcome !== "ok" || failed.length > 0,
  );
  const vacancy = `no holder for up to ${longestVacancyMs(trial.services)} ms`;
  console.log(
    `${driver}, restart: ${failed.length} of ${messages.length} messages failed, ${vacancy}`,
  );
  // A stall explains an expiry, and the messages that fail with it. It explains no other failure.
  unlessStalled(stopwatch.read(), DEFAULT_LEASE_MS / 2, () =>
    expect(expiriesOf(trial)).toEqual([]),
  );
  expect(failed).toEqual([]);
}

async function killService(driver: string, trial: AttachTrial): Promise<void> {
  const { service } = await victimOf(trial, KEYS[0] as string);
  const stopwatch = new Stopwatch();
  await service.kill();
  const isServed = async (key: string) =>
    (await trial.load.send("SendToOwner", key))?.outcome === "ok";
  await Promise.all(KEYS.map((key) => trial.until(`${key} is served`, () => isServed(key))));
  const duration = stopwatch.read();
  console.log(`${driver}, kill -9: all keys are served after ${Math.round(duration.ms)} ms`);
  await expectNoViolation(trial, "kill -9");
  expect(expiriesOf(trial).join(), "control: the expiry is noticed").toMatch(
    /stopped renewing.*no holder/,
  );
  expectWithin("the keys are served", duration, 2 * DEFAULT_LEASE_MS);
}

async function expectTwoHolders(command: readonly string[], binary?: string): Promise<void> {
  using _ = await clusterPermit();
  await using trial = await AttachTrial.start({ command, leaseMs: LEASE_MS, binary });
  const symptom = /worked \d+ ms after the next holder/;
  let found = "";
  for (let i = 0; i < CONTROL_ATTEMPTS && !symptom.test(found); i++) {
    await stopWithoutConfirmation(trial, await victimOf(trial, "leader"));
    await trial.recovered();
    found = (await trial.violations()).join("\n");
  }
  expect(found).toMatch(symptom);
}

POSTGRES.describe("attached processes", () => {
  for (const driver of Object.keys(ATTACHED_DRIVERS)) {
    // One after another, since the starts of many pods at once would stall the machine.
    test(
      `${driver}: a rolling restart fails no message and lets no lease expire, and a killed service's keys are served within two leases`,
      () =>
        conclusively(async () => {
          const options = { command: commandOf(driver), leaseMs: DEFAULT_LEASE_MS };
          await using trial = await AttachTrial.start(options);
          await restartPods(driver, trial);
          await killService(driver, trial);
        }),
      TIMEOUT_MS,
    );
  }

  test.concurrent(
    "control: a node that releases without a confirmation has two holders",
    () => expectTwoHolders(commandOf("Go"), UNPROTECTED_BINARY),
    TIMEOUT_MS,
  );

  for (const language of Object.keys(COUNTING_FROM_RESPONSE)) {
    test.concurrent(
      `control: a client in ${language} that counts from the response works beside the next holder`,
      () => expectTwoHolders(commandOf(`control ${language}`)),
      TIMEOUT_MS,
    );
  }

  // Even one round of each driver takes over a minute.
  if (!LONG) return;

  for (const driver of Object.keys(ATTACHED_DRIVERS)) {
    test.concurrent(
      `${driver}: under each fault, a task has one holder, a key has one handler, increments count once, and gaps are told`,
      () => runLanes(driver),
      TIMEOUT_MS,
    );
  }
});
