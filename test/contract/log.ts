import { describe, expect, test } from "bun:test";
import { MAX_VALUE_BYTES } from "../../src/limits.ts";
import { NO_APPEND_ID } from "../../src/store/ports.ts";
import { append, commitOf } from "../kit/append.ts";
import { expectCode } from "../kit/errors.ts";
import { entry, type MakeWorld, useWorld } from "./world.ts";

export function logContract(makeWorld: MakeWorld): void {
  describe("log", () => {
    const { store, other, put, values, fence, takeOver } = useWorld(makeWorld);

    test("an entry is read as written, through any connection", async () => {
      const timestamp = await put("k", "id-1", "hello");
      expect(timestamp).toBeGreaterThan(1_577_836_800_000_000);
      expect(await other().log.read("k", 0)).toEqual([
        { ...entry("k", "id-1", "hello"), timestamp },
      ]);
    });

    test("the current time is between those of earlier and later versions", async () => {
      const before = await put("k", "before", "v");
      const time = await other().log.time();
      expect(time).toBeGreaterThanOrEqual(before);
      expect(await put("k", "after", "v")).toBeGreaterThanOrEqual(time);
    });

    test("timestamps of a key's versions rise, and versions are read newest first", async () => {
      const timestamps = [];
      for (const id of ["c", "a", "b"]) timestamps.push(await put("k", id, `value ${id}`));
      expect(timestamps).toEqual(timestamps.toSorted((a, b) => a - b));
      expect(new Set(timestamps).size).toBe(3);
      const read = await other().log.read("k", -1);
      expect(read.map((version) => version.id)).toEqual(["b", "a", "c"]);
      expect(read.map((version) => version.timestamp)).toEqual(timestamps.toReversed());
    });

    test("the limit selects the number of versions, and the end from which they are read", async () => {
      for (const n of [1, 2, 3, 4, 5]) await put("k", `id-${n}`, `${n}`);
      await put("other", "id-9", "9");
      expect(await values("k", 0)).toEqual(["5"]);
      expect(await values("k", 1)).toEqual(["5"]);
      expect(await values("k", 3)).toEqual(["5", "4", "3"]);
      expect(await values("k", 5)).toEqual(["5", "4", "3", "2", "1"]);
      expect(await values("k", 1000)).toEqual(["5", "4", "3", "2", "1"]);
      expect(await values("k", Number.MAX_VALUE)).toEqual(["5", "4", "3", "2", "1"]);
      expect(await values("k", -1)).toEqual(["5", "4", "3", "2", "1"]);
      expect(await values("k", -2)).toEqual(["1"]);
      for (const limit of [-3, -100, 1.5, Number.NaN]) {
        expect(await values("k", limit)).toEqual(["5"]);
      }
      for (const limit of [-2, -1, 0, 7]) expect(await values("nobody", limit)).toEqual([]);
    });

    test("a history larger than any database's response is read completely", async () => {
      const all = Array.from({ length: 6 }, (_, n) =>
        String.fromCodePoint(0x1f330 + n).repeat(MAX_VALUE_BYTES / 4),
      );
      for (const [n, value] of all.entries()) await put("k", `id-${n}`, value);
      const oldestFirst = await other().log.readAfter("k", null, 32);
      // toEqual would print 12 MiB.
      expect(oldestFirst.map(({ value }) => value).join() === all.join()).toBe(true);
      expect((await values("k")).toReversed().join() === all.join()).toBe(true);
    });

    test("the `-` row is replaced, becomes the newest, and the appended rows stay", async () => {
      const first = await put("k", NO_APPEND_ID, "one");
      await put("k", "id-1", "appended");
      const second = await put("k", NO_APPEND_ID, "two");
      expect(second).toBeGreaterThan(first);
      expect(await values("k")).toEqual(["two", "appended"]);
      const third = await put("k", NO_APPEND_ID, "two");
      expect(third).toBeGreaterThan(second);
      await put("l", NO_APPEND_ID, "of another key");
      await put("k", "id-2", "last");
      expect(await values("k")).toEqual(["last", "two", "appended"]);
      expect(await values("k", -2)).toEqual(["appended"]);
    });

    test("a write with a token other than the lock's writes nothing", async () => {
      const claim = await fence();
      await put("k", NO_APPEND_ID, "before");
      await put("n", "id-1", "before");
      const rows = [entry("k", NO_APPEND_ID, "after"), entry("l", "id-1", "after")];
      const refusable = commitOf([...rows, entry("n", "id-1", "after")], { validUntil: 1 });
      for (const wrong of [claim.token - 1, claim.token + 1, 0]) {
        await expectCode(append(store().log, rows, { ...claim, token: wrong }), "fenced");
        await expectCode(store().log.commit(refusable, { ...claim, token: wrong }), "fenced");
      }
      await expectCode(append(store().log, rows, { ...claim, name: "no such lock" }), "fenced");
      expect(await values("k")).toEqual(["before"]);
      expect(await values("l")).toEqual([]);
      await append(store().log, rows, claim);
      for (const key of ["k", "l"]) expect(await values(key)).toEqual(["after"]);
    });

    test("a former leader writes nothing after a takeover", async () => {
      const former = await fence();
      const successor = await takeOver(former);
      await expectCode(append(store().log, [entry("k", "old", "old")], former), "fenced");
      await append(other().log, [entry("k", "new", "new")], successor);
      expect(await values("k")).toEqual(["new"]);
    });
  });
}
