// The kinds of work whose costs may grow with the cluster. `bench scale` prints them, and slow/growth.test.ts limits them.
import { sleep } from "../../../src/runtime/operation.ts";
import { publish } from "../scenarios/topic-kit.ts";
import type { Watcher } from "../scenarios/watcher.ts";
import { isUp, type SimulatedNode } from "../world/cluster.ts";
import type { Costs } from "./costs.ts";
import { LEASE_MS, type ScaleStory } from "./scale-story.ts";

/** Several renewals, and several of the longest pauses between heartbeats. */
const IDLE_MS = 15_000;
const PUTS = { count: 100, apartMs: 20 };
/** Milliseconds after the last event of a work in which its costs still count. */
const AFTERMATH_MS = 3_000;
/** The share of its pods that a Deployment replaces at once by default. */
const SURGE = 0.25;
const MINUTE_MS = 60_000;

/** What each count adds up. */
const COUNTS = {
  calls: (costs) => costs.total("calls"),
  linkWrites: (costs) => costs.total("linkWrites"),
  messages: (costs) => costs.total("calls") + costs.total("linkWrites"),
  queries: (costs) => costs.total("queries"),
  rows: (costs) => costs.total("rows"),
  connections: (costs) => costs.total("connections"),
  watchCalls: (costs) => costs.total("calls", "AwaitCommits"),
  notices: (costs) => costs.total("calls", "ReleaseShards"),
  reads: (costs) => {
    const queries = Object.entries(costs.byName("queries"));
    const reads = queries.filter(([name]) => /^(log|lock)_(read|newest|list)/.test(name));
    return reads.reduce((sum, [, count]) => sum + count, 0);
  },
  sessionRows: (costs) => costs.total("rows", "session_open", "session_heartbeat", "shard_read"),
} satisfies Record<string, (costs: Costs) => number>;

export type Counts = Record<keyof typeof COUNTS, number>;

function countsOf(value: (count: (costs: Costs) => number) => number): Counts {
  const entries = Object.entries(COUNTS).map(([name, count]) => [name, value(count)]);
  return Object.fromEntries(entries) as Counts;
}

/** Counts the work of a settled cluster. A work's costs are the whole cluster's, without those of as long an idle time. */
export class WorkCosts {
  readonly #idle: Costs;
  readonly #followers: readonly SimulatedNode[];
  #jobs = 0;

  constructor(private readonly story: ScaleStory) {
    // These checks visit each node after each event, which takes most of a large cluster's time.
    story.cluster.scheduler.afterEach = () => {};
    this.#idle = story.measure(() => story.pass(IDLE_MS));
    this.#followers = story.followers;
  }

  /** The costs of a second, as the mean of the followers. */
  idleFollower(): Counts {
    const costs = this.#idle.of(...this.#followers);
    return countsOf((count) => count(costs) / this.#followers.length / (IDLE_MS / 1e3));
  }

  /** The costs of a second at the leader. */
  idleLeader(): Counts {
    const costs = this.#idle.of(...this.story.cluster.leaders());
    return countsOf((count) => count(costs) / (IDLE_MS / 1e3));
  }

  /** The mean costs of a put through a follower, with one watcher at another follower. */
  put(): Counts {
    const { story } = this;
    const { followers } = story;
    const at = (index: number) => followers[index % followers.length] as SimulatedNode;
    return this.#aboveIdle(() => {
      for (let i = 0; i < PUTS.count; i++) {
        const watcher = story.serviceAt(at(i)).watchers[i] as Watcher;
        story.value(at(i + 1).core.log.put(watcher.key, "v"));
        story.pass(PUTS.apartMs);
        story.until("the watcher has its version", 1_000, () => watcher.seen.length > 0);
      }
    }, PUTS.count);
  }

  /** A follower publishes for the first time. */
  firstPublish(): Counts {
    const { story } = this;
    const hasArrived = (node: SimulatedNode) => story.serviceAt(node).messages.includes("first");
    return this.#aboveIdle(() => {
      publish(story.follower(), "first");
      story.poll("all subscribers have the message", 1_000, () => story.running.every(hasArrived));
    });
  }

  /** One run of a cron job that each node declares. */
  job(jobMs: number): Counts {
    const { story } = this;
    const nowMs = story.follower().machine.wallMicros() / 1e3;
    const due = new Date(Math.ceil((nowMs + AFTERMATH_MS) / MINUTE_MS) * MINUTE_MS);
    const [name, cron] = [`job-${++this.#jobs}`, `${due.getUTCMinutes()} * * * *`];
    let runs = 0;
    const ends = story.running.map(({ core, machine }) => {
      const job = async () => {
        await sleep(machine, jobMs);
        runs++;
      };
      return core.schedules.add(name, cron, job, { timeZone: "UTC" });
    });
    story.pass(due.getTime() - nowMs - 100);
    const counts = this.#aboveIdle(() => story.pass(jobMs + AFTERMATH_MS));
    for (const end of ends) end();
    if (runs !== 1) throw new Error(`the job ran ${runs} times`);
    return counts;
  }

  /** A follower crashes, and the others take its shards. */
  crash(): Counts {
    const { story } = this;
    return this.#aboveIdle(() => {
      story.cluster.crash(story.followers.at(-1) as SimulatedNode);
      story.untilAgreed();
      story.poll("all shards have holders", MINUTE_MS, () => story.areShardsSettled());
      story.pass(AFTERMATH_MS);
    });
  }

  /** Replaces all nodes as a Deployment does: a quarter more start at new addresses, and then as many old ones stop. */
  rollingRestart(): Counts {
    const { story } = this;
    const old = story.running;
    const surge = Math.ceil(SURGE * old.length);
    return this.#aboveIdle(() => {
      while (old.length > 0) {
        const leaving = old.splice(0, surge);
        story.addNodes(leaving.length);
        story.untilAgreed();
        for (const node of leaving) story.cluster.stop(node);
        story.poll("the old nodes end", MINUTE_MS, () => !leaving.some(isUp));
      }
      story.poll("all shards have holders", MINUTE_MS, () => story.areShardsSettled());
    });
  }

  /** `repeats`: how often `work` does the work. */
  #aboveIdle(work: () => void, repeats = 1): Counts {
    const { story } = this;
    const from = story.now;
    const costs = story.measure(() => {
      work();
      // Idle costs are periodic, so only whole periods can be subtracted.
      story.pass(LEASE_MS - ((story.now - from) % LEASE_MS));
    });
    const share = (story.now - from) / IDLE_MS;
    const active = story.cluster.nodes.filter((node) => costs.of(node).total("queries") > 0);
    const idle = this.#idle.of(...active);
    if (story.wrong.length > 0) throw new Error(story.wrong.join("\n"));
    return countsOf((count) => Math.max(0, count(costs) - share * count(idle)) / repeats);
  }
}
