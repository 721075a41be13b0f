// A user's tests for Vitest, Jest and Bun. ../test-nodes.test.ts runs them, also with `require` for each import.
import { once } from "node:events";
import { writeFileSync } from "node:fs";
import { setTimeout } from "node:timers/promises";
import { attach, connect, HedgerowError, keyState } from "hedgerow-client";
import { offlineKey, startNode } from "hedgerow-client/testing";

let node;
beforeAll(async () => {
  node = await startNode({ flags: ["--name", "mine"] });
});
afterAll(() => node.stop());

test("two nodes have their own stores, and a stopped node takes no calls", async () => {
  const other = await startNode();
  await node.client.put("greeting", "hello");
  expect(await other.client.get("greeting")).toHaveLength(0);
  const client = connect(node.address);
  expect(await client.get("greeting")).toHaveLength(1);
  await Promise.all([client.close(), other.stop(), other.stop()]);
  await expect(fetch(other.address)).rejects.toThrow();
});

test("a holder notices a revoked lock", async () => {
  const error = await node.revokeLock("orders").catch((error) => error);
  expect([error.constructor, error.code]).toEqual([HedgerowError, "not_found"]);
  const work = node.client.withLock("orders", ({ signal }) =>
    Promise.all([once(signal, "abort"), node.revokeLock("orders")]),
  );
  await expect(work).rejects.toThrow("revoked");
});

test("flags reach the node", async () => {
  expect(await node.client.listMembers()).toMatchObject([{ name: "mine" }]);
});

test("with attach a service owns keys and leads", async () => {
  const { address, client, stop } = await startNode({ attach: true });
  const service = await attach(address, { onKey: (_, owned) => `owner of ${owned.key}` });
  expect(new TextDecoder().decode(await client.sendToOwner("a", "hello"))).toBe("owner of a");
  await new Promise((resolve) => service.whileLeader(resolve));
  await service.close();
  await stop();
});

test("a service loses a revoked role, and gets it again", async () => {
  const attachable = await startNode({ attach: true, flags: ["--lease", "60s"] });
  await expect(attachable.revokeLeadership()).rejects.toThrow("no attached process leads");
  await expect(attachable.revokeKey("ü")).rejects.toThrow('no attached process owns "ü"');
  const service = await attach(attachable.address);
  for (const [whileHeld, revoke] of [
    [(task) => service.whileLeader(task), () => attachable.revokeLeadership()],
    [(task) => service.whileOwner("ü", task), () => attachable.revokeKey("ü")],
  ]) {
    const { name, token, signal } = await new Promise(whileHeld);
    await revoke();
    expect(signal.aborted).toBe(true);
    const put = attachable.client.put("a", "b", { fence: { name, token } });
    await expect(put).rejects.toMatchObject({ code: "fenced" });
    expect(Number((await new Promise(whileHeld)).token)).toBeGreaterThan(Number(token));
  }
  await service.close();
  await attachable.stop();
});

test("an alarm rings on request, at a node and offline", async () => {
  const orders = keyState({
    initial: { notes: [] },
    onMessage: (_order, _data, step) => step.setAlarm(3_600_000),
    onAlarm: (order) => order.notes.push({ expired: true }),
  });
  const expired = { notes: [{ expired: true }] };
  const offline = offlineKey(orders);
  await offline.send("");
  await offline.ringAlarm();
  expect(offline.state).toEqual(expired);

  const withStates = await startNode({ statePrefixes: ["orders/"], flags: ["--lease", "60s"] });
  const service = await attach(withStates.address, { keyStates: { "orders/": orders } });
  await service.sendToOwner("orders/1", "", { timeoutMs: 60_000 });
  await withStates.ringAlarm("orders/1");
  expect(JSON.parse((await service.getEntry("orders/1")).value)).toEqual(expired);
  await expect(withStates.ringAlarm("orders/1")).rejects.toMatchObject({ code: "not_found" });
  await service.close();
  await withStates.stop();
});

test("with workers an alarm rings on request, and no role can be revoked", async () => {
  const shared = await startNode({ workers: true, flags: ["--lease", "60s"] });
  const orders = keyState({
    initial: { rings: 0 },
    onMessage: (_order, _data, step) => step.setAlarm(3_600_000),
    onAlarm: (order) => void order.rings++,
  });
  const service = await attach(shared.address, { keyStates: { "orders/": orders } });
  await service.sendToOwner("orders/1", "", { timeoutMs: 60_000 });
  await shared.ringAlarm("orders/1");
  expect((await service.getEntry("orders/1")).value).toBe('{"rings":1}');
  await expect(shared.revokeKey("orders/1")).rejects.toThrow("a worker owns no key");
  await service.close();
  await shared.stop();
});

test("without a service no role can be revoked", async () => {
  const error = await node.revokeKey("a").catch((error) => error);
  expect([error.constructor, error.code]).toEqual([HedgerowError, "not_supported"]);
  await expect(node.revokeKey()).rejects.toThrow("key is undefined: give a string");
});

test("runSchedule returns the outcome of its own run", async () => {
  const problems = ["no printer"];
  const stop = node.client.schedule("report", "0 0 29 2 *", async () => {
    await setTimeout(100);
    if (problems.length > 0) throw new Error(problems.pop());
  });
  const runs = [await node.runSchedule("report"), await node.runSchedule("report")];
  expect(runs).toMatchObject([{ outcome: "failed", error: "no printer" }, { outcome: "ok" }]);
  stop();
});

test("a failed start has the error of the node, or names the wrong option", async () => {
  await expect(startNode({ flags: ["--lease", "x"] })).rejects.toThrow(
    "did not start: hedgerow test-node: --lease x",
  );
  await expect(startNode({ shards: 7 })).rejects.toThrow('no option "shards"');
  await expect(startNode({ flags: "--shards 7" })).rejects.toThrow("not an array");
  await expect(startNode({ statePrefixes: "a/" })).rejects.toThrow("not an array");
  await expect(startNode({ statePrefixes: ["a/"], attach: false })).rejects.toThrow("drop attach");
});

test("the variable beats the PATH, and a missing binary has a fix", async () => {
  const { PATH } = process.env;
  process.env.HEDGEROW_BINARY = "/bin/false";
  await expect(startNode()).rejects.toThrow("/bin/false ended with 1");
  process.env.HEDGEROW_BINARY = "/missing";
  await expect(startNode()).rejects.toThrow("HEDGEROW_BINARY=/missing is not a program");
  Object.assign(process.env, { HEDGEROW_BINARY: "", PATH: "/missing" });
  await expect(startNode()).rejects.toThrow(/or Node to fetch it: put one on the PATH$/);
  process.env.PATH = PATH;
});

test("hangs", async () => {
  if (process.env.TEST_HANGS === undefined) return;
  writeFileSync("hangs", "");
  await setTimeout(120_000);
});
