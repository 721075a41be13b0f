// A constant load on three nodes and PostgreSQL, with samples of the tables.
import { Hedgerow, type HedgerowNode } from "../../../src/index.ts";
import { freePort } from "../../kit/ports.ts";
import { PostgresServer } from "../../kit/postgres/server.ts";
import { until } from "../../kit/wait.ts";
import { Cluster, type Node } from "../processes.ts";
import { postgresSettings } from "../stores.ts";

/** PostgreSQL's defaults, in place of the tests' fast settings. */
const DURABLE = { fsync: "on", full_page_writes: "on", shared_buffers: "'128MB'" };
const LEASE = "5s";
/** Milliseconds between two starts of the calls that are due. */
const TICK_MS = 10;
const MAX_CALLS_IN_FLIGHT = 500;
/** Minimum share of the wanted calls that must succeed in each period of a verdict. */
const MIN_LOAD = 0.97;
/** Maximum growth of a count, as a share of the load. */
const MAX_GROWTH = 0.1;

export interface Load {
  readonly perSecond: number;
  readonly seconds: number;
  readonly sampleEverySeconds: number;
  readonly call: () => Promise<unknown>;
}

/** `calls` counts the successful calls since the start. */
export type Sample<Column extends string> = Readonly<Record<Column | "seconds" | "calls", number>>;

/** Two processes of the binary, and a node in this process that makes the calls. */
export class CleaningTrial implements AsyncDisposable {
  private constructor(
    private readonly server: PostgresServer,
    readonly processes: readonly Node[],
    readonly caller: HedgerowNode,
    private readonly stack: AsyncDisposableStack,
  ) {}

  static async start(): Promise<CleaningTrial> {
    await using stack = new AsyncDisposableStack();
    const server = stack.use(await PostgresServer.start(DURABLE));
    const store = postgresSettings(server.host);
    const cluster = stack.use(await Cluster.start({ nodes: 2, store, flags: ["--lease", LEASE] }));
    await cluster.settled(60_000);
    const address = `127.0.0.1:${freePort()}`;
    const caller = stack.use(await Hedgerow.start({ store: server.url, address, lease: LEASE }));
    await until(
      "the caller has joined",
      () => caller.members().length === 3 && caller.leader !== null,
    );
    return new CleaningTrial(server, cluster.nodes, caller, stack.move());
  }

  /** Runs the load, and prints each sample. `query` selects one row of numbers. */
  async run<Column extends string>(load: Load, query: string): Promise<Sample<Column>[]> {
    const calls = new PacedCalls(load);
    const samples: Sample<Column>[] = [];
    const sample = async () => {
      for (let at = 0; at <= load.seconds; at += load.sampleEverySeconds) {
        await Bun.sleep(Math.max(0, at - calls.seconds) * 1e3);
        const progress = { seconds: Number(calls.seconds.toFixed(2)), calls: calls.succeeded };
        const [row = {}] = await this.server.sql(query);
        const columns = Object.entries(row).map(([name, value]) => [name, Number(value)]);
        const last = samples.at(-1) ?? { seconds: -1, calls: 0 };
        const perSecond = Math.round(
          (progress.calls - last.calls) / (progress.seconds - last.seconds),
        );
        const taken = { ...progress, perSecond, ...Object.fromEntries(columns) };
        console.log(JSON.stringify(taken));
        samples.push(taken);
      }
    };
    await Promise.all([calls.run(), sample()]);
    console.log(`failed calls: ${JSON.stringify(calls.failures)}`);
    return samples;
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.stack.disposeAsync();
  }
}

/** Starts calls by the clock, however long earlier calls take. */
class PacedCalls {
  succeeded = 0;
  /** Counts by error message. */
  readonly failures: Record<string, number> = {};
  readonly #startedAt = performance.now();
  #inFlight = 0;

  constructor(private readonly load: Load) {}

  get seconds(): number {
    return (performance.now() - this.#startedAt) / 1e3;
  }

  async run(): Promise<void> {
    const { perSecond, seconds } = this.load;
    for (let started = 0; this.seconds < seconds; await Bun.sleep(TICK_MS)) {
      const due = this.seconds * perSecond;
      for (; started < due && this.#inFlight < MAX_CALLS_IN_FLIGHT; started++) void this.#call();
    }
    await until("all calls have ended", () => this.#inFlight === 0, 60_000);
  }

  async #call(): Promise<void> {
    this.#inFlight++;
    try {
      await this.load.call();
      this.succeeded++;
    } catch (error) {
      const message = String(error).replace(/[0-9a-f-]{36}/g, "NAME");
      this.failures[message] = (this.failures[message] ?? 0) + 1;
    }
    this.#inFlight--;
  }
}

/** Two successive periods. A period should be a multiple of the cleaning's cycle. */
export interface Periods {
  readonly fromSeconds: number;
  readonly lengthSeconds: number;
}

/** Compares a column's means in two periods. `unloaded`: too few calls succeeded, so the run proves nothing. */
export function judgeGrowth<Column extends string>(
  samples: readonly Sample<Column>[],
  column: NoInfer<Column>,
  { perSecond, sampleEverySeconds }: Load,
  { fromSeconds, lengthSeconds }: Periods,
): "steady" | "grows" | "unloaded" {
  const periodFrom = (seconds: number) => {
    const [first, last] = [
      seconds / sampleEverySeconds,
      (seconds + lengthSeconds) / sampleEverySeconds,
    ];
    const [start, end] = [samples[first], samples[last]];
    if (start === undefined || end === undefined)
      throw new Error(`the period from ${seconds} s lacks samples: run longer`);
    const counts = samples.slice(first + 1, last + 1).map((sample) => sample[column]);
    const mean = counts.reduce((a, b) => a + b) / counts.length;
    return { mean, rate: (end.calls - start.calls) / (end.seconds - start.seconds) };
  };
  const [earlier, later] = [periodFrom(fromSeconds), periodFrom(fromSeconds + lengthSeconds)];
  const rate = Math.min(earlier.rate, later.rate);
  const growth = (later.mean - earlier.mean) / lengthSeconds;
  console.log(
    `${column} from ${fromSeconds} s: ${growth.toFixed(0)} more a second, at ${rate.toFixed(0)} calls a second`,
  );
  if (rate < MIN_LOAD * perSecond) return "unloaded";
  return growth <= MAX_GROWTH * perSecond ? "steady" : "grows";
}
