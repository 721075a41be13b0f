import { expect, test } from "bun:test";
import { markerName } from "../../../../../src/store/spanner/lock-row.ts";
import { takeFence } from "../../../../contract/world.ts";
import { goMarkerSuffix } from "../../../../kit/spanner/go-contender.ts";
import { ago, insertGoRow, NAME, rowNames, useBoth } from "../../../../kit/spanner/go-kit.ts";
import { describeWithEmulator } from "../../../../kit/spanner/rule.ts";

const LEASE_MS = 60_000;

describeWithEmulator("old markers", () => {
  const { store, sql, contender } = useBoth();

  /** Takes the lock over and releases it. Returns the takeover's marker. */
  const takeAndRelease = async (): Promise<string> => {
    const expectedToken = (await store().lock.read(NAME))?.token ?? null;
    const takeover = { expectedToken, leaseMs: LEASE_MS, minAgeMs: LEASE_MS };
    const { token } = await takeFence(store(), NAME, takeover);
    expect(await store().lock.release(NAME, token)).toBe("released");
    return markerName(NAME, expectedToken);
  };

  /** Sets the age of a marker. */
  const age = (marker: string, ms: number): Promise<string> =>
    sql().execute("update locktable set heartbeat = @at where name = @marker", {
      marker,
      at: ago(ms),
    });

  test("Hedgerow's markers are deleted by the first takeover that comes two leases later", async () => {
    await insertGoRow(sql(), 10 * LEASE_MS);
    const first = await takeAndRelease();
    const second = await takeAndRelease();
    const third = await takeAndRelease();
    expect(await rowNames(sql())).toEqual([NAME, first, second, third].toSorted());
    await age(first, 2 * LEASE_MS);
    await age(second, 1.9 * LEASE_MS);
    const fourth = await takeAndRelease();
    expect(await rowNames(sql())).toEqual([NAME, second, third, fourth].toSorted());
  });

  test("the Go system's markers are deleted once the row's newer token is two leases old", async () => {
    const old = `${NAME}_${goMarkerSuffix("2025-01-02T03:04:05Z")}`;
    for (const [tokenAgeMs, stays] of [
      [1.9 * LEASE_MS, true],
      [2 * LEASE_MS, false],
    ] as const) {
      await sql().execute("delete from locktable where true");
      await sql().execute("insert locktable (name) values (@old)", { old });
      await insertGoRow(sql(), tokenAgeMs, tokenAgeMs);
      const marker = await takeAndRelease();
      const expected = stays ? [NAME, old, marker] : [NAME, marker];
      expect(await rowNames(sql())).toEqual(expected.toSorted());
      expect(await contender().locked()).toBe(false);
    }
  });

  test("rows that only look like markers stay", async () => {
    await insertGoRow(sql(), 10 * LEASE_MS);
    const locks = ["_canary", "_123", "_10421133356497209798", "_", "_7_7", "2", "_canary_5"].map(
      (suffix) => NAME + suffix,
    );
    const others = ["_12x", "_999999999999999999999", "_canary_42", "x_42", "_ 42", "_٣"].map(
      (suffix) => NAME + suffix,
    );
    for (const name of locks) {
      await sql().execute(
        "insert locktable (name, heartbeat, token, writer) values (@name, @at, @at, 'w:1')",
        { name, at: { timestamp: "2025-01-02T03:04:05Z" } },
      );
    }
    for (const name of others) {
      await sql().execute("insert locktable (name) values (@name)", { name });
    }
    await age(await takeAndRelease(), 3 * LEASE_MS);
    const second = await takeAndRelease();
    expect(await rowNames(sql())).toEqual([NAME, second, ...locks, ...others].toSorted());
  });
});
