import { afterAll, beforeAll, expect, test } from "bun:test";
import { connect, silentLogger } from "../../../../src/client/node.ts";
import type { Hedgerow } from "../../../../src/hedgerow.ts";
import { cli } from "../../../kit/cli/cli-kit.ts";
import { SuiteCluster } from "../../../kit/cluster-suite/suite-cluster.ts";
import { acquireAt, expectOnlyUnusedGrantsAgain } from "../../../kit/lost-grants.ts";
import { TcpProxy } from "../../../kit/tcp-proxy.ts";
import { failureOf, until } from "../../../kit/wait.ts";

const LONG = { leaseMs: 600_000 };

let cluster: SuiteCluster;
let leader: Hedgerow;
let follower: Hedgerow;
beforeAll(async () => {
  cluster = await SuiteCluster.start();
  [leader, follower] = cluster.nodes as [Hedgerow, Hedgerow];
});
afterAll(() => cluster[Symbol.asyncDispose]());

const proxyOfFollower = () => TcpProxy.before(new URL(follower.httpUrl ?? "").host);

/** Resets the connection that asks for this name, once its response is on its way. Resolves with that claim. */
async function resetAfterGrant(proxy: TcpProxy, name: string) {
  const reply = proxy.loseReplyTo(name);
  await reply.passed;
  await until("the node has responded", () => proxy.heldBack > 0);
  const claimOf = async () => {
    const { locks, semaphores } = await leader.locks({ name });
    return [...locks, ...semaphores].find(({ holders }) => holders.length > 0);
  };
  await until("the node has granted the claim", async () => (await claimOf()) !== undefined);
  const claim = await claimOf();
  reply.cut();
  return claim as { token?: string } | undefined;
}

test.each(["acquire", "tryAcquire"] as const)(
  "if the connection is reset after a lock's grant, %s returns that grant",
  async (how) => {
    await using proxy = await proxyOfFollower();
    await using client = connect(`http://${proxy.host}`, { logger: silentLogger });
    const name = `reset-${how}`;
    const reset = resetAfterGrant(proxy, name);
    const held = await client.lock(name, LONG)[how]({ timeoutMs: 20_000 });
    expect(held.token).toBe((await reset)?.token ?? "");
    await held.release();
    await (await leader.lock(name, LONG).tryAcquire()).release();
  },
);

test("if the connection is reset after a lock's grant, hedgerow lock runs its command", async () => {
  await using proxy = await proxyOfFollower();
  const reset = resetAfterGrant(proxy, "reset-command");
  const flags = ["--server", `http://${proxy.host}`, "--lease", "10m", "--wait", "20s"];
  const { code } = await cli(["lock", "reset-command", ...flags, "--", "/bin/true"]);
  await reset;
  expect(code).toBe(0);
});

test("if the connection is reset after a permit's grant, the caller need not wait for its lease", async () => {
  await using proxy = await proxyOfFollower();
  await using client = connect(`http://${proxy.host}`, { logger: silentLogger });
  const reset = resetAfterGrant(proxy, "reset-permit");
  // The nodes' long lease makes a permit outlast this timeout.
  await using permit = await client.semaphore("reset-permit", 1).acquire({ timeoutMs: 20_000 });
  await reset;
  expect(permit.signal.aborted).toBe(false);
});

test("only the same acquisition gets a grant again, and only until it is renewed, released or revoked", async () => {
  await expectOnlyUnusedGrantsAgain(follower, leader);
});

test("a retry behind the broken call of its acquisition ends with its own wait", async () => {
  const blocker = await leader.lock("blocked", LONG).acquire();
  const id = crypto.randomUUID();
  const broken = acquireAt(follower, "blocked", id, 60_000);
  expect(await failureOf(acquireAt(follower, "blocked", id, 50))).toMatchObject({
    code: "not_acquired",
  });
  await blocker.release();
  await broken;
});

test("an acquisition's id that is too short to be random is refused", async () => {
  expect(await failureOf(acquireAt(follower, "short", "worker-1"))).toMatchObject({
    code: "invalid_argument",
  });
});
