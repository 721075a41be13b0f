import { type ChildProcessWithoutNullStreams, spawn } from "node:child_process";
import type { Socket } from "node:net";
import { createInterface } from "node:readline";

/** Maximum characters of the node's log in an error. */
const MAX_LOG = 4_000;

/** A process of `hedgerow test-node`. It stops when its stdin closes, so also when this process dies. */
export class TestNodeProcess {
  readonly #child: ChildProcessWithoutNullStreams;
  /** Resolves at the end of the process: with its error, or with null after exit code 0. */
  readonly #ended: Promise<string | null>;
  #log = "";

  constructor([program, ...words]: readonly [string, ...string[]], env: NodeJS.ProcessEnv) {
    // Detached, the node outlives a SIGKILL of the test's process group, and deletes its files.
    const child = spawn(program, words, { env, detached: true });
    this.#child = child;
    child.stderr.setEncoding("utf8").on("data", (text: string) => {
      this.#log = (this.#log + text).slice(-MAX_LOG);
      process.stderr.write(text);
    });
    this.#ended = new Promise((resolve) => {
      child.once("error", ({ message }) => resolve(message));
      child.once("close", (code, signal) =>
        resolve(code === 0 ? null : this.#log.trim() || `${program} ended with ${code ?? signal}`),
      );
    });
  }

  /** Returns the URL that the node prints when it is ready. From then on the node does not keep this process alive. */
  async ready(): Promise<string> {
    const lines = createInterface(this.#child.stdout);
    const printed = new Promise<string>((resolve) => lines.once("line", resolve));
    const line = await Promise.race([printed, this.#ended.then(() => "")]);
    if (line.startsWith("http")) {
      for (const handle of this.#handles) handle.unref?.();
      return line;
    }
    const problem = (await this.#end()) ?? `${this.#child.spawnfile} printed no URL`;
    throw new Error(`the test node did not start: ${problem}`);
  }

  async stop(): Promise<void> {
    const problem = await this.#end();
    if (problem !== null) throw new Error(`the test node has failed: ${problem}`);
  }

  #end(): Promise<string | null> {
    for (const handle of this.#handles) handle.ref?.();
    this.#child.stdin.destroy();
    return this.#ended;
  }

  /** Pipes are sockets on Node. On Bun only some have these methods. */
  get #handles(): Partial<Pick<Socket, "ref" | "unref">>[] {
    const { stdin, stdout, stderr } = this.#child;
    return [this.#child, stdin, stdout, stderr] as object[];
  }
}
