import { expect, spyOn, test } from "bun:test";
import { microsOf } from "../../../../../src/store/spanner/values.ts";
import { entry } from "../../../../contract/world.ts";
import { append, commitOf } from "../../../../kit/append.ts";
import { changeSchema, freshDatabase } from "../../../../kit/spanner/database.ts";
import { ddlStatements } from "../../../../../src/store/spanner/ddl.ts";
import { useBoth } from "../../../../kit/spanner/go-kit.ts";
import { describeWithEmulator } from "../../../../kit/spanner/rule.ts";
import { spannerWorld } from "../../../../contract/spanner-world.ts";
import type { LogStore } from "../../../../../src/store/ports.ts";
import { systemRuntime } from "../../../../../src/runtime/system.ts";
import { makeClient } from "../../../../../src/store/spanner/client.ts";
import { Connection } from "../../../../../src/store/spanner/connection.ts";
import { spannerLog } from "../../../../../src/store/spanner/log.ts";

const SIZE = { count: 10, bytes: 1e6 };
const idsOf = ({ entries }: { entries: readonly { id: string }[] }) => entries.map(({ id }) => id);

describeWithEmulator("reads of the log", () => {
  const { store, sql } = useBoth();

  test.each<
    [string, (log: LogStore, at: number) => ReturnType<LogStore["readPage"] | LogStore["newest"]>]
  >([
    ["readPage", (log) => log.readPage("k", null, SIZE)],
    ["changes", (log) => log.changes("k", 0, SIZE)],
    ["newest", (log, at) => log.newest("k", at, null, SIZE)],
  ])("a write between the two reads of %s does not change the page", async (_, readPage) => {
    await using world = await spannerWorld();
    const client = await makeClient(world.emulatorHost);
    const runtime = systemRuntime();
    await using connection = new Connection({ client, database: world.path, runtime });
    const log = spannerLog(connection, { lockTable: "locktable", logTable: "logtable" });
    const [at = 0] = await append(log, [entry("k", "-", "before")]);
    const readOnly = connection.readOnly.bind(connection);
    connection.readOnly = (what, options, work) =>
      readOnly(what, options, (snapshot) => {
        const query = snapshot.query.bind(snapshot);
        snapshot.query = async <Columns extends readonly (string | null)[]>(
          ...call: Parameters<typeof query>
        ) => {
          const rows = await query<Columns>(...call);
          await append(log, [entry("k", "-", "after")]);
          return rows;
        };
        return work(snapshot);
      });
    expect((await readPage(log, at)).entries).toMatchObject([{ value: "before" }]);
    expect(await log.read("k", 0)).toMatchObject([{ value: "after" }]);
  });

  test("a background read has low priority and minutes, and a lookup of many keys joins no table", async () => {
    await using world = await spannerWorld();
    const client = await makeClient(world.emulatorHost);
    const runtime = systemRuntime();
    await using connection = new Connection({ client, database: world.path, runtime });
    const log = spannerLog(connection, { lockTable: "locktable", logTable: "logtable" });
    await append(log, [entry("7", "1", "v")]);
    const sent = spyOn(client, "executeSql");
    await log.changes("other", 0, SIZE, { isBackground: true });
    const keys = Array.from({ length: 1_000 }, (_, n) => `${n}`);
    const { newest } = await log.lookUp({ keys, ids: [], locks: [] });
    expect(newest.filter((head) => head !== null)).toMatchObject([{ key: "7" }]);
    const [scan, lookup] = sent.mock.calls as unknown as [object, { timeout: number }][];
    expect(lookup?.[0]).toMatchObject({ sql: expect.not.stringContaining("JOIN") });
    expect(lookup?.[0]).not.toHaveProperty("requestOptions");
    expect(scan?.[0]).toMatchObject({ requestOptions: { priority: "PRIORITY_LOW" } });
    expect(scan?.[1].timeout).toBeGreaterThan(60_000);
  });

  test("reads and conditions name the index by time, and do without it once it is dropped", async () => {
    const tables = { lockTable: "locktable", logTable: "logtable" };
    await using database = await freshDatabase(ddlStatements(tables));
    const client = await makeClient(database.host);
    await using connection = new Connection({
      client,
      database: database.path,
      runtime: systemRuntime(),
    });
    await append(spannerLog(connection, tables), [entry("k", "1", "v")]);
    const sent = spyOn(client, "executeSql");
    const read = async (log: LogStore) =>
      expect(await log.read("k", 0)).toMatchObject([{ id: "1" }]);
    const check = async (log: LogStore) => {
      const commit = { ...commitOf([]), expected: [{ key: "k", id: "1" }] };
      expect(await log.commit(commit, null)).toMatchObject({ kind: "committed" });
    };
    /** Whether each query of two calls has named the index. */
    const hintsOf = async (call: typeof read) => {
      const log = spannerLog(connection, tables);
      sent.mockClear();
      for (let i = 0; i < 2; i++) await call(log);
      return sent.mock.calls.map(([request]) => request?.sql?.includes("FORCE_INDEX"));
    };
    for (const call of [read, check]) expect(await hintsOf(call)).toEqual([true, true]);
    await changeSchema(database, "DROP INDEX logtable_by_time");
    for (const call of [read, check]) expect(await hintsOf(call)).toEqual([true, false, false]);
  });

  test("versions with one timestamp are ordered by id across pages of history, and trimmed one by one", async () => {
    const { log } = store();
    const [at = 0] = await append(
      log,
      ["1", "2", "3"].map((id) => entry("k", id, "v")),
    );
    const two = { count: 2, bytes: 1e6 };
    expect(idsOf(await log.readPage("k", null, two))).toEqual(["3", "2"]);
    expect(idsOf(await log.readPage("k", { timestamp: at, id: "2" }, two))).toEqual(["1"]);
    expect(await log.readAfter("k", { timestamp: at, id: "2" }, 9)).toMatchObject([{ id: "3" }]);
    expect(idsOf(await log.changes("", 0, two))).toEqual(["1", "2", "3"]);
    expect(idsOf(await log.newest("", at, null, two))).toEqual(["3"]);
    expect(await log.trim([{ key: "k", before: at + 1 }], 2, 9, null)).toBe(1);
    expect(idsOf(await log.readPage("k", null, SIZE))).toEqual(["3", "2"]);
  });

  test("a row without a timestamp is no version, but its id is taken", async () => {
    const { log } = store();
    await sql().execute("insert logtable (key, id) values ('k', '1'), ('k', '-')");
    expect(idsOf(await log.changes("", 0, SIZE))).toEqual([]);
    expect(idsOf(await log.newest("", await log.end(), null, SIZE))).toEqual([]);
    const found = await log.lookUp({ keys: ["k"], ids: [{ key: "k", id: "1" }], locks: [] });
    expect(found).toMatchObject({ newest: [null], versions: [{ timestamp: 0 }] });
    expect(await log.commit(commitOf([entry("k", "1", "v")]), null)).toEqual({ kind: "refused" });
  });

  test("rows with fractions of a microsecond are each in one page of changes", async () => {
    const { log } = store();
    const times = [".0000011", ".0000019", ".0000025"].map((part) => `2020-01-01T00:00:00${part}Z`);
    const rows = times.map((time, id) => `('k', '${id}', '${time}')`);
    await sql().execute(`insert logtable (key, id, timestamp) values ${rows}`);
    const one = { count: 1, bytes: 1e6 };
    const first = await log.changes("", 0, one);
    expect([idsOf(first), first.position]).toEqual([["0", "1"], microsOf(times[0]) ?? 0]);
    expect(idsOf(await log.changes("", first.position, one))).toEqual(["2"]);
  });
});
