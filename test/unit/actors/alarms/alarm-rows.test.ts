import { expect, test } from "bun:test";
import { HedgerowError } from "../../../../src/errors.ts";
import { type AlarmRow, writeInBatches } from "../../../../src/actors/alarms/alarm-rows.ts";

test("of several batches of writes, only the row with a conflict is left out", async () => {
  const rows = Array.from({ length: 250 }, (_, i) => ({ key: `games/${i}` }) as AlarmRow);
  const written = await writeInBatches(rows, async ({ key }) => {
    if (key === "games/150") throw new HedgerowError("conflict", "the row has changed");
  });
  expect(written).toEqual(rows.toSpliced(150, 1));
});
