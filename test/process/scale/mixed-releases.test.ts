// Twelve real nodes, half of them of 0.6.0. Above ten nodes, today's heartbeats pause and those of 0.6.0 do not.
import { expect, test } from "bun:test";
import { temporaryFolder } from "../../kit/at-end.ts";
import { describeWithPostgres } from "../../kit/postgres/rule.ts";
import { PostgresServer } from "../../kit/postgres/server.ts";
import { RELEASE_DD91C41B } from "../../kit/released.ts";
import { scaled } from "../../kit/scaled.ts";
import { BINARY, type Node } from "../processes.ts";
import { PodCluster } from "./pod-cluster.ts";
import { PutLoad } from "./put-load.ts";

const NODES = scaled(12);
const IDLE_MS = scaled(60_000);
const PUT_SECONDS = 5;
const TIMEOUT_MS = 900_000;
const KEYS = Array.from({ length: 20 }, (_, i) => `key ${i}`);

/** Each node publishes, puts, gets versions, and names the same running owners. */
async function expectWorking(pods: PodCluster, load: PutLoad): Promise<void> {
  for (const node of pods.nodes) await pods.publishAt(node);
  await load.run(PUT_SECONDS);
  expect(load.failures).toEqual([]);
  expect(await load.wrongWatchers()).toEqual([]);
  expect(await pods.heldShards()).not.toContain(0);
  for (const key of KEYS) {
    const answers = await Promise.all(
      pods.nodes.map((node) => node.call<{ owner: string }>("Owner", { key })),
    );
    const owners = new Set(answers.map((each) => (each.ok ? each.value.owner : each.message)));
    expect([...owners]).toBeOneOf(pods.nodes.map(({ address }) => [address]));
  }
  expect(pods.problems).toEqual([]);
}

describeWithPostgres(`${NODES} nodes, half of them of 0.6.0`, () => {
  test.each(["0.6.0", "today"])(
    "under a leader of %s, topics, watches and shards work after an idle time, and after a crash in each release",
    async (release) => {
      const older = [process.execPath, await RELEASE_DD91C41B.extract(await temporaryFolder())];
      const commands = release === "today" ? [[BINARY], older] : [older, [BINARY]];
      await using server = await PostgresServer.start();
      await using pods = await PodCluster.start(server.url, NODES, (i) => commands[i % 2] ?? []);
      const [first, second] = pods.nodes as [Node, Node];
      expect((await pods.leader()).address).toBe(first.address);
      const load = new PutLoad(pods);
      pods.takeGaps();

      await Bun.sleep(IDLE_MS);
      await expectWorking(pods, load);
      expect(pods.takeGaps()).toBe(0);

      await Promise.all([pods.crash(first), pods.crash(second)]);
      await pods.settle();
      expect(pods.services.filter(({ gaps }) => gaps === 0)).toBeEmpty();
      await expectWorking(pods, load);
    },
    TIMEOUT_MS,
  );
});
