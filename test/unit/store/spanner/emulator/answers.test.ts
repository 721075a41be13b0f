// Responses of Cloud Spanner that the emulator never sends.
import { expect, test } from "bun:test";
import { systemRuntime } from "../../../../../src/runtime/system.ts";
import { makeClient } from "../../../../../src/store/spanner/client.ts";
import { Connection } from "../../../../../src/store/spanner/connection.ts";
import { spannerSemaphores } from "../../../../../src/store/spanner/semaphores.ts";
import { COMMIT_TIMESTAMP, insert } from "../../../../../src/store/spanner/values.ts";
import {
  type Answers,
  EMPTY_DATABASE,
  fakeGoogle,
  METHODS,
  part,
  row,
  text,
  whole,
} from "../../../../kit/spanner/fake-google.ts";
import { expectWithin, realTimeTests, Stopwatch } from "../../../../kit/real-time.ts";

const DATABASE = "projects/p/instances/ii/databases/dd";
const RESET = { code: 13, says: "Received RST_STREAM with code 2 (Internal server error)" };
const EOS = { code: 13, says: "Received unexpected EOS on DATA frame from server." };
const NO_TOKEN = { code: 2, says: "Getting metadata from plugin failed with error: ETIMEDOUT" };
const COMMITTED = part(1, whole(1, 1_700_000_000));
/** A result with one column and no rows. */
const COLUMNS = part(1, part(1, part(1, text(1, "c"))));
const WRITE = [insert("logtable", { key: "k", timestamp: COMMIT_TIMESTAMP })];
const QUERY = { sql: "SELECT 1" };

async function connected(answers: Answers) {
  const google = await fakeGoogle({ ...EMPTY_DATABASE, ...answers });
  const connection = new Connection({
    client: await makeClient(google.host),
    database: DATABASE,
    runtime: systemRuntime(),
  });
  return {
    google,
    connection,
    async [Symbol.asyncDispose]() {
      await connection.close();
      await google[Symbol.asyncDispose]();
    },
  };
}

test.each([RESET, EOS, NO_TOKEN])("a read that fails with %p is retried", async (refusal) => {
  await using spanner = await connected({
    [METHODS.executeSql]: (call) => (call === 0 ? refusal : row("found")),
  });
  const rows = await spanner.connection.query("read", {}, QUERY);
  expect(rows).toEqual([["found"]]);
});

test("a read whose retries fail, too, ends with unavailable, and one with another error with store_failed", async () => {
  for (const refusal of [RESET, NO_TOKEN]) {
    await using spanner = await connected({ [METHODS.executeSql]: () => refusal });
    const reading = spanner.connection.query("read", {}, QUERY);
    expect(await reading.catch((error) => error)).toMatchObject({ code: "unavailable" });
  }
  await using spanner = await connected({ [METHODS.executeSql]: () => ({ code: 13 }) });
  const reading = spanner.connection.query("read", {}, QUERY);
  expect(await reading.catch((error) => error)).toMatchObject({ code: "store_failed" });
  expect(spanner.google.calls.get(METHODS.executeSql)).toBe(1);
});

test("a commit without credentials is sent later, and one whose connection broke has an unknown outcome", async () => {
  await using lacking = await connected({
    [METHODS.commit]: (call) => (call === 0 ? NO_TOKEN : COMMITTED),
  });
  expect(await lacking.connection.write("write", {}, WRITE)).toBe(1_700_000_000_000_000);
  await using broken = await connected({ [METHODS.commit]: () => RESET });
  const writing = broken.connection.write("write", {}, WRITE);
  expect(await writing.catch((error) => error)).toMatchObject({ code: "outcome_unknown" });
  expect(broken.google.calls.get(METHODS.commit)).toBe(1);
});

test("a canceled large read ends at Spanner, and its session is free", async () => {
  await using spanner = await connected({
    [METHODS.executeStreamingSql]: (call) => (call === 0 ? "never" : COLUMNS),
  });
  const { google, connection } = spanner;
  const caller = new AbortController();
  const reading = connection.query("read", { signal: caller.signal }, QUERY, "large");
  while (!google.calls.has(METHODS.executeStreamingSql)) await Bun.sleep(1);
  caller.abort();
  expect(await reading.catch((error) => error)).toMatchObject({ code: "canceled" });
  for (let waited = 0; !google.canceled.has(METHODS.executeStreamingSql); waited++) {
    if (waited === 1_000) throw new Error("Spanner continues the read");
    await Bun.sleep(1);
  }
});

realTimeTests(60_000)("an error of a large read arrives at once", async () => {
  await using spanner = await connected({ [METHODS.executeStreamingSql]: () => ({ code: 9 }) });
  const stopwatch = new Stopwatch();
  const reading = spanner.connection.query("read", {}, QUERY, "large");
  expect(await reading.catch((error) => error)).toMatchObject({ code: "store_failed" });
  expectWithin("the error", stopwatch.read(), 2_000);
});

test("permits are read as streams, since plain responses end at 10 MiB", async () => {
  await using spanner = await connected({
    [METHODS.executeSql]: () => ({ code: 9, says: "Result set too large" }),
    [METHODS.executeStreamingSql]: () => COLUMNS,
  });
  const tables = { lockTable: "locktable", logTable: "logtable" };
  const semaphores = spannerSemaphores(spanner.connection, tables);
  expect(await semaphores.read("s")).toMatchObject({ permits: [] });
});

test("a session is created with the field that Spanner requires", async () => {
  const requests: Uint8Array[] = [];
  await using spanner = await connected({
    [METHODS.createSession]: (_, request) => {
      requests.push(request);
      return text(1, "s");
    },
    [METHODS.commit]: () => COMMITTED,
  });
  await spanner.connection.write("write", {}, WRITE);
  // Field 2, `session`, is an empty message.
  for (const request of requests) expect([...request.slice(-2)]).toEqual([0x12, 0]);
  expect(requests.length).toBeGreaterThan(0);
});

realTimeTests(60_000)(
  "an aborted commit is retried when Spanner says, and is sent to the leader of its rows",
  async () => {
    const sent: number[] = [];
    const stopwatch = new Stopwatch();
    await using spanner = await connected({
      [METHODS.commit]: (call) => {
        sent.push(performance.now());
        return call === 0 ? { code: 10, retryAfter: 1 } : COMMITTED;
      },
    });
    await spanner.connection.write("write", {}, WRITE);
    const [first = 0, second = 0] = sent;
    expect(second - first).toBeGreaterThanOrEqual(990);
    expectWithin("the retry", { ...stopwatch.read(), ms: second - first }, 3_000);
    const header = "x-goog-spanner-route-to-leader";
    for (const method of [METHODS.commit, METHODS.createSession]) {
      expect(spanner.google.headers.get(method)?.get(header)).toEqual(["true"]);
    }
  },
);
