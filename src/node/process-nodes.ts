import { HedgerowError } from "../errors.ts";
import type { Clock } from "../runtime/runtime.ts";
import { programListens, SignalListener, stopDespiteErrors } from "../runtime/signal-listener.ts";
import { STOP_SIGNALS, type StopSignal } from "../runtime/signals.ts";
import { leaveLocks, type LeftLock } from "./node-store.ts";

/**
 * Identifies one evaluation of the modules. `bun --hot` evaluates them again in the same process, and only
 * `globalThis` stays.
 */
const EVALUATION = {};
const IS_HOT = process.execArgv.includes("--hot");
const SHARED = Symbol.for("hedgerow.process-nodes");

/** A node of this process, from the beginning of its start to the end of its stop. */
export class ProcessNode {
  readonly evaluation: object = EVALUATION;
  /** Locks that the node holds in its store, by name. */
  readonly locks = new Map<string, LeftLock>();
  /** Milliseconds that the stop may take in addition, for routed requests, scheduled jobs and spilled records. */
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
  readonly #listener: SignalListener;

  constructor(private readonly clock: Clock) {
    this.#listener = new SignalListener(clock, STOP_SIGNALS, (signal) => this.#onSignal(signal));
  }

  add(node: ProcessNode): void {
    if (this.#nodes.size === 0) this.#listener.listen("last");
    this.#nodes.add(node);
  }

  delete(node: ProcessNode): void {
    this.#nodes.delete(node);
    if (this.#nodes.size === 0) this.#listener.unlisten();
  }

  async stopFormer(evaluation: object): Promise<void> {
    const former = [...this.#nodes].filter((node) => node.evaluation !== evaluation);
    await this.#stop(former);
    await Promise.all(former.map(({ ended }) => ended));
  }

  #onSignal(signal: StopSignal): void {
    const nodes = [...this.#nodes];
    // First step: under `bun --watch` the new program replaces this one as soon as the signal listeners return.
    const locks = nodes.flatMap((node) => [...node.locks.values()]);
    leaveLocks(locks, this.clock);
    if (programListens(signal)) return;
    const drainMs = Math.max(0, ...nodes.map((node) => node.drainMs()));
    this.#listener.stopAndEnd(signal, () => this.#stop(nodes), drainMs);
  }

  #stop(nodes: readonly ProcessNode[]): Promise<void> {
    const stops = nodes.map((node) => () => node.stop());
    return stopDespiteErrors(this.clock, stops);
  }
}

function sharedNodes(clock: Clock): ProcessNodes {
  const shared = globalThis as { [SHARED]?: ProcessNodes };
  shared[SHARED] ??= new ProcessNodes(clock);
  return shared[SHARED];
}
