// Troubles of other keys, and planned stops. Each function returns the violations.
import { BRIEF_PREFIXES, BRIEF_TIMEOUT_MS } from "./drivers.ts";
import type { NeighborScene } from "./neighbor-scene.ts";

type NeighborFault = (scene: NeighborScene) => Promise<string[]>;

/** Threads of the driver for Python. */
const THREADS = 64;
/** Milliseconds in which a scene sets all its alarms. A slower machine only spreads their times. */
const SETUP_MS = 5_000;
/** Milliseconds in which an uncalled alarm would be charged for two attempts. */
const TWO_ATTEMPTS_MS = 2 * BRIEF_TIMEOUT_MS + 5_000;

/** More alarms than threads hang in two prefixes. A message, and the alarm of a third prefix, must still run. */
export const hangingAlarms: NeighborFault = async (scene) => {
  const { trial } = scene;
  const [first, second] = BRIEF_PREFIXES;
  const order = { next: "hang", delayMs: SETUP_MS } as const;
  await scene.setAlarms(1, { delayMs: 2 * SETUP_MS }, first);
  let hanging: string[][];
  try {
    hanging = await Promise.all([first, second].map((each) => scene.setAlarms(200, order, each)));
  } catch (error) {
    // On a slow machine the first alarms hang while messages still set the last ones.
    if (trial.runs.filter(({ message }) => message === undefined).length < THREADS) throw error;
    return [`no room for a message: ${error}`];
  }
  await trial.until("the alarms hang", () => scene.alarmRuns(hanging.flat()).length >= THREADS);
  const [since, { commits }] = [Date.now(), trial.watcher];
  await Bun.sleep(SETUP_MS + TWO_ATTEMPTS_MS);
  // A refusal costs two commits, and the node then pauses for a second.
  const maxCommits = 4 + (2 * (Date.now() - since)) / 1_000;
  const recent = Map.groupBy(
    commits.filter(({ at }) => at >= since),
    ({ key }) => key,
  );
  const looping = [...recent].filter(([, { length }]) => length > maxCommits);
  const keys = [trial.newKey(first), trial.newKey()];
  const sent = await Promise.all(
    keys.map((key) => trial.calls.send(scene.service, key, { verb: "write" })),
  );
  const unhandled = sent.filter(({ outcome }) => outcome !== "replied");
  if (unhandled.length === 0) {
    const other = await scene.setAlarms(1, {});
    await trial.until("another prefix's alarm runs", () => scene.haveEnded(other));
  }
  return [
    ...looping.map(([key, { length }]) => `hot loop: ${key} has ${length} commits`),
    ...unhandled.map(({ key, code }) => `no room for a message: ${key} has ended with ${code}`),
    ...scene.violations(),
  ];
};

/** 200 alarms are overdue, and each blocks its thread for 100 ms. The process must keep its keys, and run each once. */
export const blockingAlarms: NeighborFault = async (scene) => {
  const { trial, pod } = scene;
  const keys = await scene.setAlarms(200, {
    next: "block",
    nextWaitMs: 100,
    delayMs: 2 * SETUP_MS,
  });
  await scene.service.stop();
  await Bun.sleep(2 * SETUP_MS);
  const service = await trial.addService(pod);
  const probe = trial.newKey();
  const tokenOf = async () => (await trial.call<{ token?: string }>("Owner", { key: probe })).token;
  await trial.untilReplied(service, probe, { verb: "read" });
  const token = await tokenOf();
  const violations = new Set<string>();
  await trial.until("the alarms have run", async () => {
    const { outcome, code } = await trial.calls.send(service, probe, { verb: "read" });
    if (outcome !== "replied") violations.add(`no room for a message: it has ended with ${code}`);
    if ((await tokenOf()) !== token) violations.add("lost keys: the token has changed");
    return violations.size > 0 || scene.haveEnded(keys);
  });
  const runs = scene.alarmRuns(keys).filter(({ id }) => trial.serviceOf(id) === service);
  const repeated = runs.length - new Set(runs.map(({ key }) => key)).size;
  if (repeated > 0) violations.add(`repeated: ${repeated} runs of handlers`);
  return [...violations, ...scene.violations()];
};

/** An alarm kills each process while slower ones run. It must fail, and they must not. */
export const crashingAlarm: NeighborFault = async (scene) => {
  const { trial, pod } = scene;
  const healthy = await scene.setAlarms(3, { nextWaitMs: 5_000, delayMs: 2_000 });
  const crashing = await scene.setAlarms(1, { next: "crash", nextWaitMs: 2_500, delayMs: 2_000 });
  scene.service.isEnding = true;
  while (!scene.haveEnded([...healthy, ...crashing])) {
    const { service } = scene;
    await trial.until(
      "the process crashes, or the alarms end",
      () => !service.running || scene.haveEnded([...healthy, ...crashing]),
    );
    if (pod.services.length > 10) break;
    if (!service.running) (await pod.startService()).isEnding = true;
  }
  const survivors = crashing.filter((key) => scene.alarmOf(key) !== "failed");
  return [...survivors.map((key) => `crashing alarm not failed: ${key}`), ...scene.violations()];
};

/** More planned stops than an alarm may have crashes, each during a slow alarm's attempt. */
export const plannedStops: NeighborFault = async (scene) => {
  const { trial, pod } = scene;
  const keys = await scene.setAlarms(2, { nextWaitMs: 8_000 });
  for (let stops = 0; stops < 4 && !scene.haveEnded(keys); stops++) {
    const { service } = scene;
    const isRunning = () => scene.alarmRuns(keys).some(({ id }) => trial.serviceOf(id) === service);
    await trial.until("an alarm runs", () => isRunning() || scene.haveEnded(keys));
    await service.stop();
    await trial.addService(pod);
  }
  await trial.until("the alarms have run", () => scene.haveEnded(keys));
  return scene.violations();
};
