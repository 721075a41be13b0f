import { readdirSync, readFileSync, readlinkSync } from "node:fs";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { Readable } from "node:stream";
import type { PrepareDriver } from "../../../interop/client-trial/drivers.ts";
import { buildGoProgram } from "../../../interop/go-kit.ts";
import { installPythonClient } from "../../../kit/python.ts";
import { until } from "../../../kit/wait.ts";
import type { Node } from "../../processes.ts";

export const LANGUAGES = ["Go", "Node", "Python"] as const;
export type Language = (typeof LANGUAGES)[number];
type Consumer = "awake" | "sleeper";

/** Timeout of calls and waits whose duration is not the subject. */
export const PATIENCE_MS = 120_000;

const here = (file: string): string => join(import.meta.dir, file);

export const WATCHER_DRIVERS: Readonly<Record<Language, PrepareDriver>> = {
  Go: async () => [await buildGoProgram(here("driver.go"))],
  Node: async () => ["node", "--expose-gc", here("driver.mjs")],
  Python: async () => [await installPythonClient(), here("driver.py")],
};

/** The value of a key's version. The driver reports its number, which is 1 for the oldest. */
export function versionValue(number: number, payload = ""): string {
  return `${number}`.padStart(8, "0") + payload;
}

export function watchesOf(node: Node): Promise<number> {
  return node.metric("hedgerow_watches");
}

export function median(values: readonly number[]): number {
  return values.toSorted((a, b) => a - b)[values.length >> 1] ?? Number.NaN;
}

/** A driver of DRIVER.md. Each wait fails if a consumer got other versions than 1, 2, 3 and so on, or a lease was lost. */
export class WatcherProcess implements AsyncDisposable {
  /** The time at which the driver reported each version, of all keys. */
  readonly arrivals: Readonly<Record<Consumer, number[]>> = { awake: [], sleeper: [] };
  readonly mirror = { number: 0, unsyncedReads: 0 };
  readonly #child: Bun.Subprocess<"pipe", "pipe", "inherit">;
  /** By consumer and key. */
  readonly #lastNumbers = new Map<string, number>();
  #problem: string | null = null;
  #commandsDone = 0;

  constructor(command: readonly string[], urls: readonly string[]) {
    this.#child = Bun.spawn([...command, ...urls], { stdin: "pipe", stderr: "inherit" });
    createInterface({ input: Readable.from(this.#child.stdout) })
      .on("line", (line) => this.#receive(line))
      .on("close", () => (this.#problem ??= "the driver has exited: see its error above"));
  }

  async run(command: string): Promise<void> {
    const before = this.#commandsDone;
    await this.#child.stdin.write(`${command}\n`);
    await this.until(command, () => this.#commandsDone > before);
  }

  async until(what: string, condition: () => boolean | Promise<boolean>): Promise<void> {
    const holds = (): boolean | Promise<boolean> => {
      if (this.#problem !== null) throw new Error(`${what}: ${this.#problem}`);
      return condition();
    };
    await until(what, holds, PATIENCE_MS);
  }

  /** Waits until the nodes have `count` watches in all. */
  untilWatched(nodes: readonly Node[], count: number): Promise<void> {
    return this.until(`${count} watches`, async () => {
      await Bun.sleep(100); // more requests for their metrics would slow the nodes
      const counts = await Promise.all(nodes.map(watchesOf));
      return counts.reduce((sum, each) => sum + each) >= count;
    });
  }

  /** Waits until the consumers of this kind have got `count` versions in all. */
  untilReceived(consumer: Consumer, count: number): Promise<void> {
    return this.until(`${count} versions`, () => this.arrivals[consumer].length >= count);
  }

  /** Anonymous resident memory, in bytes. */
  get memory(): number {
    const status = unlessGone(() => readFileSync(`/proc/${this.#child.pid}/status`, "utf8"), "");
    return Number(/^RssAnon:\s+(\d+) kB$/m.exec(status)?.[1]) * 1_024;
  }

  async memoryWithoutGarbage(): Promise<number> {
    await this.run("collect");
    await Bun.sleep(500); // Node frees buffers on another thread
    await this.run("collect");
    return this.memory;
  }

  /** Number of the driver's sockets, without its Unix sockets. The kernel's list of TCP sockets takes too long to read. */
  get connections(): number {
    const folder = `/proc/${this.#child.pid}`;
    const descriptors = unlessGone(() => readdirSync(`${folder}/fd`), []);
    const links = descriptors.map((fd) => unlessGone(() => readlinkSync(`${folder}/fd/${fd}`), ""));
    const unixSockets = readFileSync("/proc/net/unix", "utf8").split("\n");
    const unixLinks = new Set(unixSockets.map((line) => `socket:[${line.split(/\s+/)[6]}]`));
    return links.filter((link) => link.startsWith("socket:") && !unixLinks.has(link)).length;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#child.kill("SIGKILL");
    await this.#child.exited;
  }

  #receive(line: string): void {
    const [event, key, digits] = line.split(" ");
    const number = Number(digits);
    if (event === "done") this.#commandsDone++;
    else if (event === "synced") this.mirror.number = number;
    else if (event === "unsynced") this.mirror.unsyncedReads++;
    else if (event === "awake" || event === "sleeper") {
      const due = (this.#lastNumbers.get(`${event} ${key}`) ?? 0) + 1;
      if (number !== due) this.#problem ??= `the driver reported "${line}" in place of ${due}`;
      this.#lastNumbers.set(`${event} ${key}`, number);
      this.arrivals[event].push(performance.now());
    } else this.#problem ??= `the driver reported "${line}"`;
  }
}

/** Returns `absent` for a descriptor that was closed meanwhile, or a driver that has exited. The next wait reports an exit. */
function unlessGone<T>(read: () => T, absent: T): T {
  try {
    return read();
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === "ENOENT") return absent;
    throw error;
  }
}

/** Reads a figure each 50 ms until it is disposed, and keeps the maximum. */
export class PeakMeter implements Disposable {
  #peak = 0;
  readonly #timer: Timer;

  constructor(private readonly read: () => number) {
    this.#timer = setInterval(() => this.peak(), 50);
  }

  peak(): number {
    this.#peak = Math.max(this.#peak, this.read());
    return this.#peak;
  }

  [Symbol.dispose](): void {
    clearInterval(this.#timer);
  }
}
