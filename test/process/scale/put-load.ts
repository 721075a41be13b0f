import { until } from "../../kit/wait.ts";
import type { Node } from "../processes.ts";
import type { PodCluster } from "./pod-cluster.ts";
import type { PodService } from "./pod-service.ts";

export const PUTS_PER_SECOND = 50;
/** Each watcher of this many at a service gets puts, so most of them get several versions. */
const WRITTEN_KEYS = 50;

/** Puts at a fixed rate through all nodes. Each put has one watcher at another node. No call is retried. */
export class PutLoad {
  readonly failures: string[] = [];
  readonly latenciesMs: number[] = [];
  /** The acknowledged values of each key, with the timestamps of their commits. */
  readonly #written = new Map<string, { readonly value: string; readonly timestamp: string }[]>();
  #puts = 0;

  constructor(private readonly pods: PodCluster) {}

  /** Resolves when all puts have ended. A slow put delays no other. */
  async run(seconds: number): Promise<void> {
    const { services } = this.pods;
    const at = (index: number) => services[index % services.length] as PodService;
    const calls: Promise<void>[] = [];
    const startedAt = performance.now();
    for (let i = 0; i < seconds * PUTS_PER_SECOND; i++) {
      await Bun.sleep(startedAt + (i * 1e3) / PUTS_PER_SECOND - performance.now());
      const round = Math.floor(i / services.length);
      const writer = at(i + 1 + (round % (services.length - 1)));
      calls.push(this.#put(writer.node, `${at(i).node.address}/${round % WRITTEN_KEYS}`));
    }
    await Promise.all(calls);
  }

  /** Waits for the last versions. Names the watchers that have other versions than the acknowledged ones, in order. */
  async wrongWatchers(withinMs = 30_000): Promise<string[]> {
    const wrong = () =>
      this.pods.services.flatMap(({ values }) =>
        [...values].flatMap(([key, received]) => {
          const expected = this.#valuesOf(key);
          return Bun.deepEquals(received, expected) ? [] : [`${key}: ${received} for ${expected}`];
        }),
      );
    return await until(() => wrong().length === 0, withinMs).then(() => [], wrong);
  }

  async #put(node: Node, key: string): Promise<void> {
    const value = `${this.#puts++}`;
    const startedAt = performance.now();
    const answer = await node.call<{ timestamp: string }>("Put", { key, value }, null);
    this.latenciesMs.push(performance.now() - startedAt);
    if (!answer.ok) this.failures.push(`${node.address}: ${answer.code}: ${answer.message}`);
    else this.#written.getOrInsert(key, []).push({ value, timestamp: answer.value.timestamp });
  }

  #valuesOf(key: string): string[] {
    const byTime = this.#written
      .get(key)
      ?.toSorted((a, b) => Temporal.Instant.compare(a.timestamp, b.timestamp));
    return byTime?.map(({ value }) => value) ?? [];
  }
}
