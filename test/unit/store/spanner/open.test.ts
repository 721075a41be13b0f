import { expect, test } from "bun:test";
import { tablesOf } from "../../../../src/store/spanner/ddl.ts";
import { openSpanner } from "../../../../src/store/spanner/open.ts";
import { commitOf } from "../../../kit/append.ts";
import { expectCode } from "../../../kit/errors.ts";
import { entry, type FullStore } from "../../../contract/world.ts";
import { ManualClock } from "../../../kit/manual-clock.ts";
import { COMMIT_MICROS, FakeSpanner, lookUpAnswer, outcome, settled, TOKEN } from "./fake.ts";

const TABLES = { lockTable: "locktable", logTable: "logtable" };
const FENCE = { name: "l", token: 1_767_323_045_678_901 };

/** Rows of the information schema for correct tables. */
const columns = tablesOf(TABLES).flatMap(({ name: table, columns, primaryKey }) =>
  columns.map(({ name, definition }) => {
    const [type = "", ...rest] = definition.split(" ");
    const flag = (isSet: boolean) => (isSet ? "YES" : "NO");
    const flags = [flag(!rest.includes("NOT")), "NO", flag(type === "TIMESTAMP")];
    return cells(table, name, type, ...flags, primaryKey.join(", "));
  }),
);

function cells(...texts: (string | null)[]) {
  const values = texts.map((stringValue) =>
    stringValue === null ? { nullValue: "NULL_VALUE" } : { stringValue },
  );
  return { values };
}

/** Opens a store. `made`: its clients, in order. */
async function open(schema: readonly object[] = columns) {
  const clock = new ManualClock();
  const made: FakeSpanner[] = [];
  const make = async () => {
    const spanner = new FakeSpanner(clock);
    if (made.length === 0) spanner.next("executeSql", { answer: { rows: schema } });
    made.push(spanner);
    return spanner.client;
  };
  const options = { path: "projects/p/instances/ii/databases/dd", ...TABLES, emulatorHost: null };
  const runtime = { clock, random: { next: () => 0, id: () => "id" } };
  const store = (await openSpanner({ ...options, runtime }, make)) as FullStore;
  return { lock: store.lock, log: store.log, close: () => store.close(), made, clock };
}

test("a store opens even if another object has the name of the optional index", async () => {
  const name = "logtable_by_time";
  const index = cells(name, null, "(key ASC) of logtable", "NO", "NO", "NO", "");
  const table = cells(name, "id", "INT64", "NO", "NO", "NO", "");
  for (const other of [index, table]) {
    const { close } = await open([...columns, other]);
    await close();
  }
});

test("the lock has its own client, which the log never uses", async () => {
  const { lock, log, close, made } = await open();
  expect(made.length).toBe(2);
  const [ofLock, ofLog] = made as [FakeSpanner, FakeSpanner];
  expect(ofLog.calls).toEqual([]);
  const { length } = ofLock.calls;
  // 64 calls are in progress, and the others wait.
  ofLog.onCall = ({ method }) => (method === "executeSql" ? "silence" : undefined);
  for (let n = 0; n < 100; n++) log.read(`k${n}`, 1).catch(() => {}); // by close
  await settled();
  expect(ofLock.calls.length).toBe(length);
  const asked = ofLog.calls.length;
  expect(await outcome(lock.renew(FENCE.name, FENCE.token))).toBe("renewed");
  expect(ofLog.calls.length).toBe(asked);
  await close();
  expect(made.map(({ closed }) => closed)).toEqual([true, true]);
});

test("after a write with an unknown outcome the next write waits, and a renewal does not", async () => {
  const { lock, log, made, clock } = await open();
  for (const spanner of made) {
    spanner.next("commit", "silence");
    spanner.onCall = ({ method }) => {
      if (method === "executeSql") return lookUpAnswer({ [FENCE.name]: TOKEN.stringValue });
      return method === "rollback" ? "silence" : undefined;
    };
  }
  const options = { timeoutMs: 50 };
  const unknown = [
    expectCode(log.commit(commitOf([entry("k", "1", "v")]), FENCE, options), "outcome_unknown"),
    expectCode(lock.renew(FENCE.name, FENCE.token, options), "outcome_unknown"),
  ];
  await settled();
  clock.pass(50);
  await Promise.all(unknown);
  expect(await outcome(lock.renew(FENCE.name, FENCE.token))).toBe("renewed");
  const write = log.commit(commitOf([entry("k", "2", "v")]), FENCE);
  expect(await outcome(write)).toBe("pending");
  made[1]?.last("rollback").answer();
  expect(await write).toMatchObject({ kind: "committed", time: COMMIT_MICROS });
});
