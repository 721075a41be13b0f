import { describe, expect, test } from "bun:test";
import type { ErrorCode } from "../../src/errors.ts";
import { MAX_ID_BYTES, MAX_KEY_BYTES, MAX_NAME_BYTES, MAX_VALUE_BYTES } from "../../src/limits.ts";
import type { Permit } from "../../src/store/ports.ts";
import { append, commitOf } from "../kit/append.ts";
import { expectCode } from "../kit/errors.ts";
import { entry, limitsOf, type MakeWorld, takeFence, useWorld } from "./world.ts";
import { lookedAtLater } from "../kit/wait.ts";

/** Texts that wrong quoting, binding or decoding would change. */
const AWKWARD = [
  "'",
  '"',
  "''; DROP TABLE locktable; --",
  "back\\slash",
  "per%cent_under",
  "line\nbreak\r\n\ttab",
  "nul\0in the middle",
  "\0",
  "\0nul first",
  "emoji 🦔🌿 and 👩‍👩‍👧",
  "latin é ÿ",
  "日本語",
  "\uFEFFbyte order mark",
  "\uFFFD replacement",
  "\u2028 separators \u2029",
  "{json}",
  "?1 :name $name @name",
  " spaces ",
  "a".repeat(MAX_NAME_BYTES),
  "é".repeat(MAX_NAME_BYTES / 2),
];

/** Names that every store rejects, with the codes of the errors. */
const REFUSED: readonly (readonly [string, ErrorCode])[] = [
  ["", "invalid_argument"],
  ["lone \uD800 surrogate", "invalid_argument"],
  ["\uDC00", "invalid_argument"],
  ["a".repeat(MAX_NAME_BYTES + 1), "too_large"],
  ["é".repeat(MAX_NAME_BYTES / 2 + 1), "too_large"],
  [`${"a".repeat(MAX_NAME_BYTES - 3)}🦔`, "too_large"],
];

export function inputContract(makeWorld: MakeWorld): void {
  describe("unusual names and values", () => {
    const { store, other, fence } = useWorld(makeWorld);
    const takeover = { writer: "w:1", expectedToken: null, leaseMs: 2_000, minAgeMs: 0 };
    const permit = { owner: "o", holder: "h:1", incarnation: 1, grant: "g", detached: false };
    const taking = (what: Partial<Permit>, semaphore = "s") => [
      { semaphore, limit: 1, release: [], acquire: [{ ...permit, ...what }] },
    ];

    test("lock names and writers of any text are stored exactly, and stay distinct", async () => {
      const tokens = new Map<string, number>();
      for (const name of AWKWARD) {
        tokens.set(name, (await takeFence(store(), name, { writer: name })).token);
      }
      for (const [name, token] of tokens) {
        expect(await other().lock.read(name)).toMatchObject({ token, writer: name });
        expect(await other().lock.renew(name, token)).toBe("renewed");
        expect(await other().lock.release(name, token)).toBe("released");
      }
    });

    test("keys, ids, values and leaders of any text are stored exactly, and stay distinct", async () => {
      const claim = await fence();
      const entries = AWKWARD.map((text) => ({
        key: text,
        id: text.length > MAX_ID_BYTES / 2 ? "id" : text,
        value: text,
        leader: text,
      }));
      await append(store().log, entries, claim);
      const found = await other().log.lookUp({ keys: AWKWARD, ids: entries, locks: [] });
      expect(found.versions).toMatchObject(entries);
      expect(found.newest).toMatchObject(
        entries.map(({ key, id, leader }) => ({ key, id, leader })),
      );
      for (const expected of entries) {
        const versions = await other().log.read(expected.key, -1);
        expect(versions).toEqual([{ ...expected, timestamp: expect.any(Number) }]);
      }
      const next = commitOf(
        entries.map((each) => ({ ...each, id: "next" })),
        { expected: entries },
      );
      expect(await store().log.commit(next, claim)).toMatchObject({ kind: "committed" });
    });

    test("semaphores and owners of any text are stored exactly, and stay distinct", async () => {
      const claim = await fence();
      for (const text of AWKWARD) {
        const incarnation = Number.MAX_SAFE_INTEGER;
        const owned = { owner: text, holder: text, grant: text, incarnation };
        expect(await store().semaphores.change(taking(owned, text), claim)).toEqual([["acquired"]]);
        const { permits } = await other().semaphores.read(text);
        expect(permits).toEqual([{ ...permit, ...owned }]);
      }
      for (const text of AWKWARD) {
        const release = [{ owner: text, grant: text }];
        const releasing = { semaphore: text, limit: 1, release, acquire: [] };
        await other().semaphores.change([releasing], claim);
        expect(await other().semaphores.read(text)).toEqual({ limit: null, permits: [] });
      }
    });

    test("texts up to their limits are accepted", async () => {
      const largest = {
        key: "k".repeat(MAX_KEY_BYTES),
        id: "i".repeat(MAX_ID_BYTES),
        value: `${"v".repeat(MAX_VALUE_BYTES - 4)}🦔`,
        leader: "l:1",
      };
      await append(store().log, [largest, entry("empty", "1", "")]);
      expect(await other().log.read(largest.key, 0)).toMatchObject([largest]);
      expect(await other().log.read("empty", 0)).toMatchObject([{ value: "" }]);
    });

    test("every call rejects invalid names in the same way", async () => {
      const claim = await fence();
      const { lock, log, semaphores } = store();
      for (const [name, code] of REFUSED) {
        const calls = [
          lock.read(name),
          lock.acquire({ ...takeover, name }),
          lock.acquire({ ...takeover, name: "fine", writer: name }),
          lock.renew(name, 1),
          lock.release(name, 1),
          append(log, [entry("k", "1", "v")], { ...claim, name }),
          append(log, [{ ...entry("k", "1", "v"), leader: name }]),
          semaphores.change(taking({}, name), claim),
          semaphores.change(taking({}), { ...claim, name }),
          semaphores.change(taking({ owner: name }), claim),
          semaphores.change(taking({ holder: name }), claim),
          semaphores.change(taking({ grant: name }), claim),
          semaphores.change(
            [{ semaphore: "s", limit: 1, release: [{ owner: name, grant: "g" }], acquire: [] }],
            claim,
          ),
          semaphores.read(name),
        ];
        for (const call of lookedAtLater(calls)) await expectCode(call, code);
      }
      expect(await lock.read("fine")).toBeNull();
      expect(await log.read("k", -1)).toEqual([]);
    });

    test("invalid entries are rejected, and nothing of their batch is written", async () => {
      const { log } = store();
      const { keyBytes, valueBytes } = limitsOf(store());
      const bad: readonly (readonly [Partial<ReturnType<typeof entry>>, ErrorCode])[] = [
        [{ key: "" }, "invalid_argument"],
        [{ key: "\uD800" }, "invalid_argument"],
        [{ key: "k".repeat(keyBytes + 1) }, "too_large"],
        [{ key: "é".repeat(keyBytes / 2 + 1) }, "too_large"],
        [{ id: "" }, "invalid_argument"],
        [{ id: "limit=3" }, "invalid_argument"],
        [{ id: "\uDFFF" }, "invalid_argument"],
        [{ id: "i".repeat(MAX_ID_BYTES + 1) }, "too_large"],
        [{ value: "\uD800" }, "invalid_argument"],
        [{ value: "v".repeat(valueBytes + 1) }, "too_large"],
      ];
      for (const [change, code] of bad) {
        const batch = [entry("fine", "1", "v"), { ...entry("bad", "1", "v"), ...change }];
        await expectCode(append(log, batch), code);
        expect(await log.read("fine", -1)).toEqual([]);
      }
      await expectCode(log.read("", 0), "invalid_argument");
      await expectCode(log.read("\uD800", 0), "invalid_argument");
      await expectCode(log.read("k".repeat(keyBytes + 1), 0), "too_large");
    });

    test("invalid numbers are rejected", async () => {
      const noPermits = { semaphore: "s", limit: 1, release: [], acquire: [] };
      const claim = await fence();
      const { lock, log, semaphores } = store();
      for (const wrong of [-1, 1.5, Number.NaN, Number.POSITIVE_INFINITY]) {
        const calls = [
          lock.renew("demo", wrong),
          lock.release("demo", wrong),
          lock.acquire({ ...takeover, name: "demo", expectedToken: wrong }),
          append(log, [], { ...claim, token: wrong }),
          semaphores.change([{ ...noPermits, limit: wrong }], claim),
          semaphores.change(taking({ incarnation: wrong }), claim),
        ];
        for (const call of lookedAtLater(calls)) await expectCode(call, "invalid_argument");
      }
      const none = semaphores.change([{ ...noPermits, limit: 0 }], claim);
      await expectCode(none, "invalid_argument");
      for (const minAgeMs of [-1, Number.NaN]) {
        await expectCode(lock.acquire({ ...takeover, name: "demo", minAgeMs }), "invalid_argument");
      }
    });
  });
}
