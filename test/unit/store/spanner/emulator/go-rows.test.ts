import { expect, test } from "bun:test";
import { microsOf } from "../../../../../src/store/spanner/values.ts";
import { entry, takeFence } from "../../../../contract/world.ts";
import { append } from "../../../../kit/append.ts";
import { GO_ID, GO_LEASE_MS, NAME, OUR_ID, useBoth } from "../../../../kit/spanner/go-kit.ts";
import { GoLog } from "../../../../kit/spanner/go-log.ts";
import { describeWithEmulator } from "../../../../kit/spanner/rule.ts";

const micros = (timestamp: string) => microsOf(timestamp) ?? 0;
/** A permit of Hedgerow. */
const OURS = { owner: OUR_ID, holder: OUR_ID, incarnation: 7, grant: "g", detached: false };

describeWithEmulator("rows that both systems write", () => {
  const { store, other, sql, contender, fence } = useBoth();
  const go = () => new GoLog(sql(), GO_ID);

  test("both systems read the same history for any limit, without rows that have no timestamp", async () => {
    const claim = await fence(NAME);
    const history: [string, number][] = [];
    for (const value of ["a", "c"]) {
      history.unshift([value, micros(await go().put("k", value))]);
      const [timestamp = 0] = await append(store().log, [entry("k", value, `our ${value}`)], claim);
      history.unshift([`our ${value}`, timestamp]);
    }
    expect(history.length).toBe(4);
    await sql().execute("insert logtable (key, id, value) values ('k', 'no-time', 'lost')");
    for (const [limit, expected] of [
      [0, history.slice(0, 1)],
      [2, history.slice(0, 2)],
      [-1, history],
      [-2, history.slice(3)],
    ] as const) {
      const ours = await other().log.read("k", limit);
      expect(ours.map(({ value, timestamp }) => [value, timestamp])).toEqual(expected);
      const theirs = await go().get("k", limit);
      expect(theirs.map(({ value, timestamp }) => [value, micros(timestamp)])).toEqual(expected);
    }
  });

  test("the Go system's noAppend row is the newest version until another one is written", async () => {
    await go().put("k", "appended");
    await go().put("k", "replaced", { noAppend: true });
    await go().put("k", "newest", { noAppend: true });
    const read = async () => (await store().log.read("k", -1)).map(({ id, value }) => [id, value]);
    expect(await read()).toEqual([
      ["-", "newest"],
      [expect.any(String), "appended"],
    ]);
    await go().put("k", "after");
    expect((await read()).map(([, value]) => value)).toEqual(["after", "newest", "appended"]);
    await append(store().log, [entry("k", "-", "ours")]);
    const seen = (await go().get("k", -1)).map(({ value }) => value);
    expect(seen).toEqual(["ours", "after", "appended"]);
  });

  test("each system recognizes the leader of the other", async () => {
    const startedAt = performance.now();
    const maxAgeMs = () => Math.max(GO_LEASE_MS, performance.now() - startedAt);
    const { token } = await fence(NAME);
    const seen = await contender().leader();
    expect(seen.writer).toBe(OUR_ID);
    expect(micros(seen.token)).toBe(token);
    const { diffMs } = await contender().check();
    expect(diffMs).toBeLessThan(maxAgeMs());

    await sql().execute("delete from locktable where true");
    const first = contender();
    expect(await first.insertFirst()).toBe(true);
    const row = await store().lock.read(NAME);
    expect(row).toMatchObject({ writer: GO_ID, token: micros(first.token), leaseMs: null });
    expect(row?.ageMs).toBeGreaterThanOrEqual(0);
    expect(row?.ageMs).toBeLessThan(maxAgeMs());
  });

  test("rows of an older Go system, without writer or token, are read", async () => {
    await sql().execute(
      `insert locktable (name, heartbeat, token) values ('${NAME}', PENDING_COMMIT_TIMESTAMP(), PENDING_COMMIT_TIMESTAMP())`,
    );
    expect(await store().lock.read(NAME)).toMatchObject({ writer: "" });
    await sql().execute("insert locktable (name) values ('bare')");
    const bare = await store().lock.read("bare");
    expect(bare).toMatchObject({ writer: "", token: 0 });
    await takeFence(store(), "bare", { expectedToken: 0, minAgeMs: 1_000 });
  });

  test("permits of both systems count towards the limit, and the last release deletes the semaphore", async () => {
    const claim = await fence(NAME);
    const { semaphores } = store();
    await go().createSemaphore("s", 2, GO_ID);
    const nothing = { semaphore: "s", limit: 2, release: [], acquire: [] };
    const take = async (limit: number, permit = OURS) =>
      (await semaphores.change([{ ...nothing, limit, acquire: [permit] }], claim))[0];
    const giveBack = (owner: string, grant: string) =>
      semaphores.change([{ ...nothing, release: [{ owner, grant }] }], claim);
    expect((await semaphores.read("s")).limit).toBe(2);

    expect(await go().acquire("s", GO_ID)).toBe("acquired");
    expect(await take(2)).toEqual(["acquired"]);
    expect(await go().acquire("s", OUR_ID)).toBe("already acquired");
    expect(await go().acquire("s", "10.0.0.5:8080")).toBe("full");
    expect(await take(2, { ...OURS, owner: "10.0.0.5:8080" })).toEqual(["full"]);
    expect(await take(2, { ...OURS, owner: GO_ID })).toEqual(["held"]);
    const gos = { owner: GO_ID, holder: GO_ID, incarnation: 0, grant: "", detached: false };
    expect((await semaphores.read("s")).permits).toEqual([gos, OURS]);
    expect((await go().holders("s")).toSorted()).toEqual([GO_ID, OUR_ID].toSorted());

    await giveBack(GO_ID, "");
    expect(await go().holders("s")).toEqual([OUR_ID]);
    await go().release("s", OUR_ID);
    expect((await semaphores.read("s")).permits).toEqual([]);
    expect(await go().readSemaphore("s")).toBeNull();
  });

  test("the Go system recognizes Hedgerow's semaphores, and their new limit after the last permit", async () => {
    const claim = await fence(NAME);
    const { semaphores } = store();
    const change = { semaphore: "s", limit: 2, release: [], acquire: [OURS] };
    expect(await semaphores.change([change], claim)).toEqual([["acquired"]]);
    expect(await go().readSemaphore("s")).toEqual({ limit: 2, value: "delete-on-empty" });
    expect(await go().acquire("s", GO_ID)).toBe("acquired");
    const back = [OURS, { owner: GO_ID, grant: "" }];
    await semaphores.change([{ ...change, release: back, acquire: [] }], claim);
    expect(await go().readSemaphore("s")).toBeNull();
    await semaphores.change([{ ...change, limit: 5 }], claim);
    expect((await go().readSemaphore("s"))?.limit).toBe(5);
  });
});
