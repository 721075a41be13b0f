import { LEASE_MS, Story } from "../scenarios/world.ts";
import { injectFaults } from "../world/faults.ts";
import { Tempo } from "../world/tempo.ts";
import {
  anyLosses,
  needlessGaps,
  REPORTED_WITHIN_MS,
  silentLosses,
  wrongOrder,
} from "./checkers.ts";
import { TopicWorkload } from "./workload.ts";

const FAULTS_MS = 20_000;
/** Time without faults in which the publishers go on. */
const RECOVERY_MS = 5_000;
/** Longer than a rolling restart with its pauses. */
const RESTARTS_MS = 5 * LEASE_MS;

export interface TopicRun {
  readonly violations: readonly string[];
  readonly delivered: number;
  readonly gaps: number;
}

/** Runs five nodes through the cluster's random faults. */
export function runTopicFaults(seed: number): TopicRun {
  const story = new Story({ nodes: 5, drift: seed % 2 === 1, generations: true }, seed);
  const { cluster } = story;
  const workload = new TopicWorkload(cluster);
  workload.start(FAULTS_MS + RECOVERY_MS);
  injectFaults(cluster, FAULTS_MS, new Tempo(cluster.scheduler, cluster.prng.fork(), 0), false);
  story.pass(FAULTS_MS);
  cluster.heal();
  story.pass(RECOVERY_MS + REPORTED_WITHIN_MS + 1_000);
  return judge(workload, []);
}

/** Replaces four of five nodes one after another: in odd seeds at their addresses, in even seeds by new nodes first. */
export function runTopicRestarts(seed: number): TopicRun {
  const story = new Story({ nodes: 5 }, seed);
  const { cluster } = story;
  const prng = cluster.prng.fork();
  story.settledLeader();
  const workload = new TopicWorkload(cluster);
  const untilMs = story.now + RESTARTS_MS;
  workload.start(untilMs);
  for (const [i, node] of cluster.nodes.slice(1).entries()) {
    story.pass(prng.between(0, 1_500));
    if (seed % 2 === 0) {
      const added = cluster.add(`10.0.1.${i + 1}:8080`);
      workload.addSubscribers(added, untilMs);
      story.until("the new node starts", LEASE_MS, () => added.core.running);
    }
    cluster.stop(node);
    story.until("the node ends", LEASE_MS, () => !node.machine.alive);
    if (seed % 2 === 0) continue;
    cluster.restart(node);
    story.until("the node starts again", LEASE_MS, () => node.core.running);
  }
  story.pass(untilMs + REPORTED_WITHIN_MS + 1_000 - story.now);
  return judge(
    workload,
    workload.subscriptions.flatMap((each) => needlessGaps(each, workload.published)),
  );
}

/**
 * Replaces all five nodes under the subscriptions of clients, up to two nodes at once. A stopping node takes requests for
 * a while after its streams have ended. No other subscriber makes the next node follow the rings.
 */
export function runTopicHandOvers(seed: number): TopicRun {
  const story = new Story({ nodes: 5 }, seed);
  const { cluster } = story;
  const prng = cluster.prng.fork();
  story.settledLeader();
  const workload = new TopicWorkload(cluster);
  const untilMs = story.now + RESTARTS_MS;
  const old = [...cluster.nodes];
  workload.startPublishers(untilMs);
  for (let i = 0; i < 4; i++) workload.addClient(prng.pick(old));
  while (old.length > 0) {
    story.pass(prng.between(50, 1_500));
    const stopping = old.splice(0, 1 + prng.int(2));
    if (seed % 2 === 0) {
      const added = cluster.add(`10.0.1.${old.length + 1}:8080`);
      story.until("the new node starts", LEASE_MS, () => added.core.running);
    }
    for (const node of stopping) {
      workload.endStreams(node);
      story.pass(prng.pick([0, 3, 200]));
      workload.endStreams(node);
      cluster.stop(node);
    }
    story.until("the nodes end", LEASE_MS, () => stopping.every(({ machine }) => !machine.alive));
    if (seed % 2 === 0) continue;
    for (const node of stopping) cluster.restart(node);
    story.until("the nodes start again", LEASE_MS, () =>
      stopping.every(({ core }) => core.running),
    );
  }
  story.pass(untilMs + REPORTED_WITHIN_MS + 1_000 - story.now);
  const { subscriptions, published } = workload;
  return judge(
    workload,
    subscriptions.flatMap((each) => [
      ...needlessGaps(each, published),
      ...anyLosses(each, published),
    ]),
  );
}

function judge({ subscriptions, published }: TopicWorkload, found: readonly string[]): TopicRun {
  const violations = subscriptions.flatMap((subscription) => [
    ...wrongOrder(subscription, published),
    ...silentLosses(subscription, published),
  ]);
  const elements = subscriptions.flatMap((subscription) => subscription.elements);
  const gaps = elements.filter(({ text }) => text === null).length;
  return { violations: [...found, ...violations], delivered: elements.length - gaps, gaps };
}
