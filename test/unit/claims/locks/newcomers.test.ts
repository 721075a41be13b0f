// Waiters beside callers that arrive during a hand-over, through the client API of real nodes.
import { expect, spyOn, test } from "bun:test";
import { join } from "node:path";
import { type Client, createClient } from "@connectrpc/connect";
import { createConnectTransport } from "@connectrpc/connect-node";
import { HedgerowService } from "../../../../src/gen/hedgerow/v1/hedgerow_pb.ts";
import type { Hedgerow } from "../../../../src/hedgerow.ts";
import { Lease } from "../../../../src/lease/lease.ts";
import { LockQueueServer } from "../../../../src/claims/locks/lock-queue-server.ts";
import { temporaryFolder } from "../../../kit/at-end.ts";
import { STALL_PROOF, start } from "../../../kit/started.ts";
import { until } from "../../../kit/wait.ts";
import { callOf, codeOf, methods, outcomesOf } from "../../../kit/http/batches.ts";
import { memoryNetwork } from "../../../../src/index.ts";

type Api = Client<typeof HedgerowService>;

async function startNodes(): Promise<{ nodes: [Hedgerow, Hedgerow]; api: Api }> {
  const store = `sqlite:${join(await temporaryFolder(), "h.db")}`;
  // The leader has only 250 ms to name its queues. In memory it responds before any timer runs.
  const shared = { ...STALL_PROOF, store, network: memoryNetwork() };
  const first = await start(shared);
  await until("a leader", () => first.isLeader);
  const second = await start({ ...shared, http: "127.0.0.1:0" });
  await until("both know the leader", () => second.leader === first.address);
  const transport = createConnectTransport({ baseUrl: second.httpUrl ?? "", httpVersion: "1.1" });
  return { nodes: [first, second], api: createClient(HedgerowService, transport) };
}

const countWaiters = async (node: Hedgerow) =>
  (await node.locks({ name: "jobs" })).locks[0]?.waiting ?? 0;

/** Each resolves to whether the newcomer has got the lock, once it has it or must wait. */
const NEWCOMERS: Record<string, (api: Api, leader: Hedgerow) => Promise<boolean>> = {
  async batched(api) {
    const outcomes = await outcomesOf(api, "batchClaims", [
      callOf(methods.acquireLock, { name: "jobs" }),
    ]);
    expect(outcomes.map(codeOf).join()).toMatch(/^(response|sendAlone)$/);
    return outcomes[0]?.case === "response";
  },
  async alone(api, leader) {
    let isHeld = false;
    api.acquireLock({ name: "jobs" }).then(
      () => (isHeld = true),
      () => {},
    ); // a waiter ends with its node
    await until(
      "the lock or a position",
      () => isHeld || leader.core.locks.queues.queues.get("jobs")?.length === 2,
    );
    return isHeld;
  },
};

for (const [kind, arrive] of Object.entries(NEWCOMERS)) {
  test.each([
    ["does not take a lock that is free for a waiter", false],
    ["takes it if the leader hides its queues (control)", true],
  ])(`a newcomer (${kind}) %s`, async (_, hides) => {
    const { nodes, api } = await startNodes();
    const [leader] = nodes;
    using find = spyOn(LockQueueServer.prototype, "serveFind");
    if (hides) find.mockReturnValue({ names: [] });
    const { token } = await api.acquireLock({ name: "jobs" });
    const waiting = leader.lock("jobs").acquire();
    waiting.catch(() => {}); // in the control it ends with its node
    await until("the waiter", async () => (await countWaiters(leader)) === 1);
    // The waiter ignores its notification, so the hand-over lasts.
    using _turn = spyOn(Lease.prototype, "checkNow").mockReturnValue();
    await api.releaseLock({ name: "jobs", token });
    expect(await arrive(api, leader)).toBe(hides);
  });
}

test("a batch grants free locks and permits, and sends callers that would wait back without a position", async () => {
  const { nodes, api } = await startNodes();
  const codesOf = async (owner: string, more = {}) => {
    const lock = callOf(methods.acquireLock, { name: "jobs", ...more });
    const permit = callOf(methods.acquireSemaphore, { name: "jobs", limit: 1, owner, ...more });
    return (await outcomesOf(api, "batchClaims", [lock, permit])).map(codeOf);
  };
  expect(await codesOf("a")).toEqual(["response", "response"]);
  expect(await codesOf("b")).toEqual(["sendAlone", "sendAlone"]);
  expect(await codesOf("b", { wait: {} })).toEqual(["taken", "taken"]);
  expect(await codesOf("b", { waitId: "w".repeat(65) })).toEqual([
    "invalid_argument",
    "invalid_argument",
  ]);
  const { locks, semaphores } = await nodes[0].locks({ name: "jobs" });
  expect([...locks, ...semaphores].map(({ waiting }) => waiting)).toEqual([0, 0]);
});
