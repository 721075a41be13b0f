import { PrefixGate } from "../concurrency/prefix-gate.ts";
import { ServiceShares } from "../concurrency/service-shares.ts";
import { ShareQueue } from "../concurrency/share-queue.ts";
import { by, type Family, metrics } from "../observe/families.ts";
import type { Clock } from "../runtime/runtime.ts";

/** The budget of a node without a memory limit. */
const UNLIMITED_BUDGET_BYTES = 640 * 1024 * 1024;
/**
 * The part of the node's budget for each use by actors. A call passes these uses in turn, and each has a limit of its own.
 * With a shared one, the messages that wait could leave nothing for the steps that would end them.
 */
const PARTS = { messages: 0.15, steps: 0.3, cache: 0.1, workers: 0.25 } as const;
/** A prefix is backed up if this many of its attempts wait for memory, and one has waited this long. Fast handlers never do so. */
const BACKED_UP = { attempts: 32, ms: 500 } as const;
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
  /** The alarms and queued calls that wait for memory, oldest first. */
  readonly waitingAttempts: Set<{ readonly since: number }>;
}

/** The memory that actors may take on this node, and its division among services. "Memory" in actors/DESIGN.md has the rules. */
export class ActorMemory {
  /** Names the service of a state prefix. Empty if the prefix has no workers, as on a node that serves a single service. */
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

  metrics(): Family[] {
    const { messages, steps, workers, stepQueue } = this;
    const used = { messages: messages.heldBytes, steps: steps.held, workers: workers.heldBytes };
    return metrics`
      gauge hedgerow_actor_memory_used_bytes ${by("use", used)}
        Estimated bytes of the messages and steps of this node's actors, and of other nodes' steps in its workers.
      gauge hedgerow_actor_memory_waiting_steps ${stepQueue.size}
        Steps of this node's actors that wait for memory.`;
  }

  /** Whether further alarms and queued calls of the prefix should stay in the database, since a waiting one costs memory too. */
  isBackedUp(prefix: string): boolean {
    const { waitingAttempts } = this.stepsOf(prefix);
    if (waitingAttempts.size < BACKED_UP.attempts) return false;
    const [oldest] = waitingAttempts;
    return oldest !== undefined && this.clock.now() - oldest.since >= BACKED_UP.ms;
  }

  recordResult(prefix: string, bytes: number): void {
    const steps = this.stepsOf(prefix);
    steps.resultBytes += RESULT_WEIGHT * (bytes - steps.resultBytes);
  }
}

function newPrefixSteps(): PrefixSteps {
  return { resultBytes: 0, waitingAttempts: new Set() };
}
