// Faults that need an exact order of events, and so get two quiet nodes of their own.
import { Inconclusive } from "../../kit/real-time.ts";
import { StallMeter } from "../../kit/stall-meter.ts";
import type { TcpProxy } from "../../kit/tcp-proxy.ts";
import { until } from "../../kit/wait.ts";
import {
  changeConditionDuringPause,
  LONG_LEASE,
  purgeDuringPause,
} from "../../process/faults/late-writes.ts";
import { Recorder } from "../../process/faults/recorder.ts";
import { Cluster, type Node } from "../../process/processes.ts";
import { eventsOf } from "./checks.ts";
import { clusterPermit } from "./cluster-permit.ts";
import type { CodeChange } from "./drivers.ts";
import { DriverProcess, proxiesBefore } from "./driver-process.ts";

export const WAIT_MS = 60_000;
/** Time that work needs after its signal. */
const WIND_DOWN_MS = 1_500;
/** Time for which a grant is still on its way after its call was interrupted. */
const CROSSING_MS = 100;
/** Time after a cancellation at which a client has not yet aborted its request. */
const STILL_OPEN_MS = 750;
/** Time for which a client waits for the response to a canceled request. A later grant ends with its lease. */
const CANCELED_OPEN_MS = 1_000;
/** A shorter stall lets no response miss that time. */
const TOLERATED_STALL_MS = 700;
/** Time within which a claim that nobody uses must be released. Far below its lease. */
const RELEASED_MS = 4_000;
/** Time for the end of a request, which HTTP/2 sends in a frame of its own. Far below the timeout of an attempt. */
const REQUEST_END_MS = 500;

export interface Scene {
  readonly cluster: Cluster;
  readonly leader: Node;
  readonly follower: Node;
  readonly recorder: Recorder;
  /** Broken promises that no stall of the machine can excuse. */
  readonly violations: string[];
  /**
   * Records a broken promise that a stall can cause: a claim that is still held, or a late wait. With `interruptedAt`,
   * a short stall counts only near that time.
   */
  leak(symptom: string, interruptedAt?: number): void;
  /** Starts a driver with the addresses of these nodes, and waits until it has connected. */
  startDriver(...nodes: Node[]): Promise<DriverProcess>;
  /** The same with one host:port. */
  startDriverAt(host: string): Promise<DriverProcess>;
}

export interface Race {
  run(scene: Scene): Promise<void>;
  /** What the checks say of a client that loses the race. */
  readonly symptom: RegExp;
  /** Makes the client for Node lose this race. */
  readonly defect: CodeChange;
}

export interface RaceOutcome {
  readonly violations: readonly string[];
  /** `error` is inconclusive if the machine had stalled. */
  readonly leaks: readonly { readonly symptom: string; readonly error: Error }[];
}

function leakError(stalls: StallMeter, symptom: string, interruptedAt?: number): Error {
  if (interruptedAt === undefined) return stalls.errorFor(symptom, TOLERATED_STALL_MS);
  const [from, to] = [interruptedAt - CANCELED_OPEN_MS, interruptedAt + CANCELED_OPEN_MS];
  const error = stalls.errorFor(symptom, TOLERATED_STALL_MS, from, to);
  // A much longer stall can delay the release itself.
  return error instanceof Inconclusive ? error : stalls.errorFor(symptom, RELEASED_MS / 2, from);
}

export async function runRace(
  race: Pick<Race, "run">,
  command: readonly string[],
): Promise<RaceOutcome> {
  using _ = await clusterPermit();
  await using resources = new AsyncDisposableStack();
  const cluster = resources.use(await Cluster.start({ nodes: 2, flags: LONG_LEASE }));
  await cluster.settled(WAIT_MS);
  const [leader, follower] = await cluster.leaderAndFollowers();
  const recorder = new Recorder();
  // A driver counts once it has connected: its start needs much CPU time, and no race depends on it.
  const drivers: DriverProcess[] = [];
  using stalls = new StallMeter(() => [leader, follower, ...drivers]);
  const leaks: RaceOutcome["leaks"][number][] = [];
  const startDriverAt = async (...hosts: string[]) => {
    const driver = resources.use(
      new DriverProcess(command, "a", await proxiesBefore(hosts, resources)),
    );
    const answer = await driver.call("Get", { key: "any", limit: "0" }, WAIT_MS);
    if (!answer.ok) throw new Error(`the driver cannot read: ${answer.message}`);
    drivers.push(driver);
    return driver;
  };
  const scene: Scene = {
    cluster,
    leader,
    follower,
    recorder,
    violations: [],
    leak: (symptom, at) => void leaks.push({ symptom, error: leakError(stalls, symptom, at) }),
    startDriver: (...nodes) => startDriverAt(...nodes.map(({ place }) => place.http)),
    startDriverAt,
  };
  await race.run(scene);
  const violations = [...scene.violations, ...(await recorder.violations(leader))];
  return { violations, leaks };
}

/** Numbers of the holders and waiters of a lock or semaphore. */
async function claimOf(
  { leader }: Scene,
  name: string,
): Promise<{ held?: number; waiting?: number }> {
  type Claims = Partial<Record<"locks" | "semaphores", { held?: number; waiting?: number }[]>>;
  const answer = await leader.call<Claims>("Claims", { name }, WAIT_MS);
  if (!answer.ok) throw new Error(`Claims: ${answer.message}`);
  return answer.value.locks?.[0] ?? answer.value.semaphores?.[0] ?? {};
}

function eventOf<Kind extends "began" | "ended" | "closed">(driver: DriverProcess, kind: Kind) {
  return until(`the driver reports ${kind}`, () => eventsOf(driver.events, kind)[0], WAIT_MS);
}

/** Cancels a call or closes its client, and waits for the time in which a grant may still be on its way. */
export async function interrupt(
  driver: DriverProcess,
  how: "cancellation" | "close",
  cancel: AbortController,
): Promise<void> {
  const interruptions = () => eventsOf(driver.events, "interrupted").length;
  const before = interruptions();
  if (how === "close") driver.signal("SIGTERM");
  else cancel.abort();
  await until("the driver is interrupted", () => interruptions() > before, WAIT_MS);
  await Bun.sleep(CROSSING_MS);
}

/** A proxy holds a grant back while `interrupt` ends its call. Afterwards the claim must be free. */
async function interruptGrant(
  scene: Scene,
  driver: DriverProcess,
  method: "Lock" | "Permit",
  how: "cancellation" | "close",
): Promise<void> {
  const name = `${method}-${how}`;
  const replies = driver.proxies.map((proxy) => proxy.loseReplyTo(name));
  const cancel = new AbortController();
  const call = driver.call(method, { name }, WAIT_MS, how === "close" ? undefined : cancel.signal);
  await until(`${name} is granted`, () => isHeld(scene, name), WAIT_MS);
  await interrupt(driver, how, cancel);
  for (const reply of replies) reply.release();
  const answer = await call;
  if (!answer.ok && answer.code === "internal") scene.violations.push(answer.message);
  await expectFree(scene, name, `${method} is held after its ${how}`);
}

/** A lock becomes free shortly after its waiter was canceled, and no response reaches that waiter any more. */
async function freeAfterCancellation(scene: Scene, driver: DriverProcess): Promise<void> {
  const { leader } = scene;
  const name = "freed-late";
  const held = await leader.call<{ token: string }>(
    "AcquireLock",
    { name, leaseMs: 60_000 },
    WAIT_MS,
  );
  if (!held.ok) throw new Error(`AcquireLock: ${held.message}`);
  const replies = driver.proxies.map((proxy) => proxy.loseReplyTo(name));
  const cancel = new AbortController();
  const call = driver.call("Lock", { name }, WAIT_MS, cancel.signal);
  await until("the driver waits", async () => (await claimOf(scene, name)).waiting, WAIT_MS);
  cancel.abort();
  await call;
  await Bun.sleep(STILL_OPEN_MS);
  await leader.call("ReleaseLock", { name, token: held.value.token }, WAIT_MS);
  await Bun.sleep(CROSSING_MS);
  await expectFree(scene, name, "a lock is granted to its canceled waiter");
  for (const reply of replies) reply.release();
}

export async function isHeld(scene: Scene, name: string): Promise<boolean> {
  await Bun.sleep(20);
  return Boolean((await claimOf(scene, name)).held);
}

/** Returns whether the claim becomes free, or `isPassedOn` returns true. Otherwise it records the leak. */
export async function expectFree(
  scene: Scene,
  name: string,
  leak: string,
  isPassedOn = () => false,
): Promise<boolean> {
  const [interruptedAt, deadline] = [Date.now(), performance.now() + RELEASED_MS];
  // Only a read that begins after the deadline shows a leak.
  for (let isLate = false; (await isHeld(scene, name)) && !isPassedOn();) {
    if (isLate) {
      scene.leak(leak, interruptedAt);
      return false;
    }
    isLate = performance.now() > deadline;
  }
  return true;
}

const REFUSED_WRITES =
  /(?=.*^put-\d+ is there, though refused: conflict)(?=.*^delete-\d+ is there)(?=.*^purge-\d+ is there)(?=.*^transaction-\d+ is there)/ms;

export const SHORT_RACES: Readonly<Record<string, Race>> = {
  "conditions change while the leader is paused": {
    symptom: REFUSED_WRITES,
    defect: [/isPermanentRefusal\((\w+), conditionsOf\(\w+\)\)/, '$1.code === "conflict"'],
    async run({ recorder, leader, follower, startDriver }) {
      const caller = await startDriver(follower);
      await changeConditionDuringPause({ recorder, caller, paused: leader, running: follower });
    },
  },

  "a client closes at SIGTERM while its work under a lock winds down": {
    symptom: /worked \d+ ms after the next holder began/,
    defect: [/endWork\(.*\.#held\.keys\(\).*\);/, "null;"],
    async run(scene) {
      const { recorder, leader, startDriver } = scene;
      const [holder, waiter] = await Promise.all([startDriver(leader), startDriver(leader)]);
      const name = "closing";
      const call = holder.call("Lock", { name, windDownMs: WIND_DOWN_MS }, WAIT_MS);
      await eventOf(holder, "began");
      const waiting = waiter.call("Lock", { name }, WAIT_MS);
      await until("the other waits", async () => (await claimOf(scene, name)).waiting, WAIT_MS);
      const writes = Array.from({ length: 4 }, () =>
        recorder.put(holder, { key: name, ifVersion: "" }),
      );
      holder.signal("SIGTERM");
      await Promise.all([call, ...writes, eventOf(holder, "closed")]);
      const hasBegun = () => eventsOf(waiter.events, "began").length > 0;
      const leak = "a lock is held after the close of its holder";
      if (!(await expectFree(scene, name, leak, hasBegun)) && !hasBegun()) return;
      const answer = await waiting;
      if (!answer.ok && !hasBegun())
        return scene.leak(`the waiter has got no lock: ${answer.message}`);
      const lateMs = (await eventOf(holder, "ended")).at - (await eventOf(waiter, "began")).at;
      if (lateMs > 0)
        scene.violations.push(`a closing holder worked ${lateMs} ms after the next holder began`);
    },
  },

  "grants cross their cancellation, and the close of their client": {
    symptom: /Lock is held after its cancellation\nPermit is held after its cancellation/,
    defect: [/signal: wait\d*\.signal, acquisition \}/, "signal, acquisition }"],
    async run(scene) {
      const driver = await scene.startDriver(scene.leader);
      await interruptGrant(scene, driver, "Lock", "cancellation");
      await interruptGrant(scene, driver, "Permit", "cancellation");
      await freeAfterCancellation(scene, driver);
      await interruptGrant(scene, driver, "Lock", "close");
    },
  },
};

export const LONG_RACES: Readonly<Record<string, Race>> = {
  "a put lies in a paused node's socket until it is purged and erased": {
    symptom: /is back after the purge of erased-/,
    defect: [/\{ \.\.\.(\w+), validUntil \}/, "$1"],
    async run({ cluster, recorder, leader, follower, startDriver }) {
      const caller = await startDriver(follower, leader);
      const proxy = caller.proxies[0] as TcpProxy;
      const keepOpen = async (key: string) => {
        await proxy.nextRequest(key);
        await Bun.sleep(REQUEST_END_MS);
        proxy.silence();
      };
      const scene = { recorder, caller, paused: follower, running: leader };
      await purgeDuringPause(scene, cluster, (key) => void keepOpen(key));
    },
  },
};
