import { describe, expect, test } from "bun:test";
import { append } from "../../kit/append.ts";
import { entry, takeFence, useWorld } from "../../contract/world.ts";
import { memoryWorld, sqliteWorld } from "../../contract/worlds.ts";

const HOUR_MS = 3_600_000;
const LEASE_MS = 1_000;

describe.each([
  ["memory", memoryWorld],
  ["SQLite", sqliteWorld],
] as const)("%s: when the wall clock is changed", (_, makeWorld) => {
  const { world, store, fence } = useWorld(makeWorld);
  const takeOver = (expectedToken: number | null) =>
    takeFence(store(), "demo", { expectedToken, minAgeMs: LEASE_MS });

  test("a lease is neither shorter nor longer", async () => {
    const { token } = await fence("demo");
    world().clock.jumpWallMs(HOUR_MS);
    await expect(takeOver(token)).rejects.toThrow("refused");
    world().clock.jumpWallMs(-2 * HOUR_MS);
    await world().passMs(LEASE_MS - 1);
    await expect(takeOver(token)).rejects.toThrow("refused");
    await world().passMs(1);
    await takeOver(token);
  });

  test("tokens still rise, also over a deleted row", async () => {
    let { token } = await fence("demo");
    for (const jumpMs of [-HOUR_MS, HOUR_MS / 2, -10, 0]) {
      world().clock.jumpWallMs(jumpMs);
      if (jumpMs === 0) await world().deleteLockRow("demo");
      else await store().lock.release("demo", token);
      const next = await takeOver(jumpMs === 0 ? null : token);
      expect(next.token).toBeGreaterThan(token);
      ({ token } = next);
    }
  });

  test("entries' times still rise, over all keys", async () => {
    const times: number[] = [];
    for (const jumpMs of [0, -HOUR_MS, 5, HOUR_MS, -HOUR_MS]) {
      world().clock.jumpWallMs(jumpMs);
      for (const key of ["k", "l"]) {
        const batch = [entry(key, `id-${times.length}`, "v"), entry("-", "-", "v")];
        times.push(...(await append(store().log, batch)));
      }
    }
    expect(times.length).toBe(20);
    expect(new Set(times).size).toBe(20);
    expect(times).toEqual(times.toSorted((a, b) => a - b));
  });
});

describe("SQLite: heartbeats of unknown age", () => {
  const { world, store, fence } = useWorld(sqliteWorld);

  const CHANGES = {
    // The new boot is longer than the old one was at the heartbeat, whose age would otherwise seem known.
    "of another boot": () => world().clock.reboot(HOUR_MS),
    "from the future": () => world().clock.passMs(-50),
    missing: () => world().sql("UPDATE locktable SET heartbeat = NULL"),
  };
  test.each(Object.entries(CHANGES))(
    "a heartbeat %s allows a takeover only after it was watched",
    async (_, change) => {
      const { token: expectedToken } = await fence("demo");
      change();
      const row = await store().lock.read("demo");
      expect(row).toMatchObject({ token: expectedToken, ageMs: null });
      for (const watchedHeartbeatId of [undefined, "x"]) {
        const early = takeFence(store(), "demo", { expectedToken, watchedHeartbeatId });
        await expect(early).rejects.toThrow("refused");
      }
      await takeFence(store(), "demo", { expectedToken, watchedHeartbeatId: row?.heartbeatId });
      expect((await store().lock.read("demo"))?.ageMs).toBe(0);
    },
  );

  test("a released lock is free whatever the boot", async () => {
    const { token } = await fence("demo");
    await store().lock.release("demo", token);
    world().clock.reboot(100);
    expect((await store().lock.read("demo"))?.ageMs).toBe(Number.POSITIVE_INFINITY);
    await takeFence(store(), "demo", { expectedToken: token });
  });

  test("a leader's renewal after a reboot has an age by the new clock", async () => {
    const { token } = await fence("demo");
    world().clock.reboot(100);
    expect(await store().lock.renew("demo", token)).toBe("renewed");
    await world().passMs(7);
    expect((await store().lock.read("demo"))?.ageMs).toBe(7);
  });

  test("a row without a token has token 0, and is taken over with it", async () => {
    world().sql("INSERT INTO locktable (name, heartbeat, boot) VALUES ('demo', 0, '')");
    expect(await store().lock.read("demo")).toMatchObject({ token: 0, writer: "" });
    await expect(fence("demo")).rejects.toThrow("refused");
    await takeFence(store(), "demo", { expectedToken: 0 });
  });

  test("tokens rise even if the stored last token was deleted", async () => {
    const { token } = await fence("demo");
    world().sql("DELETE FROM hedgerow_meta");
    world().clock.jumpWallMs(-HOUR_MS);
    const next = await takeFence(store(), "demo", { expectedToken: token });
    expect(next.token).toBe(token + 1);
  });
});
