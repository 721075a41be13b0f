// The operator's commands, against real nodes beside library nodes.
import { expect, test } from "bun:test";
import { createClient } from "../../src/client/client.ts";
import type { HedgerowOptions } from "../../src/index.ts";
import { cli } from "../kit/cli/cli-kit.ts";
import { testFolder } from "../kit/cli/process-kit.ts";
import { serve, startProcess } from "../kit/cli/serve-kit.ts";
import { expectCode } from "../kit/errors.ts";
import { start } from "../kit/started.ts";
import { until } from "../kit/wait.ts";
import { BINARY } from "./processes.ts";

/** Outlasts a stall. Several tests wait for a poll of the lease, which comes three times per lease. */
const LEASE = ["--lease", "15s"];
/** A holder learns of a revocation at its next renewal. A permit then lasts 12 s. */
const RENEWING_LEASE = ["--lease", "5s"];

async function withNode(...flags: string[]) {
  const folder = await testFolder();
  const node = await serve(folder, [...LEASE, ...flags], [BINARY]);
  const server = ["--server", node.url];
  const store = `sqlite:${folder}/hedgerow.db`;
  return {
    ...{ folder, node, server },
    client: createClient({ addresses: node.url, timeoutMs: 60_000 }),
    call: (...words: string[]) => cli([...words, ...server]),
    async startPod(options: HedgerowOptions = {}) {
      const pod = await start({ store, address: "127.0.0.1:0", ...options });
      await until("the pod has joined", () => pod.leader !== null && pod.members().length > 1);
      return pod;
    },
  };
}

test("beside a passive node only the pods lead, own keys, and get messages and spilled records", async () => {
  const { call, client, startPod } = await withNode("--passive", "--shards", "251");
  let terms = 0;
  for (let restarts = 1; restarts <= 2; restarts++) {
    const pod = await startPod({ shards: 251, onSend: () => "pod", onBroadcast: () => "pod" });
    pod.whileLeader(() => void terms++);
    await until("the pod's task runs", () => terms === restarts);
    expect((await call("send", "hello")).stdout).toBe("pod\n");
    const replies = await Array.fromAsync(client.broadcast({}));
    expect(replies.map(({ node }) => node)).toEqual([pod.address]);
    expect((await pod.broadcast("hello")).map(({ node }) => node)).toEqual([pod.address]);
    await until("the pod has all shards", async () => {
      const { owners } = await client.shards({});
      return owners[0]?.address === pod.address && owners[0].shards.length === 251;
    });
    await expectCode(pod.stepDown(), "not_enough_nodes");
    expect((await call("members")).stdout).toMatch(/ passive +viewer /);
    await pod.stop();
    await until("no node leads", async () => (await client.status({})).leader === "");
  }
  const pod = await startPod({ shards: 251, spillMemory: "1MiB", spillDisk: 0 });
  const writer = pod.spill("records").writer();
  const fill = async () => {
    for (let i = 0; i < 200; i++) await writer.append(new Uint8Array(65_536));
  };
  await expectCode(fill(), "no_space");
});

test("doctor warns of a node that may lead with the demo's handler, and not of a passive one", async () => {
  for (const flags of [[], ["--passive"]]) {
    const { folder, node, startPod } = await withNode(...flags);
    const pod = await startPod({ onSend: () => "pod" });
    pod.whileLeader(() => {});
    const http = ["--http-addr", new URL(node.url).host, "--peer-addr", "127.0.0.1:0"];
    const { stdout } = await cli(["doctor", "--store", `sqlite:${folder}/hedgerow.db`, ...http]);
    expect(stdout).toContain("2 nodes answer");
    const warning =
      /^warn +handlers +\S+ may lead without onSend; \S+ may lead without whileLeader/m;
    expect(warning.test(stdout)).toBe(flags.length === 0);
  }
});

test("a passive node warns if its store has no cluster, and not beside a pod", async () => {
  const { folder, node, startPod } = await withNode("--passive");
  const warning = "this passive node has found no other node";
  expect(node.process.stderr).toContain(warning);
  await startPod();
  expect((await serve(folder, [...LEASE, "--passive"], [BINARY])).process.stderr).not.toContain(
    warning,
  );
});

test("a passive node refuses handlers and tasks that would never run", async () => {
  const options = { store: `sqlite:${await testFolder()}/hedgerow.db`, address: "127.0.0.1:0" };
  await expectCode(start({ ...options, passive: true, onSend: () => "" }), "invalid_argument");
  const node = await start({ ...options, passive: true });
  expect(() => node.whileLeader(() => {})).toThrow("a passive node never leads");
  await expectCode(node.changeState("participant"), "invalid_argument");
});

test("`locks` shows a stuck lock, and `locks revoke` ends its command and fences its writes", async () => {
  const { folder, node, server, call, client } = await withNode();
  const times = ["--lease", "10s", "--wait", "100s"];
  const hold = (label: string, ...command: string[]) =>
    startProcess(
      ["lock", "billing", ...times, "--label", label, ...server, "--", ...command],
      folder,
    );
  const listed = async () => JSON.parse((await call("locks", "--json")).stdout).locks[0];
  await until("the node leads", async () => (await client.status({})).isLeader);
  const stuck = hold("night shift", "sh", "-c", "echo begun; sleep 60");
  await until("the command runs", () => stuck.stdout === "begun\n");
  const next = hold("next", "true");
  const { token } = await until("a caller waits", async () => {
    const lock = await listed();
    return lock?.waiting === 1 && lock.held === 1 && lock;
  });
  const row = new RegExp(`\nbilling +lock +\\S+ +night shift +20\\S+Z +${token} +1\n`);
  expect((await call("locks")).stdout).toMatch(row);

  const stale = await call("locks", "revoke", "billing", "--token", "7");
  expect([stale.code, stale.stderr]).toEqual([1, expect.stringContaining("(conflict)")]);
  expect((await call("locks", "revoke", "billing", "--token", token)).stdout).toMatch(
    /^revoked lock billing from night shift at \S+: the next holder can begin in 1[12]\.\d s\n$/,
  );
  await expectCode(client.put({ key: "k", fence: { name: "billing", token } }), "fenced");
  expect((await client.releaseLock({ name: "billing", token })).released).toBe(false);
  await stuck.ended();
  expect(stuck.stderr).toContain("claim_lost");
  expect(await next.ended()).toBe(0);
  expect(node.process.stderr).toMatch(/asks to revoke a lock.*billing.*caller=127\.0\.0\.1/);

  expect((await call("locks", "revoke", "billing")).stderr).toContain("is not held");
  for (const own of ["hedge/spindle/lockname/hedgerow", "hedge/spindle/shard/hedgerow/1"]) {
    expect((await call("locks", "revoke", own)).stderr).toContain("cannot be revoked");
  }
});

test("a revoked permit counts until its lease ends, its hold stays refused, and its owner may wait", async () => {
  const { call, client, startPod } = await withNode(...RENEWING_LEASE);
  const pod = await startPod();
  const lease = { name: "exports", limit: 2, owner: "client", hold: "h1", wait: {} };
  await client.acquireSemaphore(lease);
  const exports = pod.semaphore("exports", 2);
  const permit = await exports.acquire({ owner: "pod" });
  expect((await call("locks", "revoke", "exports")).stderr).toContain("--owner");
  expect((await call("locks", "revoke", "exports", "--owner", "x")).stderr).toContain("not_found");
  expect((await call("locks", "revoke", "exports", "--owner", "client")).code).toBe(0);
  const { freeInMs } = await pod.revokePermit("exports", "pod");
  const freeAt = Date.now() + freeInMs;
  expect((await call("locks")).stdout).toMatch(/permit 2\/2 +\S+ +client +20\S+ +- +0 +revoked\n/);

  await expectCode(client.acquireSemaphore(lease), "claim_lost");
  await until("the pod has lost its permit", () => permit.signal.aborted);
  await permit.release();
  await expectCode(exports.tryAcquire({ owner: "other" }), "taken");
  await using _ = await exports.acquire({ owner: "pod", timeoutMs: 60_000 });
  expect(Date.now()).toBeGreaterThan(freeAt - 1_000);
  await expectCode(client.acquireSemaphore(lease), "claim_lost");
  await client.acquireSemaphore({ ...lease, hold: "h2", wait: { seconds: 10n } });
});

test("`semaphore acquire` ends its command when the permit is revoked", async () => {
  const { folder, server, call } = await withNode(...RENEWING_LEASE);
  const flags = ["--limit", "1", "--owner", "night", ...server];
  const command = ["sh", "-c", "echo begun; sleep 60"];
  const stuck = startProcess(
    ["semaphore", "acquire", "exports", ...flags, "--", ...command],
    folder,
  );
  await until("the command runs", () => stuck.stdout === "begun\n");
  expect((await call("locks", "revoke", "exports", "--owner", "night")).code).toBe(0);
  expect(await stuck.ended()).toBe(125);
  expect(stuck.stderr).toContain("it was revoked");
});

test("`lock release billing` runs no command, unless it has --", async () => {
  const { server } = await withNode();
  const { code, stderr } = await cli(["lock", "release", "true", ...server]);
  expect(code).toBe(2);
  expect(stderr).toContain('this would run "true" under a lock named "release"');
  const meant = await cli(["lock", "release", ...server, "--", "true"]);
  expect(meant).toMatchObject({ code: 0, stderr: "" });
});

test("a leader that steps down ends its tasks first, and keeps its locks", async () => {
  const { client, startPod } = await withNode("--passive");
  const pods = [await startPod(), await startPod({ name: "second" })] as const;
  const events: string[] = [];
  for (const [i, pod] of pods.entries()) {
    pod.whileLeader(async ({ signal }) => {
      events.push(`begin ${i}`);
      await until("the term ends", () => signal.aborted);
      await Bun.sleep(200);
      events.push(`end ${i}`);
    });
  }
  await using held = await pods[0].lock("kept").acquire();
  await expectCode(client.stepDown({ to: "nobody" }), "invalid_argument");
  await expectCode(client.stepDown({ token: "7" }), "conflict");
  const [former, leader] = pods.map(({ address }) => address);
  expect(await client.stepDown({ to: "second" })).toMatchObject({ former, leader });
  expect(await client.stepDown({ to: "second" })).toMatchObject({ former: leader, leader });
  expect(await pods[1].stepDown()).toMatchObject({ leader: former });
  await until("the first task runs again", () => events.length === 5);
  expect(events).toEqual(["begin 0", "end 0", "begin 1", "end 1", "begin 0"]);
  await pods[0].put("key", "value", { fence: held });
});
