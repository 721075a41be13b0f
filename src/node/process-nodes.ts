import { HedgerowError } from "../errors.ts";
import type { Clock } from "../runtime/runtime.ts";
import * as signals from "../runtime/signals.ts";
import { leaveLocks, type LeftLock } from "./node-store.ts";

/**
 * Maximum milliseconds that nodes may take to stop before a signal ends the process. Docker kills a container after
 * 10 s.
 */
const STOP_LIMIT_MS = 8_000;

/**
 * Identifies one evaluation of the modules. `bun --hot` evaluates them again in the same process, and only
 * `globalThis` stays.
 */
const EVALUATION = {};
const IS_HOT = process.execArgv.includes("--hot");
const SHARED = Symbol.for("hedgerow.process-nodes");

/** Milliseconds after a stop within which a program sees the errors of its ended calls. */
const ERRORS_MS = 100;
const UNCAUGHT = ["uncaughtException", "unhandledRejection"] as const;

/**
 * Handles the process's uncaught errors during a stop. The stop fails the program's calls, and without this handler
 * their errors would end the process before the stop is complete.
 */
function onUncaught(error: unknown): void {
  // Compares by name: under `bun --hot` each evaluation has its own class.
  if (!(error instanceof Error && error.name === "HedgerowError")) console.error(error);
}

/** A node of this process, from the beginning of its start to the end of its stop. */
export class ProcessNode {
  readonly evaluation: object = EVALUATION;
  /** Locks that the node holds in its store, by name. */
  readonly locks = new Map<string, LeftLock>();
  /** Milliseconds that the stop may take in addition, for routed requests and scheduled jobs. */
  drainMs = () => 0;
  readonly #all: ProcessNodes;
  readonly #starting = new AbortController();
  /** Aborts when the process stops the node during its start. */
  readonly signal = this.#starting.signal;
  readonly #ended = Promise.withResolvers<void>();
  readonly ended = this.#ended.promise;
  #node: { stop(): Promise<void> } | null = null;

  constructor(clock: Clock) {
    this.#all = sharedNodes(clock);
    this.#all.add(this);
  }

  /** Stops the nodes of the previous evaluation under `bun --hot`. */
  async replaceFormer(): Promise<void> {
    if (IS_HOT) await this.#all.stopFormer(EVALUATION);
  }

  started<Node extends { stop(): Promise<void> }>(node: Node): Node {
    this.#node = node;
    return node;
  }

  /** Called when the node has stopped, or failed to start. */
  [Symbol.dispose](): void {
    this.#all.delete(this);
    this.#ended.resolve();
  }

  /** Resolves when the node holds nothing any more. A starting node holds nothing yet. */
  async stop(): Promise<void> {
    this.#starting.abort(new HedgerowError("stopped", "start: the process stops its nodes"));
    await this.#node?.stop();
  }
}

/**
 * All nodes of this process. They stop before a signal ends the process, unless the program handles the signal
 * itself.
 */
class ProcessNodes {
  readonly #nodes = new Set<ProcessNode>();
  #signaledAt: number | null = null;

  constructor(private readonly clock: Clock) {}

  add(node: ProcessNode): void {
    if (this.#nodes.size === 0) this.#listen();
    this.#nodes.add(node);
  }

  delete(node: ProcessNode): void {
    this.#nodes.delete(node);
    if (this.#nodes.size === 0) this.#unlisten();
  }

  async stopFormer(evaluation: object): Promise<void> {
    const former = [...this.#nodes].filter((node) => node.evaluation !== evaluation);
    await this.#stop(former);
    await Promise.all(former.map(({ ended }) => ended));
  }

  #listen(): void {
    for (const signal of signals.STOP_SIGNALS) {
      if (!signals.isIgnored(signal)) process.on(signal, this.#onSignal);
    }
  }

  #unlisten(): void {
    for (const signal of signals.STOP_SIGNALS) process.off(signal, this.#onSignal);
  }

  readonly #onSignal = (signal: NodeJS.Signals): void => {
    // First step: under `bun --watch` the new program replaces this one as soon as the signal listeners return.
    const locks = [...this.#nodes].flatMap((node) => [...node.locks.values()]);
    leaveLocks(locks, this.clock);
    if (signals.handlesSignal(signal, this.#onSignal)) return;
    const now = this.clock.now();
    if (this.#signaledAt === null) {
      this.#signaledAt = now;
      const drainMs = Math.max(0, ...[...this.#nodes].map((node) => node.drainMs()));
      this.clock.schedule(STOP_LIMIT_MS + drainMs, () => this.#end(signal));
      void this.#stop([...this.#nodes]).then(() => this.#end(signal));
    } else if (now - this.#signaledAt >= signals.SAME_SIGNAL_MS) {
      this.#end(signal);
    }
  };

  async #stop(nodes: readonly ProcessNode[]): Promise<void> {
    for (const event of UNCAUGHT) process.on(event, onUncaught);
    await Promise.allSettled(nodes.map((node) => node.stop()));
    this.clock.schedule(ERRORS_MS, () => {
      for (const event of UNCAUGHT) process.off(event, onUncaught);
    });
  }

  #end(signal: NodeJS.Signals): void {
    this.#unlisten();
    signals.endBySignal(signal);
  }
}

function sharedNodes(clock: Clock): ProcessNodes {
  const shared = globalThis as { [SHARED]?: ProcessNodes };
  shared[SHARED] ??= new ProcessNodes(clock);
  return shared[SHARED];
}
