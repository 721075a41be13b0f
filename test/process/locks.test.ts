import { expect, test } from "bun:test";
import { atEnd } from "../kit/at-end.ts";
import { isAlive } from "../kit/cli/process-kit.ts";
import { realTimeTests, within } from "../kit/real-time.ts";
import { TcpProxy } from "../kit/tcp-proxy.ts";
import { HOLD, HoldCommand, inLine } from "./hold-command.ts";
import { Cluster, type Node, UNPROTECTED_BINARY } from "./processes.ts";
import { until } from "../kit/wait.ts";
import { describeOnStores, untilConclusive } from "./stores.ts";

/** Much longer than a hand-over, much shorter than the lease. */
const AT_ONCE_MS = 3_000;

function lock(node: Pick<Node, "url">, script: string, ...flags: string[]): HoldCommand {
  return new HoldCommand(node, ["lock", "jobs", ...flags], script);
}

describeOnStores("hedgerow lock", (kind) => {
  /** The leader and two followers. */
  let nodes: [Node, Node, Node];
  const testInRealTime = realTimeTests(120_000, async () => {
    const cluster = await Cluster.start({ store: await kind.make() });
    atEnd(() => cluster[Symbol.asyncDispose]());
    nodes = await cluster.leaderAndFollowers();
  });

  test("the command gets the token, its exit code is returned, and each token is greater", async () => {
    const tokens = [1.7e15];
    for (const [i, node] of nodes.entries()) {
      const command = lock(node, `echo "token $HEDGEROW_LOCK_TOKEN"; exit ${i * 7}`);
      const token = Number(await command.printed("token "));
      expect(token).toBeGreaterThan(tokens.at(-1) as number);
      tokens.push(token);
      expect([await command.ended(), command.stderr]).toEqual([i * 7, ""]);
    }
  }, 30_000);

  testInRealTime(
    "a lock is held: a caller that does not wait gets an error, a waiting caller is next at once",
    async () => {
      const [leader, second, third] = nodes;
      const first = lock(second, HOLD);
      await first.held();
      const refused = lock(third, "echo no", "--wait", "0s");
      expect(await refused.ended()).toBe(124);
      expect(refused.stderr).toContain('lock "jobs" is held');
      const late = lock(leader, "echo no", "--wait", "300ms");
      expect([await late.ended(), late.stdout]).toEqual([124, ""]);
      const next = lock(third, "echo next");
      await inLine(nodes, "lock", 1);
      expect(next.stdout).toBe("");
      first.signal("SIGTERM"); // passed to the command
      expect(await first.ended()).toBe(128 + 15);
      await next.printedWithin("next", AT_ONCE_MS);
      expect(await next.ended()).toBe(0);
    },
  );

  testInRealTime(
    "a suspended program keeps the lock for its lease, and its command ends when it resumes",
    async () => {
      const [, second, third] = nodes;
      const first = lock(second, HOLD, "--lease", "3s");
      const { pid } = await first.held();
      const next = lock(third, "echo next", "--wait", "20s", "--lease", "3s");
      await inLine(nodes, "lock", 1);
      first.signal("SIGSTOP");
      // One lease after the last renewal, plus latency and clock differences.
      await next.printedWithin("next", 5_000);
      first.signal("SIGCONT");
      expect(await first.ended()).toBe(125);
      expect(first.stderr).toContain("lost");
      expect(isAlive(pid)).toBe(false);
    },
  );

  testInRealTime(
    "kill -9 of the program frees the lock at once, and ends its command",
    async () => {
      const [, second, third] = nodes;
      const first = lock(second, HOLD);
      const { pid } = await first.held();
      const next = lock(third, "echo next", "--wait", "9s");
      await inLine(nodes, "lock", 1);
      first.signal("SIGKILL");
      await next.printedWithin("next", AT_ONCE_MS);
      await within("the first command has ended", AT_ONCE_MS, () => !isAlive(pid));
    },
  );

  testInRealTime(
    "a node is suspended past the lease: its holder ends, another gets the lock, the old token is rejected",
    async () => {
      const [leader, second, third] = nodes;
      const put = (token: string, id: string) =>
        leader.call("Put", { key: "guarded", value: id, id, fence: { name: "jobs", token } });
      await untilConclusive(kind.pauseAttempts, async () => {
        const first = lock(second, HOLD, "--lease", "1s");
        const { claim: stale, pid } = await first.held();
        second.signal("SIGSTOP");
        // The program notices this by its own clock, without the node.
        await within("the command has ended", 2_000, () => !isAlive(pid));
        expect(await first.ended()).toBe(125);
        expect(first.stderr).toMatch(/^hedgerow lock: .*: lost, SIGTERM to the command \(\w+\)\n$/);
        const next = lock(third, HOLD, "--lease", "1s", "--wait", "5s");
        const taken = await next.held(6_000).catch(() => null);
        if (taken !== null) {
          expect(Number(taken.claim)).toBeGreaterThan(Number(stale));
          expect(await put(stale, "stale")).toMatchObject({ ok: false });
          expect(await put(taken.claim, "fresh")).toMatchObject({ ok: true });
        }
        second.signal("SIGCONT");
        if (taken === null) return false;
        expect(await put(stale, "stale again")).toMatchObject({ ok: false });
        expect((await leader.entries("guarded")).map(({ id }) => id)).toEqual(["fresh"]);
        next.signal("SIGTERM");
        await next.ended();
        return true;
      });
    },
  );

  test("a grant that arrives after its node was suspended past the lease does not start the command", async () => {
    const [, second, third] = nodes;
    await using relay = await TcpProxy.before(new URL(second.url).host);
    const flags = ["--lease", "1s", "--wait", "5s"];
    await untilConclusive(kind.pauseAttempts, async () => {
      const release = relay.holdBack();
      const first = lock({ url: `http://${relay.host}` }, HOLD, ...flags);
      await until("the node holds it", () => relay.heldBack > 0, 10_000);
      second.signal("SIGSTOP");
      const next = lock(third, HOLD, ...flags);
      const taken = await next.held(6_000).catch(() => null);
      release();
      const code = await first.ended();
      second.signal("SIGCONT");
      next.signal("SIGTERM");
      await next.ended();
      expect(first.stdout).toBe("");
      if (taken === null) return false;
      // 124 if there was time for another attempt.
      expect([1, 124]).toContain(code as number);
      expect(first.stderr).toContain("the node has not confirmed it in time");
      return true;
    });
  }, 120_000);

  testInRealTime(
    "a node dies or stops: its commands continue at the next server, and end with the lease if there is none",
    async () => {
      const [leader, second, third] = nodes;
      const flags = ["--lease", "2s", "--wait", "8s"];
      const first = lock(second, HOLD, ...flags);
      const { pid } = await first.held();
      second.signal("SIGKILL");
      await within("the command has ended", AT_ONCE_MS, () => !isAlive(pid));
      expect(await first.ended()).toBe(125);
      const next = lock({ url: `${third.url},${leader.url}` }, HOLD, ...flags);
      const { claim: token, pid: nextPid } = await next.held(8_000);
      third.signal("SIGTERM");
      expect(await third.exited()).toBe(0);
      const last = lock(leader, "echo last", "--lease", "2s", "--wait", "20s");
      await Bun.sleep(4_000); // longer than the lease, and than others wait for its end
      expect([isAlive(nextPid), last.stdout]).toEqual([true, ""]);
      const fence = { name: "jobs", token };
      expect(await leader.call("Put", { key: "k", id: "i", fence })).toMatchObject({ ok: true });
      next.signal("SIGTERM"); // passed to the command
      await last.printedWithin("last", AT_ONCE_MS);
      expect(await next.ended()).toBe(128 + 15);
    },
  );
});

describeOnStores("hedgerow lock without protections", (kind) => {
  test(
    "control: without deadline checks two programs hold the lock after a suspension",
    () =>
      untilConclusive(10, async () => {
        await using cluster = await Cluster.start({
          store: await kind.make(),
          binary: UNPROTECTED_BINARY,
        });
        const [, second, third] = await cluster.leaderAndFollowers();
        const flags = ["--lease", "1s", "--wait", "5s"];
        const first = lock(second, HOLD, ...flags);
        const { pid } = await first.held();
        second.signal("SIGSTOP");
        const next = lock(third, HOLD, ...flags);
        const taken = await next.held(6_000).catch(() => null);
        second.signal("SIGCONT");
        await until("the node answers", async () => (await second.status()) !== null, 5_000);
        const both = taken !== null && isAlive(pid) && isAlive(taken.pid);
        for (const command of [first, next]) command.signal("SIGTERM");
        await Promise.all([first.ended(), next.ended()]);
        return both;
      }),
    120_000,
  );
});
