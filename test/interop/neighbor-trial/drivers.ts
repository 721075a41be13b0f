import { tmpdir } from "node:os";
import { join } from "node:path";
import type { Process } from "../../kit/cli/process-kit.ts";
import { startProcess } from "../../kit/cli/serve-kit.ts";
import { installPythonClient } from "../../kit/python.ts";
import { buildGoProgram } from "../go-kit.ts";

const here = (file: string) => join(import.meta.dir, file);

/** With `-B` Python writes no bytecode of common.py into the repository. */
const python = (file: string) => async () => [await installPythonClient(), "-B", here(file)];

export const NEIGHBOR_DRIVERS = {
  Node: async () => ["node", here("driver.mjs")],
  "Python with threads": python("driver_threads.py"),
  "Python with asyncio": python("driver_asyncio.py"),
  Go: async () => [
    await buildGoProgram([here("driver.go"), here("neighbor.go"), here("loader.go")]),
  ],
} satisfies Record<string, () => Promise<readonly string[]>>;

export type Client = keyof typeof NEIGHBOR_DRIVERS;

/** An event of DRIVER.md. */
export type DriverEvent =
  | { event: "attached" }
  | { event: "called"; name: string; ms: number; error?: string }
  | { event: "ran"; time: number }
  | { event: "lost"; name: string }
  | { event: "granted"; error?: string }
  | { event: "loaded"; rounds: number; errors: string[] };

/** A driver's process, which is killed when the test ends. */
export class Driver {
  readonly #process: Process;

  constructor(command: readonly string[], url: string, roles: string, patienceMs: number) {
    this.#process = startProcess([url, roles, `${patienceMs}`], tmpdir(), {}, command);
  }

  get pid(): number {
    return this.#process.child.pid;
  }

  get log(): string {
    return this.#process.stderr;
  }

  async send(method: string, fields: object = {}): Promise<void> {
    const { stdin } = this.#process.child;
    await Promise.all([stdin.write(`${JSON.stringify({ method, ...fields })}\n`), stdin.flush()]);
  }

  /** Returns the events since the last call. Throws if the driver has exited. */
  takeEvents(): DriverEvent[] {
    const { child, stdout } = this.#process;
    if (child.exitCode !== null || child.signalCode !== null)
      throw new Error(`a driver has exited: ${this.log}`);
    const lines = stdout.split("\n");
    this.#process.stdout = lines.pop() ?? "";
    return lines.map((line) => JSON.parse(line));
  }
}
