import { createInterface } from "node:readline";
import { Readable } from "node:stream";
import type { Subprocess } from "bun";

/** A process that prints one line of JSON when it is ready, and one for each line that it reads. It ends with its stdin. */
export class JsonLinesProcess implements AsyncDisposable {
  readonly #child: Subprocess<"pipe", "pipe", "inherit">;
  readonly #lines: AsyncIterator<string>;

  constructor(
    private readonly name: string,
    command: readonly string[],
  ) {
    this.#child = Bun.spawn([...command], { stdin: "pipe", stderr: "inherit" });
    const input = Readable.from(this.#child.stdout);
    this.#lines = createInterface({ input })[Symbol.asyncIterator]();
  }

  get pid(): number {
    return this.#child.pid;
  }

  async read(): Promise<unknown> {
    const { done, value } = await this.#lines.next();
    if (done) throw new Error(`${this.name} has ended: see its error above`);
    return JSON.parse(value);
  }

  /** Returns the process's response. */
  async send(request: object): Promise<unknown> {
    await this.#child.stdin.write(`${JSON.stringify(request)}\n`);
    return this.read();
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#child.stdin.end();
    await this.#child.exited;
  }
}
