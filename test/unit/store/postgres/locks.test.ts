import { expect, test } from "bun:test";
import { LOCK_ROW_PREFIX } from "../../../../src/store/reserved-names.ts";
import { takeFence } from "../../../contract/world.ts";
import { describeWithPostgres } from "../../../kit/postgres/rule.ts";
import { sharedPostgres } from "../../../kit/postgres/server.ts";
import { openTables } from "./kit.ts";

const LOCKS = 2_000;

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
    expect(await lock.remove(name, token)).toBe(false);
    expect((await lock.read(name))?.ageMs).toBeLessThan(Infinity);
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
      expect(await store.lock.renew(lease.name, lease.token, { timeoutMs: 1_000 })).toBe("renewed");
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
    expect((await countWrites()) - before).toBeLessThan(20);
  }, 30_000);
});
