// No client needs a file descriptor or a thread for each idle item. The programs are those of `bench growth`.
import { expect, test } from "bun:test";
import {
  DRIVERS,
  dueTimeAfter,
  GrowthDriver,
  type GrowthJob,
  type Language,
} from "../../bench/cases/growth/things.ts";
import { handlesOf } from "../../bench/harness/processes.ts";
import { until } from "../kit/wait.ts";
import { Cluster } from "../process/processes.ts";

const COUNT = 300;
/** The connections and handler threads of 64 callers stay for reuse, and each request in flight has a connection. */
const MAX_ADDED = 250;
/** Each lock and permit is renewed within this time. */
const IDLE_MS = 1_500;

/**
 * Creates the items, and suspends the node. A request then keeps its connection, so those of all renewals count.
 * `added` returns the descriptors and threads that the client has added since its start.
 */
async function idleClient(
  stack: AsyncDisposableStack,
  language: Language,
  job: Partial<GrowthJob>,
) {
  const flags = ["--state-prefix", "customers/"];
  const node = await stack.use(await Cluster.start({ nodes: 1, lease: "60s", flags })).settled();
  const given = {
    things: [],
    count: COUNT,
    urls: [node.url],
    attaches: true,
    shareRequests: true,
    ...job,
  };
  const driver = stack.use(await GrowthDriver.start(language, given));
  const count = async () => {
    const { descriptors, threads } = await handlesOf(driver.child);
    return descriptors + threads;
  };
  const before = await count();
  await driver.run("create", dueTimeAfter(3_600_000));
  node.signal("SIGSTOP");
  return { added: async () => (await count()) - before };
}

test.each(Object.keys(DRIVERS) as Language[])(
  "the client for %s needs no descriptor or thread for each actor, key, claim, watch or topic",
  async (language) => {
    const things = [
      "actors",
      "ids",
      "ttl keys",
      "ephemeral keys",
      "watches",
      "topics",
      "semaphores",
      "locks",
    ] as const;
    await using stack = new AsyncDisposableStack();
    const { added } = await idleClient(stack, language, { things });
    await Bun.sleep(IDLE_MS);
    expect(await added()).toBeLessThan(MAX_ADDED);
  },
);

test.each(["watches", "locks"] as const)(
  "negative control: without shared requests, each of the %s takes a descriptor",
  async (thing) => {
    await using stack = new AsyncDisposableStack();
    const { added } = await idleClient(stack, "Go", { things: [thing], shareRequests: false });
    await until("the client has too many descriptors", async () => (await added()) >= MAX_ADDED);
  },
);
