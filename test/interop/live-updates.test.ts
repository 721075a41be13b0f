// A balancer gives each request to another node. Feeds and the order of a publisher's messages must survive that.
import { expect, test } from "bun:test";
import { conclusively } from "../kit/real-time.ts";
import { StallMeter } from "../kit/stall-meter.ts";
import { until } from "../kit/wait.ts";
import { Cluster, type Node } from "../process/processes.ts";
import { Consumer } from "./client-trial/consumer.ts";
import { DriverProcess, proxiesBefore } from "./client-trial/driver-process.ts";
import { DRIVERS } from "./client-trial/drivers.ts";
import { preparedDrivers } from "./client-trial/prepared-drivers.ts";
import { runSlowConsumer } from "./client-trial/slow-consumer.ts";
import { TopicTraffic } from "./client-trial/topic-traffic.ts";
import { RealProxy } from "./proxy-kit.ts";

const WAIT_MS = 120_000;
const TIMEOUT_MS = 600_000;
const MESSAGES = 600;
/** A node holds an early request for 250 ms. So a node that stalls for about that long rightly causes a gap. */
const STALL_MS = 200;
/** The consumers start one after another, so each is a request of its own, at the next node. */
const WATCHES = ["WatchKey", "WatchPrefix", "Mirror", "WatchKey", "WatchPrefix", "Mirror"] as const;

const commandOf = preparedDrivers(DRIVERS);

const metricOf = (nodes: readonly Node[], name: string) =>
  Promise.all(nodes.map((node) => node.metric(name)));

/** One feed at one node carries all watches, so the other nodes have forwarded its changes. */
async function checkWatches(driver: DriverProcess, nodes: readonly Node[]): Promise<void> {
  const put = async (key: string, value: string) =>
    expect(await (nodes[0] as Node).put(key, value, key + value.trimEnd())).toMatchObject({
      ok: true,
    });
  await put("k", "1");
  const consumers: Consumer[] = [];
  for (const method of WATCHES) consumers.push(await Consumer.start(driver, method, "k"));
  await put("k", "2");
  await Promise.all(consumers.map((consumer) => consumer.received("2")));
  for (const { name, values } of consumers) expect(values, name).toEqual(["1", "2"]);
  expect((await metricOf(nodes, "hedgerow_feeds")).sort()).toEqual([0, 0, 1]);
  expect((await metricOf(nodes, "hedgerow_feed_items")).sort()).toEqual([0, 0, WATCHES.length]);

  const isAddedAgain = async () => {
    const { violations, wasAddedAgain } = await runSlowConsumer(driver, "WatchPrefix", put);
    expect(violations).toEqual([]);
    return wasAddedAgain;
  };
  await until("a slow consumer is removed and added again", isAddedAgain, WAIT_MS);
}

async function checkTopic(
  drivers: readonly DriverProcess[],
  nodes: readonly Node[],
): Promise<void> {
  const topic = await TopicTraffic.start(drivers, 0);
  // A young node may open its streams to the others after the confirmation, and then reports a gap.
  await until("messages arrive", topic.flowsAgain(), WAIT_MS);
  const before = topic.counts();
  using stalls = new StallMeter(() => [...nodes, ...drivers]);
  await until(
    "many messages are sent",
    () => topic.counts().messages >= before.messages + MESSAGES,
    WAIT_MS,
  );
  await topic.stop();
  expect(await topic.violations(WAIT_MS)).toEqual([]);
  const after = topic.counts();
  expect(after["failed messages"]).toBe(0);
  // The machine often stalls a process under this load, but rarely holds up a message.
  if (after.gaps > before.gaps && topic.slowestCallMs(before.messages) > STALL_MS)
    throw stalls.errorFor("a subscriber has a gap", STALL_MS);
  expect(after.gaps).toBe(before.gaps);
  for (const published of await metricOf(nodes, "hedgerow_topic_published_total"))
    expect(published).toBeGreaterThan(MESSAGES / 4);
}

test.each(Object.keys(DRIVERS))(
  "%s: behind nginx with another node for each request, one feed carries all watches, and messages keep their order without a gap",
  (name) =>
    conclusively(async () => {
      await using resources = new AsyncDisposableStack();
      const cluster = resources.use(await Cluster.start({ lease: "60s" }));
      await cluster.settled(WAIT_MS);
      const http = cluster.nodes.map(({ place }) => place.http);
      // The test makes no gRPC call, but nginx needs a server in each upstream.
      const nginx = resources.use(await RealProxy.start("nginx", { http, grpc: http }));
      const start = async (driver: string) =>
        resources.use(
          new DriverProcess(
            commandOf(name),
            driver,
            await proxiesBefore([new URL(nginx.url).host], resources),
          ),
        );
      const first = await start("a");
      await checkWatches(first, cluster.nodes);
      await checkTopic([first, await start("b")], cluster.nodes);
    }),
  TIMEOUT_MS,
);
