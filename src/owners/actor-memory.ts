import { PrefixGate } from "../concurrency/prefix-gate.ts";
import { ServiceShares } from "../concurrency/service-shares.ts";
import { ShareQueue } from "../concurrency/share-queue.ts";
import type { Clock } from "../runtime/runtime.ts";

/** The budget of a node without a memory limit. */
const UNLIMITED_BUDGET_BYTES = 640 * 1024 * 1024;
/**
 * The part of the node's budget for each use by actors. A call passes these uses in turn, and each has a limit of its own.
 * With a shared one, the messages that wait could leave nothing for the steps that would end them.
 */
const PARTS = { messages: 0.15, steps: 0.3, cache: 0.1, workers: 0.25 } as const;
/** Maximum alarms and queued calls of one prefix that begin to wait for memory. */
const MAX_WAITING_ATTEMPTS = 32;
/** Weight of a step's result in its prefix's average. */
const RESULT_WEIGHT = 1 / 16;

/**
 * `messages` wait or run at their owner. `steps` are its states, results and commits in progress. `workers` are the steps of
 * other owners in this node's workers.
 */
export type ActorMemoryUse = keyof typeof PARTS;

/** What the steps of one prefix have in common. */
export interface PrefixSteps {
  /** The moving average of the bytes that a handler's result has added to its step. */
  resultBytes: number;
  /** Number of the alarms and queued calls that wait for memory. */
  waitingAttempts: number;
}

/** The memory that actors may take on this node, and its division among services. "Memory" in actors/DESIGN.md has the rules. */
export class ActorMemory {
  /** Names the service of a state prefix. Only a node with workers serves several. */
  serviceOf: (prefix: string) => string = () => "";
  /** Maximum messages of all services at this owner. A single service needs no such limit. */
  maxMessages = Infinity;
  readonly messages: PrefixGate;
  readonly workers: PrefixGate;
  readonly steps: ServiceShares;
  readonly stepQueue: ShareQueue;
  readonly #byPrefix = new Map<string, PrefixSteps>();

  /** `budgetBytes` returns the node's budget for clients. */
  constructor(
    readonly clock: Clock,
    private readonly budgetBytes: () => number = () => Infinity,
  ) {
    this.messages = new PrefixGate(
      clock,
      () => this.maxMessages,
      () => this.limitOf("messages"),
      "send smaller messages",
    );
    this.workers = new PrefixGate(clock, undefined, () => this.limitOf("workers"));
    this.steps = new ServiceShares(() => this.limitOf("steps"));
    this.stepQueue = new ShareQueue(clock);
  }

  limitOf(use: ActorMemoryUse): number {
    const budget = this.budgetBytes();
    return PARTS[use] * (budget === Infinity ? UNLIMITED_BUDGET_BYTES : budget);
  }

  stepsOf(prefix: string): PrefixSteps {
    return this.#byPrefix.getOrInsertComputed(prefix, newPrefixSteps);
  }

  recordResult(prefix: string, bytes: number): void {
    const steps = this.stepsOf(prefix);
    steps.resultBytes += RESULT_WEIGHT * (bytes - steps.resultBytes);
  }
}

/** Whether further alarms and queued calls of the prefix should stay in the database, since each waiting one costs memory too. */
export function isBackedUp({ waitingAttempts }: PrefixSteps): boolean {
  return waitingAttempts >= MAX_WAITING_ATTEMPTS;
}

function newPrefixSteps(): PrefixSteps {
  return { resultBytes: 0, waitingAttempts: 0 };
}
