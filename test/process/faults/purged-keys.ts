import { random } from "../../kit/seeds.ts";
import { chance, pick } from "./random.ts";
import type { Change, Endpoint, PutResult, Recorder } from "./recorder.ts";

/** Turns after which a pair of keys is only read. A further purge would hide a write that arrives late. */
const TURNS_PER_PAIR = 8;
/** Number of the latest pairs that are read. */
const READ_PAIRS = 4;

/** Pairs of keys that callers create, delete, purge and change in transactions, so that each is often absent again. */
export class PurgedKeys {
  #turns = 0;

  constructor(private readonly recorder: Recorder) {}

  /** Makes one write, and repeats it with its id after an unknown outcome. Then reads the history of a recent key. */
  async write(node: Endpoint): Promise<void> {
    const pair = Math.floor(this.#turns++ / TURNS_PER_PAIR);
    const send = await this.#prepare(node, pair);
    const result = await send();
    if (result.kind === "unknown" && chance(0.5)) await send(result.id);
    const recent = Math.max(0, pair - Math.floor(random() ** 2 * READ_PAIRS));
    await this.recorder.get(node, pick(keysOf(recent)), -1);
  }

  async #prepare(node: Endpoint, pair: number): Promise<(id?: string) => Promise<PutResult>> {
    const [key, other] = chance(0.5) ? keysOf(pair) : (keysOf(pair).reverse() as [string, string]);
    const change = await this.#change(node, key);
    if (chance(0.25)) {
      const changes = [change, await this.#change(node, other)];
      return (id) => this.recorder.transact(node, changes, id);
    }
    const put = { ...change, isPurge: change.isDelete === true && chance(0.65) };
    return (id) => this.recorder.put(node, { ...put, ...(id !== undefined && { id }) });
  }

  /** A put or delete: without a condition, only of an absent key, or only of the version that a get returns. */
  async #change(node: Endpoint, key: string): Promise<Change> {
    const ifVersion = chance(0.33)
      ? ((await this.recorder.get(node, key, 0))?.[0] ?? "")
      : pick([undefined, ""]);
    return { key, ifVersion, isDelete: chance(0.5) };
  }
}

function keysOf(pair: number): [string, string] {
  return [`purged-${pair}-a`, `purged-${pair}-b`];
}
