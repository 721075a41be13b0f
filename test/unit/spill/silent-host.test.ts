import { expect, test } from "bun:test";
import { HedgerowError } from "../../../src/errors.ts";
import type { SpillStore } from "../../../src/api/spill.ts";
import type { ManualClock } from "../../kit/manual-clock.ts";
import { HOST, storeBesideHost } from "./fake-host.ts";
import { checkAll, outcomeOf, untilRejected } from "../../kit/spill.ts";
import { until } from "../../kit/wait.ts";

const RECORDS = 4_000;
const EXPIRY_MS = 30_000;

/** Passes time and reads from a record on, until the reader gets an error. */
async function readError(store: SpillStore, clock: ManualClock, from = 0) {
  const began = clock.now();
  let error: unknown = null;
  const reading = checkAll(store, 100, from).catch((thrown: unknown) => {
    error = thrown;
  });
  await passUntil(clock, () => error !== null);
  await reading;
  const { code, message, lost } = HedgerowError.from(error);
  return { code, message, lost, tookMs: clock.now() - began };
}

async function passUntil(clock: ManualClock, condition: () => boolean, stepMs = 200) {
  await until(() => {
    clock.pass(stepMs);
    return condition();
  });
}

const silence = new HedgerowError("outcome_unknown", "the node does not respond");
const refused = new HedgerowError("unavailable", "it cannot be reached", {
  cause: Object.assign(new Error("refused"), { code: "ECONNREFUSED" }),
});

test("readers wait for a host that is suspended for a while: nothing is lost, and there is no error", async () => {
  const { host, clock, store } = await storeBesideHost(RECORDS);
  host.failure = silence;
  let read = 0;
  const reading = checkAll(store).then((records) => {
    read = records;
  });
  const resumesAt = clock.now() + 5_000;
  await passUntil(clock, () => clock.now() > resumesAt);
  expect(host.fetches).toBeGreaterThan(3);
  expect(read).toBe(0);
  host.failure = null;
  await passUntil(clock, () => read > 0);
  await reading;
  expect(read).toBe(RECORDS);
  await store.close();
});

test("if the host stays suspended, readers get the range and a hint to retry; later records need no wait", async () => {
  const { host, clock, store } = await storeBesideHost(RECORDS);
  host.failure = silence;
  const first = await readError(store, clock);
  expect(first.code).toBe("out_of_reach");
  const { from, to } = first.lost ?? { from: -1, to: -1 };
  expect(first.message).toContain(`records ${from} to ${to - 1} are out of reach`);
  expect(first.message).toContain(`${HOST}, which does not respond`);
  expect(first.message.match(/again later/g)).toHaveLength(1);
  expect(first.tookMs).toBeWithin(10_000, 13_000);
  const next = await readError(store, clock, to);
  expect([next.code, next.lost?.from]).toEqual(["out_of_reach", to]);
  expect(next.tookMs).toBeLessThan(2_000);
  host.failure = null;
  clock.pass(6_000); // the store pauses its attempts for so long
  expect(await checkAll(store)).toBe(RECORDS);
  await store.close();
});

test("segments on a host that was unreachable for a whole expiry are lost, for readers and writers", async () => {
  const { host, clock, store } = await storeBesideHost(RECORDS, { expiryMs: EXPIRY_MS });
  await using writer = store.writer(); // it keeps the store from expiring
  host.failure = silence;
  const { code, lost } = await readError(store, clock);
  expect(code).toBe("out_of_reach");
  const expires = clock.now() + 2 * EXPIRY_MS;
  await passUntil(clock, () => clock.now() > expires, 2_000);
  const later = await readError(store, clock, lost?.from);
  expect(later).toMatchObject({ code: "data_lost", lost });
  expect(later.message).toContain(HOST);
  expect(() => writer.append("x")).toThrow("are lost");
  expect(store.stats().lost).toBeGreaterThan(0);
});

test("members suspect a host: writers get out_of_reach, and continue once it responds", async () => {
  const { host, spill, clock, store } = await storeBesideHost(RECORDS);
  host.failure = silence;
  spill.addressVacated(HOST);
  expect((await untilRejected(store, "out_of_reach")).lost?.from).toBeGreaterThan(0);
  const { tiers, lost, outOfReach } = store.stats();
  expect([lost, outOfReach]).toEqual([0, tiers.remoteDisk.records + tiers.remoteMemory.records]);
  host.failure = null;
  spill.memberJoined(HOST);
  await until(() => host.renewals > 0);
  expect(await outcomeOf(() => store.writer().append(""))).toBeUndefined();
  expect(store.stats().outOfReach).toBe(0);
  await store.close();
  clock.pass(60_000);
});

test("no process listens at the address of a removed member: its records are lost at once", async () => {
  const { host, spill, clock, store } = await storeBesideHost(RECORDS);
  await using _ = store.writer();
  host.failure = silence;
  const waiting = outcomeOf(checkAll(store));
  await until(() => host.fetches > 0);
  host.failure = refused;
  host.members.length = 0;
  const { code, lost, tookMs } = await readError(store, clock);
  expect(code).toBe("data_lost");
  expect(tookMs).toBeLessThan(2_000);
  expect(await waiting).toBe("data_lost");
  clock.pass(15_000); // the earlier outage has no effect
  expect((await readError(store, clock, lost?.to)).code).toBe("data_lost");
  spill.addressVacated(HOST);
  await untilRejected(store, "data_lost");
});

test("a host that leaves is first stopping and then gone: its records are lost, not out of reach", async () => {
  const { host, spill, clock, store } = await storeBesideHost(RECORDS);
  host.members.length = 0;
  host.failure = new HedgerowError("stopped", "the node is stopping");
  spill.addressVacated(HOST);
  await until(() => store.stats().outOfReach > 0);
  const { outOfReach } = store.stats();
  host.failure = refused;
  const goneAt = clock.now();
  await passUntil(clock, () => store.stats().lost > 0);
  expect(clock.now() - goneAt).toBeLessThan(3_000);
  expect(store.stats()).toMatchObject({ lost: outOfReach, outOfReach: 0 });
  expect(() => store.writer().append("x")).toThrow("no process listens there");
});
