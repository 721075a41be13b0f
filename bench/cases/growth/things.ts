// What `bench growth` creates, and its drivers: one program for each client.
//
// A driver's argument is a `GrowthJob` as JSON. It prints a line when it has connected. Each line on stdin then has a
// `DueTime` and a `step`. After the step the driver prints the number of items that it has lost so far:
//
// - `create` creates the items, with 64 callers.
// - `due` waits until each job or alarm has run. It releases each lock or permit, and sends one change to each watch or topic.
// - `end` closes the client.
//
// A driver writes the reason for each lost lock or permit to stderr.
import { createInterface } from "node:readline";
import { Readable } from "node:stream";
import type { Subprocess } from "bun";
import { killProcess, repository, track } from "../../harness/processes.ts";
import { goProgram, nodeProgram, pythonProgram } from "../client/client-drivers.ts";

export interface Thing {
  /** Time from the start of the creation until the items are due. */
  readonly dueAfterMs: number;
  /** Whether an item that is created after the due time never comes due. */
  readonly mustBeInTime?: boolean;
  /** Whether the stored histories show which items are lost. The driver's count is then ignored. */
  readonly hasHistory?: boolean;
  /** Whether the client attaches, and serves the actors. */
  readonly attaches?: boolean;
  /** Whether the client renews each item. Such a case runs alone, since a starved process must lose its leases. */
  readonly isRenewed?: boolean;
  /** The `cause` with which the leader expires each item, and the step that waits for that. */
  readonly expiry?: { readonly cause: "ttl" | "ephemeral"; readonly after: "due" | "end" };
}

export const THINGS = {
  schedules: { dueAfterMs: 45_000, mustBeInTime: true, hasHistory: true },
  actors: { dueAfterMs: 35_000, attaches: true },
  ids: { dueAfterMs: 35_000, attaches: true, expiry: { cause: "ttl", after: "due" } },
  "ttl keys": { dueAfterMs: 20_000, expiry: { cause: "ttl", after: "due" } },
  locks: { dueAfterMs: 15_000, isRenewed: true },
  semaphores: { dueAfterMs: 15_000, isRenewed: true },
  "ephemeral keys": { dueAfterMs: 20_000, expiry: { cause: "ephemeral", after: "end" } },
  watches: { dueAfterMs: 25_000 },
  topics: { dueAfterMs: 20_000 },
} as const satisfies Readonly<Record<string, Thing>>;

export type ThingName = keyof typeof THINGS;

/** Python's client for threads runs the one for asyncio, so it has the costs of both. */
export const DRIVERS = {
  Go: goProgram("growth"),
  Node: nodeProgram("growth-node.ts"),
  Python: pythonProgram("growth_python.py"),
} as const;

export type Language = keyof typeof DRIVERS;

export interface GrowthJob {
  readonly things: readonly ThingName[];
  /** Number of items of each thing. */
  readonly count: number;
  /** The client begins with the first node. With `attaches` it attaches to the last. */
  readonly urls: readonly string[];
  readonly attaches: boolean;
  readonly shareRequests: boolean;
}

/** The time at which all items are due. */
export interface DueTime {
  /** Milliseconds since the epoch. */
  readonly atMs: number;
  /** An interval of over an hour that has a run at this time. */
  readonly cron: string;
}

/** Maximum time of a driver's step. */
const STEP_DEADLINE_MS = 120_000;

/** The first whole second after `delayMs` that is a multiple of an interval between an hour and a year. */
export function dueTimeAfter(delayMs: number): DueTime {
  for (let second = Math.ceil((Date.now() + delayMs) / 1_000); ; second++) {
    for (let times = 100; times < 100_000; times++)
      if (second % times === 0) return { atMs: second * 1_000, cron: `@every ${second / times}s` };
  }
}

export class GrowthDriver implements AsyncDisposable {
  /** What the driver has written to stderr. Each lost item may add a line. */
  log = "";
  readonly #lines: AsyncIterator<string>;

  private constructor(readonly child: Subprocess<"pipe", "pipe", "pipe">) {
    track(child);
    Readable.from(child.stderr).on("data", (chunk) => (this.log += Buffer.from(chunk)));
    this.#lines = createInterface({ input: Readable.from(child.stdout) })[Symbol.asyncIterator]();
  }

  static async start(language: Language, job: GrowthJob): Promise<GrowthDriver> {
    const command = [...(await DRIVERS[language](repository)), JSON.stringify(job)];
    const driver = new GrowthDriver(Bun.spawn(command, { stdin: "pipe", stderr: "pipe" }));
    await driver.#nextLine("start");
    return driver;
  }

  /** Returns the number of items that the driver has lost so far. */
  async run(step: "create" | "due" | "end", due: DueTime): Promise<number> {
    await this.child.stdin.write(`${JSON.stringify({ step, ...due })}\n`);
    return Number(await this.#nextLine(step));
  }

  [Symbol.asyncDispose](): Promise<void> {
    return killProcess(this.child);
  }

  async #nextLine(step: string): Promise<string> {
    const timer = setTimeout(() => this.child.kill("SIGKILL"), STEP_DEADLINE_MS);
    const { done, value } = await this.#lines.next();
    clearTimeout(timer);
    if (done)
      throw new Error(`the client's step "${step}" failed or hung: ${this.log.slice(-500)}`);
    return value;
  }
}
