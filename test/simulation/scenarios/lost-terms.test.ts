// A promoted replica of PostgreSQL lacks the last take-overs, and its clock is behind.
import { expect, setDefaultTimeout, test } from "bun:test";
import { STEPPED_TEST_TIMEOUT_MS } from "../timeout.ts";
import { LEASE_MS, Story } from "./world.ts";

setDefaultTimeout(STEPPED_TEST_TIMEOUT_MS);

const HOUR_MS = 3_600_000;

/** Lets the leadership move once, and promotes a replica without that take-over. Returns the lost token. */
function loseTakeOver(story: Story, isSameToken: boolean): number {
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
    const lostToken = loseTakeOver(story, isSameToken);
    const terms = story.observer.tokens.length;
    expectGreaterTerm(story, lostToken);
    expect(story.observer.tokens).toHaveLength(terms + 1);
  });

  test(`a leader that has taken ${which} token replaces it when it hears of the lost one`, () => {
    const story = new Story({ postgres: true });
    const { cluster } = story;
    const lostToken = loseTakeOver(story, isSameToken);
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
}
