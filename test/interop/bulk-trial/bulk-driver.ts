import { tmpdir } from "node:os";
import type { Process } from "../../kit/cli/process-kit.ts";
import { startProcess } from "../../kit/cli/serve-kit.ts";
import { until } from "../../kit/wait.ts";
import type { Language } from "../watch-trial/programs.ts";
import { BULK_DRIVERS } from "./drivers.ts";
import { FILLING } from "./items.ts";

/** Time after which a driver counts as hung. */
const HUNG_MS = 600_000;

/** The fields of an event of DRIVER.md. */
export interface Outcome {
  readonly code?: string;
  readonly message?: string;
  readonly handle?: string;
  readonly tiers?: readonly number[];
  readonly count?: number;
  readonly sha256?: string;
  readonly outcomes?: readonly string[];
  readonly isHeld?: boolean;
  readonly sends?: readonly { readonly ms: number; readonly reply: string }[];
}

const commands: Partial<Record<Language, Promise<readonly string[]>>> = {};

/** A driver's process, which is killed when the test ends. */
export class BulkDriver {
  /** The events that `next` has not returned yet. */
  readonly #events: (Outcome & { readonly event: string })[] = [];
  #parsedChars = 0;

  private constructor(
    readonly language: Language,
    private readonly process: Process,
  ) {}

  /** `command` replaces the language's driver, as by one with an older client. */
  static async start(
    language: Language,
    url: string,
    command?: readonly string[],
  ): Promise<BulkDriver> {
    if (command === undefined) commands[language] ??= BULK_DRIVERS[language]();
    const process = startProcess(
      [url, FILLING],
      tmpdir(),
      {},
      command ?? (await commands[language]),
    );
    return new BulkDriver(language, process);
  }

  get pid(): number {
    return this.process.child.pid;
  }

  /** Runs a command, and returns its result or its error. */
  async attempt(method: string, fields: object = {}): Promise<Outcome> {
    await this.begin(method, fields);
    return await this.next("returned");
  }

  /** Like `attempt`, but throws the error. */
  async call(method: string, fields: object = {}): Promise<Outcome> {
    const outcome = await this.attempt(method, fields);
    if (outcome.code === undefined) return outcome;
    throw new Error(`${method} in ${this.language}: ${outcome.code}: ${outcome.message}`);
  }

  /** Starts a command, whose end is the next event `returned`. */
  async begin(method: string, fields: object = {}): Promise<void> {
    const { stdin } = this.process.child;
    await Promise.all([stdin.write(`${JSON.stringify({ method, ...fields })}\n`), stdin.flush()]);
  }

  /** Ends the pause of `Read`, and returns its outcome. */
  resume(): Promise<Outcome> {
    return this.attempt("");
  }

  /** Whether `next` would return at once. */
  has(name: string): boolean {
    const { stdout } = this.process;
    const end = stdout.lastIndexOf("\n") + 1;
    for (const line of stdout.slice(this.#parsedChars, end).split("\n").slice(0, -1))
      this.#events.push(JSON.parse(line));
    this.#parsedChars = end;
    return this.#events.some(({ event }) => event === name);
  }

  /** Waits for the next event of this name. Throws if the driver has exited. */
  async next(name: string): Promise<Outcome> {
    const { child } = this.process;
    const hasExited = () => child.exitCode !== null || child.signalCode !== null;
    await until(`${this.language} prints ${name}`, () => this.has(name) || hasExited(), HUNG_MS);
    const index = this.#events.findIndex(({ event }) => event === name);
    if (index === -1) {
      await this.process.ended();
      throw new Error(`the driver of ${this.language} has exited: ${this.process.stderr}`);
    }
    const { event: _, ...outcome } = this.#events.splice(index, 1)[0] ?? {};
    return outcome;
  }

  kill(): void {
    this.process.child.kill("SIGKILL");
  }
}
