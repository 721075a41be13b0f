import { afterAll, beforeAll } from "bun:test";
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { Release } from "../kit/released.ts";
import type { Case } from "./case.ts";
import { play } from "./referee.ts";
import { type ClientName, runnerCommand } from "./runner-commands.ts";
import { RunnerProcess } from "./runner-process.ts";

/** The first run compiles Go's standard library, or installs Python's packages. */
const PREPARE_MS = 600_000;
/** Only a runner that hangs takes this long. */
export const CASE_MS = 120_000;

/** The runners of one client, for the tests of the `describe` that creates the pool. A failed case ends its runner. */
export class RunnerPool {
  #folder = "";
  #command: readonly string[] = [];
  /** The runners whose last case has passed. */
  readonly #idle: RunnerProcess[] = [];
  readonly #started: RunnerProcess[] = [];

  /** Without a release, the runners have today's client. */
  constructor(client: ClientName, release?: Release) {
    beforeAll(async () => {
      this.#folder = await mkdtemp(join(tmpdir(), "hedgerow-client-rules-"));
      this.#command = await runnerCommand(client, this.#folder, release);
    }, PREPARE_MS);
    afterAll(async () => {
      await Promise.all(this.#started.map((runner) => runner[Symbol.asyncDispose]()));
      await rm(this.#folder, { recursive: true });
    }, CASE_MS);
  }

  play(played: Case): ReturnType<typeof play> {
    return this.use(1, ([runner]) => play(runner as RunnerProcess, played));
  }

  /** Lends `count` runners to `work`, which must finish their clients unless it fails. */
  async use<T>(count: number, work: (runners: RunnerProcess[]) => Promise<T>): Promise<T> {
    const runners = Array.from({ length: count }, () => this.#idle.pop() ?? this.#start());
    const result = await work(runners).catch(async (error) => {
      await Promise.all(runners.map((runner) => runner[Symbol.asyncDispose]()));
      throw error;
    });
    this.#idle.push(...runners);
    return result;
  }

  #start(): RunnerProcess {
    const runner = new RunnerProcess(this.#command);
    this.#started.push(runner);
    return runner;
  }
}
