import { describe, expect, test } from "bun:test";
import type { LockRow, Takeover } from "../../../../../src/store/ports.ts";
import { takeFence } from "../../../../contract/world.ts";
import {
  finish,
  GO_STEPS,
  type GoStep,
  goMarkerSuffix,
  goOnUntil,
} from "../../../../kit/spanner/go-contender.ts";
import {
  ageHeartbeat,
  GO_ID,
  GO_LEASE_MS,
  insertGoRow,
  NAME,
  OUR_ID,
  rowNames,
  tryAppend,
  useBoth,
} from "../../../../kit/spanner/go-kit.ts";
import { describeWithEmulator } from "../../../../kit/spanner/rule.ts";

const EXPIRED_MS = 60_000;
const MIN_AGE_MS = 30_000;
/** Steps after which Go's contender has won, but its row is not written. Hedgerow cannot know whether the contender lives. */
const STRANDED: readonly GoStep[] = ["committed the marker", "updated the row"];
/** Steps before Go's contender commits its marker. The first contender to commit a marker wins. */
const UNDECIDED: readonly GoStep[] = ["read the token", "inserted the marker"];

describeWithEmulator("one lock with the Go system", () => {
  const { store, other, sql, contender } = useBoth();

  /** A takeover by a contender that read `row`. `watchedHeartbeatId`: the heartbeat that it saw unchanged for a lease. */
  const takeOver = (row: LockRow | null, watchedHeartbeatId?: string): Takeover => ({
    name: NAME,
    writer: OUR_ID,
    leaseMs: GO_LEASE_MS,
    expectedToken: row?.token ?? null,
    minAgeMs: MIN_AGE_MS,
    watchedHeartbeatId,
  });

  /** Takes the lock over, by default after a watch. Returns the token. */
  const take = async (watched = true): Promise<number> => {
    const row = await store().lock.read(NAME);
    const beat = watched ? row?.heartbeatId : undefined;
    return (await takeFence(store(), NAME, takeOver(row, beat))).token;
  };

  describe("the Go contender pauses, and Hedgerow takes over meanwhile", () => {
    test("after it checked the lock: it wins by the old state, and Hedgerow loses the lock", async () => {
      await insertGoRow(sql(), EXPIRED_MS);
      const attempt = contender().attempt();
      await goOnUntil(attempt, "checked the lock");
      const fence = { name: NAME, token: await take(false) };
      expect(await store().lock.renew(NAME, fence.token)).toBe("renewed");
      // The Go contender reads Hedgerow's token only now, and so inserts a new marker.
      expect(await finish(attempt)).toBe(true);
      expect(await tryAppend(store(), fence)).toBe("fenced");
      expect(await store().lock.renew(NAME, fence.token)).toBe("lost");
    });

    test.each(UNDECIDED)("after it %s: Hedgerow wins, and keeps the lock", async (step) => {
      await insertGoRow(sql(), EXPIRED_MS);
      const attempt = contender().attempt();
      await goOnUntil(attempt, step);
      const token = await take(false);
      expect(await finish(attempt)).toBe(false);
      expect(await contender().locked()).toBe(true);
      expect(await store().lock.renew(NAME, token)).toBe("renewed");
      expect(await tryAppend(store(), { name: NAME, token })).toBe("written");
    });

    test.each(STRANDED)(
      "after it %s: Hedgerow waits, wins, and loses to its update",
      async (step) => {
        await insertGoRow(sql(), EXPIRED_MS);
        const before = await store().lock.read(NAME);
        const go = contender();
        const attempt = go.attempt();
        await goOnUntil(attempt, step);

        const row = await store().lock.read(NAME);
        expect(row).toMatchObject({ token: before?.token, ageMs: null });
        expect(await store().lock.acquire(takeOver(row))).toEqual({ kind: "refused", row });
        const outdated = takeOver(row, before?.heartbeatId);
        expect(await store().lock.acquire(outdated)).toEqual({ kind: "refused", row });

        const fence = { name: NAME, token: await take() };
        expect(await tryAppend(store(), fence)).toBe("written");
        expect(await finish(attempt)).toBe(true);
        expect(await tryAppend(store(), fence)).toBe("fenced");
        expect(await store().lock.renew(NAME, fence.token)).toBe("lost");
        expect(await store().lock.release(NAME, fence.token)).toBe("lost");
        expect(await go.leader()).toEqual({ token: go.token, writer: GO_ID });
        expect((await store().lock.read(NAME))?.ageMs).toBeLessThan(MIN_AGE_MS);
      },
    );

    test("after it committed the row: Hedgerow cannot take over", async () => {
      await insertGoRow(sql(), EXPIRED_MS);
      expect(await finish(contender().attempt())).toBe(true);
      const row = await store().lock.read(NAME);
      expect(row).toMatchObject({ writer: GO_ID });
      expect(await store().lock.acquire(takeOver(row))).toMatchObject({ kind: "refused" });
    });
  });

  test("after a pause beyond its lease Hedgerow can write until the Go contender commits the row", async () => {
    const fence = { name: NAME, token: await take() };
    await ageHeartbeat(sql(), EXPIRED_MS);
    const go = contender();
    const attempt = go.attempt();
    for (const step of GO_STEPS) {
      await goOnUntil(attempt, step);
      const holds = step !== "committed the row";
      expect(await tryAppend(other(), fence), step).toBe(holds ? "written" : "fenced");
    }
    expect(await finish(attempt)).toBe(true);
    expect(await store().lock.renew(NAME, fence.token)).toBe("lost");
    expect(await go.locked()).toBe(true);
  });

  test("a late renewal between the marker and the update succeeds, and the next one does not", async () => {
    const token = await take();
    await ageHeartbeat(sql(), EXPIRED_MS);
    const attempt = contender().attempt();
    await goOnUntil(attempt, "committed the marker");
    expect(await store().lock.renew(NAME, token)).toBe("renewed");
    expect(await finish(attempt)).toBe(true);
    expect(await store().lock.renew(NAME, token)).toBe("lost");
  });

  test("a renewed row with an abandoned marker is not taken over", async () => {
    await insertGoRow(sql(), EXPIRED_MS);
    await goOnUntil(contender().attempt(), "committed the marker");
    const watched = await store().lock.read(NAME);
    await ageHeartbeat(sql(), EXPIRED_MS - 1);
    const result = await store().lock.acquire(takeOver(watched, watched?.heartbeatId));
    expect(result).toMatchObject({ kind: "refused" });
  });

  test("after a marker was deleted, the watch of the row starts again", async () => {
    await insertGoRow(sql(), 1_000);
    const { token } = await contender().leader();
    const marker = `${NAME}_${goMarkerSuffix(token)}`;
    await sql().execute("insert locktable (name) values (@marker)", { marker });
    const watched = await store().lock.read(NAME);
    await sql().execute("delete from locktable where name = @marker", { marker });
    const result = await store().lock.acquire(takeOver(watched, watched?.heartbeatId));
    expect(result).toMatchObject({ kind: "refused" });
  });

  test("a released lock is free for the Go contender at once, and fenced for Hedgerow", async () => {
    const token = await take();
    expect(await finish(contender().attempt())).toBe(false);
    expect(await store().lock.release(NAME, token)).toBe("released");
    const go = contender();
    expect(await finish(go.attempt())).toBe(true);
    expect(await go.leader()).toEqual({ token: go.token, writer: GO_ID });
    expect(await tryAppend(store(), { name: NAME, token })).toBe("fenced");
  });

  test("a marker for a missing row does not keep Hedgerow from the lock", async () => {
    const attempt = contender().attempt();
    await goOnUntil(attempt, "committed the marker");
    expect(await rowNames(sql())).toEqual([`${NAME}_17241709254077376921`]);
    const token = await take(false);
    expect(await tryAppend(store(), { name: NAME, token })).toBe("written");
    await finish(attempt);
    expect(await store().lock.renew(NAME, token)).toBe("lost");
    expect(await tryAppend(store(), { name: NAME, token })).toBe("fenced");
    await ageHeartbeat(sql(), EXPIRED_MS);
    expect(await take(false)).toBeGreaterThan(token);
  });

  test("of two concurrent contenders for a lock without a row one wins", async () => {
    for (let i = 0; i < 5; i++) {
      await sql().execute("delete from locktable where true");
      const go = contender();
      const [first, ours] = await Promise.all([
        go.insertFirst(),
        store().lock.acquire(takeOver(null)),
      ]);
      expect(first).toBe(ours.kind === "refused");
      expect((await go.leader()).writer).toBe(first ? GO_ID : OUR_ID);
    }
  });

  test("a Go leader's late heartbeat and its deletion of markers do not affect Hedgerow's lock", async () => {
    await insertGoRow(sql(), EXPIRED_MS);
    const fence = { name: NAME, token: await take() };
    await contender().heartbeat();
    expect(await rowNames(sql())).toEqual([NAME]);
    expect(await store().lock.read(NAME)).toMatchObject({ token: fence.token, writer: OUR_ID });
    expect(await store().lock.renew(NAME, fence.token)).toBe("renewed");
    expect(await tryAppend(store(), fence)).toBe("written");
    await store().lock.release(NAME, fence.token);
    expect(await take(false)).toBeGreaterThan(fence.token);
  });
});
