import { expect, test } from "bun:test";
import { connect } from "../../../../src/client/node.ts";
import type { Hedgerow } from "../../../../src/hedgerow.ts";
import { silentLogger } from "../../../../src/observe/logger.ts";
import { textOf } from "../../../../src/portable/messages/message-data.ts";
import { SuiteCluster } from "../../../kit/cluster-suite/suite-cluster.ts";
import { failureOf, until } from "../../../kit/wait.ts";

const WAIT_MS = 60_000;

test.each([
  { form: "a feed", count: 3_000, shareRequests: true },
  { form: "single streams", count: 4, shareRequests: false },
])(
  "$count subscriptions in $form get the messages that a library's node publishes after it has ended their streams",
  async ({ count, shareRequests }) => {
    await using cluster = await SuiteCluster.start();
    const [old, next] = cluster.nodes as [Hedgerow, Hedgerow];
    await using client = connect(cluster.urls, {
      shareRequests,
      logger: silentLogger,
      timeoutMs: WAIT_MS,
    });
    const topics = Array.from({ length: count / 2 }, (_, i) => `room/${i}`);
    const publishAll = (node: Hedgerow, text: string) =>
      Promise.all(topics.map((topic) => node.publish(topic, text)));
    const subscriptions = await Promise.all(
      [...topics, ...topics].map((topic) => client.subscribe(topic)),
    );
    const loops = subscriptions.map(async (subscription) => {
      const seen: string[] = [];
      for await (const { gap, data } of subscription) {
        if (seen.push(gap ? "gap" : textOf(data)) === 3 || gap) break;
      }
      return seen.sort().join();
    });
    const { stats } = old.core.topics;
    expect(stats.subscriptions).toBeGreaterThan(0);
    await publishAll(old, "same");
    const isWorking = Promise.withResolvers<void>();
    // The stop waits for work under a lock, which may still publish.
    const work = old.withLock("work", async () => {
      const before = stats.subscriptions;
      isWorking.resolve();
      await until("the streams end", () => stats.subscriptions < before, WAIT_MS);
      await Promise.all([publishAll(old, "same"), publishAll(next, "other")]);
    });
    await isWorking.promise;
    // The stop signals the work, whose call then fails.
    await Promise.all([failureOf(work), old.stop()]);
    expect(new Set(await Promise.all(loops))).toEqual(new Set(["other,same,same"]));
  },
  2 * WAIT_MS,
);
