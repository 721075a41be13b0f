import { describe, expect, test } from "bun:test";
import { MAX_COMMIT_ENTRIES, MAX_KEY_BYTES } from "../../src/limits.ts";
import { type Lookup, NO_APPEND_ID } from "../../src/store/ports.ts";
import { append } from "../kit/append.ts";
import { expectCode } from "../kit/errors.ts";
import { entry, type MakeWorld, readWhile, useWorld, WRITER } from "./world.ts";

export function lookUpContract(makeWorld: MakeWorld): void {
  describe("lookUp", () => {
    const { world, store, other, put, fence } = useWorld(makeWorld);
    const lookUp = (lookup: Partial<Lookup>) =>
      other().log.lookUp({ keys: [], ids: [], locks: [], ...lookup });

    test("results are in the order of the lists, with null for each missing item", async () => {
      const claim = await fence("their lock");
      const first = await put("k", "b");
      const replaced = await put("l", NO_APPEND_ID);
      const leader = `${WRITER} deleted`;
      const [second = 0] = await append(store().log, [{ key: "k", id: "a", value: "", leader }]);
      const found = await lookUp({
        keys: ["l", "missing", "k", "l"],
        ids: [
          { key: "k", id: "b" },
          { key: "l", id: "b" },
          { key: "l", id: NO_APPEND_ID },
          { key: "k", id: NO_APPEND_ID },
        ],
        locks: ["missing", claim.name, claim.name],
      });
      const ofL = { key: "l", id: NO_APPEND_ID, leader: WRITER, timestamp: replaced };
      expect(found.newest).toEqual([
        ofL,
        null,
        { key: "k", id: "a", leader, timestamp: second },
        ofL,
      ]);
      expect(found.versions).toEqual([
        { ...entry("k", "b", "value b"), timestamp: first },
        null,
        { ...ofL, value: "value -" },
        null,
      ]);
      expect(found.tokens).toEqual([null, claim.token, claim.token]);
    });

    test("among 500 keys, those that exist have their newest versions", async () => {
      const row = (key: string, id: string) => ({ key, id, value: "v", leader: "writer" });
      await append(store().log, [row("k7", "a"), row("k499", "a")]);
      await append(store().log, [row("k7", "b")]);
      const keys = Array.from({ length: 500 }, (_, i) => `k${i}`);
      const { newest } = await store().log.lookUp({ keys, ids: [], locks: [] });
      const found = newest.flatMap((head, i) => (head === null ? [] : [[i, head.id]]));
      expect(found).toEqual([
        [7, "b"],
        [499, "a"],
      ]);
    });

    test("an empty lookup returns the log's time", async () => {
      const timestamp = await put("k", "1");
      const { time, ...lists } = await lookUp({});
      expect(lists).toEqual({ newest: [], versions: [], tokens: [] });
      expect(time).toBeGreaterThanOrEqual(timestamp);
      expect(await other().log.time()).toBeGreaterThanOrEqual(time);
    });

    test("a released lock has its token, and a deleted row has none", async () => {
      const { name, token } = await fence("their lock");
      await store().lock.release(name, token);
      expect((await lookUp({ locks: [name] })).tokens).toEqual([token]);
      await world().deleteLockRow(name);
      expect((await lookUp({ locks: [name] })).tokens).toEqual([null]);
    });

    test("during commits, all results are of one moment", async () => {
      const ids = Array.from({ length: 20 }, (_, n) => `id-${n}`);
      const write = async () => {
        for (const id of ids) await append(store().log, [entry("k", id, "v"), entry("l", id, "v")]);
      };
      await readWhile(write(), async () => {
        const found = await lookUp({ keys: ["k", "l"], ids: ids.map((id) => ({ key: "l", id })) });
        const last = found.versions.findLast((version) => version !== null);
        expect(found.newest.map((version) => version?.id)).toEqual([last?.id, last?.id]);
      });
    });

    test("ids that only another program can write are looked up too", async () => {
      const ids = ["", "limit=3", "i".repeat(MAX_KEY_BYTES)].map((id) => ({ key: "k", id }));
      expect((await lookUp({ ids })).versions).toEqual([null, null, null]);
    });

    test("invalid items and too long lists are rejected", async () => {
      await expectCode(lookUp({ keys: [""] }), "invalid_argument");
      await expectCode(lookUp({ locks: [""] }), "invalid_argument");
      await expectCode(lookUp({ ids: [{ key: "k", id: "\ud800" }] }), "invalid_argument");
      const id = "i".repeat(MAX_KEY_BYTES + 1);
      await expectCode(lookUp({ ids: [{ key: "k", id }] }), "too_large");
      const keys = Array.from({ length: MAX_COMMIT_ENTRIES + 1 }, (_, n) => `${n}`);
      await expectCode(lookUp({ keys }), "too_large");
      expect((await lookUp({ keys: keys.slice(1) })).newest.length).toBe(MAX_COMMIT_ENTRIES);
    });
  });
}
