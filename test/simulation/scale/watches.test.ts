// What puts and suspicions cost a cluster in which each node watches 150 keys.
import { describe, expect, setDefaultTimeout, test } from "bun:test";
import { type AwaitCommitsRequest, ClaimService } from "../../../src/gen/hedgerow/v1/claims_pb.ts";
import type { LogStore } from "../../../src/store/ports.ts";
import { append } from "../../kit/append.ts";
import { PrefixWatcher } from "../scenarios/prefix-watcher.ts";
import { Watcher } from "../scenarios/watcher.ts";
import { STEPPED_TEST_TIMEOUT_MS } from "../timeout.ts";
import type { SimulatedNode } from "../world/cluster.ts";
import { ScaleStory } from "./scale-story.ts";

setDefaultTimeout(STEPPED_TEST_TIMEOUT_MS);

/** Milliseconds for a notice and a read. A node that the filter leaves out waits for up to 500. */
const PROMPT_MS = 20;

function start(nodes: number) {
  const story = new ScaleStory({ nodes, subscribes: false });
  const [leader, node, other] = story.leaderFirst();
  const putAndAwait = (key: string, hasArrived: () => boolean) => {
    story.value(leader.core.log.put(key, "v"));
    story.until(`the watcher of ${key} has its version`, PROMPT_MS, hasArrived);
  };
  return { story, leader, node, other, putAndAwait };
}

/** Makes the leader ignore the filter, as older releases do. */
function ignoreFilters({ cluster }: ScaleStory, { address, machine, core }: SimulatedNode): void {
  const routes = core.routes.map((route): typeof route => {
    if (route.method !== ClaimService.method.awaitCommits) return route;
    const noFilter = { filterBits: new Uint8Array(), filterLengths: [] };
    return {
      ...route,
      handle: (request, call) =>
        route.handle({ ...(request as AwaitCommitsRequest), ...noFilter }, call),
    };
  });
  cluster.network.listen(address, machine, routes);
}

describe.each([4, 12])("%d nodes", (nodes) => {
  test("a put with one watcher costs at most two calls, and a suspicion only the leader's scans", () => {
    const { story, leader, node, other, putAndAwait } = start(nodes);
    const watchers = story.serviceAt(node).watchers.slice(0, 50);
    const from = story.now;
    const busy = story.measure(() => {
      for (const watcher of watchers) putAndAwait(watcher.key, () => watcher.seen.length === 1);
    });
    const tookMs = story.now - from;
    const idle = story.measure(() => story.pass(tookMs));
    const calls = busy.total("calls", "AwaitCommits") - idle.total("calls", "AwaitCommits");
    expect(calls / watchers.length).toBeLessThanOrEqual(2);

    const suspicion = story.measure(() => {
      story.cluster.crash(other);
      story.pass(4_000);
      // A member that is cut off commits like this, without a report.
      const watcher = watchers[0] as Watcher;
      const row = { key: watcher.key, id: "unreported", value: "v", leader: other.address };
      story.value(append(story.cluster.database.connect().log as LogStore, [row]));
      story.until("a scan finds the commit", 200 + PROMPT_MS, () => watcher.seen.length === 2);
    });
    expect(suspicion.of(leader).total("queries", "log_changes")).toBeGreaterThan(5);
    expect(suspicion.of(...story.followers).total("queries", "log_changes")).toBe(0);
    expect(story.wrong).toEqual([]);
  });
});

test.each(["today's", "an older"])(
  "under %s leader, a watch that starts while a call waits gets its versions at once",
  (release) => {
    const { story, leader, node, putAndAwait } = start(4);
    if (release === "an older") ignoreFilters(story, leader);
    // The pauses put the writes before and after the next request with a filter.
    for (const pauseMs of [10, 60, 170, 730]) {
      story.pass(1_100);
      const byKey = new Watcher(node, "", `new/${pauseMs}`);
      story.pass(pauseMs);
      putAndAwait(byKey.key, () => byKey.seen.length === 1);
      story.pass(1_100);
      const byPrefix = new PrefixWatcher(node, `folder/${pauseMs}/`);
      story.pass(pauseMs);
      putAndAwait(`folder/${pauseMs}/key`, () => byPrefix.entries.length === 1);
    }
  },
);

test("a new watch in each millisecond delays no other watcher, and causes no request", () => {
  const { story, node, putAndAwait } = start(4);
  const watchers = story.serviceAt(node).watchers.slice(0, 10);
  let added = 0;
  const addWatch = () => {
    new Watcher(node, "", `new/${added++}`);
    node.machine.schedule(1, addWatch);
  };
  const costs = story.measure(() => {
    addWatch();
    story.pass(100);
    for (const watcher of watchers) putAndAwait(watcher.key, () => watcher.seen.length === 1);
  });
  expect(costs.of(node).total("calls", "AwaitCommits")).toBeLessThan(watchers.length + 5);
});
