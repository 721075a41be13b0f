import type { KeyStep } from "../../../src/api/key-states.ts";
import { HedgerowError } from "../../../src/errors.ts";
import { jsonOf } from "../../../src/portable/messages/message-data.ts";
import type { KeyStateRunner } from "../../../src/portable/actors/run-step.ts";
import { sleep } from "../../../src/runtime/operation.ts";
import { stepRunnerOf } from "../../kit/step-runner.ts";
import { type Game, PREFIX } from "../scenarios/step-story.ts";
import type { SimulatedNode } from "../world/cluster.ts";
import type { LeftoverChecker } from "./leftover-checker.ts";
import { OverlapChecker } from "./overlap-checker.ts";
import type { SimulatedWorker } from "./simulated-worker.ts";
import { WorkerStory } from "./worker-story.ts";

/** The simulated time of the step. An earlier close of its worker would count as a crash. */
const STEP_AT_MS = 3_500;
/** Milliseconds between two rival calls. Each waits a little longer, so one always waits for the key. */
const RIVAL_MS = { every: 400, timeout: 600 } as const;

/** The step that gets the fault. */
export interface CutStep {
  readonly kind: "message" | "alarm" | "queued call";
  /** Milliseconds that its first handler takes, unless its signal aborts. */
  readonly workMs: number;
}

/** The roles of the nodes, by their positions. Position 0 leads, and the last node sends the calls and has no fault. */
export interface CutLayout {
  readonly name: string;
  readonly owner: number;
  readonly home: number;
  readonly forwarder: number;
}

/** One step in one worker. After the fault, rival calls want the same key, and only a second worker has their method. */
export class WorkerCutStory extends WorkerStory {
  readonly owner: SimulatedNode;
  readonly home: SimulatedNode;
  /** The node to which the balancer sends the worker's calls until the fault. */
  readonly forwarder: SimulatedNode;
  readonly sender: SimulatedNode;
  readonly worker: SimulatedWorker;
  readonly key: string;
  readonly overlaps = new OverlapChecker(this.cluster.scheduler);
  /** `attempt` of each call of the handler of the alarm or the queued call. */
  readonly attempts: number[] = [];
  /** "replied" or the error's code; null while the message has no result. */
  result: string | null = null;
  #hasBegun = false;

  constructor(
    layout: CutLayout,
    private readonly step: CutStep,
    { clockOf }: LeftoverChecker,
    keepLines: boolean,
  ) {
    const count = 2 + Math.max(layout.owner, layout.home, layout.forwarder);
    super({
      nodes: count,
      generations: true,
      hasInbox: step.kind === "queued call",
      workersClock: clockOf,
      keepLines,
    });
    const nodes: readonly SimulatedNode[] = this.leaderFirst();
    this.owner = nodes[layout.owner] as SimulatedNode;
    this.home = nodes[layout.home] as SimulatedNode;
    this.forwarder = nodes[layout.forwarder] as SimulatedNode;
    this.sender = nodes.at(-1) as SimulatedNode;
    const route = { home: this.home, via: this.forwarder };
    this.worker = this.addWorker((worker) => this.#stepsOf(worker, ["move", "set"]), route);
    this.key = this.keyOf(this.owner);
    this.cluster.scheduler.runUntil(STEP_AT_MS);
    if (step.kind === "alarm") this.value(this.call("set", 1_000));
  }

  /** Sends the message, or queues the call. An alarm fires by itself. */
  begin(): void {
    if (this.step.kind === "queued call")
      this.cluster.inbox.queue(this.key, JSON.stringify({ method: "move" }));
    if (this.step.kind !== "message") return;
    void this.call("move", 15_000)
      .then(
        () => "replied",
        (error: unknown) => HedgerowError.from(error).code,
      )
      .then((result) => (this.result = result));
  }

  /** Starts the second worker, and sends rival calls for this many milliseconds. */
  startRivals(forMs: number): void {
    const { scheduler } = this.cluster;
    const route = { home: this.sender, via: this.sender };
    this.startWorker((worker) => this.#stepsOf(worker, ["move", "set", "look"]), route);
    for (let ms = RIVAL_MS.every; ms < forMs; ms += RIVAL_MS.every)
      scheduler.after(ms, () => void this.call("look", RIVAL_MS.timeout).catch(() => {}));
  }

  call(method: string, timeoutMs: number): Promise<string> {
    return this.start(this.key, JSON.stringify({ method }), { from: this.sender, timeoutMs });
  }

  #stepsOf(worker: SimulatedWorker, methods: readonly string[]): KeyStateRunner {
    const handlers = {
      initial: { moves: 0, rings: 0 },
      onMessage: async (game: Game, data: Uint8Array, step: KeyStep<null>) => {
        const { method } = jsonOf(data) as { method: string };
        if (method === "set") step.setAlarm(50);
        if (method !== "move") return;
        if (this.step.kind === "queued call") this.attempts.push(step.attempt);
        game.moves++;
        await this.#work(worker, step);
      },
      onAlarm: async (game: Game, step: KeyStep<null>) => {
        this.attempts.push(step.attempt);
        game.rings++;
        await this.#work(worker, step);
      },
    };
    const runner = stepRunnerOf({ keyStates: { [PREFIX]: handlers } });
    runner.methodsOf = () => methods;
    return this.overlaps.follow(worker, runner);
  }

  async #work({ machine }: SimulatedWorker, { signal }: KeyStep<null>): Promise<void> {
    if (this.#hasBegun) return;
    this.#hasBegun = true;
    const note = (what: string) => this.cluster.trace.add(this.now, `the handler ${what}`);
    await sleep(machine, 0);
    note("begins");
    await sleep(machine, this.step.workMs / 8, signal);
    note("works");
    await sleep(machine, (7 * this.step.workMs) / 8, signal);
    note("ends");
  }
}
