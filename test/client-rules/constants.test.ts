import { describe, expect, test } from "bun:test";
import { SHARED_CONSTANTS } from "./constants.ts";
import { clientSources, declaredValue } from "./declared-constants.ts";

describe.each(["typescript", "python", "go"] as const)("the %s client", (language) => {
  const sources = clientSources(language);
  const unitMs = language === "python" ? 1_000 : 1;

  test.each(Object.entries(SHARED_CONSTANTS))("uses the shared constants of %s", (_, constants) => {
    for (const constant of constants) {
      const expected = "ms" in constant ? constant.ms / unitMs : constant.count;
      for (const declaration of constant[language].split(", "))
        expect(declaredValue(sources, declaration), `${constant.what}: ${declaration}`).toBe(
          expected,
        );
    }
  });
});

test.each([
  ["const LIMIT = 64 * 1_024;\nuse(LIMIT);", "a.ts LIMIT", 65_536],
  ["const PAUSE = { first: 5, longest: 7 };\nuse(PAUSE);", "a.ts PAUSE.longest", 7],
  ["_FIRST, _LAST = 0.5, 3\nuse(_LAST)", "a.ts _LAST", 3],
  ["const first, last = 2 * time.Second, time.Minute\nuse(first)", "first", 2_000],
  ["limit   = 3 << 10\nuse(limit)", "limit", 3_072],
])("in %j, %s is %d", (code, declaration, value) => {
  expect(declaredValue(new Map([["src/a.ts", code]]), declaration)).toBe(value);
});

test.each([
  ["is not declared", "const OTHER = 1;\nuse(LIMIT);", "has the values []"],
  ["has two values", "const LIMIT = 1;\nconst LIMIT = 2;\nuse(LIMIT);", "has the values [1,2]"],
  ["is not used", "const LIMIT = 1;\nuse(2);", "is never used"],
])("control: a constant that %s fails", (_, code, problem) => {
  const sources = new Map([
    ["src/a.ts", code],
    ["src/b.ts", "const LIMIT = 1;\nuse(LIMIT);"],
  ]);
  expect(() => declaredValue(sources, "a.ts LIMIT")).toThrow(problem);
});
