// Who waits for whom, and what it costs. `bench inbox` measures the same cases with real processes.
import { expect, test } from "bun:test";
import { CUT_OFF_MS } from "../../../../src/actors/inbox/drainer-link.ts";
import { MAX_REMEMBERED_KEYS } from "../../../../src/actors/inbox/key-scheduler.ts";
import { SILENCE_MS, SWEPT_KEYS } from "../../../../src/actors/inbox/named-keys.ts";
import { CAPACITY, InboxTwin, keyOf, keysOf, missingText, type Row, rowOf } from "./inbox-twin.ts";

/** A multiple of 3 and 6, behind all other keys. */
const LAST = 900_000;

function restingRows(keys: readonly string[], method: string): [string, Row][] {
  return keys.map((key) => [key, { ...rowOf(method), restsFor: missingText(method) }]);
}

test("without the table a drainer makes six statements a minute, and it notices a new table within 10 s", async () => {
  const twin = new InboxTwin({ exists: false });
  await twin.pass(59_000);
  expect(twin.counts).toMatchObject({ checks: 6, polls: 0, pages: 0 });
  await twin.pass(1_000);
  twin.exists = true;
  expect(await twin.timeCall(keyOf(1))).toBeLessThanOrEqual(10_100);
});

test.each([1, 30])(
  "an idle cluster of %d owners polls five times a second, and sweeps twice a minute",
  async (owners) => {
    const twin = new InboxTwin({ owners });
    await twin.pass(5_000);
    Object.assign(twin.counts, { checks: 0, polls: 0, pages: 0 });
    await twin.pass(60_000);
    expect(twin.counts).toMatchObject({ checks: 0, polls: 300, pages: 2 });
  },
);

test("a call that no poll shows is found by the next sweep, and at once after an outage", async () => {
  const twin = new InboxTwin();
  await twin.pass(2_000);
  twin.rows.set(keyOf(1), rowOf());
  expect(await twin.timeUntilDone(keyOf(1))).toBeWithin(25_000, 30_000);
  twin.isDown = true;
  await twin.pass(500);
  twin.rows.set(keyOf(2), rowOf());
  twin.isDown = false;
  expect(await twin.timeUntilDone(keyOf(2))).toBeLessThan(1_200);
  expect(twin.counts.errors).toBe(1);
});

test("a drainer that starts during a short outage runs calls a second after it, and reports no error", async () => {
  const twin = new InboxTwin({ isDown: true });
  await twin.pass(100);
  twin.isDown = false;
  expect(await twin.timeCall(keyOf(0))).toBeLessThan(1_500);
  expect(twin.counts.errors).toBe(0);
});

test("six owners run twice as many slow handlers as three, and a stop leaves no timer", async () => {
  const running: number[] = [];
  for (const owners of [3, 6]) {
    const twin = new InboxTwin({ owners, handlerMs: 20_000 });
    await twin.pass(100);
    twin.commit(keysOf(900));
    await twin.pass(1_000);
    running.push(twin.counts.running);
    twin.stop();
    await twin.pass(0);
    expect(twin.clock.timers.size).toBe(0);
  }
  expect(running).toEqual([3 * 28, 6 * 28]);
});

test.each([
  { backfill: "40,000 keys", keys: 40_000, calls: 1 },
  { backfill: "300 keys with 100 calls each", keys: 300, calls: 100 },
])(
  "beside a backfill of $backfill with slow handlers, a new call begins at once",
  async ({ keys, calls }) => {
    const twin = new InboxTwin({ handlerMs: 3_000 });
    await twin.pass(100);
    twin.commit(keysOf(keys), "add", calls);
    for (const n of [0, 1, 2]) expect(await twin.timeCall(keyOf(LAST + n))).toBeLessThan(3_500);
    for (const { demands } of twin.runners)
      expect(demands[0]?.sweptKeys).toBeLessThan(SWEPT_KEYS.high + 1_000);
  },
);

test("a new call passes a backfill that was queued call by call", async () => {
  const twin = new InboxTwin();
  await twin.pass(100);
  for (const key of keysOf(9_000)) twin.commit([key]);
  await twin.pass(500);
  expect(await twin.timeCall(keyOf(LAST))).toBeLessThan(500);
});

test("of more keys than an owner remembers, each runs once, although another owner's handlers hang", async () => {
  const twin = new InboxTwin({ owners: 2, handlerMs: 0 });
  twin.hung.add(1);
  await twin.pass(100);
  twin.commit(keysOf(3 * MAX_REMEMBERED_KEYS));
  await twin.pass(1_000);
  expect(twin.rows.size).toBe(1.5 * MAX_REMEMBERED_KEYS);
  expect(twin.counts.tries).toBe(1.5 * MAX_REMEMBERED_KEYS + 28);
});

test("a draining backlog costs few requests to the drainer, and keeps the handlers busy", async () => {
  const rows = keysOf(6_000).map((key): [string, Row] => [key, rowOf()]);
  const twin = new InboxTwin({ owners: 1, handlerMs: 50, responseMs: 50, pageMs: 200, rows });
  // With 28 keys at once, the handlers alone need 10,750 ms.
  expect(await twin.timeUntilDone(keyOf(5_999))).toBeLessThan(11_500);
  expect(twin.keyRequests).toBeLessThan(20);
});

test("while busy keys take all slots, a new key runs after their time slice", async () => {
  const twin = new InboxTwin({ owners: 1, handlerMs: 2_000 });
  await twin.pass(100);
  for (const key of keysOf(CAPACITY)) twin.commit([key], "add", 1_000);
  await twin.pass(500);
  expect(await twin.timeCall(keyOf(LAST))).toBeWithin(5_000, 8_000);
});

test("resting calls are rarely tried, hold up no call that only a sweep finds, and run when their method comes", async () => {
  const [mistyped, awaited] = [keysOf(10_000), keysOf(30, 10_000)];
  const rows = [...restingRows(mistyped, "mistyped"), ...restingRows(awaited, "next")];
  const twin = new InboxTwin({ rows: [...rows, [keyOf(LAST), rowOf()]] });
  expect(await twin.timeUntilDone(keyOf(LAST))).toBeLessThan(500);
  await twin.pass(2_000);
  twin.counts.tries = 0;
  await twin.pass(30_000);
  expect(twin.counts.tries).toBeLessThan(600);
  twin.methods.add("next");
  await twin.pass(6_000);
  expect(twin.rows.size).toBe(mistyped.length);
  twin.methods.add("mistyped");
  await twin.pass(20_000);
  expect(twin.rows.size).toBe(0);
});

test("an owner that is cut off from the drainer delays no other, and finds its own keys until the link works", async () => {
  const twin = new InboxTwin();
  await twin.pass(100);
  twin.cut.add(1);
  twin.commit(keysOf(2_400));
  for (const n of [0, 2]) expect(await twin.timeCall(keyOf(LAST + n))).toBeLessThan(500);
  await twin.pass(CUT_OFF_MS + SILENCE_MS);
  expect(twin.logger.lines.join()).toContain("so this one finds its own");
  expect(twin.rows.size).toBe(0);
  twin.cut.clear();
  await twin.pass(2 * SILENCE_MS);
  twin.counts.polls = 0;
  await twin.pass(10_000);
  expect(twin.counts.polls).toBe(50);
});

test("the keys of a lost response are named again", async () => {
  const twin = new InboxTwin();
  await twin.pass(2_000);
  twin.cut.add(1);
  twin.commit([keyOf(1)]);
  await twin.pass(300);
  twin.cut.clear();
  expect(await twin.timeUntilDone(keyOf(1))).toBeLessThan(SILENCE_MS);
});

test.each([
  { owner: "that reaches the drainer", isCutOff: false },
  { owner: "that is cut off", isCutOff: true },
])("an owner $owner gets a call from a brief change of the placement", async ({ isCutOff }) => {
  const twin = new InboxTwin();
  await twin.pass(100);
  if (isCutOff) twin.cut.add(1);
  await twin.pass(CUT_OFF_MS + SILENCE_MS);
  twin.commit([keyOf(1)]);
  await twin.placeElsewhere(400);
  expect(twin.rows.size).toBe(1);
  expect(await twin.timeUntilDone(keyOf(1))).toBeLessThan(2_500);
});
