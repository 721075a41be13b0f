import { Process } from "../../kit/cli/process-kit.ts";
import { until } from "../../kit/wait.ts";

/** A process that prints one line of JSON at its start, and one for each line that it reads. */
export class ReportingProgram implements AsyncDisposable {
  readonly #process: Process;

  constructor(command: readonly string[], args: readonly string[]) {
    this.#process = new Process([...args], "/tmp", {}, [...command]);
  }

  async started(): Promise<this> {
    await this.#process.waitForOutput(/^\{.*\n/);
    return this;
  }

  async report<Report>(request = ""): Promise<Report> {
    await this.started();
    const lines = (): string[] => this.#process.stdout.split("\n").slice(0, -1);
    const { length } = lines();
    this.#process.child.stdin.write(`${request}\n`);
    await this.#process.child.stdin.flush();
    return JSON.parse(await until("the program reports", () => lines()[length]));
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#process.child.kill("SIGKILL");
    await this.#process.ended();
  }
}
