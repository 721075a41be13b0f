// Consumers of watches that sleep while 100 MB pass, in each language, on PostgreSQL: watch-load/DRIVER.md.
import { expect } from "bun:test";
import { randomBytes } from "node:crypto";
import { connect } from "../../../src/client/node.ts";
import { preparedDrivers } from "../../interop/client-trial/prepared-drivers.ts";
import { realTimeTests, Stopwatch, unlessStalled } from "../../kit/real-time.ts";
import { Cluster } from "../processes.ts";
import { POSTGRES } from "../stores.ts";
import {
  LANGUAGES,
  type Language,
  median,
  PATIENCE_MS,
  PeakMeter,
  versionValue,
  WATCHER_DRIVERS,
  WatcherProcess,
} from "./watch-load/watcher-process.ts";

const MIB = 2 ** 20;
/** 128 KiB, which neither PostgreSQL nor HTTP can compress much. */
const PAYLOAD = randomBytes(96 * 1_024).toString("base64");
/** These add up to 105 MB. */
const LARGE_VERSIONS = 800;
/** Each gets 0.5 MiB, which is below the limit of one watch. So only the client's limit applies. */
const SLEEPERS = 200;
const MAX_GROWTH_MIB = 64;
const MAX_DELAY_RATIO = 1.5;
/** A mirror is not synced once it may be 5 s behind. */
const TOLERATED_STALL_MS = 3_000;

const commandOf = preparedDrivers(WATCHER_DRIVERS);

/** Two drivers watch one key, each at a follower. Only the first also has a sleeping consumer of that key. */
async function checkOneSleeper(language: Language): Promise<void> {
  await using cluster = await Cluster.start({ lease: "60s", store: await POSTGRES.make() });
  const [leader, node, controlNode] = await cluster.leaderAndFollowers();
  await using writer = connect(leader.url, { timeoutMs: PATIENCE_MS });
  await using driver = new WatcherProcess(commandOf(language), [node.url]);
  await using control = new WatcherProcess(commandOf(language), [controlNode.url]);
  for (const each of [driver, control]) await each.run("watch bulk/ 0 1");
  await driver.untilWatched([node], 1);
  await control.untilWatched([controlNode], 1);
  await writer.put("bulk/0", versionValue(1));
  await driver.run("sleep bulk/ 0 1");
  await driver.untilReceived("sleeper", 1);

  const stopwatch = new Stopwatch();
  const sentAt: number[] = [];
  for (let number = 2; number <= 1 + LARGE_VERSIONS; number++) {
    for (const each of [driver, control]) await each.untilReceived("awake", number - 1);
    sentAt.push(performance.now());
    await writer.put("bulk/0", versionValue(number, PAYLOAD));
  }
  for (const each of [driver, control]) await each.untilReceived("awake", 1 + LARGE_VERSIONS);
  const passing = stopwatch.read();
  expect(driver.arrivals.sleeper).toHaveLength(1);
  const waking = new Stopwatch();
  await driver.run("wake");
  await driver.untilReceived("sleeper", 1 + LARGE_VERSIONS);

  const [delays = [], controlDelays = []] = [driver, control].map(({ arrivals }) =>
    sentAt.map((at, i) => (arrivals.awake[i + 1] as number) - at),
  );
  const figures = (all: readonly number[]): string =>
    `${median(all).toFixed(1)} ms (at most ${Math.max(...all).toFixed(0)})`;
  console.log(
    `${language}: a delay of ${figures(delays)} beside the sleeper, and ${figures(controlDelays)} without; ` +
      `the sleeper caught up in ${waking.read().ms.toFixed(0)} ms`,
  );
  unlessStalled(passing, passing.ms / 10, () =>
    expect(median(delays) / median(controlDelays)).toBeLessThanOrEqual(MAX_DELAY_RATIO),
  );
}

async function checkAllAsleep(language: Language): Promise<void> {
  await using cluster = await Cluster.start({
    nodes: 2,
    lease: "60s",
    store: await POSTGRES.make(),
  });
  const [leader, node] = await cluster.leaderAndFollowers();
  await using writer = connect(leader.url, { timeoutMs: PATIENCE_MS });
  await using driver = new WatcherProcess(commandOf(language), [node.url]);
  const putAll = async (number: number, payload: string): Promise<void> => {
    for (let i = 0; i < SLEEPERS; i++) await writer.put(`bulk/${i}`, versionValue(number, payload));
    await writer.put("mirrored/key", versionValue(number));
  };
  await putAll(1, "");
  await driver.run("mirror");
  await driver.run(`sleep bulk/ 0 ${SLEEPERS}`);
  await driver.untilReceived("sleeper", SLEEPERS);

  const before = await driver.memoryWithoutGarbage();
  using memory = new PeakMeter(() => driver.memory);
  const stopwatch = new Stopwatch();
  const versions = 1 + LARGE_VERSIONS / SLEEPERS;
  for (let number = 2; number <= versions; number++) {
    await putAll(number, PAYLOAD);
    await driver.until("the mirror", () => driver.mirror.number === number);
  }
  const grownMib = ((await driver.memoryWithoutGarbage()) - before) / MIB;
  const peakMib = (memory.peak() - before) / MIB;
  expect(driver.arrivals.sleeper).toHaveLength(SLEEPERS);
  const waking = new Stopwatch();
  await driver.run("wake");
  await driver.untilReceived("sleeper", versions * SLEEPERS);

  console.log(
    `${language}: the client grew by ${grownMib.toFixed(0)} MiB, with its garbage by ${peakMib.toFixed(0)} MiB; ` +
      `the sleepers caught up in ${waking.read().ms.toFixed(0)} ms`,
  );
  expect(grownMib).toBeLessThanOrEqual(MAX_GROWTH_MIB);
  unlessStalled(stopwatch.read(), TOLERATED_STALL_MS, () =>
    expect(driver.mirror.unsyncedReads).toBe(0),
  );
}

POSTGRES.describe("while 100 MB pass", () => {
  const testInRealTime = realTimeTests(3 * PATIENCE_MS);
  for (const language of LANGUAGES) {
    testInRealTime(
      `${language}: a sleeping consumer delays no other, and then gets every version`,
      () => checkOneSleeper(language),
    );
    testInRealTime(
      `${language}: with all consumers asleep the client grows by at most 64 MiB, and its mirror stays synced`,
      () => checkAllAsleep(language),
    );
  }
});
