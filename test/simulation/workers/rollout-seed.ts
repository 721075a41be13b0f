import type { KeyStep } from "../../../src/api/key-states.ts";
import { HedgerowError, Rejected } from "../../../src/errors.ts";
import type { KeyStateRunner } from "../../../src/portable/actors/run-step.ts";
import { textOf } from "../../../src/portable/messages/message-data.ts";
import { UNKNOWN_METHOD } from "../../../src/portable/values/actor-arguments.ts";
import { sleep } from "../../../src/runtime/operation.ts";
import { stepRunnerOf } from "../../kit/step-runner.ts";
import { type Game, PREFIX } from "../scenarios/step-story.ts";
import type { SimulatedNode } from "../world/cluster.ts";
import { type Ledger, LedgerQueue } from "./ledger-queue.ts";
import { LeftoverChecker } from "./leftover-checker.ts";
import type { SimulatedWorker } from "./simulated-worker.ts";
import { StallChecker } from "./stall-checker.ts";
import { WorkerFleet } from "./worker-fleet.ts";
import { WorkerStory } from "./worker-story.ts";

const KEYS: readonly string[] = Array.from({ length: 24 }, (_, i) => `${PREFIX}${i}`);
/** Mean milliseconds between two calls. */
const PAUSE_MS = 25;
/** Probability that a queued call goes with a direct one. */
const QUEUED_SHARE = 0.25;
/** The methods of queued calls, by the version of the service. */
const METHODS: Readonly<Record<number, readonly string[]>> = { 1: ["add"], 2: ["add", "addLater"] };
/** Maximum milliseconds of a handler. Most end within the half second that a stop gives them, and the others run again. */
const WORK_MS = { quick: 100, slow: 900 } as const;
/** Milliseconds of an attachment after which its close no longer counts as a crash. */
const MIN_LIFE_MS = 3_100;

export interface RolloutRun {
  readonly seed: number;
  readonly violations: readonly string[];
  readonly counts: Readonly<
    Record<"replied" | "alarms" | "queued" | "interrupted" | "longestMs", number>
  >;
}

/**
 * Replaces all workers by a new version, and restarts all nodes, under load and without any other fault. Odd seeds do both at
 * the same time. No call may fail, and no attempt of an alarm or a queued call may count. A service has one to four workers.
 * Half of the keys begin with a queued call whose method only the new version has.
 */
export function runRolloutSeed(seed: number): RolloutRun {
  const leftovers = new LeftoverChecker();
  const story = new RolloutStory(seed, leftovers);
  const { fleet, failures, counts, queue } = story;
  fleet.scaleUpTo(1 + (Math.floor(seed / 2) % 4));
  story.pass(MIN_LIFE_MS);
  for (const key of KEYS.slice(0, KEYS.length / 2)) queue.queue(key, { method: "addLater" });
  story.sendUntilDone();
  if (seed % 2 === 1) story.finish(Promise.all([story.replaceWorkers(), story.restartNodes()]));
  else story.finish(story.replaceWorkers().then(() => story.restartNodes()));
  const stalled = new StallChecker(story.cluster, leftovers).drain(0);
  story.pass(6_000); // the last alarms fire

  const games = KEYS.map((key) => story.read<Game>(key));
  const moves = games.reduce((sum, game) => sum + (game?.moves ?? 0), 0);
  const violations = [
    ...failures,
    ...stalled,
    ...queue.violations((key) => story.read(key)),
    ...(moves === counts.replied ? [] : [`45 ${counts.replied} replies, but ${moves} moves`]),
    ...KEYS.filter((key) => story.alarmOf(key) !== null).map((key) => `46 never rang: ${key}`),
    ...fleet.overlaps.violations,
    ...fleet.all.flatMap(({ errors }) => errors),
    ...story.wrong,
    ...leftovers.checkIdleWorkers(story.cluster),
  ];
  for (const worker of fleet.running) void worker.close();
  violations.push(...leftovers.checkWithoutWorkers(story.cluster));
  return { seed, violations, counts: { ...counts, queued: queue.count } };
}

class RolloutStory extends WorkerStory {
  readonly fleet = new WorkerFleet(this.cluster, (worker) => this.#stepsOf(worker, 1));
  readonly queue = new LedgerQueue(this.cluster);
  readonly failures: string[] = [];
  readonly counts = { replied: 0, alarms: 0, interrupted: 0, longestMs: 0 };
  readonly #prng = this.cluster.prng.fork();
  /** The calls without a result, each with the node that has sent it. */
  readonly #calls = new Map<Promise<void>, SimulatedNode>();
  /** The node that is about to stop. Its callers have gone to other nodes. */
  #leaving: SimulatedNode | null = null;
  /** Each worker's newest attachment, with the time at which it was first seen. */
  readonly #attachments = new Map<SimulatedWorker, { id: string | null; since: number }>();
  /** The keys whose step was ended by a worker that closed soon after it had attached. That counts as a crash. */
  readonly #excused = new Set<string>();
  #isDone = false;

  constructor(seed: number, { clockOf }: LeftoverChecker) {
    super({ generations: true, drift: true, hasInbox: true, workersClock: clockOf }, {}, seed);
  }

  sendUntilDone(): void {
    if (this.#isDone) return;
    for (const worker of this.fleet.running) {
      const id = worker.member.attachmentId;
      if (id !== this.#attachments.get(worker)?.id)
        this.#attachments.set(worker, { id, since: this.#attachments.has(worker) ? this.now : 0 });
    }
    const from = this.#prng.pick(this.running.filter((node) => node !== this.#leaving));
    const call = this.#call(from).finally(() => this.#calls.delete(call));
    this.#calls.set(call, from);
    if (this.#prng.chance(QUEUED_SHARE)) this.queue.queue(this.#prng.pick(KEYS), { method: "add" });
    this.cluster.scheduler.after(this.#prng.between(0, 2 * PAUSE_MS), () => this.sendUntilDone());
  }

  /** Starts each new worker before it closes an old one, as a Deployment does. */
  async replaceWorkers(): Promise<void> {
    const { fleet } = this;
    fleet.stepsOf = (worker) => this.#stepsOf(worker, 2);
    for (const old of fleet.running) {
      const { member } = fleet.start();
      await this.#when(() => member.isReady);
      await this.sleep(this.#prng.between(0, 1_500));
      await old.close();
    }
  }

  async restartNodes(): Promise<void> {
    for (const node of this.cluster.nodes) {
      this.#leaving = node;
      await this.#when(() => !this.#calls.values().some((from) => from === node));
      this.cluster.stop(node);
      await this.#when(() => !node.machine.alive);
      await this.sleep(this.#prng.between(0, 1_000));
      this.cluster.restart(node);
      await this.#when(() => node.core.running);
      this.#leaving = null;
      await this.sleep(this.#prng.between(200, 1_500));
    }
  }

  /** Passes time until the rollout and the direct calls have ended. */
  finish(rollout: Promise<unknown>): void {
    this.value(rollout);
    this.#isDone = true;
    this.value(Promise.all(this.#calls.keys()));
  }

  async #when(holds: () => boolean): Promise<void> {
    while (!holds()) await this.sleep(10);
  }

  async #call(from: SimulatedNode): Promise<void> {
    const key = this.#prng.pick(KEYS);
    const sentAt = this.now;
    try {
      await this.start(key, "move", { from });
      this.counts.replied++;
      this.counts.longestMs = Math.max(this.counts.longestMs, Math.round(this.now - sentAt));
    } catch (error) {
      const { code, message } = HedgerowError.from(error);
      this.failures.push(`36 failed call: ${key} at ${this.now.toFixed(1)}: ${code}: ${message}`);
    }
  }

  #stepsOf(worker: SimulatedWorker, version: number): KeyStateRunner {
    const prng = this.#prng;
    const work = async ({ key, signal }: KeyStep<null>) => {
      const ms = prng.between(0, WORK_MS[prng.chance(0.8) ? "quick" : "slow"]);
      await sleep(worker.machine, ms, signal).catch((error: unknown) => {
        this.counts.interrupted++;
        const ageMs = this.now - (this.#attachments.get(worker)?.since ?? 0);
        if (!worker.isRunning && ageMs < MIN_LIFE_MS) this.#excused.add(key);
        throw error;
      });
    };
    const checkAttempt = ({ key, attempt }: KeyStep<null>, promise: number) => {
      if (attempt > 1 && !this.#excused.has(key))
        this.failures.push(
          `${promise} charged: attempt ${attempt} of ${key} at ${this.now.toFixed(1)}`,
        );
    };
    const methods = METHODS[version] as readonly string[];
    const handlers = {
      initial: { moves: 0, rings: 0 },
      version,
      ...(version > 1 && { migrate: (json: object) => json }),
      onMessage: async (game: Game & Ledger, data: Uint8Array, step: KeyStep<null>) => {
        const message = textOf(data);
        if (message === "move") game.moves++;
        else {
          const { method, label } = JSON.parse(message);
          if (!methods.includes(method)) throw new Rejected(UNKNOWN_METHOD, method);
          checkAttempt(step, 51);
          game.labels = [...(game.labels ?? []), label];
        }
        if (prng.chance(0.3)) step.setAlarm(prng.int(500));
        await work(step);
      },
      onAlarm: async (game: Game, step: KeyStep<null>) => {
        checkAttempt(step, 48);
        this.counts.alarms++;
        game.rings++;
        await work(step);
      },
    };
    const runner = stepRunnerOf({ keyStates: { [PREFIX]: handlers } });
    runner.methodsOf = () => methods;
    return runner;
  }
}
