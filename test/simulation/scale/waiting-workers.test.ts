import { describe, expect, setDefaultTimeout, spyOn, test } from "bun:test";
import { HostedRuns } from "../../../src/schedules/hosted-runs.ts";
import { SchedulePeers } from "../../../src/schedules/schedule-peers.ts";
import { STEPPED_TEST_TIMEOUT_MS } from "../timeout.ts";
import { JobStory, type Kind } from "./job-story.ts";

setDefaultTimeout(STEPPED_TEST_TIMEOUT_MS);

/** The lease of 9 s, its grace of 1 s, 2 s to notice the crash, and the calls that begin an attempt. */
const TAKEOVER_MS = 12_300;

/** Reads of the job's rows and of its lock, and the messages of its followers. */
function costsOf(nodes: number, kind: Kind, jobMs: number) {
  const story = new JobStory(nodes, kind, jobMs);
  const before = story.lockReads;
  const costs = story.measure(() => story.pass(jobMs + 5_000));
  expect([story.attempts.length, story.wrong]).toEqual([1, []]);
  expect(story.lockReads).toBeGreaterThan(before);
  for (const { core } of story.running)
    expect(core.schedules.monitor.stats.get("job")?.lastSuccess).toBeGreaterThan(0);
  return {
    reads: costs.total("queries", "log_read") + story.lockReads - before,
    calls: costs.total("calls", "FollowRun", "WakeSchedule"),
  };
}

describe.each(["library", "client"] as const)("a job that each pod's %s declares", (kind) => {
  test.each([4, 12])("among %d nodes, a minute costs at most twice an instant's reads", (nodes) => {
    const minute = costsOf(nodes, kind, 60_000);
    expect(minute.reads).toBeLessThanOrEqual(2 * costsOf(nodes, kind, 0).reads);
    // Two monitors check each second. Another follower checks three times, and is woken once.
    expect(minute.calls).toBeLessThanOrEqual(2 * 62 + 4 * nodes);
  });

  test.each(["crash", "pause"] as const)("after a node's %s it is taken over in time", (fault) => {
    const story = new JobStory(5, kind, 600_000);
    story.cluster[fault](story.untilRunning());
    story.untilTakeover(TAKEOVER_MS);
  });
});

test("after a client's crash beside a healthy node, the job is taken over in time", () => {
  const story = new JobStory(5, "client", 600_000);
  story.crashedClients.add(story.untilRunning());
  story.untilTakeover(TAKEOVER_MS);
});

test("after a stop, another pod continues the job at once", () => {
  const story = new JobStory(5, "library", 600_000);
  story.cluster.stop(story.untilRunning());
  story.untilTakeover(300);
});

test("if the host dies with both monitors, the member list ends the others' wait", () => {
  const story = new JobStory(6, "library", 600_000);
  const host = story.untilRunning();
  const costs = story.measure(() => story.pass(3_000));
  const monitors = story.running.filter((node) => costs.of(node).total("calls", "FollowRun") > 0);
  expect(monitors).toHaveLength(2);
  for (const node of [host, ...monitors]) story.cluster.crash(node);
  story.untilTakeover(20_000);
});

test("if the host cannot be followed, as in older releases, a crash is taken over in time", () => {
  using _ = spyOn(SchedulePeers.prototype, "followRun").mockResolvedValue(0);
  const story = new JobStory(4, "library", 600_000);
  story.cluster.crash(story.untilRunning());
  story.untilTakeover(TAKEOVER_MS);
});

test("control: without followers, a minute costs over twice an instant's reads", () => {
  using _ = spyOn(HostedRuns.prototype, "follow").mockReturnValue(0);
  const [instant, minute] = [costsOf(4, "library", 0), costsOf(4, "library", 60_000)];
  expect(minute.reads).toBeGreaterThan(2 * instant.reads);
});

test("control: if a host ignores overdue renewals, a client's crash is not taken over", () => {
  const { host } = HostedRuns.prototype;
  using _ = spyOn(HostedRuns.prototype, "host").mockImplementation(function (
    this: HostedRuns,
    name,
    token,
  ) {
    host.call(this, name, token, () => Infinity);
  });
  const story = new JobStory(4, "client", 600_000);
  story.crashedClients.add(story.untilRunning());
  expect(() => story.untilTakeover(TAKEOVER_MS)).toThrow("not within");
});
