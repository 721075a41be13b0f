import { expect, test } from "bun:test";
import { tallyLosses, type TallyState } from "./tallies.ts";

const CALLS = [
  { id: "0", label: "a", error: null },
  { id: "0", label: "b", error: "timeout" },
];
const QUEUED = [
  ["0", "1"],
  ["0", "2"],
] as const;

function lossesOf(calls: string, queued: string): string[] {
  const lines: TallyState["lines"] = [
    ...Array.from(calls, (label): TallyState["lines"][0] => ["call", label, 0]),
    ...Array.from(queued, (label): TallyState["lines"][0] => ["queued", label, 0]),
  ];
  return tallyLosses([{ id: "0", lines }], CALLS, QUEUED);
}

test("a failed call may be stored or not", () => {
  expect([lossesOf("a", "12"), lossesOf("ab", "12")]).toEqual([[], []]);
});

test.each([
  ["a lost call", "", "12"],
  ["a doubled call", "abb", "12"],
  ["a lost queued call", "a", "1"],
  ["queued calls in another order", "a", "21"],
])("control: %s is found", (_, calls, queued) => {
  expect(lossesOf(calls, queued)).toHaveLength(1);
});
