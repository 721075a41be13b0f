import { OwnerService } from "../../../src/gen/hedgerow/v1/owners_pb.ts";
import { stepViolations } from "../../kit/histories/step-checks.ts";
import { GAP } from "../scenarios/topic-kit.ts";
import { LoggingHandlers, PREFIX } from "../states/handlers.ts";
import { LastCalls } from "../states/last-calls.ts";
import { StateTable } from "../states/state-table.ts";
import { StateWatchers } from "../states/watchers.ts";
import { StepWorkload } from "../states/workload.ts";
import { checkConditions, checkLog, checkRealTimeOrder } from "../world/checkers.ts";
import type { SimulatedNode } from "../world/cluster.ts";
import { LockWorkload } from "../world/lock-workload.ts";
import { readAll } from "../world/run-seed.ts";
import { Tempo } from "../world/tempo.ts";
import { WatchWorkload } from "../world/watch-workload.ts";
import { KEYS, Workload } from "../world/workload.ts";
import { ScaleStory } from "./scale-story.ts";
import { ShardSampler } from "./shard-sampler.ts";

/** Milliseconds at each size after the shards have settled. */
const PLATEAU_MS = 3_000;
/** Maximum milliseconds until the shards have settled. It only ends a run that makes no progress. */
const SETTLE_MS = 30_000;
/** Longer than the timeouts of the workloads' calls. */
const CLOSING_MS = 16_000;
const STEP_PAUSE_MS = 200;
/** In a run with crashes, one of this many leaving nodes is killed. */
const CRASH_EVERY = 5;

export interface BurstSizes {
  readonly from: number;
  readonly to: number;
}

/** The times of one change of the cluster's size, in milliseconds. */
export interface Resize {
  /** Until the nodes agree on the members, and each shard is at its final owner. */
  readonly settledMs: number;
  /** The longest time in which a shard had no owner. */
  readonly longestVacancyMs: number;
}

/**
 * Starts all further nodes at once, and later stops as many at once, with the leader among them. In even seeds some of
 * these crash. Meanwhile callers on all nodes use locks, steps, puts and watches.
 */
export function runBurst(seed: number, { from, to }: BurstSizes) {
  const burst = new Burst(seed, from);
  const { story } = burst;
  const up = burst.resize(() => story.addNodes(to - from));
  const down = burst.resize(() => burst.removeNodes(to - from));
  return { seed, up, down, ...burst.finish() };
}

class Burst {
  readonly story: ScaleStory;
  readonly #hasCrashes: boolean;
  readonly #handlers: LoggingHandlers;
  readonly #table: StateTable;
  readonly #shards: ShardSampler;
  readonly #steps: StepWorkload;
  readonly #stateWatchers: StateWatchers;
  readonly #locks: LockWorkload;
  readonly #puts: Workload;
  readonly #watches: WatchWorkload;
  readonly #unsettled: string[] = [];

  constructor(seed: number, nodes: number) {
    const configure = (address: string) => ({
      statePrefixes: [PREFIX],
      stepRunner: this.#handlers.runnerAt(() => this.#hostAt(address)),
    });
    this.story = new ScaleStory({ nodes: 0, postgres: false, drift: true, configure }, seed);
    this.#hasCrashes = seed % 2 === 0;
    const { cluster } = this.story;
    const { prng, scheduler } = cluster;
    cluster.network.neverRepeated.add(OwnerService.method.deliverToOwner.name);
    this.#handlers = new LoggingHandlers({ prng, scheduler, setBackMs: () => 0 });
    this.#table = new StateTable(cluster);
    this.#shards = new ShardSampler(this.story);
    this.resize(() => this.story.addNodes(nodes));

    this.#stateWatchers = new StateWatchers(cluster, this.#table);
    this.#steps = new StepWorkload(cluster);
    this.#locks = new LockWorkload(cluster);
    this.#puts = new Workload(cluster);
    this.#watches = new WatchWorkload(cluster);
    const tempo = new Tempo(scheduler, prng.fork(), 0);
    this.#steps.start(Infinity, STEP_PAUSE_MS);
    this.#locks.start(Infinity, 6, tempo);
    this.#puts.start(Infinity, 4, tempo);
    this.#watches.start(Infinity, 8);
    this.story.pass(PLATEAU_MS);
  }

  resize(change: () => void): Resize {
    const { story } = this;
    const from = story.now;
    change();
    story.untilAgreed();
    while (!story.areShardsSettled() && story.now - from < SETTLE_MS) story.pass(50);
    const settledMs = story.now - from;
    if (!story.areShardsSettled())
      this.#unsettled.push(`the shards of ${story.running.length} nodes have not settled`);
    story.pass(PLATEAU_MS);
    return { settledMs, longestVacancyMs: this.#shards.takeLongestVacancyMs() };
  }

  /** Passes time until the nodes have ended. The workloads then choose only among the others. */
  removeNodes(count: number): void {
    const { story } = this;
    const { cluster } = story;
    const leaving = new Set(cluster.leaders());
    while (leaving.size < count) leaving.add(cluster.prng.pick(cluster.nodes));
    for (const [index, node] of [...leaving].entries()) {
      if (this.#hasCrashes && index % CRASH_EVERY === 1) cluster.crash(node);
      else cluster.stop(node);
    }
    story.poll("the nodes end", SETTLE_MS, () => [...leaving].every((n) => !n.machine.alive));
    cluster.nodes.splice(0, Infinity, ...story.running);
  }

  /** Ends the workloads, and returns what the checkers have found, and how much work they have seen. */
  finish() {
    const { story } = this;
    const { cluster } = story;
    for (const workload of [this.#steps, this.#locks, this.#puts, this.#watches]) workload.stop();
    this.#handlers.phase = "settling";
    story.pass(CLOSING_MS);
    const openLocks = this.#locks.lastRound();
    const last = new LastCalls(cluster);
    const unanswered = last.await(this.#steps.sendToEach(last.core));
    last.ringAllAlarms();
    story.pass(PLATEAU_MS);

    const { messages } = this.#steps;
    const { runs } = this.#handlers;
    const { puts } = this.#puts;
    const stored = readAll(cluster, KEYS);
    const checkers = [this.#table, this.#stateWatchers, this.#steps, this.#shards];
    const violations = [
      ...story.wrong,
      ...this.#unsettled,
      ...checkers.flatMap((checker) => checker.violations),
      ...stepViolations({ ends: last.readEnds(), runs, messages, commits: this.#table.commits }),
      ...this.#stateWatchers.behind(),
      ...unanswered.map(({ key, code }) => `the last message to ${key} ended with ${code}`),
      ...[this.#locks.wrong, this.#locks.holders.violations, this.#puts.wrong].flat(),
      ...(openLocks() > 0 ? [`${openLocks()} locks did not work in the end`] : []),
      ...[checkLog(puts, stored), checkConditions(puts, stored), checkRealTimeOrder(puts)].flat(),
      ...this.#watches.check(stored),
      ...story.running.flatMap((node) => this.#checkService(node)),
    ];
    const work = {
      locks: this.#locks.acquired,
      steps: messages.filter(({ outcome }) => outcome === "replied").length,
      puts: puts.filter(({ outcome }) => outcome === "ok").length,
      versions: this.#watches.seen + this.#stateWatchers.counts.seen,
    };
    return { violations, work };
  }

  #checkService(node: SimulatedNode): string[] {
    const { watchers, messages } = this.story.serviceAt(node);
    return [
      ...(watchers.some(({ done }) => done) ? [`a watch at ${node.address} has ended`] : []),
      ...(messages.includes(GAP) && !this.#hasCrashes ? [`40 a gap at ${node.address}`] : []),
    ];
  }

  #hostAt(address: string) {
    const node = this.story.cluster.nodes.find((each) => each.address === address) as SimulatedNode;
    return { node, machine: node.machine };
  }
}
