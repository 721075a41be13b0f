import type { Sample } from "../../harness/harness.ts";
import { waitUntil } from "../../harness/processes.ts";
import { quantileOf } from "../postgres/state-cluster.ts";
import type { TaskBed, Usage } from "./task-bed.ts";

export const LOW_RATE = 20;
const GIVE_UP_MS = 240_000;
const POLL_MS = 10;
/** After this time without a task, the systems' polls have their idle pace. */
const SETTLE_MS = 2_000;

/** Enqueues tasks at one system. A round fails unless each has run once, and its result is stored. */
export class TaskLoad {
  readonly #bed: TaskBed;
  /** When each transaction of this round began its commit, by its first task. In milliseconds since the epoch. */
  readonly #committedAt = new Map<number, number>();
  readonly #ranAt = new Map<number, number>();
  #enqueued = 0;
  #runs = 0;

  constructor(bed: TaskBed) {
    this.#bed = bed;
    bed.setIdle(true);
    bed.enqueuer.onRun = (number, time) => this.#committedAt.set(number, time);
    for (const worker of bed.workers) {
      worker.onRun = (number, time) => {
        this.#runs++;
        this.#ranAt.set(number, time);
      };
    }
  }

  /** One transaction enqueues all tasks. The time lasts from its commit until the last result is stored. */
  async measureBacklog(count: number, taskSeconds = 0): Promise<Sample> {
    this.#bed.setIdle(false);
    const requestedAt = Date.now();
    const first = await this.#enqueue(count, taskSeconds);
    await this.#until("the commit begins", () => this.#committedAt.has(first));
    const committedAt = this.#committedAt.get(first) as number;
    const before = await this.#bed.usage();
    await this.#finishRound();
    const elapsedMs = Date.now() - committedAt;
    const after = await this.#bed.usage();
    const each = (part: keyof Usage): number => (after[part] - before[part]) / count;
    return {
      perSecond: (count * 1e3) / elapsedMs,
      cpuUs: each("nodeUs") + each("workersUs") + each("postgresUs"),
      nodeUs: each("nodeUs"),
      workersUs: each("workersUs"),
      postgresUs: each("postgresUs"),
      commits: each("commits"),
      enqueueUs: ((committedAt - requestedAt) * 1e3) / count,
    };
  }

  /** Each task has its own transaction. A latency lasts from sending `COMMIT` to the task's start. */
  async measureLatency(seconds: number): Promise<Sample> {
    // Random times cannot fall in step with a system's polls.
    const enqueueLater = () =>
      Bun.sleep(Math.random() * seconds * 1e3).then(() => this.#enqueue(1, 0));
    this.#bed.setIdle(false);
    await Promise.all(Array.from({ length: Math.ceil(LOW_RATE * seconds) }, enqueueLater));
    const latenciesMs = await this.#finishRound();
    return { p50Ms: quantileOf(latenciesMs, 0.5), p99Ms: quantileOf(latenciesMs, 0.99) };
  }

  /** Counts the statements of all connections, and then measures the latency of one task. */
  async measureIdle(seconds: number): Promise<Sample> {
    this.#bed.setIdle(false);
    await Bun.sleep(SETTLE_MS);
    const before = await this.#bed.countStatements();
    await Bun.sleep(seconds * 1e3);
    const statements = (await this.#bed.countStatements()) - before;
    await this.#enqueue(1, 0);
    const [firstMs = Number.NaN] = await this.#finishRound();
    return { statements: statements / seconds, firstMs };
  }

  #until(what: string, isSo: () => boolean | Promise<boolean>): Promise<void> {
    const services = [this.#bed.enqueuer, ...this.#bed.workers];
    return waitUntil(what, GIVE_UP_MS, () => {
      if (services.some((each) => each.process.exitCode !== null))
        throw new Error("a process of the project has ended: see its error above");
      return isSo();
    });
  }

  /** Returns the first task's number. */
  async #enqueue(count: number, taskSeconds: number): Promise<number> {
    const first = this.#enqueued;
    this.#enqueued += count;
    await this.#bed.enqueuer.process.stdin.write(`${first} ${count} ${taskSeconds}\n`);
    return first;
  }

  /** Returns the latency of each transaction's first task, once all results are stored. */
  async #finishRound(): Promise<number[]> {
    await this.#until("all tasks run", () => this.#ranAt.size === this.#enqueued);
    await this.#until("all results are stored", async () => {
      const unfinished = await this.#bed.countUnfinished();
      if (unfinished > 0) await Bun.sleep(POLL_MS);
      return unfinished === 0;
    });
    this.#bed.setIdle(true);
    if (this.#runs > this.#enqueued)
      throw new Error(`${this.#runs - this.#enqueued} tasks have run twice`);
    const latenciesMs = [...this.#committedAt].map(
      ([number, time]) => (this.#ranAt.get(number) as number) - time,
    );
    this.#committedAt.clear();
    return latenciesMs;
  }
}
