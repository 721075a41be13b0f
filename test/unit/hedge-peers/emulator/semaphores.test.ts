import { expect, test } from "bun:test";
import type { Hedgerow } from "../../../../src/hedgerow.ts";
import { permitTiming } from "../../../../src/claims/permits/timing.ts";
import { expectCode } from "../../../kit/errors.ts";
import { mixedCluster } from "../../../kit/hedge/mixed-cluster.ts";
import { GO_LEASE_MS } from "../../../kit/spanner/go-kit.ts";
import { describeWithEmulator } from "../../../kit/spanner/rule.ts";
import { until } from "../../../kit/wait.ts";

const FULL = "1:hedge/semaphore: semaphore full";
const { revokeAfterMs, leaseMs } = permitTiming(GO_LEASE_MS);

/** Acquires or renews the permit of a client. */
function lease(node: Hedgerow, semaphore: string, owner: string): Promise<number> {
  return node.core.semaphores.leases.acquire(
    { semaphore, limit: 1, owner, hold: "h", waitMs: 0 },
    {},
  );
}

describeWithEmulator("a semaphore that nodes of hedge share", () => {
  test("a Go leader counts the permits of any owner, and they outlast changes of leader in both directions", async () => {
    const { startGo, startGoLeader, startOwn } = await mixedCluster(GO_LEASE_MS);
    const [leader, holder, rival] = [await startGoLeader(), startGo(), startGo()];
    const [first, node] = [await startOwn(), await startOwn({ passive: true })];
    const semaphore = node.semaphore("s", 4);
    const permits = [await semaphore.acquire(), await semaphore.acquire({ owner: "it's a=b %27" })];
    expect(await holder.tryAcquire("s", 4)).toBe("acquired");
    await expectCode(first.semaphore("s", 4).tryAcquire({ owner: "it's a=b %27" }), "already_held");
    await expectCode(first.semaphore("s", 5).tryAcquire(), "other_limit");

    await leader[Symbol.asyncDispose]();
    await until("a Hedgerow node leads", () => first.isLeader);
    permits.push(await semaphore.acquire({ owner: "worker" }));
    expect(await rival.tryAcquire("s", 4)).toBe(FULL);

    await first.stop();
    await startGoLeader();
    expect(await rival.tryAcquire("s", 4)).toBe(FULL);
    await expectCode(semaphore.tryAcquire({ owner: "late" }), "taken");
    const heldForMs = permits[0]?.heldForMs ?? 0;
    await until(
      "a renewal",
      () => (permits[0]?.heldForMs ?? 0) > Math.min(heldForMs, 0.8 * leaseMs),
    );
    expect(permits.map(({ signal }) => signal.aborted)).toEqual([false, false, false]);

    const waiting = semaphore.acquire({ owner: "late" });
    await holder.release("s");
    await Promise.all([await waiting, ...permits].map((permit) => permit.release()));
    expect(await rival.log.holders("s")).toEqual([]);
  });

  test("control: a Go leader gives out a permit whose row has the owner's bare name", async () => {
    const { sql, startGoLeader, startOwn } = await mixedCluster();
    const go = await startGoLeader();
    await (await startOwn()).semaphore("s", 1).acquire({ owner: "worker" });
    expect(await go.tryAcquire("s", 1)).toBe(FULL);
    await sql.readWrite(async (transaction) => {
      await transaction.execute("delete from logtable where starts_with(key, '__caller=')");
      await transaction.execute(
        "insert logtable (key, id, value, leader) values ('__caller=worker', '__hedge/semaphore/s', '', '')",
      );
    });
    expect(await go.tryAcquire("s", 1)).toBe("acquired");
  });

  test("while a Go node leads, a client's permit moves to the node of its last renewal", async () => {
    const { startGoLeader, startOwn } = await mixedCluster();
    const leader = await startGoLeader();
    const [a, b] = [await startOwn(), await startOwn()];
    await lease(a, "s", "client");
    await lease(b, "s", "client");
    await a.stop();
    expect(await leader.tryAcquire("s", 1)).toBe(FULL);
  });

  test("while a Go node leads, the next renewal tells a holder of its deleted row", async () => {
    const { sql, startGoLeader, startOwn } = await mixedCluster(6_000);
    await startGoLeader();
    const node = await startOwn({ passive: true });
    const permit = await node.semaphore("a", 1).acquire();
    await lease(node, "b", "client");
    await sql.execute("delete from logtable where starts_with(key, '__caller=')");
    await expectCode(lease(node, "b", "client"), "claim_lost");
    await until("the holder is told", () => permit.signal.aborted);
    expect(permit.signal.reason.message).toContain("revoked");
  });

  test("while a Go node leads, the permits of a crashed Go node and of a silent client become free", async () => {
    const { startGo, startGoLeader, startOwn } = await mixedCluster(GO_LEASE_MS);
    const [leader, crashed] = [await startGoLeader(), startGo()];
    const node = await startOwn({ passive: true });
    await lease(node, "abandoned", "client");
    expect(await leader.log.holders("abandoned")).toEqual([node.address]);
    expect(await crashed.tryAcquire("crashed", 1)).toBe("acquired");
    await crashed[Symbol.asyncDispose]();
    await node.semaphore("crashed", 1).acquire();
    await until("it expires", async () => (await leader.log.holders("abandoned")).length === 0);
  });

  test("a Hedgerow leader keeps the permits of running and paused Go nodes, and frees those of crashed ones", async () => {
    const { startGo, startGoLeader, startOwn } = await mixedCluster(GO_LEASE_MS);
    const former = await startGoLeader();
    const [running, paused, crashed] = [startGo(), startGo(), startGo()];
    expect(await running.tryAcquire("s", 3)).toBe("acquired");
    await former[Symbol.asyncDispose]();
    const node = await startOwn();
    await until("the node leads", () => node.isLeader);
    for (const go of [paused, crashed]) expect(await go.tryAcquire("s", 3)).toBe("acquired");
    paused.isPaused = true;
    await Bun.sleep(revokeAfterMs / 4); // so the others would expire before the crashed node's permit
    await crashed[Symbol.asyncDispose]();

    const semaphore = node.semaphore("s", 3);
    await semaphore.acquire();
    const holders = [running, paused, node].map(({ address }) => address);
    expect((await running.log.holders("s")).sort()).toEqual(holders.sort());
    const waiting = semaphore.acquire({ owner: "next" });
    await running.release("s");
    await waiting;
  });

  test("a Go node that asks again gets its turn among Hedgerow's waiters", async () => {
    const { startGo, startOwn } = await mixedCluster();
    const [node, go] = [await startOwn(), startGo()];
    let isDone = false;
    const work = async (owner: string) => {
      while (!isDone) await (await node.semaphore("s", 1).acquire({ owner })).release();
    };
    const workers = ["a", "b", "c"].map(work);
    await until(
      "the Go node gets the permit",
      async () => (await go.tryAcquire("s", 1)) === "acquired",
    );
    isDone = true;
    await go.release("s");
    await Promise.all(workers);
  });

  test("only the Go leader deletes the row of a semaphore, since it may be about to grant a permit", async () => {
    const { startGoLeader, startOwn } = await mixedCluster();
    const go = await startGoLeader();
    const semaphore = (await startOwn()).semaphore("s", 1);
    go.isPaused = true;
    await (await semaphore.acquire()).release();
    expect(await go.log.readSemaphore("s")).not.toBeNull();
    go.isPaused = false;
    await (await semaphore.acquire()).release();
    await until("the row is deleted", async () => (await go.log.readSemaphore("s")) === null);
  });

  test("a semaphore that was never full outlasts Hedgerow's permits, so a Go node's handle stays valid", async () => {
    const { startGoLeader, startOwn } = await mixedCluster();
    const go = await startGoLeader();
    const node = await startOwn();
    await go.askLeader(`SEM s 2 ${go.address}`);
    await (await node.semaphore("s", 2).acquire()).release();
    expect(await go.askLeader(`SEA s ${go.address}`)).toBe("ACK");
  });
});
