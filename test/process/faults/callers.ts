import { setTimeout } from "node:timers/promises";
import { random } from "../../kit/seeds.ts";
import { chance, pick } from "./random.ts";
import type { Endpoint, Put, Recorder } from "./recorder.ts";

/** Number of keys in use at a time. */
const KEYS = 4;
/** Maximum calls per key, since the time to check a key grows with its calls. */
const CALLS_PER_KEY = 250;
const LIMITS = [0, 0, 3, -1];
/** Calls after which a `noAppend` key is only read, since a further put would hide a value that arrives late. */
const CALLS_PER_NO_APPEND_KEY = 12;
/** Number of the latest `noAppend` keys that are read. */
const NO_APPEND_KEYS = 8;

/** Shares of a caller's turns that use these options of a put. */
export interface PutShares {
  readonly noAppend: number;
  readonly directWrite: number;
  /** Share of the appending writes that are deletes. */
  readonly delete: number;
}

/** Further work, with one caller on each node. */
export interface Workload<Node extends Endpoint> {
  /** Average pause between two turns, in milliseconds. */
  readonly pauseMs: number;
  readonly turn: (node: Node) => Promise<void>;
}

/** Callers of each node or client that put and delete, with and without conditions, and get, one call after another. */
export class Callers<Node extends Endpoint = Endpoint> {
  readonly #keys = Array.from({ length: KEYS }, (_, i) => ({ name: `key-${i}-0`, generation: 0 }));
  #isPaused = false;
  /** The turns in progress. */
  readonly #turns = new Set<Promise<void>>();
  readonly #stopped = new AbortController();
  #noAppendGeneration = 0;
  readonly #callers: Promise<void>[];

  constructor(
    private readonly cluster: { readonly nodes: readonly Node[] },
    private readonly recorder: Recorder,
    perNode: number,
    /** Average pause of each caller between two calls, in milliseconds. */
    pauseMs: number,
    private readonly shares: PutShares = { noAppend: 0, directWrite: 0, delete: 0 },
    workloads: readonly Workload<Node>[] = [],
  ) {
    const turn = (node: Node) =>
      chance(shares.noAppend) ? this.#replace(node) : this.#append(node);
    const all = [...Array.from({ length: perNode }, () => ({ pauseMs, turn })), ...workloads];
    this.#callers = cluster.nodes.flatMap((node) =>
      all.map((workload) => this.#call(node, workload)),
    );
  }

  /** Starts no further calls until `resume`. Resolves when the last call has ended. */
  async pause(): Promise<void> {
    this.#isPaused = true;
    await Promise.all(this.#turns);
  }

  resume(): void {
    this.#isPaused = false;
  }

  /** Resolves when the last call has ended. */
  async stop(): Promise<void> {
    this.#stopped.abort();
    await Promise.all(this.#callers);
  }

  async #call(node: Node, workload: Workload<Node>): Promise<void> {
    const { signal } = this.#stopped;
    while (!signal.aborted) {
      await this.#sleep(workload.pauseMs * 2 * random());
      if (!node.running || this.#isPaused || signal.aborted) continue;
      const turn = workload.turn(node);
      this.#turns.add(turn);
      await turn;
      this.#turns.delete(turn);
    }
  }

  /** Ends early at `stop`. */
  async #sleep(ms: number): Promise<void> {
    await setTimeout(ms, null, { signal: this.#stopped.signal }).catch(() => {});
  }

  async #append(node: Node): Promise<void> {
    const key = this.#key();
    const dice = random();
    if (dice < 0.4) return this.#put(node, { key });
    const limit = pick(LIMITS);
    const ids = await this.recorder.get(node, key, limit);
    if (dice < 0.7 && ids !== null) await this.#put(node, { key, ifVersion: ids[0] ?? "" });
  }

  /** After an unknown outcome, repeats the put with its id through another node. */
  async #put(node: Node, put: Put): Promise<void> {
    const isDelete = chance(this.shares.delete);
    const request = { ...put, isDelete, directWrite: this.#writesDirectly() };
    const result = await this.recorder.put(node, request);
    if (result.kind !== "unknown") return;
    await this.recorder.put(this.#other(node), { ...request, id: result.id });
  }

  /** Puts an older and a newer value, and reads one of the latest keys. */
  async #replace(node: Node): Promise<void> {
    const { recorder } = this;
    const keyAt = (age: number) => `replaced-${Math.max(0, this.#noAppendGeneration - age)}`;
    if (recorder.calls(keyAt(0)) >= CALLS_PER_NO_APPEND_KEY) this.#noAppendGeneration++;
    const put = { key: keyAt(0), noAppend: true };
    await recorder.put(node, { ...put, directWrite: this.#writesDirectly() });
    await recorder.put(node, { ...put, directWrite: this.#writesDirectly() });
    await recorder.get(node, keyAt(Math.floor(random() ** 2 * NO_APPEND_KEYS)), 0);
  }

  #writesDirectly(): boolean {
    return chance(this.shares.directWrite);
  }

  #key(): string {
    const i = Math.floor(random() * KEYS);
    const key = this.#keys[i] as { name: string; generation: number };
    if (this.recorder.calls(key.name) >= CALLS_PER_KEY) {
      key.name = `key-${i}-${++key.generation}`;
    }
    return key.name;
  }

  #other(node: Node): Node {
    const others = this.cluster.nodes.filter((each) => each.running && each !== node);
    return others.length > 0 ? pick(others) : node;
  }
}
