// Deletes, versions and transactions, on each kind of store.
import { afterEach, describe, expect, setDefaultTimeout, test } from "bun:test";
import type { Transaction } from "../../../src/api/keys.ts";
import { STEPPED_TEST_TIMEOUT_MS } from "../timeout.ts";
import type { SimulatedNode } from "../world/cluster.ts";
import { Story } from "./world.ts";

setDefaultTimeout(STEPPED_TEST_TIMEOUT_MS);

let story: Story;
afterEach(() => expect(story.wrong).toEqual([]));

const transact = ({ core }: SimulatedNode, transaction: Transaction, options = {}) =>
  core.log.writer.transact(transaction, options);
const values = (key: string) =>
  story.cluster.database
    .logRows()
    .filter((row) => row.key === key)
    .map(({ value, leader }) => leader.split(" ")[1] ?? value);
const codesOf = (calls: Promise<unknown>[]) =>
  story
    .value(Promise.allSettled(calls))
    .map((result) => (result.status === "fulfilled" ? "ok" : result.reason.code));

describe.each(["any", "rising-ids", "one"] as const)("versions per key: %s", (versionsPerKey) => {
  function start() {
    story = new Story();
    story.cluster.database.setAbilities({ versionsPerKey });
    return story.leaderFirst();
  }

  test("one condition fails: the transaction writes nothing, and names the key", () => {
    const [, node] = start();
    const a = story.value(node.core.log.put("a", "1"));
    const b = story.value(node.core.log.put("b", "1"));
    const changes = { put: [{ key: "a", value: "2" }], delete: ["c"] };
    const stale = [
      { key: "a", version: a.version },
      { key: "b", version: "" },
    ];
    const { error } = story.outcome(transact(node, { if: stale, ...changes }));
    expect(error).toMatchObject({ code: "conflict", key: "b", current: b.version });
    expect([values("a"), values("c")]).toEqual([["1"], []]);
    const current = [
      { key: "a", version: a.version },
      { key: "b", version: b.version },
    ];
    story.value(transact(node, { if: current, ...changes }));
    expect([values("a"), values("b"), values("c")]).toEqual([["1", "2"], ["1"], ["deleted"]]);
  });

  test("two transactions check the key that the other writes: one of them fails", () => {
    const [leader, node] = start();
    const claim = (key: string, other: string, from: SimulatedNode) =>
      transact(from, { if: [{ key: other, version: "" }], put: [{ key, value: "on call" }] });
    expect(codesOf([claim("a", "b", node), claim("b", "a", node)])).toEqual(["ok", "conflict"]);
    expect(codesOf([claim("c", "d", leader), claim("d", "c", node)]).sort()).toEqual([
      "conflict",
      "ok",
    ]);
  });

  test.each([false, true])(
    "two transactions expect a key to be absent, and to have its version: only one is written (reversed: %p)",
    (isReversed) => {
      const [leader, node] = start();
      const { version } = story.value(node.core.log.put("k", "1", { directWrite: true }));
      const versions = isReversed ? [version, ""] : ["", version];
      const calls = versions.map((version) =>
        transact(leader, {
          if: [{ key: "k", version }],
          put: [{ key: `if ${version}`, value: "v" }],
        }),
      );
      expect(codesOf(calls)).toEqual(versions.map((each) => (each === "" ? "conflict" : "ok")));
    },
  );

  test("a transaction is repeated beside its original, and after a successor: it is written once", () => {
    const [, node] = start();
    const first = {
      if: [{ key: "a", version: "" }],
      put: [
        { key: "a", value: "1" },
        { key: "b", value: "1" },
      ],
    };
    const send = () => transact(node, first, { id: "first" });
    const [original, copy] = story.value(Promise.all([send(), send()]));
    expect(copy).toEqual(original);
    const successor = node.core.log.put("a", "2", { ifVersion: "first" });
    expect(story.value(Promise.all([successor, send()]))[1]).toEqual(original);
    expect([values("a"), values("b")]).toEqual([["1", "2"], ["1"]]);
    const other = transact(
      node,
      { put: [{ key: "c", value: "1" }], delete: ["b"] },
      { id: "first" },
    );
    expect(story.outcome(other).error).toMatchObject({ code: "conflict", key: "b" });
  });

  test("an id exists for only some keys of a transaction: it fails, and writes nothing", () => {
    const [, node] = start();
    story.value(node.core.log.put("order", "paid", { id: "o7" }));
    const put = [
      { key: "order", value: "paid" },
      { key: "shipment", value: "go" },
    ];
    const { error } = story.outcome(transact(node, { put }, { id: "o7" }));
    expect(error).toMatchObject({ code: "conflict", key: "order" });
    expect(values("shipment")).toEqual([]);
  });

  test("30 callers replace one version of a noAppend key: one succeeds", () => {
    const [, { core }] = start();
    const { version } = story.value(core.log.put("count", "0", { noAppend: true }));
    const puts = Array.from({ length: 30 }, () =>
      core.log.put("count", "1", { noAppend: true, ifVersion: version }),
    );
    expect(codesOf(puts).filter((code) => code !== "conflict")).toEqual(["ok"]);
  });

  test("puts of one turn build on each other's ids: all succeed, in order", () => {
    const [, { core }] = start();
    const puts = [1, 2, 3].map((n) =>
      core.log.put("key", `${n}`, { id: `v${n}`, ifVersion: n === 1 ? "" : `v${n - 1}` }),
    );
    expect(codesOf(puts)).toEqual(["ok", "ok", "ok"]);
    expect(values("key")).toEqual(["1", "2", "3"]);
  });

  test("a deleted key matches the empty version, and no longer its last one", () => {
    const [, { core }] = start();
    const { version } = story.value(core.log.put("key", "1"));
    story.value(core.log.writer.remove("delete", "key", { ifVersion: version }));
    const stale = story.outcome(core.log.put("key", "2", { ifVersion: version }));
    expect(stale.error).toMatchObject({ code: "conflict", current: "" });
    story.value(core.log.put("key", "3", { ifVersion: "" }));
    expect(values("key")).toEqual(["1", "deleted", "3"]);
  });

  test("a prefix with 250 keys: delete counts those that exist, purge also the deleted ones", () => {
    const [, { core }] = start();
    const keys = Array.from({ length: 250 }, (_, i) => `p/${i}`);
    story.value(Promise.all([...keys, "p", "q/1"].map((key) => core.log.put(key, "1"))));
    const { writer } = core.log;
    story.value(writer.remove("delete", "p/7"));
    const counts = (["delete", "delete", "purge", "purge"] as const).map((what) =>
      story.value(writer.removePrefix(what, "p/")),
    );
    expect(counts).toEqual([249, 0, 250, 0]);
    expect([values("p/7"), values("p"), values("q/1")]).toEqual([
      ["1", "deleted", "purged"],
      ["1"],
      ["1"],
    ]);
  });
});

test.each(["delete", "purge"] as const)(
  "a %s by prefix is refused after its first step: the outcome is unknown, and a repetition ends the work",
  (what) => {
    story = new Story();
    const [{ core }] = story.leaderFirst();
    story.value(Promise.all(Array.from({ length: 250 }, (_, i) => core.log.put(`p/${i}`, "1"))));
    const remove = () => core.log.writer.removePrefix(what, "p/");
    const { storeFaults } = story.cluster;
    const removal = remove();
    story.until("the first step", 1_000, () => values("p/0").length > 1);
    storeFaults.appendError = "store_failed";
    const { error } = story.outcome(removal);
    expect(error?.code, error?.message).toBe("outcome_unknown");
    expect(error?.message).toContain("after 100 keys");
    expect(story.outcome(remove()).error?.code).toBe("store_failed");
    storeFaults.appendError = null;
    expect(story.value(remove())).toBe(150);
  },
);

test("a write beyond a limit fails at once, and writes nothing", () => {
  story = new Story();
  const [, node] = story.leaderFirst();
  const { log } = node.core;
  const puts = (count: number, value = "") =>
    Array.from({ length: count }, (_, i) => ({ key: `${i}`, value }));
  const before = story.cluster.database.logRows();
  const calls: [() => Promise<unknown>, string][] = [
    [() => transact(node, { put: puts(101) }), "101 keys, the limit is 100"],
    [() => transact(node, { put: puts(100), if: [{ key: "x", version: "" }] }), "101 keys"],
    [() => transact(node, { put: puts(3, "x".repeat(1_500_000)) }), "the limit is 4194304"],
    [() => transact(node, { put: puts(1), delete: ["0"] }), 'key "0" is named twice'],
    [() => transact(node, { if: [{ key: "x", version: "" }] }), "nothing to write"],
    [() => transact(node, { delete: ["a", "__hedgerow/floor"] }), "Hedgerow's own"],
    [() => log.put("key", "", { ttl: 999 }), "give 1s to 3650d"],
    [() => log.put("key", "", { ttl: "3651d" }), "give 1s to 3650d"],
    [() => log.put("key", "", { ttl: "30" }), "give 1s to 3650d"],
    [() => log.put("key", "", { ttl: "30s", ephemeral: true }), "exclude each other"],
    [() => log.writer.removePrefix("purge", ""), "the prefix is empty"],
  ];
  for (const [call, message] of calls) {
    const { error, tookMs } = story.outcome((async () => call())());
    expect([error?.message, tookMs]).toEqual([expect.stringContaining(message), 0]);
  }
  expect(story.cluster.database.logRows()).toEqual(before);
  story.value(transact(node, { put: puts(100, "x".repeat(41_000)) }));
});

test("64 puts of one turn, all of one key, need one request and one commit", () => {
  story = new Story();
  const [, { core }] = story.leaderFirst();
  story.value(core.log.put("hot", "first"));
  story.recordTrace();
  story.value(Promise.all(Array.from({ length: 64 }, (_, i) => core.log.put("hot", `${i}`))));
  expect([story.count(/LogService\/Commit$/), story.count(/store commit answer$/)]).toEqual([1, 1]);
});
