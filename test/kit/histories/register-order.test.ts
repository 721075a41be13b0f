import { expect, test } from "bun:test";
import * as fc from "fast-check";
import { checkLinearizable, type Model } from "./linearizable.ts";
import { type RegisterCall, registerViolation } from "./register-order.ts";

const REGISTER: Model<string, RegisterCall> = {
  initial: "",
  key: (value) => value,
  step: (state, { kind, value }) => (kind === "put" ? value : value === state ? state : null),
};

test("small random histories get the same verdict as by the search, and both verdicts occur", async () => {
  const time = fc.record({ start: fc.nat(12), length: fc.nat(6) });
  const histories = fc.tuple(
    fc.array(fc.tuple(time, fc.boolean()), { minLength: 3, maxLength: 4 }),
    fc.array(fc.tuple(time, fc.constantFrom("", "0", "1", "2", "3")), { maxLength: 4 }),
  );
  const verdicts = { linearizable: 0, violated: 0, undecided: 0 };
  for (const [puts, gets] of await fc.sample(histories, { numRuns: 5_000, seed: 1 })) {
    const history = [
      ...puts.map(([{ start, length }, isOpen], i) => ({
        call: { kind: "put" as const, value: `${i}` },
        startedAt: start,
        endedAt: isOpen ? null : start + length,
      })),
      ...gets.map(([{ start, length }, value]) => ({
        call: { kind: "get" as const, value },
        startedAt: start,
        endedAt: start + length,
      })),
    ];
    const { kind } = checkLinearizable<string, RegisterCall>(REGISTER, history);
    verdicts[kind]++;
    expect(registerViolation(history) === null, JSON.stringify(history)).toBe(
      kind === "linearizable",
    );
  }
  expect(Math.min(verdicts.linearizable, verdicts.violated)).toBeGreaterThan(500);
});
