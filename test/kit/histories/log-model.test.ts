import { describe, expect, test } from "bun:test";
import type { Operation } from "./linearizable.ts";
import {
  checkLogHistories,
  checkNoAppendHistories,
  checkPurgedHistories,
  type LogCall,
  withLatePromotion,
} from "./log-model.ts";

const put = (startedAt: number, endedAt: number | null, id: string, more = {}) => {
  return { startedAt, endedAt, call: { kind: "put", id, ...more } as const };
};
const get = (startedAt: number, endedAt: number, ids: readonly string[], count = 1) => {
  return { startedAt, endedAt, call: { kind: "get", ids, count } as const };
};

function violations(final: readonly string[], ...operations: Operation<LogCall>[]): string[] {
  return checkLogHistories(new Map([["key", operations]]), new Map([["key", final]]));
}

test("puts and gets in the order of their execution are valid", () => {
  const puts = [put(0, 1, "a"), put(2, 3, "b"), put(4, 5, "c")];
  const gets = [get(6, 7, ["c"]), get(6, 7, ["c", "b"], 2), get(6, 7, ["c", "b", "a"], Infinity)];
  expect(violations(["a", "b", "c"], get(-1, 0, []), ...puts, ...gets)).toEqual([]);
  expect(violations(["a", "c", "b"], ...puts)).not.toEqual([]);
});

test("a missing acknowledged put is a violation", () => {
  expect(violations(["a"], put(0, 1, "a"), put(2, 3, "b"))).toEqual([
    'key is not linearizable: {"kind":"put","id":"b"} fits nowhere, after {"kind":"put","id":"a"}',
  ]);
});

test("a get that misses an earlier put, sees a later one, or skips one is a violation", () => {
  expect(violations(["a"], put(0, 1, "a"), get(2, 3, []))).not.toEqual([]);
  expect(violations(["a"], get(0, 1, ["a"]), put(2, 3, "a"))).not.toEqual([]);
  expect(violations(["a", "b"], put(0, 9, "a"), put(0, 9, "b"), get(1, 2, ["b"], 2))).not.toEqual(
    [],
  );
});

test("a put without a response may exist from its start on, or not at all", () => {
  expect(violations([], put(0, null, "a"), get(5, 6, []))).toEqual([]);
  expect(violations(["b", "a"], put(0, null, "a"), put(1, 2, "b"), get(9, 10, ["b"]))).toEqual([]);
  expect(violations(["a", "b"], put(3, null, "a"), put(1, 2, "b"))).not.toEqual([]);
});

test("a condition holds at the time of the put, and a rejection names the newest version at that time", () => {
  const first = put(0, 1, "a", { ifVersion: "" });
  expect(violations(["a", "b"], first, put(2, 3, "b", { ifVersion: "a" }))).toEqual([]);
  expect(violations(["a", "b"], first, put(2, 3, "b", { ifVersion: "" }))).not.toEqual([]);
  const refused = (conflictsWith: string) => put(2, 3, "b", { ifVersion: "", conflictsWith });
  expect(violations(["a"], first, refused("a"))).toEqual([]);
  expect(violations(["a"], first, refused(""))).not.toEqual([]);
});

describe("a key with purges", () => {
  const purge = (startedAt: number, endedAt: number | null, id: string, more = {}) =>
    put(startedAt, endedAt, id, { isDelete: true, isPurge: true, ...more });
  const isValid = (final: readonly string[], ...operations: Operation<LogCall>[]) =>
    checkPurgedHistories(new Map([["key", [...operations, get(98, 99, final, Infinity)]]]))
      .length === 0;

  test("a purge hides the versions before it, and no later one", () => {
    const calls = [put(0, 1, "a"), purge(2, 3, "p"), put(4, 5, "b", { ifVersion: "" })];
    expect(isValid(["b", "p"], ...calls)).toBe(true);
    expect(isValid(["b", "p", "a"], ...calls)).toBe(false);
    expect(isValid(["p"], ...calls)).toBe(false);
  });

  test("a version that returns after a purge is a violation, unless its put had no response", () => {
    expect(isValid(["a", "p"], put(0, 1, "a"), purge(2, 3, "p"))).toBe(false);
    expect(isValid(["a", "p"], put(0, null, "a"), purge(2, 3, "p"))).toBe(true);
  });

  test("the repetition of a hidden version is acknowledged, and does nothing", () => {
    const calls = [put(0, null, "a"), get(1, 2, ["a"]), purge(3, 4, "p"), put(5, 6, "a")];
    expect(isValid(["p"], ...calls)).toBe(true);
    expect(isValid(["a", "p"], ...calls)).toBe(false);
  });

  test("a refused purge hides nothing, and a refused put never shows", () => {
    const refusedPurge = purge(2, 3, "p", { ifVersion: "", conflictsWith: "a" });
    expect(isValid(["a"], put(0, 1, "a"), refusedPurge)).toBe(true);
    expect(isValid(["p"], put(0, 1, "a"), refusedPurge)).toBe(false);
    const refusedPut = put(0, 1, "a", { isRefused: true });
    expect(isValid(["p"], refusedPut, get(2, 3, ["a"]), purge(4, 5, "p"))).toBe(false);
  });
});

test("the second put of the same version is acknowledged, and does nothing", () => {
  expect(violations(["a", "b"], put(0, 1, "a"), put(2, 3, "b"), put(4, 5, "a"))).toEqual([]);
});

test("a conflict of a put whose version exists is a violation", () => {
  const repetition = put(2, 3, "a", { ifVersion: "", conflictsWith: "a" });
  expect(violations(["a"], put(0, 1, "a", { ifVersion: "" }), repetition)).not.toEqual([]);
});

test("after a delete a key is absent for gets and conditions, and its history has the tombstone", () => {
  const writes = [put(0, 1, "a"), put(2, 3, "d", { isDelete: true })];
  const after = (operation: Operation<LogCall>, ...more: string[]) =>
    violations(["a", "d", ...more], ...writes, operation);
  const getValue = (ids: string[]) => {
    return {
      startedAt: 4,
      endedAt: 5,
      call: { kind: "get", ids, count: 1, skipsDeleted: true } as const,
    };
  };
  expect(after(getValue([]))).toEqual([]);
  expect(after(getValue(["a"]))).not.toEqual([]);
  expect(after(getValue(["d"]))).not.toEqual([]);
  expect(after(get(4, 5, ["d", "a"], 2))).toEqual([]);
  expect(after(put(4, 5, "b", { ifVersion: "" }), "b")).toEqual([]);
  expect(after(put(4, 5, "b", { ifVersion: "a" }), "b")).not.toEqual([]);
  expect(after(put(4, 5, "b", { ifVersion: "a", conflictsWith: "" }))).toEqual([]);
  expect(after(put(4, 5, "b", { ifVersion: "", conflictsWith: "d" }))).not.toEqual([]);
});

test("an undecided history is also a violation", () => {
  const calls = new Map([["key", [put(0, 1, "a"), put(2, 3, "b")]]]);
  expect(checkLogHistories(calls, new Map([["key", ["a", "b"]]]), 1)).toEqual([
    "key: not decided in 1 steps whether it is linearizable",
  ]);
});

test("a refused put has no effect", () => {
  const refused = put(0, 1, "a", { isRefused: true });
  expect(violations([], refused, get(2, 3, []))).toEqual([]);
  expect(violations(["a"], refused, get(2, 3, ["a"]))).not.toEqual([]);
});

describe("a key of noAppend puts", () => {
  const isValid = (...calls: Operation<LogCall>[]) =>
    checkNoAppendHistories(new Map([["key", calls]])).length === 0;
  const puts = [put(0, 1, "older"), put(2, 3, "newer")];

  test("a get shows the last put alone", () => {
    expect(isValid(get(-2, -1, []), ...puts, get(4, 5, ["newer"]))).toBe(true);
    expect(isValid(...puts, get(4, 5, ["newer", "older"]))).toBe(false);
    expect(isValid(...puts, get(4, 5, []))).toBe(false);
    expect(isValid(...puts, get(4, 5, ["never put"]))).toBe(false);
  });

  test("an acknowledged older value that returns is a violation", () => {
    expect(isValid(...puts, get(4, 5, ["newer"]), get(8, 9, ["older"]))).toBe(false);
  });

  test("a refused value that arrives late is a violation", () => {
    const refused = put(0, 1, "older", { isRefused: true });
    expect(isValid(refused, put(2, 3, "newer"), get(8, 9, ["older"]))).toBe(false);
  });

  test("a put with an unknown outcome may arrive late, but only once", () => {
    const calls = [put(0, null, "older"), put(2, 3, "newer"), get(8, 9, ["older"])];
    expect(isValid(...calls)).toBe(true);
    expect(isValid(...calls, get(1, 1.5, ["older"]))).toBe(false);
  });

  test("many puts with an unknown outcome leave no history undecided", () => {
    const open = Array.from({ length: 30 }, (_, i) => put(4, null, `open-${i}`));
    const check = (value: string) =>
      checkNoAppendHistories(new Map([["key", [...puts, ...open, get(8, 9, [value])]]]), 1_000);
    expect(check("newer")).toEqual([]);
    expect(check("open-7")).toEqual([]);
    expect(check("older")).toEqual([expect.stringContaining("is not linearizable")]);
  });
});

describe("the promotion of a replica that was away", () => {
  const promotion = { replicaLostAt: 10, primaryStoppingAt: 20, primaryStoppedAt: 22 };
  const history = (calls: Operation<LogCall>[]) =>
    new Map([["key", withLatePromotion([put(0, 1, "a"), ...calls], promotion)]]);
  const isValid = (final: readonly string[], ...calls: Operation<LogCall>[]) =>
    checkLogHistories(history(calls), new Map([["key", final]])).length === 0;
  const waiting = put(11, null, "b");

  test("gets and conflicts may show a waiting version that the promotion loses", () => {
    const conflict = put(14, 15, "c", { ifVersion: "a", conflictsWith: "b" });
    expect(isValid(["a"], waiting, get(12, 13, ["b", "a"], 2), conflict)).toBe(true);
    expect(violations(["a"], put(0, 1, "a"), waiting, get(12, 13, ["b"]))).not.toEqual([]);
  });

  test("a lost version may be written again after the promotion", () => {
    const later = [get(12, 13, ["b"]), get(23, 24, ["a"])];
    expect(isValid(["a", "b"], waiting, ...later, put(25, 26, "b"))).toBe(true);
    expect(isValid(["a", "b"], put(11, 26, "b"), ...later)).toBe(true);
  });

  test("a lost version whose repetition was acknowledged is a violation", () => {
    expect(isValid(["a"], waiting, get(12, 13, ["b"]), put(14, 15, "b"))).toBe(false);
    expect(isValid(["a", "b"], waiting, put(14, 15, "b"), get(23, 24, ["a"]))).toBe(false);
  });

  test("a lost version that shows before the replica left or after the promotion is a violation", () => {
    expect(isValid(["a"], put(5, null, "b"), get(12, 13, ["b"]))).toBe(true);
    expect(isValid(["a"], put(5, null, "b"), get(6, 7, ["b"]))).toBe(false);
    expect(isValid(["a"], waiting, get(23, 24, ["b"]))).toBe(false);
  });

  test("a version that vanishes before the promotion is a violation", () => {
    expect(isValid(["a"], waiting, get(12, 13, ["b"]), get(14, 15, ["a"]))).toBe(false);
  });

  test("a lost version of a refused put, or one that fails its condition, is a violation", () => {
    const shown = get(14, 15, ["b"]);
    expect(isValid(["a"], put(11, 12, "b", { isRefused: true }), shown)).toBe(false);
    expect(isValid(["a"], put(11, null, "b", { ifVersion: "" }), shown)).toBe(false);
  });

  test("a noAppend value may be lost only if its put was not acknowledged", () => {
    const gets = [get(14, 15, ["b"]), get(23, 24, ["a"])];
    expect(checkNoAppendHistories(history([waiting, ...gets]))).toEqual([]);
    expect(checkNoAppendHistories(history([put(11, 12, "b"), ...gets]))).not.toEqual([]);
  });
});
