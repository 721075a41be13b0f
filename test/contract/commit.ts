import { describe, expect, test } from "bun:test";
import { MAX_COMMIT_ENTRIES, MAX_KEY_BYTES } from "../../src/limits.ts";
import {
  type Commit,
  type Entry,
  type ExpectedVersion,
  NO_APPEND_ID,
} from "../../src/store/ports.ts";
import { append, commitOf } from "../kit/append.ts";
import { expectCode } from "../kit/errors.ts";
import { entry, type MakeWorld, useWorld } from "./world.ts";

/** Commits, whose conditions the database checks in their transaction. */
export function commitContract(makeWorld: MakeWorld): void {
  describe("commit", () => {
    const { world, store, other, put, values, fence, takeOver } = useWorld(makeWorld);
    const commit = async (rows: readonly Entry[], conditions?: Partial<Commit>) =>
      (await store().log.commit(commitOf(rows, conditions), null)).kind;
    const putIf = (id: string, newest: Omit<ExpectedVersion, "key">) =>
      commit([entry("k", id, `value ${id}`)], { expected: [{ key: "k", ...newest }] });
    /** Sends the commits at once through both connections. Returns the indexes of those that took effect. */
    const race = async (commits: readonly Commit[]) => {
      const outcomes = await Promise.all(
        commits.map((each, n) => (n % 2 === 0 ? store() : other()).log.commit(each, null)),
      );
      expect(outcomes.filter(({ kind }) => kind === "failed")).toEqual([]);
      return outcomes.flatMap(({ kind }, n) => (kind === "committed" ? [n] : []));
    };

    test("a commit returns each row's timestamp, and a time that is not before them", async () => {
      const rows = Array.from({ length: 200 }, (_, n) => entry(`k${n}`, `id${n}`, `v${n}`));
      const outcome = await store().log.commit(commitOf(rows), await fence());
      if (outcome.kind !== "committed") throw new Error(outcome.kind);
      const { timestamps, time } = outcome;
      expect(timestamps.length).toBe(200);
      expect(time).toBeGreaterThanOrEqual(Math.max(...timestamps));
      for (const n of [0, 1, 99, 199]) {
        const stored = { ...(rows[n] as Entry), timestamp: timestamps[n] as number };
        expect(await other().log.read(`k${n}`, -1)).toEqual([stored]);
      }
    });

    test("a commit without rows checks its conditions, and returns the log's time", async () => {
      const claim = await fence();
      const before = await store().log.time();
      const outcome = await store().log.commit(commitOf([]), claim);
      if (outcome.kind !== "committed") throw new Error(outcome.kind);
      expect(outcome.timestamps).toEqual([]);
      expect(outcome.time).toBeGreaterThanOrEqual(before);
      const stale = { ...claim, token: claim.token - 1 };
      expect(await commit([], { fences: [stale] })).toBe("refused");
      await expectCode(store().log.commit(commitOf([]), stale), "fenced");
    });

    test("if a row's key and id exist, nothing is written, whatever the row's value", async () => {
      await put("there", "1", "old");
      await put("replaced", NO_APPEND_ID, "old");
      for (const value of ["old", "new"]) {
        const rows = [
          entry("before", "1", "v"),
          entry("replaced", NO_APPEND_ID, "new"),
          entry("there", "1", value),
          entry("after", "1", "v"),
        ];
        expect(await commit(rows)).toBe("refused");
      }
      for (const key of ["there", "replaced"]) expect(await values(key)).toEqual(["old"]);
      for (const key of ["before", "after"]) expect(await values(key)).toEqual([]);
      const listed = await other().log.keys(null, 10);
      expect(listed.map(({ key }) => key).sort()).toEqual(["replaced", "there"]);
      expect(await commit([entry("another key", "1", "v")])).toBe("committed");
    });

    test("of concurrent copies of a commit one is written", async () => {
      const copy = commitOf([entry("k", "1", "v"), entry("l", "1", "v")]);
      expect((await race(Array.from({ length: 8 }, () => copy))).length).toBe(1);
      for (const key of ["k", "l"]) expect(await values(key)).toEqual(["v"]);
    });

    test("a commit is written only if the expected version is the newest", async () => {
      expect(await putIf("1", { id: "x" })).toBe("refused");
      expect(await putIf("1", { id: "" })).toBe("committed");
      expect(await putIf("2", { id: "1" })).toBe("committed");
      for (const id of ["1", "", "no such", NO_APPEND_ID]) {
        expect(await putIf("3", { id })).toBe("refused");
      }
      expect(await values("k")).toEqual(["value 2", "value 1"]);
    });

    test("an expected timestamp distinguishes a `-` row from its predecessor", async () => {
      const first = await put("k", NO_APPEND_ID, "first");
      const second = await put("k", NO_APPEND_ID, "second");
      expect(await putIf(NO_APPEND_ID, { id: "" })).toBe("refused");
      expect(await putIf(NO_APPEND_ID, { id: NO_APPEND_ID, timestamp: first })).toBe("refused");
      expect(await values("k")).toEqual(["second"]);
      expect(await putIf(NO_APPEND_ID, { id: NO_APPEND_ID, timestamp: second })).toBe("committed");
      expect(await putIf("1", { id: NO_APPEND_ID })).toBe("committed");
      expect(await putIf(NO_APPEND_ID, { id: NO_APPEND_ID })).toBe("refused");
      expect(await putIf("2", { id: "1", timestamp: second })).toBe("refused");
      expect(await values("k")).toEqual(["value 1", "value -"]);
    });

    test("after a key was erased, a commit must expect no version", async () => {
      const timestamp = await put("k", "1");
      await store().log.trim([{ key: "k", before: timestamp + 1 }], 0, 10, null);
      expect(await putIf("2", { id: "1" })).toBe("refused");
      expect(await putIf("1", { id: "" })).toBe("committed");
    });

    test("of concurrent commits that expect the same version one is written", async () => {
      for (const [key, id] of [
        ["new", ""],
        ["old", "0"],
      ] as const) {
        if (id !== "") await put(key, id);
        const commits = Array.from({ length: 12 }, (_, n) =>
          commitOf([entry(key, `id-${n}`, `${n}`)], { expected: [{ key, id }] }),
        );
        const written = await race(commits);
        expect(written.length).toBe(1);
        expect(await values(key, 0)).toEqual([`${written[0]}`]);
      }
    });

    test("a key without a row is checked", async () => {
      await put("checked", "1");
      const putIfChecked = (id: string) =>
        commit([entry("k", "1", "v")], { expected: [{ key: "checked", id }] });
      for (const id of ["", "2"]) expect(await putIfChecked(id)).toBe("refused");
      expect(await putIfChecked("1")).toBe("committed");
      expect(await commit([], { expected: [{ key: "missing", id: "" }] })).toBe("committed");
      expect((await other().log.keys(null, 10)).length).toBe(2);
      // Write skew: each commit expects that the other's key has no version.
      for (let round = 0; round < 5; round++) {
        const [a, b] = [`a${round}`, `b${round}`];
        const written = await race([
          commitOf([entry(a, "1", "v")], { expected: [{ key: b, id: "" }] }),
          commitOf([entry(b, "1", "v")], { expected: [{ key: a, id: "" }] }),
        ]);
        expect(written.length).toBe(1);
      }
    });

    test("a commit with a lock's token is refused once the lock has another token, or no row", async () => {
      const mine = await fence("their lock");
      expect(await commit([entry("k", "1", "a")], { fences: [mine] })).toBe("committed");
      const rows = [entry("k", "2", "b")];
      for (const wrong of [{ token: mine.token + 1 }, { name: "no such" }]) {
        expect(await commit(rows, { fences: [{ ...mine, ...wrong }] })).toBe("refused");
      }
      const theirs = await takeOver(mine);
      expect(await commit(rows, { fences: [mine] })).toBe("refused");
      expect(await commit(rows, { fences: [theirs, mine] })).toBe("refused");
      expect(await commit(rows, { fences: [theirs, theirs] })).toBe("committed");
      expect(await values("k")).toEqual(["b", "a"]);
    });

    test("a renewed or released lock keeps its token, so commits with the token are written", async () => {
      const mine = await fence("their lock");
      await store().lock.renew(mine.name, mine.token);
      expect(await commit([entry("k", "1", "a")], { fences: [mine] })).toBe("committed");
      await store().lock.release(mine.name, mine.token);
      expect(await commit([entry("k", "2", "b")], { fences: [mine] })).toBe("committed");
    });

    test("a commit is refused once the log's time is after its last valid time", async () => {
      const rows = [entry("k", "1", "v")];
      const validUntil = (await store().log.time()) + 5_000;
      await world().passMs(10);
      expect(await commit(rows, { validUntil })).toBe("refused");
      expect(await commit([], { validUntil })).toBe("refused");
      expect(await values("k")).toEqual([]);
      expect(await commit(rows, { validUntil: validUntil + 30_000_000 })).toBe("committed");
    });

    test("if one of many conditions does not hold, nothing is written", async () => {
      const [first, second] = [await fence("first"), await fence("second")];
      await put("k", "1", "old");
      const rows = [entry("plain", "2", "v"), entry("k", "2", "new"), entry("l", "2", "v")];
      const [isOld, isMissing] = [
        { key: "k", id: "1" },
        { key: "l", id: "" },
      ];
      const holding = { expected: [isOld, isMissing], fences: [first, second] };
      for (const broken of [
        { expected: [{ ...isOld, id: "" }, isMissing] },
        { expected: [isOld, { ...isMissing, id: "1" }] },
        { fences: [first, { ...second, token: second.token - 1 }] },
        { validUntil: 1 },
      ]) {
        expect(await commit(rows, { ...holding, ...broken })).toBe("refused");
      }
      expect(await Promise.all(rows.map(({ key }) => values(key)))).toEqual([[], ["old"], []]);
      expect(await commit(rows, holding)).toBe("committed");
    });

    test("versions of a key with rising ids are committed in their order, unless the store takes one", async () => {
      await put("k", "0", "zero");
      const rows = [entry("k", "a", "1"), entry("l", "a", "v"), entry("k", "b", "2")];
      if ((await store().log.abilities()).versionsPerKey === "one") {
        await expectCode(commit(rows), "invalid_argument");
        return;
      }
      // A condition refers to the table before the commit.
      expect(await commit(rows, { expected: [{ key: "k", id: "a" }] })).toBe("refused");
      expect(await commit(rows, { expected: [{ key: "k", id: "0" }] })).toBe("committed");
      expect(await values("k")).toEqual(["2", "1", "zero"]);
      expect(await values("k", 0)).toEqual(["2"]);
      const [, first, second] = await other().log.readAfter("k", null, 10);
      expect(await other().log.readAfter("k", first ?? null, 10)).toMatchObject([{ id: "b" }]);
      const older = await other().log.readPage("k", second ?? null, { count: 1, bytes: 1e6 });
      expect(older).toMatchObject({ entries: [{ id: "a" }], more: true });
      expect(await putIf("c", { id: "a" })).toBe("refused");
      expect(await putIf("c", { id: "b" })).toBe("committed");
    });

    test("versions of a key with any ids get consecutive timestamps, if the store takes any", async () => {
      const ids = ["z", NO_APPEND_ID, "m", NO_APPEND_ID, "a"];
      const rows = [entry("l", "z", "v"), ...ids.map((id, n) => entry("k", id, `${n}`))];
      if ((await store().log.abilities()).versionsPerKey !== "any") {
        await expectCode(commit(rows), "invalid_argument");
        return;
      }
      const timestamps = await append(store().log, rows);
      expect(timestamps).toEqual(rows.map((_, n) => (timestamps[0] as number) + n));
      expect(await values("k")).toEqual(["4", "3", "2", "0"]);
      expect(await putIf("next", { id: "a", timestamp: timestamps.at(-1) })).toBe("committed");
    });

    test("a commit with more than the maximum of rows is rejected", async () => {
      const keyed = (length: number) =>
        Array.from({ length }, (_, n) => entry(`key-${n}`, "1", "v"));
      await expectCode(commit(keyed(MAX_COMMIT_ENTRIES + 1)), "too_large");
      expect(await values("key-0")).toEqual([]);
      expect(await commit(keyed(MAX_COMMIT_ENTRIES))).toBe("committed");
    });

    test("invalid conditions are rejected", async () => {
      const mine = await fence("their lock");
      expect(await putIf("1", { id: "i".repeat(129) })).toBe("refused"); // as another program's row may have
      await expectCode(putIf("1", { id: "i".repeat(MAX_KEY_BYTES + 1) }), "too_large");
      await expectCode(putIf("1", { id: "\uD800" }), "invalid_argument");
      for (const wrong of [
        { fences: [{ ...mine, name: "" }] },
        { fences: [{ ...mine, token: 1.5 }] },
        { validUntil: Number.NaN },
      ]) {
        await expectCode(commit([entry("k", "1", "v")], wrong), "invalid_argument");
      }
      expect(await values("k")).toEqual([]);
    });
  });
}
