// After a failed condition, the next commits omit the writes whose conditions fail, and write the others.
import { expect, test } from "bun:test";
import { HedgerowError } from "../../../../src/errors.ts";
import { expectCode } from "../../../kit/errors.ts";
import { describeWithPostgres } from "../../../kit/postgres/rule.ts";
import { sharedPostgres } from "../../../kit/postgres/server.ts";
import { startLeader, urlOf } from "./kit.ts";

let tables = 0;

/** Starts a leader that has just refused a put of the key `taken`, whose version is `first`. */
async function afterConflict() {
  const name = `omitting${++tables}`;
  const options = { lockTable: `${name}_locks`, logTable: `${name}_log` };
  const { node } = await startLeader(urlOf(await sharedPostgres()), options);
  await node.put("taken", "v", { id: "first" });
  const fail = () => node.put("taken", "lost", { ifVersion: "" });
  await expectCode(fail(), "conflict");
  const valuesOf = async (key: string) =>
    (await node.get(key, { limit: -1 })).map(({ value }) => value).toReversed();
  return { node, fail, valuesOf };
}

/** Each call's `ok`, or its error's code with the current version. */
async function outcomesOf(calls: readonly Promise<unknown>[]): Promise<string[]> {
  const describe = ({ code, current }: HedgerowError) => `${code} ${current}`;
  return (await Promise.allSettled(calls)).map((call) =>
    call.status === "fulfilled" ? "ok" : describe(HedgerowError.from(call.reason)),
  );
}

describeWithPostgres("a batch with a failed condition on PostgreSQL", () => {
  test("each other write gets its own timestamp, and the versions of a key keep their order", async () => {
    const { node, fail, valuesOf } = await afterConflict();
    const [first, , second, created] = await Promise.all([
      node.put("k", "1"),
      expectCode(fail(), "conflict"),
      node.put("k", "2"),
      node.put("new", "v", { ifVersion: "" }),
    ]);
    expect(await node.get("k", { limit: -1 })).toMatchObject([
      { value: "2", timestamp: second.timestamp },
      { value: "1", timestamp: first.timestamp },
    ]);
    expect(await node.get("new")).toMatchObject([{ timestamp: created.timestamp }]);
    expect(await valuesOf("taken")).toEqual(["v"]);
  });

  test("a transaction with one failed condition of two writes none of its keys", async () => {
    const { node, valuesOf } = await afterConflict();
    const put = ["a", "b"].map((key) => ({ key, value: "v" }));
    const conditions = ["a", "taken"].map((key) => ({ key, version: "" }));
    const calls = [node.transaction({ if: conditions, put }), node.put("other", "v")];
    expect(await outcomesOf(calls)).toEqual(["conflict first", "ok"]);
    expect([await valuesOf("a"), await valuesOf("b")]).toEqual([[], []]);
  });

  test("a condition on a version of the same batch holds", async () => {
    const { node, fail } = await afterConflict();
    const calls = [node.put("k", "1", { id: "a" }), node.put("k", "2", { ifVersion: "a" }), fail()];
    expect(await outcomesOf(calls)).toEqual(["ok", "ok", "conflict first"]);
  });

  test("a deleted key is created again, and no later put of that key overtakes", async () => {
    const { node, valuesOf } = await afterConflict();
    for (const laterKey of ["other", "k"]) {
      await node.put("k", "old");
      await node.delete("k");
      const calls = [node.put("k", "created", { ifVersion: "" }), node.put(laterKey, "later")];
      expect(await outcomesOf(calls)).toEqual(["ok", "ok"]);
    }
    expect((await valuesOf("k")).slice(-2)).toEqual(["created", "later"]);
  });

  test.each([
    ["small", "v"],
    ["too large for the commit's response", "v".repeat(100_000)],
  ])("a retried conditional put gets its first timestamp, if its value is %s", async (_, value) => {
    const { node, fail, valuesOf } = await afterConflict();
    const put = () => node.put("k", value, { id: "once", ifVersion: "" });
    const { timestamp } = await put();
    const [again] = await Promise.all([put(), expectCode(fail(), "conflict"), node.put("o", "v")]);
    expect(again.timestamp).toBe(timestamp);
    expect(await valuesOf("k")).toHaveLength(1);
  });
});
