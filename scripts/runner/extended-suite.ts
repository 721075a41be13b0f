// Runs parts of the extended suite, and remembers each job's result for the present version of its part's inputs.
import { existsSync, readFileSync, renameSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import {
  failureLines,
  failureOutput,
  inconclusiveLines,
  inLanes,
  type Job,
  type Result,
  runJob,
  sumOf,
} from "./job.ts";
import { jobsOf, type Part } from "./part.ts";
import { installTools } from "./tools.ts";

interface SeededResult extends Result {
  readonly seed: number;
}

interface PartProgress {
  /** Time that the part has run, up to its last result. */
  seconds: number;
  results: SeededResult[];
}

export interface ExtendedSuiteOptions {
  readonly parts: Readonly<Record<string, Part>>;
  /** The files that the parts select from. */
  readonly testFiles: readonly string[];
  /** The folder for a part's results and logs. Each version of the part's inputs has its own. */
  readonly folderOf: (name: string) => string;
  /** TEST_SEED of the jobs that run now. */
  readonly seed: number;
  /** Called before a job's result is saved. If it throws, the result is dropped and the run ends. */
  readonly checkInputs?: (name: string) => Promise<void>;
}

export class ExtendedSuite {
  readonly #progress = new Map<string, PartProgress>();
  /** Not saved, so the next run tries them again. */
  readonly #failedInstallations: Result[] = [];

  constructor(private readonly options: ExtendedSuiteOptions) {}

  /** Runs the part's jobs that have no result yet. A job that has failed does not run again. */
  async continuePart(name: string): Promise<void> {
    const jobs = this.#pendingJobs(name);
    if (jobs.length === 0) return;
    const { needs, lanes } = this.#part(name);
    const { folderOf, seed } = this.options;
    const logs = folderOf(name);
    console.log(`== ${name}, with the seed ${seed}; the output is in ${logs}`);
    const [startedAt, progress] = [performance.now(), this.#progressOf(name)];
    const secondsBefore = progress.seconds;

    const failedInstallations = await installTools(needs, logs);
    for (const failed of failedInstallations) console.log(failureOutput(failed));
    this.#failedInstallations.push(...failedInstallations);
    if (failedInstallations.length > 0) return;

    await inLanes(lanes, jobs, async (job) => {
      const result = await runJob(job, logs);
      if (result.failed > 0) console.log(failureOutput(result));
      await this.options.checkInputs?.(name);
      progress.results.push({ ...result, seed });
      progress.seconds = secondsBefore + (performance.now() - startedAt) / 1_000;
      this.#save(name);
    });
  }

  forgetPart(name: string): void {
    this.#progress.delete(name);
    rmSync(this.options.folderOf(name), { recursive: true, force: true });
  }

  hasResults(name: string): boolean {
    return this.#progressOf(name).results.length > 0;
  }

  hasPassed(name: string): boolean {
    return this.#failures(name).length === 0 && this.#pendingJobs(name).length === 0;
  }

  /** The time that these parts have run together. */
  minutesOf(...names: string[]): string {
    const seconds = names.reduce((sum, name) => sum + this.#progressOf(name).seconds, 0);
    return `${(seconds / 60).toFixed(1)} min`;
  }

  /** The inconclusive runs, the failed tests with the commands that replay them, and then the state of all parts. */
  summary(): string {
    const names = Object.keys(this.options.parts);
    const failed = names.filter((name) => this.#failures(name).length > 0);
    const pending = names.filter((name) => this.#pendingJobs(name).length > 0);
    const withMinutes = (name: string) => `${name} (${this.minutesOf(name)})`;
    const results = names.flatMap((name) => this.#progressOf(name).results);
    const inconclusive = inconclusiveLines(results);
    const list = (words: readonly string[]) => words.join(", ") || "none";
    return [
      ...inconclusive,
      ...this.#failedInstallations.map(({ name, log }) => `could not ${name}: see ${log}`),
      ...failed.flatMap((name) => this.#describeFailures(name)),
      `passed: ${list(names.filter((name) => this.hasPassed(name)).map(withMinutes))}`,
      `failed: ${list(failed.map(withMinutes))}`,
      `still to run: ${list(pending)}`,
      `${sumOf(results, "passed")} tests passed, ${sumOf(results, "failed")} failed, ${inconclusive.length} runs were inconclusive`,
    ].join("\n");
  }

  #describeFailures(name: string): string[] {
    return this.#failures(name).flatMap((result) => [
      ...failureLines(result),
      `  output: ${result.log}`,
      `  replay: bun run accept ${name} --seed ${result.seed} --only '${result.name}'`,
    ]);
  }

  #part(name: string): Part {
    return this.options.parts[name] as Part;
  }

  #progressOf(name: string): PartProgress {
    return this.#progress.getOrInsertComputed(name, () => {
      const file = this.#progressFile(name);
      return existsSync(file)
        ? JSON.parse(readFileSync(file, "utf8"))
        : { seconds: 0, results: [] };
    });
  }

  #progressFile(name: string): string {
    return join(this.options.folderOf(name), "progress.json");
  }

  #failures(name: string): SeededResult[] {
    return this.#progressOf(name).results.filter(({ failed }) => failed > 0);
  }

  #pendingJobs(name: string): Job[] {
    const finished = new Set(this.#progressOf(name).results.map((result) => result.name));
    const jobs = jobsOf(this.#part(name), this.options.seed, this.options.testFiles);
    return jobs.filter((job) => !finished.has(job.name));
  }

  /** Replaces the file in one step, since the run may be killed at any moment. */
  #save(name: string): void {
    const file = this.#progressFile(name);
    writeFileSync(`${file}.new`, JSON.stringify(this.#progressOf(name), null, 2));
    renameSync(`${file}.new`, file);
  }
}
