import { expect, mock, test } from "bun:test";
import { durationFromMs } from "@bufbuild/protobuf/wkt";
import * as fc from "fast-check";
import { ClaimLease } from "../../../src/client/lease/claim-lease.ts";
import { ClientClaim, type Grant } from "../../../src/client/lease/client-claim.ts";
import { Renewer } from "../../../src/client/lease/renewer.ts";
import { NodeAddresses } from "../../../src/client/transport/node-addresses.ts";
import { leaseTiming } from "../../../src/lease/timing.ts";
import { confirmedClaim, NO_JITTER } from "../../kit/confirmed-claim.ts";
import { Machine, MAX_DRIFT } from "../../simulation/world/machine.ts";
import { Scheduler } from "../../simulation/world/scheduler.ts";

const LEASE_MS = 2_000;
const timing = leaseTiming(LEASE_MS);

/** What happens to one renewal. All times are in milliseconds of the simulated world. */
interface Fate {
  readonly thereMs: number;
  /** The request or its response does not arrive. */
  readonly lost: boolean;
  /** Pause of the node between its read of the claim and its response. */
  readonly stoppedMs: number;
  readonly backMs: number;
}

interface World {
  readonly fates: readonly Fate[];
  readonly nodeRate: number;
  readonly callerRate: number;
  /** Delay of the grant. */
  readonly grantMs: number;
  /** Time of the node's last renewal. */
  readonly lastRenewalAt: number;
  /** Start and duration of a pause of the caller, which does nothing meanwhile. */
  readonly pause: readonly [number, number];
}

/**
 * Returns whether the caller believed that it held the claim, until when, and when another caller could acquire the
 * claim at the earliest. With `control`, the caller counts a lease from when it reads the response.
 */
function believed(world: World, control = false) {
  const scheduler = new Scheduler();
  const caller = new Machine(scheduler, world.callerRate);
  let renewedAt = 0;
  const renewEveryMs = timing.renewEveryMs / world.nodeRate;
  for (let at = 0; at <= world.lastRenewalAt; at += renewEveryMs) {
    scheduler.at(at, () => (renewedAt = at));
  }
  // The database's clock has the maximum speed.
  const last = Math.floor(world.lastRenewalAt / renewEveryMs) * renewEveryMs;
  const freeAt = last + timing.takeoverAgeMs / (1 + MAX_DRIFT);
  const heldForMs = () => Math.max(0, timing.holdMs - (scheduler.now - renewedAt) * world.nodeRate);
  const fates = world.fates[Symbol.iterator]();
  const renew: Grant["renew"] = ({ timeoutMs }) =>
    new Promise((resolve, reject) => {
      const fate = fates.next().value ?? { thereMs: 0, lost: true, stoppedMs: 0, backMs: 0 };
      const sentAt = caller.now();
      const late = caller.schedule(timeoutMs, () => reject(new Error("late")));
      if (fate.lost) return;
      scheduler.after(fate.thereMs, () => {
        const forMs = Math.floor(heldForMs());
        scheduler.after(fate.stoppedMs + fate.backMs, () =>
          caller.arrive(() => {
            late.cancel();
            resolve(durationFromMs(control ? forMs + caller.now() - sentAt : forMs));
          }),
        );
      });
    });
  let begun = false;
  let until = 0;
  scheduler.at(world.grantMs, () => {
    const lease = durationFromMs(Math.floor(timing.holdMs));
    void confirmedClaim(caller, { lease, renew }).then(async (claim) => {
      if (claim === null) return;
      begun = true;
      await claim.lost;
      until = scheduler.now;
    });
  });
  const [stoppedAt, stoppedMs] = world.pause;
  scheduler.at(stoppedAt, () => caller.pause());
  scheduler.at(stoppedAt + stoppedMs, () => caller.resume());
  scheduler.runUntil(60_000);
  return { begun, until, freeAt };
}

const rate = fc.double({ min: 1 - MAX_DRIFT, max: 1 + MAX_DRIFT, noNaN: true });
/** Mostly short, sometimes longer than a lease. */
const delay = fc.oneof(
  { weight: 4, arbitrary: fc.nat(20) },
  { weight: 1, arbitrary: fc.nat(3 * LEASE_MS) },
);
const fate = fc.record({
  thereMs: delay,
  lost: fc.oneof({ weight: 4, arbitrary: fc.constant(false) }, fc.boolean()),
  stoppedMs: delay,
  backMs: delay,
});
const worlds = fc.record({
  fates: fc.array(fate, { maxLength: 40 }),
  nodeRate: rate,
  callerRate: rate,
  grantMs: delay,
  lastRenewalAt: fc.nat(20_000),
  pause: fc.tuple(fc.nat(20_000), delay),
});

/** Whether the caller believed in its claim for too long. A paused caller may notice the end when it resumes. */
function tooLong(world: World, { until, freeAt }: ReturnType<typeof believed>): boolean {
  const [stoppedAt, stoppedMs] = world.pause;
  const resumedAt = stoppedAt + stoppedMs;
  const asleep = stoppedAt <= freeAt && freeAt <= resumedAt;
  return until > Math.max(freeAt, asleep ? resumedAt : 0);
}

test("with any delay, loss or pause, a client stops believing in its claim before another can acquire it", async () => {
  let begun = 0;
  await fc.assert(
    fc.property(worlds, (world) => {
      const found = believed(world);
      if (found.begun) begun++;
      expect(tooLong(world, found)).toBe(false);
    }),
    { numRuns: 2_000 },
  );
  expect(begun).toBeGreaterThan(500);
});

test("control: a client that counts from when it reads a response continues for too long", async () => {
  const checked = fc.assert(
    fc.property(worlds, (world) => !tooLong(world, believed(world, true))),
    { numRuns: 5_000 },
  );
  await expect(checked).rejects.toThrow("Property failed");
});

/** Returns until when a client holds its claim, if the renewals in `hanging` get no response. */
function heldUntil(hanging: (call: number) => boolean) {
  const scheduler = new Scheduler();
  const caller = new Machine(scheduler, 1);
  let calls = 0;
  const renew: Grant["renew"] = ({ timeoutMs }) =>
    new Promise((resolve, reject) => {
      if (hanging(calls++)) caller.schedule(timeoutMs, () => reject(new Error("late")));
      else caller.schedule(1, () => resolve(durationFromMs(LEASE_MS)));
    });
  let until = Number.POSITIVE_INFINITY;
  void confirmedClaim(caller, { lease: durationFromMs(LEASE_MS), renew }).then(async (claim) => {
    await claim?.lost;
    until = scheduler.now;
  });
  scheduler.runUntil(10 * LEASE_MS);
  return { until, calls };
}

test("if a proxy sends 19 of 20 renewals to dead nodes, the client keeps its claim", () => {
  expect(heldUntil((call) => call % 20 !== 0).until).toBe(Number.POSITIVE_INFINITY);
});

test("if all renewals hang, the client loses its claim after the lease, and stops renewing", () => {
  const { until, calls } = heldUntil((call) => call > 0);
  expect(until).toBe(LEASE_MS);
  expect(calls).toBeLessThanOrEqual(32);
});

test("if all renewals succeed, the client sends eight in each lease", () => {
  expect(heldUntil(() => false).calls).toBeWithin(79, 82);
});

test("after a suspend that timers do not count, the client notices the loss within a second", () => {
  const scheduler = new Scheduler();
  const caller = new Machine(scheduler, 1);
  const forMs = 80_000;
  let suspendedMs = 0;
  const clock = {
    bootId: caller.bootId,
    now: () => caller.now() + suspendedMs,
    wallMicros: () => caller.wallMicros(),
    schedule: (ms: number, run: () => void) => caller.schedule(ms, run),
  };
  const renew = async () => durationFromMs(forMs);
  let until = Number.POSITIVE_INFINITY;
  void confirmedClaim(clock, { lease: durationFromMs(forMs), renew }).then(async (claim) => {
    await claim?.lost;
    until = scheduler.now;
  });
  scheduler.at(100, () => (suspendedMs = forMs));
  scheduler.runUntil(forMs);
  expect(until).toBeWithin(100, 1_101);
});

test("while a silent node confirms no grant with a long lease, at most 16 renewals are in flight", () => {
  const scheduler = new Scheduler();
  const renew = mock(() => new Promise<undefined>(() => {}));
  void confirmedClaim(new Machine(scheduler), { lease: durationFromMs(600_000), renew });
  scheduler.runUntil(60_000);
  expect(renew).toHaveBeenCalledTimes(16);
});

test("a response after the deadline does not revive a lease", () => {
  const clock = new Machine(new Scheduler(), 1);
  const sentAt = clock.now();
  const grant = { lease: durationFromMs(8_000), sentAt, renew: async () => undefined };
  const lease = new ClaimLease(clock, grant, () => {});
  lease.apply(8_000, sentAt + 7_000, sentAt + 8_000);
  expect(lease.deadline).toBe(sentAt + 8_000);
});

test("after an eighth of the lease without a success, each retry replaces the connections, and has a random pause", () => {
  const scheduler = new Scheduler();
  const clock = new Machine(scheduler, 1);
  const replacedAt: number[] = [];
  const addresses = new NodeAddresses(["http://service.test"], () =>
    replacedAt.push(scheduler.now),
  );
  const renewer = new Renewer(clock, { ...NO_JITTER, next: () => 0 }, addresses);
  const calls = { renew: () => new Promise<never>(() => {}), release: async () => {} };
  const grant = { id: "7", lease: durationFromMs(8_000), sentAt: clock.now(), ...calls };
  void ClientClaim.confirm(renewer, { what: "the lock" }, grant);
  scheduler.runUntil(2_300);
  expect(replacedAt).toEqual([2_000, 2_125, 2_250]);
});
