import { expect, test } from "bun:test";
import { SQL } from "bun";
import type { Store } from "../../../../src/store/ports.ts";
import { LOCK_ROW_PREFIX } from "../../../../src/store/reserved-names.ts";
import { takeFence } from "../../../contract/world.ts";
import { describeWithPostgres } from "../../../kit/postgres/rule.ts";
import { sharedPostgres } from "../../../kit/postgres/server.ts";
import { openTables } from "./kit.ts";

const LOCKS = 2_000;

/** Takes the free locks of these names at once. */
function takeFree(
  { lock }: Pick<Store, "lock">,
  ...names: string[]
): Promise<(number | null | undefined)[]> {
  return Promise.all(
    names.map((name) => lock.acquireFree?.({ name, writer: "a:1", leaseMs: 10_000 })),
  );
}

describeWithPostgres("locks on PostgreSQL", () => {
  test("a lock that was released before a promotion is not removed, since it may have a holder", async () => {
    const server = await sharedPostgres();
    const store = await openTables("released", server);
    const { lock } = store;
    const { name, token } = await takeFence(store, "job");
    await lock.release(name, token);
    expect(await lock.listReleased(null, 10)).toEqual([{ name, token }]);
    await server.sql("UPDATE released_locks SET timeline = '00000000'");
    expect(await lock.listReleased(null, 10)).toEqual([]);
    expect(await lock.remove([{ name, token }])).toBe(0);
    expect(await takeFree(store, name)).toEqual([null]);
    expect((await lock.read(name))?.ageMs).toBeLessThan(Infinity);
    await expect(takeFence(store, name, { expectedToken: token, minAgeMs: 0 })).rejects.toThrow(
      "refused",
    );
  });

  test("after a promotion, held and released locks are listed and can be freed, except those with a lease of 1 s", async () => {
    const server = await sharedPostgres();
    const store = await openTables("promoted", server);
    const { lock } = store;
    await takeFence(store, "held", { leaseMs: 10_000 });
    for (const [name, leaseMs] of [
      ["released", 10_000],
      ["freed by an older leader", 1_000],
    ] as const)
      await lock.release(name, (await takeFence(store, name, { leaseMs })).token);
    await server.sql("UPDATE promoted_locks SET timeline = '00000000'");
    const { locks } = await lock.listUnreleased(null, 10);
    expect(locks.map(({ name }) => name)).toEqual(["held", "released"]);
    for (const { name, row } of locks) {
      const seen = { expectedToken: row.token, watchedHeartbeatId: row.heartbeatId };
      await takeFence(store, name, { ...seen, releases: true });
    }
    expect(await takeFree(store, "held", "released")).not.toContain(null);
  });

  test("a row shows the id of its takeover until a renewal, a release or a promotion", async () => {
    const server = await sharedPostgres();
    const store = await openTables("ids", server);
    const { lock } = store;
    const takeoverId = 2 ** 52;
    const showsId = async (name: string) => (await lock.read(name))?.takeoverId === takeoverId;
    const contender = { name: "job", writer: "a:1", leaseMs: 10_000, takeoverId };
    let token = (await takeFence(store, "job", { takeoverId })).token;
    expect(await showsId("job")).toBe(true);
    await lock.release("job", token);
    expect(await showsId("job")).toBe(false);
    token = (await lock.acquireFree?.(contender)) as number;
    expect(await showsId("job")).toBe(true);
    await lock.renew("job", token);
    expect(await showsId("job")).toBe(false);
    await takeFence(store, "job", { takeoverId, expectedToken: token, minAgeMs: 0 });
    expect(await showsId("job")).toBe(true);
    await server.sql("UPDATE ids_locks SET timeline = '00000000'");
    expect(await showsId("job")).toBe(false);
  });

  test("a takeover's token is at least `minToken`, and later ones are greater", async () => {
    const store = await openTables("least", await sharedPostgres());
    const first = await takeFence(store, "job");
    const takeOver = async (expectedToken: number, minToken: number) =>
      (await takeFence(store, "job", { expectedToken, minAgeMs: 0, minToken })).token;
    const ahead = first.token + 86_400_000_000;
    expect(await takeOver(first.token, ahead)).toBe(ahead);
    expect(await takeOver(ahead, first.token)).toBe(ahead + 1);
    expect((await takeFence(store, "new", { minToken: ahead })).token).toBe(ahead);
  });

  test("tokens rise above the greatest removed one, also if the clock is behind it", async () => {
    const server = await sharedPostgres();
    const store = await openTables("ahead", server);
    const { lock } = store;
    for (const name of ["a", "b", "c"])
      await lock.release(name, (await takeFence(store, name)).token);
    const earlier = await takeFence(store, "d");
    await server.sql("UPDATE ahead_locks SET token = token + 86400000000 WHERE name = 'b'");
    const listed = await lock.listReleased(null, 10);
    expect(await lock.remove(listed)).toBe(3);
    expect(
      await server.sql("SELECT name FROM ahead_locks_last WHERE name IN ('a', 'b', 'c')"),
    ).toHaveLength(0);
    // A later removal of a smaller token must not lower the limit.
    await lock.release("d", earlier.token);
    expect(await lock.remove([earlier])).toBe(1);
    expect((await takeFence(store, "b")).token).toBeGreaterThan(listed[1]?.token as number);
    const [token] = await takeFree(store, "a");
    expect(token).toBeGreaterThan(listed[1]?.token as number);
    await lock.release("a", token as number);
    expect((await takeFree(store, "a"))[0]).toBeGreaterThan(token as number);
  });

  test("a free lock whose row another transaction locks is skipped, and the others are taken", async () => {
    const server = await sharedPostgres();
    const store = await openTables("busy", server);
    for (const name of ["a", "b"])
      await store.lock.release(name, (await takeFence(store, name)).token);
    await using other = new SQL(server.url, { max: 1, tls: false });
    const taken = expect.any(Number);
    await other.begin(async (sql) => {
      await sql`SELECT FROM busy_locks WHERE name = 'a' FOR KEY SHARE`;
      expect(await takeFree(store, "a", "b", "c")).toEqual([null, taken, taken]);
    });
    expect(await takeFree(store, "a")).toEqual([taken]);
  });

  test("if another transaction inserts one name, no call of the statement waits for it or writes", async () => {
    const server = await sharedPostgres();
    const store = await openTables("inserted", server);
    await using other = new SQL(server.url, { max: 1, tls: false });
    await other.begin(async (sql) => {
      await sql`INSERT INTO inserted_locks_last VALUES ('b', 1)`;
      expect(await takeFree(store, "a", "b")).toEqual([null, null]);
      expect(await takeFree(store, "a")).toEqual([expect.any(Number)]);
    });
  });

  test("two nodes that take the same names in opposite orders get each lock once", async () => {
    const server = await sharedPostgres();
    const [a, b] = [await openTables("crossed", server), await openTables("crossed", server)];
    const names = Array.from({ length: 50 }, (_, n) => `lock ${n}`);
    let last = names.map(() => 0);
    for (let round = 0; round < 10; round++) {
      const [ofA, ofB] = await Promise.all([
        takeFree(a, ...names),
        takeFree(b, ...names.toReversed()),
      ]);
      ofB.reverse();
      expect(names.filter((_, i) => (ofA[i] === null) === (ofB[i] === null))).toEqual([]);
      const tokens = names.map((_, i) => (ofA[i] ?? ofB[i]) as number);
      expect(tokens.filter((token, i) => token <= (last[i] as number))).toEqual([]);
      await Promise.all(names.map((name, i) => a.lock.release(name, tokens[i] as number)));
      last = tokens;
    }
  });

  test("a removal skips a row that another transaction locks", async () => {
    const server = await sharedPostgres();
    const store = await openTables("skipped", server);
    const { lock } = store;
    for (const name of ["a", "b"]) await lock.release(name, (await takeFence(store, name)).token);
    const listed = await lock.listReleased(null, 10);
    await using other = new SQL(server.url, { max: 1, tls: false });
    await other.begin(async (sql) => {
      await sql`SELECT FROM skipped_locks WHERE name = 'a' FOR KEY SHARE`;
      expect(await lock.remove(listed)).toBe(1);
    });
    expect(await lock.listReleased(null, 10)).toMatchObject([{ name: "a" }]);
  });

  test("listing held locks does not count as watching them", async () => {
    const store = await openTables("listed", await sharedPostgres());
    const { name, token } = await takeFence(store, "job");
    const takeOver = async () => {
      await Bun.sleep(100);
      return takeFence(store, name, { expectedToken: token, minAgeMs: 90 });
    };
    expect(await store.lock.listHeld(10)).toMatchObject([{ name, row: { token, ageMs: null } }]);
    await expect(takeOver()).rejects.toThrow("refused"); // this call begins the watch
    await takeOver();
  });

  test(`a leader renews its lease while ${LOCKS} locks are taken, and few statements renew them all`, async () => {
    const server = await sharedPostgres();
    const store = await openTables("many", server);
    const lease = await takeFence(store, `${LOCK_ROW_PREFIX}c`);
    let isTaken = false;
    const names = Array.from({ length: LOCKS }, (_, n) => `lock ${n}`);
    const taking = Promise.all(names.map((name) => takeFence(store, name))).finally(() => {
      isTaken = true;
    });
    let renewals = 0;
    for (; !isTaken; renewals++) {
      expect(await store.lock.renew(lease.name, lease.token, { timeoutMs: 60_000 })).toBe(
        "renewed",
      );
    }
    expect(renewals).toBeGreaterThan(1);
    const locks = await taking;
    const countWrites = async () =>
      Number((await server.sql("SELECT pg_current_xact_id()::text AS id"))[0]?.id);
    const before = await countWrites();
    for (const [call, result] of [
      ["renew", "renewed"],
      ["release", "released"],
    ] as const) {
      const results = locks.map(({ name, token }) => store.lock[call](name, token));
      expect(new Set<string>(await Promise.all(results))).toEqual(new Set([result]));
    }
    expect(await takeFree(store, ...names)).not.toContain(null);
    expect((await countWrites()) - before).toBeLessThan(20);
  });
});
