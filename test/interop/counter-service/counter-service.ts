// A service of one process: a worker that counts, and a second client that calls it. Its driver takes the actors' prefix, the
// seconds for which it waits to attach, and the URLs. It prints "attached", and then an `Outcome` for each line `{key, id}`.
// With "streams" in place of the seconds it only subscribes and watches, and logs their errors.
import { createInterface } from "node:readline";
import { Readable } from "node:stream";
import { atEnd } from "../../kit/at-end.ts";
import { until } from "../../kit/wait.ts";
import { Cluster } from "../../process/processes.ts";
import { POSTGRES } from "../../process/stores.ts";

const MAX_SERVICES = 12;
const prefixOf = (index: number) => `counters${index}/`;

export interface Outcome {
  readonly key: string;
  /** A call has either these two fields, or `error`. */
  readonly count?: number;
  readonly ms?: number;
  readonly error?: string;
}

/** Starts nodes on PostgreSQL that have the prefixes of all services. They end with the test. */
export async function startCounterNodes(
  nodes: number,
  lease: string,
  flags: readonly string[],
): Promise<Cluster> {
  const prefixes = Array.from({ length: MAX_SERVICES }, (_, i) => ["--state-prefix", prefixOf(i)]);
  const all = [...flags, "--shards", "31", ...prefixes.flat()];
  const cluster = await Cluster.start({ nodes, lease, flags: all, store: await POSTGRES.make() });
  atEnd(() => cluster[Symbol.asyncDispose]());
  await cluster.settled();
  return cluster;
}

export class CounterService {
  /** The outcomes of all calls that have ended. */
  readonly outcomes: Outcome[] = [];
  readonly prefix: string;
  stderr = "";
  #isAttached = false;
  readonly #child: Bun.Subprocess<"pipe", "pipe", "pipe">;
  readonly #read: Promise<void>;
  readonly #waiting = new Map<string, PromiseWithResolvers<Outcome>>();

  /** Each service of a cluster needs another `index`. The process ends with the test. */
  constructor(
    readonly name: string,
    command: readonly string[],
    index: number,
    urls: readonly string[],
    waitSeconds: number | "streams" = 60,
  ) {
    this.prefix = prefixOf(index);
    const words = [...command, this.prefix, `${waitSeconds}`, ...urls];
    const env = { ...process.env, no_proxy: "*", NO_PROXY: "*" };
    this.#child = Bun.spawn(words, { env, stdin: "pipe", stdout: "pipe", stderr: "pipe" });
    atEnd(() => this.#child.kill("SIGKILL"));
    createInterface({ input: Readable.from(this.#child.stdout) }).on("line", this.#take);
    this.#read = this.#collectErrors();
  }

  get pid(): number {
    return this.#child.pid;
  }

  get failures(): string[] {
    return this.outcomes.flatMap(({ key, error }) =>
      error === undefined ? [] : `${this.name}, ${key}: ${error}`,
    );
  }

  /** Resolves when the worker has attached. */
  async attached(): Promise<void> {
    await until(`${this.name} has attached`, () => {
      if (this.#child.exitCode !== null) throw new Error(`${this.name} has ended: ${this.stderr}`);
      return this.#isAttached;
    });
  }

  /** Resolves with the error output of a process that ends by itself. Throws if the worker attaches. */
  async refusal(): Promise<string> {
    await until(`${this.name} has ended`, () => {
      if (this.#isAttached) throw new Error(`${this.name} has attached`);
      return this.#child.exitCode !== null;
    });
    await this.#read;
    return this.stderr;
  }

  /** Calls the counter. Each key may have one call at a time. */
  add(key: string, { hasId = false } = {}): Promise<Outcome> {
    const ended = Promise.withResolvers<Outcome>();
    this.#waiting.set(key, ended);
    this.#child.stdin.write(`${JSON.stringify({ key, id: hasId ? crypto.randomUUID() : "" })}\n`);
    void this.#child.stdin.flush();
    return ended.promise;
  }

  readonly #take = (line: string): void => {
    if (line === "attached") {
      this.#isAttached = true;
      return;
    }
    const outcome: Outcome = JSON.parse(line);
    this.outcomes.push(outcome);
    this.#waiting.get(outcome.key)?.resolve(outcome);
  };

  async #collectErrors(): Promise<void> {
    for await (const text of this.#child.stderr.pipeThrough(new TextDecoderStream()))
      this.stderr += text;
  }
}
