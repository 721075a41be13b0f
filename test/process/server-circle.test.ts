// Commands continue while each of their servers is unreachable for some time.
import { beforeEach, expect, test } from "bun:test";
import { tmpdir } from "node:os";
import { atEnd } from "../kit/at-end.ts";
import { Process } from "../kit/cli/process-kit.ts";
import { HoldCommand } from "./hold-command.ts";
import { BINARY, Cluster, type Node } from "./processes.ts";
import { until } from "../kit/wait.ts";
import { TcpBalancer } from "./tcp-balancer.ts";

let cluster: Cluster;
let a: Node;
let b: Node;
let third: Node;
let balancer: TcpBalancer;
/** Servers of a command: both addresses, and the balancer before both nodes. */
let servers: readonly string[];
beforeEach(async () => {
  cluster = await Cluster.start({ lease: "60s" });
  atEnd(() => cluster[Symbol.asyncDispose]());
  await cluster.settled();
  [a, b, third] = cluster.nodes as [Node, Node, Node];
  balancer = await TcpBalancer.start([a, b].map(({ url }) => new URL(url).host));
  atEnd(() => balancer[Symbol.asyncDispose]());
  servers = [`${a.url},${b.url}`, balancer.url];
});

async function stop(node: Node): Promise<void> {
  node.signal("SIGTERM");
  await node.exited();
}

/** Restarts A, later stops B, and interrupts the balancer for a moment after each stop. */
async function disturb(): Promise<void> {
  await stop(a);
  await balancer.fail(500);
  a.start();
  await cluster.settled();
  await stop(b);
  await balancer.fail(500);
}

test("watch prints each version once", async () => {
  const watches = servers.map((server) => {
    const words = ["watch", "counter", "--from", "oldest", "--json", "--server", server];
    return new Process(words, tmpdir(), {}, [BINARY]);
  });
  const expected: string[] = [];
  const write = async (): Promise<void> => {
    const value = `${expected.length}`;
    const isWritten = async () => (await third.put("counter", value, `v${value}`)).ok;
    await until(`${value} is written`, isWritten);
    expected.push(value);
  };
  const linesOf = ({ stdout }: Process) => stdout.split("\n").slice(0, -1);
  const untilPrinted = () =>
    until("the watches print all", () =>
      watches.every((watch) => linesOf(watch).length >= expected.length),
    );
  await write();
  await untilPrinted();
  let isOver = false;
  const disturbing = disturb().finally(() => (isOver = true));
  while (!isOver) {
    await write();
    await Bun.sleep(20);
  }
  await disturbing;
  await untilPrinted();
  for (const watch of watches) {
    watch.child.kill("SIGINT");
    expect(await watch.ended()).toBe(0);
    expect(linesOf(watch).map((line) => JSON.parse(line).value)).toEqual(expected);
  }
});

test("lock and semaphore continue to wait, and put writes once", async () => {
  const commands = [
    ["lock", "jobs", "--lease", "60s"],
    ["semaphore", "acquire", "jobs", "--limit", "1"],
  ];
  const holders = commands.map(
    (words) => new HoldCommand(third, words, "echo held; exec sleep 600"),
  );
  await Promise.all(holders.map((holder) => holder.printed("held")));
  const waiters = commands.flatMap((words) =>
    servers.map((url) => new HoldCommand({ url }, [...words, "--wait", "100s"], "echo mine")),
  );
  await disturb();
  for (const holder of holders) holder.signal("SIGTERM");
  for (const waiter of waiters)
    expect([await waiter.ended(), waiter.stdout]).toEqual([0, "mine\n"]);
  const down = balancer.fail(1_000);
  const put = Bun.spawn([BINARY, "put", "k", "v", "--server", balancer.url], { stdout: "ignore" });
  expect(await put.exited).toBe(0);
  await down;
  expect(await third.entries("k")).toHaveLength(1);
});
