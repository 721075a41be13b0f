// Spanner emulators for tests and benchmarks. Imports nothing of src.
import { existsSync, readdirSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { Client, credentials } from "@grpc/grpc-js";
import { freePort } from "../ports.ts";
import { findBinary, findEmulator } from "./find.ts";

const START_MS = 20_000;
/** Maximum time until an emulator that already runs accepts a connection. */
const ANSWER_MS = 4_000;

/** Emulators that end with this process. */
const running = new Set<Bun.Subprocess>();
process.on("exit", () => {
  for (const child of running) child.kill("SIGKILL");
});

/** An emulator that keeps its port over restarts. A restart loses its databases, which are in memory. */
export class Emulator implements AsyncDisposable {
  /** `host:port` for SPANNER_EMULATOR_HOST. */
  readonly host = `127.0.0.1:${freePort()}`;
  readonly #log = join(tmpdir(), `hedgerow-emulator-${this.host}.log`);
  #child: Bun.Subprocess | null = null;

  constructor(private readonly binary: string) {}

  /** Whether another party has ended it with SIGTERM. A crash does not count. */
  get isTerminated(): boolean {
    return this.#child?.signalCode === "SIGTERM";
  }

  /** Starts the emulator, and waits until it accepts connections. */
  async start(): Promise<void> {
    if (this.#child !== null) throw new Error("the emulator runs already");
    const flags = [
      `--host_port=${this.host}`,
      // Lets a new transaction end an idle one. By default it would wait for minutes.
      "--abort_current_transaction_probability=100",
    ];
    const child = Bun.spawn([this.binary, ...flags], {
      stdio: ["ignore", "ignore", Bun.file(this.#log)],
    });
    this.#child = child;
    running.add(child);
    try {
      const ended = child.exited.then((code) => {
        throw new Error(`it ended with code ${code}`);
      });
      await Promise.race([accepts(this.host, START_MS), ended]);
    } catch (error) {
      const log = readFileSync(this.#log, "utf8").slice(-8_000);
      await this.stop();
      throw new Error(`the Spanner emulator did not start: ${error}\n${log}`);
    }
  }

  /** Ends the emulator, also a paused one. */
  async stop(signal: NodeJS.Signals = "SIGKILL"): Promise<void> {
    const child = this.#child;
    if (child === null) return;
    this.#child = null;
    child.kill(signal);
    child.kill("SIGCONT");
    await child.exited;
    running.delete(child);
    rmSync(this.#log, { force: true });
  }

  /** Pauses all threads until `resume`. Connections stay open. */
  pause(): void {
    this.#signal("SIGSTOP");
    const tasks = `/proc/${this.#child?.pid}/task`;
    if (!existsSync(tasks)) return;
    const isPaused = () => readdirSync(tasks).every((task) => isStopped(`${tasks}/${task}`));
    for (let looks = 0; !isPaused(); looks++) {
      if (looks > 5_000) throw new Error("the emulator does not stop");
      Bun.sleepSync(1);
    }
  }

  resume(): void {
    this.#signal("SIGCONT");
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.stop();
  }

  #signal(signal: NodeJS.Signals): void {
    if (this.#child === null) throw new Error("the emulator does not run");
    this.#child.kill(signal);
  }
}

/** Starts an emulator for one test. Throws if none is installed. */
export async function startEmulator(): Promise<Emulator> {
  const found = findBinary();
  if ("missing" in found) throw new Error(found.missing);
  const emulator = new Emulator(found.binary);
  await emulator.start();
  return emulator;
}

let shared: Promise<string> | null = null;
let owned: Emulator | null = null;

/**
 * `host:port` of the emulator that all tests of this process share: SPANNER_EMULATOR_HOST, or one that the first call
 * starts.
 */
export function sharedEmulator(): Promise<string> {
  shared ??= startShared();
  return shared;
}

async function startShared(): Promise<string> {
  const found = findEmulator();
  if ("host" in found) {
    await accepts(found.host, ANSWER_MS);
    return found.host;
  }
  owned = await startEmulator();
  return owned.host;
}

/** Bun terminates child processes when a test times out. Without a restart all later tests would fail, too. */
export async function restartSharedEmulatorIfTerminated(): Promise<void> {
  if (!owned?.isTerminated) return;
  await owned.stop();
  await owned.start();
}

/** Ends the shared emulator if this process started it. */
export async function stopSharedEmulator(): Promise<void> {
  await shared?.catch(() => {}); // the tests got the error
  await owned?.stop();
  shared = null;
  owned = null;
}

/** Resolves when a gRPC server accepts a connection at `host`. */
async function accepts(host: string, withinMs: number): Promise<void> {
  const client = new Client(host, credentials.createInsecure(), {
    "grpc.use_local_subchannel_pool": 1,
    "grpc.initial_reconnect_backoff_ms": 20,
    "grpc.max_reconnect_backoff_ms": 100,
  });
  try {
    await new Promise<void>((resolve, reject) => {
      client.waitForReady(Date.now() + withinMs, (error) => (error ? reject(error) : resolve()));
    });
  } catch {
    throw new Error(`no Spanner emulator answers at ${host}`);
  } finally {
    client.close();
  }
}

/** Whether a thread is paused or has ended. */
function isStopped(task: string): boolean {
  return !existsSync(task) || /\) [TtZX] /.test(readFileSync(`${task}/stat`, "utf8"));
}
