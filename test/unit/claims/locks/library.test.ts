import { expect, test } from "bun:test";
import { join } from "node:path";
import type { Hedgerow } from "../../../../src/hedgerow.ts";
import type { HeldLock } from "../../../../src/index.ts";
import { temporaryFolder } from "../../../kit/at-end.ts";
import { STALL_PROOF, startPair } from "../../../kit/started.ts";
import { expectCode } from "../../../kit/errors.ts";
import { until } from "../../../kit/wait.ts";

/** Starts two nodes on one database. */
async function start(): Promise<[Hedgerow, Hedgerow]> {
  const options = { store: `sqlite:${join(await temporaryFolder(), "h.db")}`, ...STALL_PROOF };
  const nodes = await startPair(options, options);
  await until("both know a leader", () => nodes.every((node) => node.leader !== null));
  return nodes;
}

test("await using holds a lock to the end of its block, and then the next waiter gets it", async () => {
  const [a, b] = await start();
  const order: string[] = [];
  let waiting: Promise<HeldLock>;
  {
    await using held = await a.lock("jobs", { leaseMs: 600_000 }).acquire();
    waiting = b.lock("jobs").acquire({ timeoutMs: 60_000 });
    await expectCode(b.lock("jobs").tryAcquire(), "taken");
    expect(held.signal.aborted).toBe(false);
    expect(held.heldForMs).toBeGreaterThan(300_000);
    await a.put("guarded", "by the first", { fence: held });
    order.push("released");
  }
  await using next = await waiting;
  order.push("acquired");
  expect(order).toEqual(["released", "acquired"]);
  expect(Number(next.token)).toBeGreaterThan(0);
  await b.put("guarded", "by the next", { fence: next });
  expect((await a.get("guarded"))[0]?.value).toBe("by the next");
});

test("a free lock is acquired without a wait time", async () => {
  const [a, b] = await start();
  await using held = await a.lock("order_42").acquire({ timeoutMs: 0 });
  await expectCode(b.lock("order_42").acquire({ timeoutMs: 0 }), "taken");
  await a.put("guarded", "by order_42", { fence: held });
});

test("a second acquire of the same object waits for the release, and names the holder", async () => {
  const [a] = await start();
  const lock = a.lock("jobs", { leaseMs: 600_000 });
  const held = await lock.acquire();
  const { message } = await expectCode(lock.acquire({ timeoutMs: 3_000 }), "timeout");
  expect(message).toContain("this node holds the lock: release it first");
  const next = lock.acquire({ timeoutMs: 60_000 });
  await held.release();
  await (await next).release();
});
