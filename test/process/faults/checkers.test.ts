// Controls: the checkers of the fault tests find what they look for.
import { expect, test } from "bun:test";
import type { Node } from "../processes.ts";
import { until } from "../../kit/wait.ts";
import { type Claim, overAdmissions } from "./claims.ts";
import { NOTHING_DONE } from "./failure.ts";
import { LeaderWatch } from "./leader-watch.ts";
import { Recorder } from "./recorder.ts";
import { untilAllCallsWork } from "./working-calls.ts";

const claim = (from: number, until: number, name = "a", limit = 1): Claim => {
  return { name, limit, from, until };
};

test.each([
  ["claims that follow each other", [claim(0, 5), claim(5, 9), claim(0, 9, "b"), claim(3, 3)], []],
  ["two at a time of two", [claim(0, 5, "a", 2), claim(1, 9, "a", 2), claim(5, 7, "a", 2)], []],
  ["two of one", [claim(4, 6), claim(0, 5)], ["2 hold a of 1 at 4.0 ms"]],
  [
    "three of two",
    [claim(0, 9, "a", 2), claim(1, 9, "a", 2), claim(2, 3, "a", 2)],
    ["3 hold a of 2 at 2.0 ms"],
  ],
])("holders: %s", (_, claims, violations) => {
  expect(overAdmissions(claims)).toEqual(violations);
});

/** A node that ends all puts with this error, or acknowledges them; and that returns these entries, the newest first. */
function fakeNode(
  code: string | null,
  entries: readonly { id: string; value: string }[] = [],
): Node {
  return {
    call: async () =>
      code === null ? { ok: true, value: {} } : { ok: false, code, message: "no" },
    entries: async () => entries,
  } as unknown as Node;
}

function nodeWith(...ids: string[]): Node {
  return fakeNode(
    null,
    ids.map((id) => ({ id, value: `value of ${id}` })),
  );
}

test("the recorder finds lost, duplicate and unknown entries", async () => {
  const recorder = new Recorder();
  for (const id of ["kept", "lost"]) await recorder.put(nodeWith(), { key: "key", id });
  expect(await recorder.violations(nodeWith("lost", "kept"))).toEqual([]);
  const violations = await recorder.violations(nodeWith("unknown", "kept", "kept"));
  const expected = ["kept is there twice", "unknown was never put", "lost is lost"];
  expect(violations).toEqual(expect.arrayContaining(expected));
});

test("the recorder finds a refused put that was written, unless an earlier attempt had an unknown outcome", async () => {
  const recorder = new Recorder();
  const put = (id: string, code: string) =>
    recorder.put(fakeNode(code), { key: "key", id, directWrite: true });
  await put("repeated", "outcome_unknown");
  await put("repeated", "unavailable");
  expect(await recorder.violations(nodeWith("repeated"))).toEqual([]);
  await put("refused", "unavailable");
  expect(await recorder.violations(nodeWith("refused", "repeated"))).toEqual([
    "refused is there, though refused: unavailable: no",
  ]);
});

test("the manual's errors that say that nothing was done are refusals, and the others are not", () => {
  expect([...NOTHING_DONE]).toContainValues(["conflict", "fenced", "moved", "store_failed"]);
  expect([...NOTHING_DONE]).not.toContainAnyValues(["timeout", "canceled", "stopped", "internal"]);
});

test("the recorder finds an older noAppend value that has returned by the end", async () => {
  const recorder = new Recorder();
  const nodeAt = (id: string) => fakeNode(null, [{ id: "-", value: `value of ${id}` }]);
  for (const id of ["older", "newer"])
    await recorder.put(nodeWith(), { key: "key", id, noAppend: true });
  expect(await recorder.violations(nodeAt("newer"))).toEqual([]);
  expect(await recorder.violations(nodeAt("older"))).toEqual([
    expect.stringContaining("key is not linearizable"),
  ]);
});

test("the check of progress finds a node that takes all puts but those that need the leader", async () => {
  const call = async (_: string, { noAppend = false }) =>
    noAppend ? { ok: false, code: "unavailable", message: "no leader" } : { ok: true, value: {} };
  const node = { address: "stuck", call } as unknown as Node;
  await expect(untilAllCallsWork([node], 300)).rejects.toThrow(
    /^a noAppend put at stuck after the faults: .*no leader/,
  );
});

test("the leader watch finds a node that leads after its successor", async () => {
  const leader = (address: string, token: string) => ({
    address,
    status: async () => ({ node: address, isLeader: true, token }),
  });
  await using watch = new LeaderWatch([leader("former", "9"), leader("next", "10")], 2_000);
  await until("a violation is found", () => watch.violations.length > 0);
  expect(watch.violations[0]).toBe("former and next lead");
});
