import { join } from "node:path";
import { createInterface } from "node:readline";
import { Readable } from "node:stream";

/** A child process that its disposal kills. */
export interface Child extends AsyncDisposable {
  readonly pid: number;
  /** The next line of stdout. Throws with stderr if there is none. */
  line(): Promise<string>;
  kill(): Promise<void>;
  /** Waits until the process has ended with code 0. Throws with stderr after another code. */
  done(): Promise<void>;
}

/** Starts a program of `children/`. */
export function startChild(script: string, ...args: string[]): Child {
  return startCommand([process.execPath, scriptPath(script), ...args]);
}

export function scriptPath(script: string): string {
  return join(import.meta.dir, "children", `${script}.ts`);
}

export function startCommand(command: string[]): Child {
  const child = Bun.spawn(command, { stdin: "ignore", stdout: "pipe", stderr: "pipe" });
  const lines = createInterface({ input: Readable.fromWeb(child.stdout as never) })[
    Symbol.asyncIterator
  ]();
  const stderr = new Response(child.stderr).text();
  const kill = async () => {
    child.kill("SIGKILL");
    await child.exited;
  };
  return {
    pid: child.pid,
    async line() {
      const next = await lines.next();
      if (!next.done) return next.value;
      throw new Error(`${command.join(" ")} ended: ${await stderr}`);
    },
    kill,
    async done() {
      if ((await child.exited) === 0) return;
      throw new Error(`${command.join(" ")} failed: ${await stderr}`);
    },
    [Symbol.asyncDispose]: kill,
  };
}
