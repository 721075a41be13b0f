import { expect, test } from "bun:test";
import { BulkTurnstile } from "../../../src/concurrency/bulk-turnstile.ts";
import type { Clock } from "../../../src/runtime/runtime.ts";

/** Returns the indexes of the calls that pass in each turn of the event loop. */
async function turnsOf(sizes: number[]): Promise<number[][]> {
  const timers: (() => void)[] = [];
  const clock = { schedule: (_: number, run: () => void) => timers.push(run) };
  const turnstile = new BulkTurnstile(clock as unknown as Clock);
  const passed: number[] = [];
  for (const [index, bytes] of sizes.entries())
    void Promise.resolve(turnstile.pass(bytes)).then(() => passed.push(index));
  const turns: number[][] = [];
  while (timers.length > 0) {
    await Bun.sleep(0);
    turns.push(passed.splice(0));
    for (const run of timers.splice(0)) run();
  }
  return turns;
}

test("four small calls respond in a turn, in their order", async () => {
  expect(await turnsOf(Array(9).fill(10))).toEqual([[0, 1, 2, 3], [4, 5, 6, 7], [8]]);
});

test("a large batch ends its turn", async () => {
  expect(await turnsOf([4e6, 10, 4e6, 10])).toEqual([[0], [1, 2], [3]]);
});
