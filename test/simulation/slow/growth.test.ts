// Limits all calls and queries of each kind of work, whatever their names, so a new feature cannot add a cost that grows
// unseen. The limits are a quarter above today's counts. Before you raise one, see its growth in `bun run bench scale`.
import { expect, setDefaultTimeout, test } from "bun:test";
import { STEPPED_TEST_TIMEOUT_MS } from "../timeout.ts";
import { ScaleStory } from "../scale/scale-story.ts";
import { type Counts, WorkCosts } from "../scale/work-costs.ts";

setDefaultTimeout(STEPPED_TEST_TIMEOUT_MS);

type Limits = Partial<Record<keyof Counts, readonly [among4: number, among12: number]>>;

/** The kinds of work in the order in which one cluster does them. Small counts also allow for the idle costs' jitter. */
const WORK: Readonly<Record<string, [(work: WorkCosts) => Counts, Limits]>> = {
  "an idle follower's second": [
    (work) => work.idleFollower(),
    { calls: [4, 4.8], linkWrites: [30, 20], queries: [1.1, 1.1], rows: [16, 22] },
  ],
  "an idle leader's second": [
    (work) => work.idleLeader(),
    { calls: [2.3, 2.5], linkWrites: [30, 20], queries: [2.6, 2.6], rows: [16, 22] },
  ],
  "a put": [(work) => work.put(), { calls: [2.4, 2.4], linkWrites: [1, 1], queries: [2.6, 2.6] }],
  "a first publish": [
    (work) => work.firstPublish(),
    { calls: [8, 20], linkWrites: [10, 30], queries: [3, 5] },
  ],
  "an instant job": [(work) => work.job(0), { calls: [10, 25], queries: [27, 60] }],
  "a job of a minute": [(work) => work.job(60_000), { calls: [115, 165], queries: [42, 55] }],
  "a crash": [(work) => work.crash(), { calls: [145, 490], queries: [77, 115] }],
  "a rolling restart": [
    (work) => work.rollingRestart(),
    { calls: [190, 2_450], queries: [140, 740] },
  ],
};

/** Does the work, and names the counts above their limits. `size`: the index of the cluster's size in the limits. */
function excesses(work: WorkCosts, size: 0 | 1, names = Object.keys(WORK)): string[] {
  const chosen = Object.entries(WORK).filter(([name]) => names.includes(name));
  return chosen.flatMap(([name, [count, limits]]) => {
    const counts = count(work);
    return Object.entries(limits).flatMap(([kind, { [size]: limit }]) => {
      const counted = counts[kind as keyof Counts];
      return counted <= limit ? [] : [`${name}: ${counted.toFixed(1)} ${kind}, over ${limit}`];
    });
  });
}

test.each([
  [4, 0],
  [12, 1],
] as const)("among %d nodes, each kind of work stays within its limits", (nodes, size) => {
  expect(excesses(new WorkCosts(new ScaleStory({ nodes })), size)).toEqual([]);
});

test("control: if each node calls all others once in two seconds, the limit is exceeded", () => {
  const story = new ScaleStory({ nodes: 4, watches: 0 });
  for (const { core, machine } of story.running) {
    const callAll = () => {
      void Array.fromAsync(core.messaging.broadcast("hello", {}));
      machine.schedule(2_000, callAll);
    };
    callAll();
  }
  expect(excesses(new WorkCosts(story), 0, ["an idle leader's second"])).toEqual([
    expect.stringContaining("calls, over"),
  ]);
});
