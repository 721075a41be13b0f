import { describe, expect, test } from "bun:test";
import { DUE_PREFIX } from "../../src/store/reserved-names.ts";
import { MAX_KEY_BYTES } from "../../src/limits.ts";
import { NO_APPEND_ID, type PageSize, type StoredEntry } from "../../src/store/ports.ts";
import { append } from "../kit/append.ts";
import { expectCode } from "../kit/errors.ts";
import { entry, LATER, type MakeWorld, readWhile, useWorld } from "./world.ts";

const LARGE: PageSize = { count: 1_000, bytes: 1e6 };
const SIZES: readonly PageSize[] = [
  { ...LARGE, count: 1 },
  { ...LARGE, count: 3 },
  { ...LARGE, bytes: 1 },
  LARGE,
];

const namesOf = (entries: readonly StoredEntry[]) => entries.map(({ key, id }) => `${key} ${id}`);
const keysOf = (entries: readonly StoredEntry[]) => entries.map(({ key }) => key).sort();

/** `end`, `changes` and `newest`: the reads that need one order across keys. */
export function tableOrderContract(makeWorld: MakeWorld): void {
  describe("the table's order", () => {
    const { store, other, put } = useWorld(makeWorld);
    const putKeys = (keys: readonly string[], id = "1") =>
      append(
        store().log,
        keys.map((key) => entry(key, id, "v")),
      );

    /** Reads pages of changes up to the table's end. */
    const readChanges = async (prefix: string, after = 0, size = LARGE) => {
      const pages: (readonly StoredEntry[])[] = [];
      for (let position = after; ;) {
        const page = await other().log.changes(prefix, position, size);
        for (const { timestamp } of page.entries) {
          expect(timestamp).toBeGreaterThan(position);
          expect(timestamp).toBeLessThanOrEqual(page.position);
        }
        pages.push(page.entries);
        if (!page.more) return { pages, entries: pages.flat(), position: page.position };
        expect(page.position).toBeGreaterThan(position);
        position = page.position;
      }
    };

    const readSnapshot = async (prefix: string, at: number, size = LARGE) => {
      const all: StoredEntry[] = [];
      let start: string | null = null;
      do {
        const { entries, next } = await other().log.newest(prefix, at, start, size);
        expect(entries.length).toBeLessThanOrEqual(size.bytes === 1 ? 1 : size.count);
        all.push(...entries);
        start = next;
      } while (start !== null);
      return all;
    };

    test("the end is not before any version, and before each later one", async () => {
      expect(await other().log.end()).toBeGreaterThanOrEqual(0);
      for (const id of ["1", "2", "3"]) {
        const before = await other().log.end();
        const timestamps = await putKeys([`a${id}`, `b${id}`, `c${id}`], id);
        expect(Math.min(...timestamps)).toBeGreaterThan(before);
        expect(await other().log.end()).toBeGreaterThanOrEqual(Math.max(...timestamps));
        expect(await other().log.time()).toBeGreaterThanOrEqual(Math.max(...timestamps));
      }
    });

    test("after the newest rows were erased, the end and timestamps still rise", async () => {
      const keys = ["a", "b", "c"];
      await putKeys(keys);
      const end = await other().log.end();
      const everything = keys.map((key) => ({ key, before: LATER }));
      expect(await store().log.trim(everything, 0, 10, null)).toBe(3);
      expect(await other().log.end()).toBeGreaterThanOrEqual(end);
      expect((await readChanges("", end)).position).toBeGreaterThanOrEqual(end);
      expect(await put("a", "1")).toBeGreaterThan(end);
    });

    test("changes are the versions with the prefix as stored, in pages of any size", async () => {
      const written: StoredEntry[] = [];
      for (const [key, id] of [
        ["p/b", "9"],
        ["p", "8"],
        ["p/a", "7"],
        ["q/a", "6"],
        ["p/b", "5"],
        ["p/c", NO_APPEND_ID],
      ] as const) {
        written.push({ ...entry(key, id, `value ${id}`), timestamp: await put(key, id) });
      }
      const matching = written.filter(({ key }) => key.startsWith("p/"));
      for (const size of SIZES) {
        const { pages, entries } = await readChanges("p/", 0, size);
        expect(entries).toEqual(matching);
        const longest = Math.max(...pages.map(({ length }) => length));
        expect(longest).toBeLessThanOrEqual(size.bytes === 1 ? 1 : size.count);
      }
      for (const [n, { timestamp }] of written.entries()) {
        expect((await readChanges("", timestamp)).entries).toEqual(written.slice(n + 1));
      }
    });

    test("a page has all versions of a timestamp, in the order (id, key)", async () => {
      const rows = [entry("c", "1", "v"), entry("a", "2", "v"), entry("b", "1", "v")];
      const timestamps = await append(store().log, rows);
      const expected = rows
        .map((row, n) => ({ ...row, timestamp: timestamps[n] as number }))
        .sort((a, b) => a.timestamp - b.timestamp || (a.id + a.key < b.id + b.key ? -1 : 1));
      for (const size of SIZES) expect((await readChanges("", 0, size)).entries).toEqual(expected);
    });

    test("the position advances past many versions that do not match", async () => {
      await put("p/first", "1");
      const others = await putKeys(Array.from({ length: 500 }, (_, n) => `other/${n}`));
      const { entries, position } = await readChanges("p/");
      expect(keysOf(entries)).toEqual(["p/first"]);
      expect(position).toBeGreaterThanOrEqual(Math.max(...others));
      expect(await put("p/last", "1")).toBeGreaterThan(position);
      expect(keysOf((await readChanges("p/", position)).entries)).toEqual(["p/last"]);
    });

    test("from beyond the table's end, the position is that end", async () => {
      const timestamp = await put("k", "1");
      const { position, ...rest } = await other().log.changes("", LATER, LARGE);
      expect(rest).toEqual({ entries: [], more: false });
      expect(position).toBeGreaterThanOrEqual(timestamp);
      expect(await other().log.end()).toBeGreaterThanOrEqual(position);
    });

    test("a replaced `-` row is a change at its new position only", async () => {
      const first = await put("k", NO_APPEND_ID);
      await put("l", "1");
      await put("k", NO_APPEND_ID);
      for (const after of [0, first]) {
        expect(namesOf((await readChanges("", after)).entries)).toEqual(["l 1", "k -"]);
      }
    });

    test("a reader during concurrent commits reads each version once, in order", async () => {
      const writers = [0, 1, 2, 3].map(async (writer) => {
        const { log } = writer % 2 === 0 ? store() : other();
        for (let n = 0; n < 10; n++) {
          await append(log, [entry(`a${writer}`, `${n}`, "v"), entry(`b${writer}`, `${n}`, "v")]);
        }
      });
      const read: StoredEntry[] = [];
      let after = 0;
      await readWhile(Promise.all(writers), async () => {
        const { entries, position } = await readChanges("", after, { ...LARGE, count: 5 });
        read.push(...entries);
        after = position;
        expect(read.length % 2, "the table's end is not within a commit").toBe(0);
      });
      expect(new Set(namesOf(read)).size).toBe(80);
      expect(read).toEqual((await readChanges("")).entries);
    });

    test("a snapshot without a position is at the table's end, also if it is empty", async () => {
      await putKeys(["p/a", "p/b"]);
      const [b] = (await store().log.read("p/b", 0)) as [StoredEntry];
      const first = await other().log.newest("p/", null, null, { ...LARGE, count: 1 });
      const empty = await other().log.newest("none/", null, null, LARGE);
      expect([namesOf(first.entries), first.next]).toEqual([["p/a 1"], "p/a"]);
      expect([empty.entries, empty.next]).toEqual([[], null]);
      await putKeys(["p/b"], "2");
      for (const { at } of [first, empty]) {
        expect(await other().log.newest("p/", at, "p/a", LARGE)).toEqual({
          entries: [b],
          next: null,
          at,
        });
        expect(namesOf((await readChanges("p/", at)).entries)).toEqual(["p/b 2"]);
      }
    });

    test("a snapshot has each key's version at its position, in the order of the keys", async () => {
      const tombstone = { ...entry("p/deleted", "2", ""), leader: "a:1 deleted" };
      await putKeys(["p/same", "p/changed", "p/deleted", "p", "q"]);
      await append(store().log, [tombstone]);
      const at = await other().log.end();
      await putKeys(["p/changed", "p/new-1", "p/new-2", "p/new-3", "p/new-4"], "0");
      const expected = ["p/changed 1", "p/deleted 2", "p/same 1"];
      for (const size of SIZES)
        expect(namesOf(await readSnapshot("p/", at, size))).toEqual(expected);
      expect(await readSnapshot("p/deleted", at)).toEqual(await store().log.read("p/deleted", 0));
      const now = await readSnapshot("", await other().log.end());
      const listed = await other().log.keys(null, 100);
      expect(now.map(({ key, timestamp }) => [key, timestamp])).toEqual(
        listed.map(({ key, newest }) => [key, newest]),
      );
      const { entries } = await other().log.newest("p/", at, "p/changed", LARGE);
      expect(namesOf(entries)).toEqual(expected.slice(1));
      expect(await readSnapshot("", 0)).toEqual([]);
    });

    test("a snapshot has a `-` row of any time, unless a newer version is in it", async () => {
      await putKeys(["hidden", "replaced"], NO_APPEND_ID);
      await putKeys(["hidden", "followed"]);
      const at = await other().log.end();
      const later = ["followed", "new", "replaced"];
      await putKeys(later, NO_APPEND_ID);
      await putKeys(later, "2");
      const expected = ["followed -", "hidden 1", "new -", "replaced -"];
      expect(namesOf(await readSnapshot("", at))).toEqual(expected);
    });

    test("a prefix of any text matches exactly the keys that begin with it", async () => {
      const stem = "s".repeat(700);
      const keys = [
        "u",
        "u/",
        "u/1",
        "u/1\0",
        "u/1\0x",
        "u/é",
        "u/🦔",
        "u/\u{10FFFF}x",
        "u%",
        "u_",
      ];
      keys.push("U/", "t", "v", "\\", stem, `${stem}/a`, `${stem}/b`, `${stem}/c`, `${stem}0`);
      await putKeys(keys);
      const at = await other().log.end();
      for (const prefix of [...keys, "", `${stem}/`, "u/\u{10FFFF}", "w"]) {
        const matching = keys.filter((key) => key.startsWith(prefix)).sort();
        expect(keysOf((await readChanges(prefix)).entries)).toEqual(matching);
        expect(keysOf(await readSnapshot(prefix, at, { ...LARGE, count: 2 }))).toEqual(matching);
      }
    });

    test("Hedgerow's own keys match only a prefix that begins with `__hedgerow/`", async () => {
      const due = [`${DUE_PREFIX}1`, `${DUE_PREFIX}2`];
      const beside = ["A", "__caller", "__caller>", "__hedge", "__hedge0", "__hedgerow", "a"];
      await putKeys([...due, "__hedgerow/floor", "__hedge/x", "__caller=a:1", ...beside]);
      const permit = { owner: "o", holder: "a:1", incarnation: 1, grant: "g", detached: false };
      const change = { semaphore: "s", limit: 3, release: [], acquire: [permit] };
      await store().semaphores.change([change], null);
      const at = await other().log.end();
      for (const [prefix, matching] of [
        ["", beside],
        ["__hedge", beside.slice(3, 6)],
        ["__hedge/", []],
        ["__caller=", []],
        ["__hedgerow/", [...due, "__hedgerow/floor"]],
        [DUE_PREFIX, due],
      ] as const) {
        for (const size of [{ ...LARGE, count: 1 }, LARGE]) {
          expect(keysOf((await readChanges(prefix, 0, size)).entries)).toEqual([...matching]);
          expect(keysOf(await readSnapshot(prefix, at, size))).toEqual([...matching]);
        }
      }
    });

    test("invalid prefixes, positions and sizes are rejected", async () => {
      const { log } = store();
      for (const [prefix, position, count, code] of [
        ["\uD800", 0, 1, "invalid_argument"],
        ["k".repeat(MAX_KEY_BYTES + 1), 0, 1, "too_large"],
        ["", -1, 1, "invalid_argument"],
        ["", 1.5, 1, "invalid_argument"],
        ["", 0, 0, "invalid_argument"],
      ] as const) {
        await expectCode(log.changes(prefix, position, { ...LARGE, count }), code);
        await expectCode(log.newest(prefix, position, null, { ...LARGE, count }), code);
      }
    });
  });
}
