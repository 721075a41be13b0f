import { expect, test } from "bun:test";
import { SPANNER_LIMITS } from "../../../../src/limits.ts";
import { readByIds } from "../../../../src/store/spanner/look-up.ts";

// The emulator accepts such a key in a read, so only the request shows the rule.
test("a lookup does not ask for a primary key that no row can have", async () => {
  const key = "k".repeat(SPANNER_LIMITS.keyBytes - 1);
  const asked: unknown[] = [];
  const read = async (_table: string, primaryKeys: readonly unknown[]) => {
    asked.push(...primaryKeys);
    return [];
  };
  const ids = ["ab", "a"].map((id) => ({ key, id }));
  expect(await readByIds({ read } as never, "logtable", ids)).toEqual([null, null]);
  expect(asked).toEqual([[key, "a"]]);
});
