// Writes that would reach other keys than were meant, or spoil an actor's state, at real nodes.
import { expect, test } from "bun:test";
import { join } from "node:path";
import { createClient } from "../../../src/client/client.ts";
import { connect } from "../../../src/client/node.ts";
import type { HedgerowClient } from "../../../src/client/api.ts";
import { silentLogger } from "../../../src/observe/logger.ts";
import { temporaryFolder } from "../../kit/at-end.ts";
import { STALL_PROOF, start } from "../../kit/started.ts";
import { failureOf } from "../../kit/wait.ts";
import { exportOf, startStateNode } from "./transfer/transfer-kit.ts";

const CLIENT = { timeoutMs: 60_000, logger: silentLogger };
const LIMIT = 64 * 1024;
const stateOf = (bytes: number): string => `{"a":"${"x".repeat(bytes - 8)}"}`;

test("a command changes nothing by a prefix without a separator, unless it has --partial", async () => {
  const { node, run } = await startStateNode(["orders/"]);
  const failed = JSON.stringify({ attempts: 10, error: "declined" });
  for (const key of ["customers/7/a", "customers/70/a", "cart:1", "orders/1", "orders/10"])
    await node.put(key, "{}");
  for (const key of ["orders/1", "orders/10"]) await node.put(`__alarms/${key}`, failed);
  const before = (await node.list()).entries;
  for (const line of [
    "purge --prefix customers/7",
    "delete --prefix customers/7",
    "alarms retry orders/1",
    "inbox retry-all orders/1",
    "inbox discard --prefix orders/1 --yes",
    "states add customers/7 --trim-history",
  ])
    expect(await run(line.split(" ")), line).toEqual({
      code: 2,
      stdout: "",
      stderr: expect.stringMatching(/does not end with \/ or :.* give --partial/),
    });
  expect((await node.list()).entries).toEqual(before);

  const printed = async (line: string) => (await run(line.split(" "))).stdout;
  expect(await printed("delete --prefix customers/7/")).toBe("deleted 1 key\n");
  expect(await printed("delete --prefix cart:")).toBe("deleted 1 key\n");
  expect(await printed("purge --prefix customers/7 --partial")).toBe("purged 2 keys\n");
  expect(await printed("alarms retry orders/1 --partial")).toBe("2 alarms are due again\n");
  expect(await printed("states add game- --trim-history --partial")).toContain("added");
  expect((await run(["inbox", "retry-all", "orders/1", "--partial"])).code).toBe(0);
  // The commands that doctor and the dashboard print for a whole state prefix need no flag.
  expect(await printed("states add game- --keep-history 30d")).toContain("30d");
  expect((await run(["alarms", "retry", "game-"])).code).toBe(0);
});

test("the library, the client and the API remove nothing by a prefix without a separator, unless it is partial", async () => {
  const { node } = await startStateNode([]);
  await using client = connect(node.httpUrl ?? "", CLIENT);
  const api = createClient({ addresses: node.httpUrl ?? "", timeoutMs: 60_000 });
  for (const method of ["delete", "purge"] as const)
    for (const remove of [
      (keys: { prefix: string }) => node[method](keys),
      (keys: { prefix: string }) => client[method](keys),
      async (keys: { prefix: string }) => (await api[method](keys)).count,
    ]) {
      for (const key of ["customers/7", "customers/70"]) await node.put(key, "v");
      expect(await failureOf(remove({ prefix: "customers/7" }))).toMatchObject({
        code: "invalid_argument",
        message: expect.stringContaining("partial"),
      });
      const keys = { prefix: "customers/7", partial: true };
      expect(await remove(keys)).toBe(2);
    }
});

test("the API retries and trims nothing by a prefix without a separator, unless it is partial or a state prefix", async () => {
  const { node } = await startStateNode(["orders/", "game-"]);
  const api = createClient({ addresses: node.httpUrl ?? "", timeoutMs: 60_000 }) as HedgerowClient;
  const failed = JSON.stringify({ attempts: 10, error: "declined" });
  for (const key of ["orders/1", "orders/10", "game-1"]) {
    await node.put(key, "{}");
    await node.put(`__alarms/${key}`, failed);
  }
  for (const change of [
    () => api.retryAlarms({ prefix: "orders/1" }),
    () => api.retryQueuedCalls({ prefix: "orders/1" }),
    () => api.addStatePrefix({ prefix: "customers/7", trimHistory: true }),
  ])
    expect(await failureOf(change())).toMatchObject({
      code: "invalid_argument",
      message: expect.stringContaining("set partial"),
    });
  const partial = true;
  expect((await api.retryAlarms({ prefix: "orders/1", partial })).retried).toBe(2);
  expect((await api.retryAlarms({ prefix: "game-" })).retried).toBe(1);
  expect((await api.retryQueuedCalls({ prefix: "orders/1", partial })).retried).toBe(0);
  const trimmed = { prefix: "customers/7", trimHistory: true, partial };
  expect((await api.addStatePrefix(trimmed)).added).toBe(true);
});

test("the erasure of a mistyped key fails, a repeated one succeeds, and lists show white space", async () => {
  const { node, run } = await startStateNode(["subs/"]);
  await node.put("subs/cus_472", "{}");
  expect(await run(["actor", "erase", "subs/cus_472 "])).toEqual({
    code: 1,
    stdout: "",
    stderr: expect.stringMatching(/nothing was erased.*"subs\/cus_472 ".*--if-exists \(not_found/),
  });
  expect(await run(["actor", "erase", "subs/cus_472 ", "--if-exists"])).toEqual({
    code: 0,
    stdout: "",
    stderr: expect.stringContaining("nothing was erased"),
  });
  await using client = connect(node.httpUrl ?? "", CLIENT);
  for (const eraser of [node, client])
    expect(await eraser.eraseActor("subs/cus_472 ")).toMatchObject({ found: false });

  await node.delete("subs/cus_472");
  expect(await client.eraseActor("subs/cus_472")).toMatchObject({ found: true, hadState: false });
  expect((await run(["actor", "erase", "subs/cus_472"])).code).toBe(0);

  await node.put("subs/ a b\u00a0", "{}");
  for (const line of ["keys subs/", "get --prefix subs/"])
    expect((await run(line.split(" "))).stdout).toContain(String.raw`subs/\u0020a b\u00a0`);
  expect((await run(["keys", "subs/", "--json"])).stdout).toContain("subs/ a b\u00a0");
});

test("no write stores a state that is too large, too deep or no JSON object, also at a node without shards", async () => {
  const store = `sqlite:${join(await temporaryFolder(), "hedgerow.db")}`;
  await (await startStateNode(["subs/"], { store })).node.stop();
  const address = "127.0.0.1:0";
  const node = await start({ ...STALL_PROOF, store, address, http: address, logger: silentLogger });
  await using client = connect(node.httpUrl ?? "", CLIENT);
  const key = "subs/1";
  for (const cluster of [node, client])
    for (const write of [
      (value: string) => cluster.put(key, value),
      (value: string) => cluster.put(key, value, { directWrite: true }),
      (value: string) => cluster.put(key, value, { noAppend: true, ttl: "1h" }),
      (value: string) => cluster.update(key, () => value),
      (value: string) => cluster.transaction({ put: ["a", key].map((key) => ({ key, value })) }),
    ]) {
      const tooDeep = `{"a":${"[".repeat(100)}${"]".repeat(100)}}`;
      for (const value of ["", "[]", "null", '{"a":', tooDeep])
        expect(await failureOf(write(value))).toMatchObject({ code: "invalid_argument" });
      expect(await failureOf(write(stateOf(LIMIT + 1)))).toMatchObject({ code: "too_large" });
    }
  expect((await node.list()).entries).toEqual([]);
  await client.put(key, stateOf(LIMIT));
});

test("a write that drops a state's version is refused, unless it names version 1", async () => {
  const { node, run } = await startStateNode(["subs/"]);
  await node.put("subs/1", '{"euros":5}');
  await node.put("subs/1", '{"__hedgerow_version":2,"cents":500}');
  const { code, stderr } = await run(["put", "subs/1", '{"cents":600}']);
  expect([code, stderr]).toEqual([2, expect.stringContaining('"__hedgerow_version":2')]);
  await node.put("subs/1", '{"__hedgerow_version":1,"euros":6}');
  await node.put("subs/1", '{"euros":7}');
});

test("an import restores any stored state, which a scope cannot imitate", async () => {
  const { node, run } = await startStateNode(["subs/"]);
  const entries = [
    { key: "subs/1", value: "spoiled" },
    { key: "subs/2", value: stateOf(2 * LIMIT) },
  ];
  expect((await run(["import"], exportOf(entries))).code).toBe(0);
  expect((await node.list({ prefix: "subs/" })).entries).toMatchObject(entries);

  const token = "shop-0123456789abcdef";
  const http = { listen: "127.0.0.1:0", tokens: `scope shop ${token} rw:subs/*` };
  const guarded = await startStateNode(["subs/"], { http });
  const api = createClient({ addresses: guarded.node.httpUrl ?? "", token, timeoutMs: 60_000 });
  const puts = entries.slice(1);
  expect(await failureOf(api.transact({ puts }))).toMatchObject({ code: "too_large" });
  expect(await failureOf(api.transact({ puts, restores: true }))).toMatchObject({
    code: "forbidden",
  });
});

test("the id of a noAppend put is refused as a condition, since it would match a newer value", async () => {
  const { node } = await startStateNode([]);
  const { id } = await node.put("count", "1", { noAppend: true });
  await node.put("count", "2", { noAppend: true });
  for (const write of [
    () => node.put("count", "stale", { ifVersion: id }),
    () => node.delete("count", { ifVersion: id }),
    () => node.transaction({ if: [{ key: "count", version: id }], delete: ["count"] }),
  ])
    expect(await failureOf(write())).toMatchObject({ code: "invalid_argument" });
});
