import { expect, test } from "bun:test";
import {
  countLateCommits,
  type InboxHistory,
  inboxViolations,
  type QueuedCall,
} from "./inbox-checks.ts";

const first = { committedAt: 5 };
/** `a` and `b` share a transaction, `c` overlaps it, and `d` follows both. `r` is rejected, and `x` rolled back. */
const CALLS: readonly QueuedCall[] = [
  { key: "k", label: "a", verb: "write", calledAt: 1, transaction: first },
  { key: "k", label: "b", verb: "write", calledAt: 2, transaction: first },
  { key: "k", label: "c", verb: "write", calledAt: 3, transaction: { committedAt: 4 } },
  { key: "k", label: "d", verb: "write", calledAt: 6, transaction: { committedAt: Infinity } },
  { key: "k", label: "r", verb: "reject", calledAt: 7, transaction: { committedAt: 8 } },
  { key: "k", label: "x", verb: "write", calledAt: 9, transaction: { committedAt: Infinity } },
];

/** Each letter of the arguments is a label. */
function historyOf(ledger: string, listed = "r", removed = ""): InboxHistory {
  return {
    calls: CALLS,
    committed: new Set("abcdr"),
    ledgers: new Map([["k", [...ledger]]]),
    listed: new Set(listed),
    removed: new Set(removed),
  };
}

test.each(["abcd", "acbd", "cabd"])(
  "overlapping transactions may run in the order %s",
  (ledger) => {
    expect(inboxViolations(historyOf(ledger))).toEqual([]);
  },
);

test("a call that an operator has removed is not lost", () => {
  expect(inboxViolations(historyOf("abc", "", "dr"))).toEqual([]);
});

test.each<[string, InboxHistory]>([
  ["lost: d", historyOf("abc")],
  ["lost: r", historyOf("abcd", "")],
  ["doubled: a", historyOf("abcda")],
  ["stuck: d", historyOf("abc", "dr")],
  ["out of order: b before a", historyOf("bacd")],
  ["out of order: d before c", historyOf("abdc")],
  ["survived its rollback: x", historyOf("abcdx")],
  ["survived its removal: d", historyOf("abcd", "r", "d")],
  ["survived its removal: r", historyOf("abcd", "r", "r")],
  ["stored despite its failure: r", historyOf("abcdr")],
  ["never queued: z", historyOf("abcdz")],
])("negative control: the checks report %s", (violation, history) => {
  expect(inboxViolations(history)).toEqual([`51 ${violation} of k`]);
});

test("calls that commit after a later call count as late commits", () => {
  expect(countLateCommits(CALLS)).toBe(2);
});
