import { expect, test } from "bun:test";
import { tmpdir } from "node:os";
import { atEnd } from "../kit/at-end.ts";
import { Process } from "../kit/cli/process-kit.ts";
import { expectWithin, realTimeTests, Stopwatch } from "../kit/real-time.ts";
import { BINARY, Cluster, type Node } from "./processes.ts";
import { until } from "../kit/wait.ts";
import { describeOnStores } from "./stores.ts";

/** `hedgerow watch key --from oldest`. */
class WatchCommand extends Process {
  constructor({ url }: Node) {
    const words = ["watch", "key", "--from", "oldest", "--json", "--server", url];
    super(words, tmpdir(), {}, [BINARY]);
  }

  get values(): string[] {
    const lines = this.stdout.split("\n").slice(0, -1);
    return lines.map((line) => (JSON.parse(line) as { value: string }).value);
  }

  /** Sends SIGINT. Returns the exit code. */
  interrupted(): Promise<number | null> {
    this.child.kill("SIGINT");
    return this.ended();
  }
}

interface Version {
  readonly id: string;
  readonly value: string;
}

async function latest(node: Node): Promise<Version> {
  const [version] = await node.entries("counter", 1);
  return { id: version?.id ?? "", value: version?.value ?? "0" };
}

/** Adds one to the counter by a put on the newest version. Repeats this after a conflict. Returns the sum. */
async function increment(nodes: readonly Node[], id: string): Promise<number> {
  const deadline = performance.now() + 100_000;
  for (let attempt = 0; performance.now() < deadline; attempt++) {
    const node = nodes[attempt % nodes.length] as Node;
    const found = await latest(node).catch(() => null);
    if (found === null) continue;
    const value = `${Number(found.value) + 1}`;
    const put = { key: "counter", value, id: `${id}-${attempt}`, ifVersion: found.id };
    // Repeated until an answer tells whether this put was written.
    for (let i = 0; performance.now() < deadline; i++) {
      const answer = await (nodes[(attempt + i) % nodes.length] as Node).call("Put", put, 3_000);
      if (answer.ok) return Number(value);
      if (answer.code === "already_exists") break;
      await Bun.sleep(20);
    }
  }
  throw new Error(`${id}: no answer within 100 s`);
}

describeOnStores("hedgerow watch, and puts on conditions", (kind) => {
  let cluster: Cluster;
  let leader: Node;
  let followers: readonly [Node, Node];
  const testInRealTime = realTimeTests(180_000, async () => {
    cluster = await Cluster.start({ store: await kind.make() });
    atEnd(() => cluster[Symbol.asyncDispose]());
    [leader, ...followers] = await cluster.leaderAndFollowers();
  });

  /** Puts through the node. Repeats the put with the same id until it is acknowledged. */
  const put = async (node: Node, value: string): Promise<void> => {
    await until(`${value} is written`, async () => {
      return (await node.put("key", value, `id-${value}`, 3_000)).ok;
    });
  };

  testInRealTime(
    "a watch yields every version once, in order, through a kill -9 of the leader and a stop of the next",
    async () => {
      const [first, second] = followers;
      await put(first, "v0");
      const watches = cluster.nodes.map((node) => new WatchCommand(node));
      const expected = ["v0"];
      const write = async (count: number) => {
        for (let i = 0; i < count; i++) {
          const value = `v${expected.length}`;
          await put(cluster.living[i % cluster.living.length] as Node, value);
          expected.push(value);
        }
      };
      await write(10);
      await until("all three see them", () =>
        watches.every(({ values }) => values.length === expected.length),
      );
      leader.signal("SIGKILL");
      await leader.exited();
      await write(10);
      const next = await cluster.settled();
      const last = next === first ? second : first;
      const stopwatch = new Stopwatch();
      next.signal("SIGTERM");
      expect(await next.exited()).toBe(0);
      const stop = stopwatch.read();
      await write(10);
      const left = watches[cluster.nodes.indexOf(last)] as WatchCommand;
      await until("the last one sees all", () => left.values.length >= expected.length);
      expect(await left.interrupted()).toBe(0);
      expect(left.values).toEqual(expected);
      for (const watch of watches) {
        if (watch === left) continue;
        await until("the watch waits for its server", () => watch.stderr.includes("trying again"));
        expect(await watch.interrupted()).toBe(0);
        expect(watch.values).toEqual(expected.slice(0, watch.values.length));
        expect(watch.values.length).toBeGreaterThan(10);
      }
      // Watchers and pending calls delay the stop by no more than a call's time limit.
      expectWithin("the stop", stop, 3_500);
    },
  );

  test("many concurrent increments of a counter, through a kill -9 of the leader, count once each", async () => {
    const sums: number[] = [];
    const count = async (caller: number) => {
      const nodes = [...followers, leader].map((_, i, all) => all[(i + caller) % 3] as Node);
      for (let i = 0; i < 5; i++) sums.push(await increment(nodes, `${caller}-${i}`));
    };
    const counting = Promise.all([0, 1, 2, 3].map(count));
    await until("some are counted", () => sums.length >= 5);
    leader.signal("SIGKILL");
    await counting;
    const all = Array.from({ length: 20 }, (_, i) => i + 1);
    expect(sums.toSorted((a, b) => a - b)).toEqual(all);
    const history = await followers[0].entries("counter");
    expect(history.map(({ value }) => Number(value)).toReversed()).toEqual(all);
  });
});
