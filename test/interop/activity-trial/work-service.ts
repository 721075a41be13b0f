import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { actor, connect, Integer, method } from "../../../src/client/node.ts";
import { Process } from "../../kit/cli/process-kit.ts";
import { until } from "../../kit/wait.ts";

const PATIENCE_MS = 600_000;
const POLL_MS = 500;

const Work = actor({
  prefix: "work/",
  initial: { done: [] as string[] },
  methods: { start: method([Integer, String], (): string => "") },
});

export const WORK_FLAGS = ["--workers", "--state-prefix", "work/"];

export interface ListedActivity {
  readonly id: string;
  readonly phase: string;
  readonly cause?: string;
}

/** Workers of DRIVER.md, each of which is started again after a crash, and their caller. */
export class WorkService implements AsyncDisposable {
  /** All processes that were started. */
  readonly processes: Process[] = [];
  readonly #client;
  readonly #gate: string;
  #isClosed = false;

  constructor(
    private readonly url: string,
    private readonly folder: string,
  ) {
    this.#client = connect(url, { timeoutMs: 120_000 });
    this.#gate = join(folder, "gate");
  }

  async addWorker(command: readonly string[], maxConcurrent: number): Promise<void> {
    await this.#spawn([...command, this.url, String(maxConcurrent)]).waitForOutput(/^attached$/m);
  }

  /** Starts an activity that ends after `ms`, but not before `openGate`. Returns its id. */
  start(key: string, ms: number): Promise<string> {
    return this.#client.actor(Work, key).start(ms, this.#gate);
  }

  /** Starts an activity that kills its worker after `ms`. A call with an id survives that kill. */
  startKiller(key: string, ms: number): Promise<string> {
    return this.#client.actor(Work, key).with({ id: "killer" }).start(ms, "");
  }

  openGate(): Promise<void> {
    return writeFile(this.#gate, "");
  }

  /** The ids of the printed events of this kind, sorted. */
  idsOf(event: "began" | "signaled", processes: readonly Process[] = this.processes): string[] {
    const lines = processes.flatMap(({ stdout }) => stdout.split("\n").slice(0, -1));
    const prefix = `${event} `;
    return lines
      .flatMap((line) => (line.startsWith(prefix) ? [line.slice(prefix.length)] : []))
      .sort();
  }

  /** The results that `done` has stored, sorted. */
  async results(): Promise<string[]> {
    const entries = await Array.fromAsync(this.#client.scan("work/"));
    return entries.flatMap(({ value }): string[] => JSON.parse(value).done).sort();
  }

  /** The first 1,000 unfinished activities, as operators see them. */
  async unfinished(): Promise<ListedActivity[]> {
    const response = await until("the node lists the activities", async () => {
      const response = await fetch(`${this.url}/hedgerow.v1.ActorService/ListActivities`, {
        method: "POST",
        headers: { "content-type": "application/json" },
        body: JSON.stringify({ limit: 1_000 }),
      });
      return response.status === 503 ? null : response; // a stalled database
    });
    if (!response.ok) throw new Error(await response.text());
    return ((await response.json()) as { activities?: ListedActivity[] }).activities ?? [];
  }

  /** Like `until`, but its error shows the unfinished activities and the workers' logs. */
  async until(what: string, condition: () => boolean | Promise<boolean>): Promise<void> {
    try {
      await until(what, () => Bun.sleep(POLL_MS).then(condition), PATIENCE_MS);
    } catch (cause) {
      const unfinished = await this.unfinished().then(
        (all) => JSON.stringify(all.slice(0, 5)),
        String,
      );
      const logs = this.processes.slice(-4).map(({ stderr }) => stderr.slice(-1_000));
      throw new Error([cause, unfinished, ...logs].join("\n"), { cause });
    }
  }

  #spawn(command: readonly string[]): Process {
    const process = new Process([], this.folder, {}, command);
    this.processes.push(process);
    void process.ended().then((code) => {
      if (code === null && !this.#isClosed) this.#spawn(command);
    });
    return process;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#isClosed = true;
    for (const { child } of this.processes) child.kill("SIGKILL");
    await Promise.all([this.#client.close(), ...this.processes.map((each) => each.ended())]);
  }
}
