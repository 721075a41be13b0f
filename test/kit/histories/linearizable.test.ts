import { describe, expect, test } from "bun:test";
import * as fc from "fast-check";
import { checkLinearizable, type Model, type Operation } from "./linearizable.ts";

type RegisterCall = { readonly write: number } | { readonly read: number };

const REGISTER: Model<number, RegisterCall> = {
  initial: 0,
  key: (value) => value,
  step: (value, call) => {
    if ("write" in call) return call.write;
    return call.read === value ? value : null;
  },
};

const from = (startedAt: number, endedAt: number | null, call: RegisterCall) => {
  return { call, startedAt, endedAt };
};

describe("a register", () => {
  const kind = (...operations: Operation<RegisterCall>[]) =>
    checkLinearizable(REGISTER, operations).kind;

  test("a sequential read must return the last written value", () => {
    expect(kind(from(0, 1, { write: 1 }), from(2, 3, { read: 1 }))).toBe("linearizable");
    expect(kind(from(0, 1, { write: 1 }), from(2, 3, { read: 0 }))).toBe("violated");
  });

  test("a read during a write sees the old or new value, but no later read goes back", () => {
    const write = from(0, 10, { write: 1 });
    expect(kind(write, from(1, 2, { read: 0 }), from(3, 4, { read: 1 }))).toBe("linearizable");
    expect(kind(write, from(1, 2, { read: 1 }), from(3, 4, { read: 0 }))).toBe("violated");
    expect(kind(write, from(1, 3, { read: 1 }), from(2, 4, { read: 0 }))).toBe("linearizable");
  });

  test("an unfinished write takes effect at any time after its start, or never", () => {
    const open = from(0, null, { write: 1 });
    expect(kind(open, from(50, 60, { read: 0 }))).toBe("linearizable");
    expect(kind(open, from(50, 60, { read: 0 }), from(70, 80, { read: 1 }))).toBe("linearizable");
    expect(kind(open, from(50, 60, { read: 1 }), from(70, 80, { read: 0 }))).toBe("violated");
    expect(kind(from(55, null, { write: 1 }), from(50, 54, { read: 1 }))).toBe("violated");
  });

  test("a call that ends when another call starts overlaps that call", () => {
    expect(kind(from(0, 5, { read: 1 }), from(5, 9, { write: 1 }))).toBe("linearizable");
  });

  test("a violation has the longest valid order, and the call that cannot follow it", () => {
    const verdict = checkLinearizable(REGISTER, [
      from(0, 1, { write: 1 }),
      from(2, 3, { write: 2 }),
      from(4, 5, { read: 1 }),
    ]);
    expect(verdict).toEqual({
      kind: "violated",
      order: [{ write: 1 }, { write: 2 }],
      stuck: { read: 1 },
    });
  });

  test("a history that needs more than the maximum number of steps is undecided", () => {
    const writes = Array.from({ length: 12 }, (_, i) => from(0, 100, { write: i + 1 }));
    const verdict = checkLinearizable(REGISTER, [...writes, from(200, 201, { read: 0 })], 1_000);
    expect(verdict).toEqual({ kind: "undecided", steps: 1_000 });
  });
});

/** Tries every order of the calls, with and without each open call. Returns whether one explains the results. */
function hasOrder(operations: readonly Operation<RegisterCall>[], value = 0): boolean {
  if (operations.every(({ endedAt }) => endedAt === null)) return true;
  return operations.some((first, i) => {
    const others = operations.filter((_, j) => j !== i);
    const mayBeFirst = others.every(({ endedAt }) => (endedAt ?? Infinity) >= first.startedAt);
    const after = REGISTER.step(value, first.call, first.endedAt === null);
    return mayBeFirst && after !== null && hasOrder(others, after);
  });
}

test("a random history is linearizable exactly if some order explains it", async () => {
  const call = fc.oneof(
    fc.record({ write: fc.integer({ min: 1, max: 2 }) }),
    fc.record({ read: fc.integer({ min: 0, max: 2 }) }),
  );
  const operation = fc
    .tuple(call, fc.integer({ min: 0, max: 12 }), fc.option(fc.integer({ min: 0, max: 6 })))
    .map(([made, startedAt, lasts]) =>
      from(startedAt, lasts === null ? null : startedAt + lasts, made),
    );
  const kinds = { linearizable: 0, violated: 0, undecided: 0 };
  await fc.assert(
    fc.property(fc.array(operation, { maxLength: 6 }), (operations) => {
      const { kind } = checkLinearizable(REGISTER, operations);
      kinds[kind]++;
      expect(kind).toBe(hasOrder(operations) ? "linearizable" : "violated");
    }),
    { numRuns: 2_000 },
  );
  expect(Math.min(kinds.linearizable, kinds.violated)).toBeGreaterThan(100);
});
