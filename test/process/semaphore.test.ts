import { expect, test } from "bun:test";
import { join } from "node:path";
import { atEnd, temporaryFolder } from "../kit/at-end.ts";
import { isAlive } from "../kit/cli/process-kit.ts";
import {
  expectWithin,
  realTimeTests,
  Stopwatch,
  TIMED,
  timeUntil,
  untilConclusive,
  within,
} from "../kit/real-time.ts";
import { after, countWaiters, HOLD, HoldCommand, inLine } from "./hold-command.ts";
import { Cluster, type Node } from "./processes.ts";
import { until } from "../kit/wait.ts";
import { describeOnStores, LOCKED_STORE, requireLockedStore, type StoreKind } from "./stores.ts";

/** Much longer than a hand-over, much shorter than a permit's lease. */
const AT_ONCE_MS = 3_000;
/** Lease of the nodes in tests that wait for a permit's lease. Only a timed run has no stalls. */
const SHORT_LEASE_MS = TIMED ? 2_000 : 5_000;
/** A permit's lease then, and the time until the leader revokes the permit. */
const PERMIT_LEASE_MS = 2 * SHORT_LEASE_MS + 2_000;
const EXPIRED_MS = PERMIT_LEASE_MS + SHORT_LEASE_MS / 2;

const testInRealTime = realTimeTests(300_000);

function semaphore(node: Pick<Node, "url">, script: string, ...flags: string[]): HoldCommand {
  const defaults = ["--limit", "1", "--wait", "2m"];
  return new HoldCommand(node, ["semaphore", "acquire", "jobs", ...defaults, ...flags], script);
}

/** Returns the leader and two followers. */
async function startNodes(kind: StoreKind, leaseMs = 60_000): Promise<[Node, Node, Node]> {
  const cluster = await Cluster.start({ store: await kind.make(), lease: `${leaseMs}ms` });
  atEnd(() => cluster[Symbol.asyncDispose]());
  return cluster.leaderAndFollowers();
}

describeOnStores("semaphores", (kind) => {
  test("no more commands run at once than the limit allows, and their exit codes are returned", async () => {
    const nodes = await startNodes(kind);
    const [leader, second, third] = nodes;
    const two = ["--limit", "2"];
    const first = semaphore(second, HOLD, ...two, "--owner", "me");
    expect((await first.held()).claim).toBe("me");
    const other = semaphore(third, HOLD, ...two);
    expect((await other.held()).claim).toStartWith(`${third.address}/`);
    const again = semaphore(leader, "echo no", ...two, "--owner", "me", "--wait", "600ms");
    expect(await again.ended()).toBe(124);
    expect(again.stderr).toContain("me already holds or waits for a permit of jobs");
    const full = semaphore(leader, "echo no", ...two, "--wait", "0s");
    expect(await full.ended()).toBe(124);
    expect(full.stderr).toBe(
      "hedgerow semaphore acquire: semaphore full: wait for a permit, or try again later (taken)\n",
    );
    const wider = semaphore(leader, "echo wider", "--limit", "3", "--wait", "0s");
    expect([await wider.ended(), wider.stdout]).toEqual([0, "wider\n"]);
    const late = semaphore(leader, "echo no", ...two, "--wait", "300ms");
    expect(await late.ended()).toBe(124);
    const next = semaphore(leader, "echo next; exit 7", ...two);
    await inLine(nodes, "permit", 1);
    expect(next.stdout).toBe("");
    first.signal("SIGTERM"); // passed to the command
    expect(await first.ended()).toBe(128 + 15);
    expect(await next.ended()).toBe(7);
    expect([next.stdout, next.stderr, late.stdout, full.stdout]).toEqual(["next\n", "", "", ""]);
  });

  testInRealTime(
    "kill -9 of the program frees its permit at once, and ends its command",
    async () => {
      const nodes = await startNodes(kind);
      const [, second, third] = nodes;
      const first = semaphore(second, HOLD);
      const { pid } = await first.held();
      const next = semaphore(third, "echo next");
      await inLine(nodes, "permit", 1);
      first.signal("SIGKILL");
      await next.printedWithin("next", AT_ONCE_MS);
      await within("the first command has ended", AT_ONCE_MS, () => !isAlive(pid));
    },
  );

  test("waiters on all nodes are served in FIFO order, and a killed waiter is skipped", async () => {
    const nodes = await startNodes(kind);
    const [leader, second, third] = nodes;
    const first = semaphore(second, HOLD);
    await first.held();
    const order = join(await temporaryFolder(), "order");
    const waiters: HoldCommand[] = [];
    for (const [i, node] of [third, leader, second, third, leader].entries()) {
      waiters.push(semaphore(node, `echo ${i} >> ${order}`));
      await inLine(nodes, "permit", waiters.length);
    }
    waiters[1]?.signal("SIGKILL");
    await until("the killed one has left", async () => (await countWaiters(nodes, "permit")) === 4);
    first.signal("SIGTERM");
    await Promise.all(waiters.map((waiter) => waiter.ended()));
    expect(await Bun.file(order).text()).toBe("0\n2\n3\n4\n");
  });

  testInRealTime(
    "the leader is killed: permits stay held, and the next leader hands them over",
    async () => {
      const nodes = await startNodes(kind, SHORT_LEASE_MS);
      const [leader, second, third] = nodes;
      const first = semaphore(second, HOLD);
      const { pid } = await first.held();
      const next = semaphore(third, "echo next");
      leader.signal("SIGKILL");
      await until("another leads", async () => {
        const { leader: known = leader.address } = (await third.status()) ?? {};
        return known !== leader.address;
      });
      await Bun.sleep(PERMIT_LEASE_MS);
      expect([isAlive(pid), next.stdout]).toEqual([true, ""]);
      first.signal("SIGTERM");
      await next.printedWithin("next", AT_ONCE_MS);
    },
  );

  testInRealTime(
    "a holder's node is suspended past the lease: its command has ended before another gets the permit",
    async () => {
      const nodes = await startNodes(kind, SHORT_LEASE_MS);
      const [, second, third] = nodes;
      await untilConclusive(kind.pauseAttempts, LOCKED_STORE, async () => {
        const first = semaphore(second, HOLD);
        const { pid } = await first.held();
        const next = semaphore(third, `${after(pid)}; ${HOLD}`);
        await inLine(nodes, "permit", 1);
        second.signal("SIGSTOP");
        // The program notices this by its own clock, without the node.
        const ending = await timeUntil("the command has ended", () => !isAlive(pid));
        const sinceLoss = new Stopwatch();
        expect(await first.ended()).toBe(125);
        expect(first.stderr).toMatch(
          /^hedgerow semaphore acquire: .*: lost, SIGTERM to the command \(\w+\)\n$/,
        );
        const taken = await next.heldOrNull(kind.takeoverWaitMs);
        const handOver = sinceLoss.read();
        if (taken === null) requireLockedStore(second);
        second.signal("SIGCONT");
        next.signal("SIGTERM");
        await next.ended();
        expect(next.stdout).not.toContain("overlap");
        expectWithin("the command has ended", ending, EXPIRED_MS);
        if (taken !== null) expectWithin("the next command runs", handOver, EXPIRED_MS);
        return taken !== null;
      });
    },
  );

  testInRealTime(
    "a node dies or stops: its commands continue at the next server, and end with the lease if there is none",
    async () => {
      const nodes = await startNodes(kind, SHORT_LEASE_MS);
      const [leader, second, third] = nodes;
      const first = semaphore({ url: `${second.url},${third.url}` }, HOLD);
      const { pid } = await first.held();
      const next = semaphore(third, HOLD);
      await inLine(nodes, "permit", 1);
      second.signal("SIGTERM");
      expect(await second.exited()).toBe(0);
      await Bun.sleep(EXPIRED_MS);
      expect([isAlive(pid), next.stdout]).toEqual([true, ""]);
      const releasedAt = performance.now();
      first.signal("SIGTERM"); // passed to the command
      await next.printedWithin("claim", AT_ONCE_MS);
      const { pid: nextPid } = await next.held();
      expect(await first.ended()).toBe(128 + 15);
      third.signal("SIGKILL");
      const last = semaphore(leader, `${after(nextPid)}; echo last`);
      const ending = await timeUntil("the command has ended", () => !isAlive(nextPid));
      expect(await next.ended()).toBe(125);
      const handOver = await timeUntil("the next command runs", () => last.stdout.includes("last"));
      expect(last.stdout).toBe("last\n");
      expect(performance.now() - releasedAt).toBeGreaterThan(PERMIT_LEASE_MS - 2_000);
      expectWithin("the command has ended", ending, PERMIT_LEASE_MS);
      expectWithin("the next command runs", handOver, EXPIRED_MS + 1_000);
    },
  );
});
