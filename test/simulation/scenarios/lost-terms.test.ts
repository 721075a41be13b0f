// A promoted replica of PostgreSQL lacks the last takeovers, and its clock is behind.
import { expect, setDefaultTimeout, test } from "bun:test";
import { LAST_MICROS } from "../../../src/store/store-rules.ts";
import { STEPPED_TEST_TIMEOUT_MS } from "../timeout.ts";
import type { SimulatedNode } from "../world/cluster.ts";
import { LEASE_MS, Story } from "./world.ts";

setDefaultTimeout(STEPPED_TEST_TIMEOUT_MS);

const HOUR_MS = 3_600_000;

/** Lets the leadership move once, and promotes a replica without that takeover. Returns the lost token. */
function loseTakeover(story: Story, isSameToken: boolean): number {
  const { cluster, observer } = story;
  const first = story.settledLeader();
  const setClockBack = () => cluster.jump(cluster.databaseMachine, -HOUR_MS);
  const restore = cluster.database.snapshot();
  if (isSameToken) setClockBack();
  cluster.stop(first);
  story.untilAnotherLeads(first, LEASE_MS);
  story.pass(LEASE_MS);
  cluster.restart(first);
  const lostToken = Number(story.settledLeader().core.token);
  if (!isSameToken) setClockBack();
  observer.promoted(restore(), story.now);
  cluster.postgres?.promote();
  return lostToken;
}

function expectGreaterTerm(story: Story, lostToken: number): void {
  const { nodes } = story.cluster;
  story.until("all nodes know a greater token", 5 * LEASE_MS, () =>
    nodes.every(({ core }) => Number(core.token) > lostToken),
  );
  const terms = story.observer.tokens.length;
  for (const { core } of nodes) story.value(core.messaging.sendToLeader("hello"));
  story.pass(5 * LEASE_MS);
  expect(story.observer.tokens).toHaveLength(terms);
  expect(story.wrong).toEqual([]);
}

for (const [which, isSameToken] of [
  ["the same", true],
  ["a smaller", false],
] as const) {
  test(`if the database would give ${which} token, the next leader takes a greater one`, () => {
    const story = new Story({ postgres: true });
    const lostToken = loseTakeover(story, isSameToken);
    const terms = story.observer.tokens.length;
    expectGreaterTerm(story, lostToken);
    expect(story.observer.tokens).toHaveLength(terms + 1);
  });

  test(`a leader that has taken ${which} token replaces it when it hears of the lost one`, () => {
    const story = new Story({ postgres: true });
    const { cluster } = story;
    const lostToken = loseTakeover(story, isSameToken);
    const [lostLeader, unaware, other] = story.leaderFirst();
    cluster.pause(lostLeader);
    cluster.pause(other);
    cluster.crash(unaware);
    cluster.restart(unaware);
    story.until("the new process leads", 5 * LEASE_MS, () => unaware.core.isLeader);
    expect(Number(unaware.core.token)).toBeLessThanOrEqual(lostToken);
    cluster.crash(lostLeader);
    cluster.restart(lostLeader);
    cluster.resume(other);
    expectGreaterTerm(story, lostToken);
  });

  test(`a new node that has taken ${which} token is found by a node that it has never met`, () => {
    const story = new Story({ postgres: true });
    const { cluster } = story;
    const namedInRow = story.settledLeader();
    const lostToken = loseTakeover(story, isSameToken);
    const crashed = [namedInRow, story.leaderFirst()[0]];
    const survivor = cluster.nodes.find((node) => !crashed.includes(node)) as SimulatedNode;
    for (const node of crashed) cluster.crash(node);
    cluster.pause(survivor);
    const added = cluster.add("10.0.0.9:8080");
    story.until("the new node leads", 5 * LEASE_MS, () => added.core.isLeader);
    expect(Number(added.core.token)).toBeLessThanOrEqual(lostToken);
    story.pass(5 * LEASE_MS);
    cluster.resume(survivor);
    story.until("both nodes know a greater token", 5 * LEASE_MS, () =>
      [survivor, added].every(({ core }) => Number(core.token) > lostToken),
    );
    story.value(survivor.core.messaging.sendToLeader("hello"));
    expect(story.wrong).toEqual([]);
  });
}

/** Tells all nodes of a term that never was, and returns the tokens of the takeovers that follow. */
function tokensAfterFalseHint(story: Story, token: number): number[] {
  const { address } = story.settledLeader();
  for (const { core } of story.cluster.nodes)
    core.election?.directory.learn({ address, token, released: true });
  story.pass(10 * LEASE_MS);
  expect(story.cluster.leaders()).toHaveLength(1);
  return story.observer.tokens.slice(1);
}

test("on a store that ignores the minimum, a false hint ends at most one term", () => {
  expect(tokensAfterFalseHint(new Story(), 2e15)).toHaveLength(1);
});

test("a hint near the last valid token does not get into the row", () => {
  expect(tokensAfterFalseHint(new Story({ postgres: true }), LAST_MICROS)).toEqual([]);
});
