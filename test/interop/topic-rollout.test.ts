// All three nodes are replaced one by one behind HAProxy, while a client in each language publishes and subscribes.
import { expect, setDefaultTimeout, test } from "bun:test";
import { LONG } from "../kit/long.ts";
import { conclusively } from "../kit/real-time.ts";
import { LAST_RELEASE } from "../kit/released.ts";
import { StallMeter } from "../kit/stall-meter.ts";
import { until } from "../kit/wait.ts";
import { LINK_STALL_MS } from "../process/processes.ts";
import { BalancedCluster, type BalancedClusterOptions } from "./balanced-cluster.ts";
import { eventsOf } from "./client-trial/checks.ts";
import { DriverProcess, proxiesBefore } from "./client-trial/driver-process.ts";
import { DRIVERS, WITHOUT_HAND_OVER } from "./client-trial/drivers.ts";
import { preparedDrivers } from "./client-trial/prepared-drivers.ts";
import { TopicTraffic } from "./client-trial/topic-traffic.ts";

const TIMEOUT_MS = 600_000;
const WAIT_MS = 60_000;
const MESSAGES_PER_SECOND = 200;
/** A node holds an early request for 250 ms. So a node that stalls for about that long rightly causes a gap. */
const STALL_MS = 200;
const TOKEN = "a-token-with-a-scope-0123456789";

setDefaultTimeout(TIMEOUT_MS);

const commandOf = preparedDrivers<string>({
  ...DRIVERS,
  control: WITHOUT_HAND_OVER,
});

interface Rollout extends BalancedClusterOptions {
  readonly drivers?: readonly string[];
  /** The program of the new nodes. */
  readonly newBinary?: string;
  /** Further subscriptions of each driver, each to a quiet topic of its own. */
  readonly quietTopics?: number;
}

function countElements(drivers: readonly DriverProcess[], wanted: string): number {
  const elements = drivers.flatMap(({ events }) => eventsOf(events, "element"));
  return elements.filter(({ value }) => value === wanted).length;
}

/** Makes a call for each quiet topic in each driver, and waits until each of these subscriptions has the element. */
async function callQuietTopics(
  drivers: readonly DriverProcess[],
  count: number,
  method: string,
  value: string,
): Promise<void> {
  const wanted = countElements(drivers, value) + drivers.length * count;
  for (const [index, driver] of drivers.entries()) {
    for (let i = 0; i < count; i++) {
      const key = `quiet/${index}/${i}`;
      void driver.call(method, { key, label: key, sleeps: false, value }, TIMEOUT_MS);
    }
  }
  await until(
    `each quiet topic has "${value}"`,
    () => countElements(drivers, value) >= wanted,
    WAIT_MS,
  );
}

async function runRollout({
  drivers: names = Object.keys(DRIVERS),
  quietTopics = 0,
  ...options
}: Rollout) {
  await using resources = new AsyncDisposableStack();
  const flags = ["--client-tokens", `scope app ${TOKEN} rw:news rw:quiet/*`];
  const balanced = resources.use(await BalancedCluster.start({ ...options, flags }));
  const drivers: DriverProcess[] = [];
  for (const name of names) {
    const command = ["env", `DRIVER_TOKEN=${TOKEN}`, ...commandOf(name)];
    const proxies = await proxiesBefore([new URL(balanced.url).host], resources);
    drivers.push(resources.use(new DriverProcess(command, name, proxies)));
  }
  await callQuietTopics(drivers, quietTopics, "Subscribe", "subscribed");
  using stalls = new StallMeter(() => balanced.cluster.living);
  const topic = await TopicTraffic.start(drivers, {
    perSecond: MESSAGES_PER_SECOND / drivers.length,
  });
  const beganAt = performance.now();
  await until("messages arrive", topic.flowsAgain(), WAIT_MS);
  const stopsMs = await balanced.rollOut({ binary: options.newBinary });
  await until("messages arrive again", topic.flowsAgain(), WAIT_MS);
  await topic.stop();
  const seconds = (performance.now() - beganAt) / 1_000;
  await callQuietTopics(drivers, quietTopics, "Publish", "last");
  const violations = await topic.violations(names.includes("control") ? 1_000 : WAIT_MS);
  const counts = { ...topic.counts(), gaps: countElements(drivers, "gap") };
  console.log(JSON.stringify({ ...counts, seconds, stopsMs: stopsMs.map(Math.round) }));
  const log = balanced.cluster.nodes.flatMap(({ stderr }) => stderr.match(/.*\bgaps?\b.*/g) ?? []);
  // A node logs a failed hand-over, which a short stall does not explain.
  const gapError = stalls.errorFor(
    `a subscriber has a gap: ${log.join("\n")}`,
    log.length > 0 ? LINK_STALL_MS : STALL_MS,
  );
  return { violations, counts, gapError };
}

const WITHOUT_GAPS: [string, Rollout][] = [
  ["connections", {}],
  ["requests", { balances: "requests" }],
  ["connections, beside 2,000 more in each client", { quietTopics: 2_000 }],
];

test.each(LONG ? WITHOUT_GAPS : WITHOUT_GAPS.slice(0, 1))(
  "behind a balancer of %s, a subscription in each language gets each message once and in order, and no gap",
  (_, rollout) =>
    conclusively(async () => {
      const { violations, counts, gapError } = await runRollout(rollout);
      expect(violations).toEqual([]);
      if (counts.gaps > 0) throw gapError;
      expect(counts).toMatchObject({ "missed messages": 0, "failed messages": 0 });
    }),
);

test("control: if a client only subscribes again at the next node, a lost message is found", async () => {
  const { violations } = await runRollout({ drivers: ["control"] });
  expect(violations.join("\n")).toMatch(/in control: message .* is missing without a gap/);
});

if (LONG) {
  test.each(["binary", "newBinary"] as const)(
    "with the last release as the rollout's %s, subscriptions continue, and no message is lost without a gap",
    async (field) => {
      const { violations } = await runRollout({ [field]: await LAST_RELEASE.binary() });
      expect(violations).toEqual([]);
    },
  );
}
