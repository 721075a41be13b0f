import { mkdir, mkdtemp, readdir, readFile, rm } from "node:fs/promises";
import { availableParallelism } from "node:os";
import { join } from "node:path";
import type { Subprocess } from "bun";
import { NotHere } from "./harness.ts";

export const repository = join(import.meta.dir, "../..");

export const contenderPath = (file: string): string => join(repository, "bench/contenders", file);
const START_DEADLINE_MS = 20_000;
const STOP_DEADLINE_MS = 5_000;
/** Linux' unit of processor time in /proc. */
const TICK_US = 10_000;

const alive = new Set<Subprocess>();
// Ends all started processes with the benchmark.
process.on("exit", () => {
  for (const child of alive) child.kill("SIGKILL");
});

/** Returns the command, bound to one core if the system supports this. */
export function pinned(command: readonly string[], core: number | undefined): string[] {
  if (core === undefined || Bun.which("taskset") === null) return [...command];
  return ["taskset", "-c", String(core), ...command];
}

/** The core for runs in which all processes share one. */
export const sharedCore = availableParallelism() - 1;

interface ProgramOptions {
  /** Resolves with true when the program is ready. */
  readonly ready: () => Promise<boolean>;
  readonly environment?: Readonly<Record<string, string>>;
  readonly folder?: string;
}

/** Starts a program, and waits until it is ready. */
export async function startProgram(
  command: readonly string[],
  options: ProgramOptions,
): Promise<Subprocess> {
  const child = Bun.spawn([...command], {
    cwd: options.folder ?? repository,
    env: { ...process.env, ...options.environment },
    stdin: "ignore",
    stdout: "ignore",
    stderr: "ignore",
  });
  track(child);
  try {
    await waitUntil(`${command[0]} listens`, START_DEADLINE_MS, async () => {
      if (child.exitCode !== null) throw new Error(`${command.join(" ")}: ended at once`);
      return options.ready();
    });
  } catch (error) {
    await endProcess(child);
    throw error;
  }
  return child;
}

export function track(child: Subprocess): void {
  alive.add(child);
  void child.exited.finally(() => alive.delete(child));
}

/** Sends SIGTERM, and SIGKILL if the process does not end. */
export async function endProcess(child: Subprocess): Promise<void> {
  child.kill("SIGTERM");
  const timer = setTimeout(() => child.kill("SIGKILL"), STOP_DEADLINE_MS);
  await child.exited;
  clearTimeout(timer);
}

/** Sends SIGKILL. A graceful stop of a cluster's last members takes seconds. */
export async function killProcess(child: Subprocess): Promise<void> {
  child.kill("SIGKILL");
  await child.exited;
}

/** Maximum resident memory of a process since its start, in MB. NaN on other systems than Linux. */
export async function peakMemoryMb({ pid }: Pick<Subprocess, "pid">): Promise<number> {
  if (process.platform !== "linux") return Number.NaN;
  const status = await readFile(`/proc/${pid}/status`, "utf8");
  return (Number(/^VmHWM:\s+(\d+) kB$/m.exec(status)?.[1]) * 1_024) / 1e6;
}

export interface Handles {
  readonly descriptors: number;
  readonly threads: number;
}

/** The open file descriptors and the threads of a process. Needs Linux. */
export async function handlesOf({ pid }: Pick<Subprocess, "pid">): Promise<Handles> {
  const count = async (folder: string) => (await readdir(`/proc/${pid}/${folder}`)).length;
  return { descriptors: await count("fd"), threads: await count("task") };
}

/** Processor time of all threads of a process since its start, in µs. NaN on other systems than Linux. */
export async function processorTimeUs({ pid }: Pick<Subprocess, "pid">): Promise<number> {
  if (process.platform !== "linux") return Number.NaN;
  const stat = await readFile(`/proc/${pid}/stat`, "utf8");
  const [userTicks, systemTicks] = stat.slice(stat.lastIndexOf(")")).split(" ").slice(12);
  return (Number(userTicks) + Number(systemTicks)) * TICK_US;
}

/** Like `processorTimeUs`, with the process's children, living or ended. */
export async function treeProcessorTimeUs(pid: number): Promise<number> {
  if (process.platform !== "linux") return Number.NaN;
  let ticks = 0;
  for (const name of (await readdir("/proc")).filter((each) => /^\d+$/.test(each))) {
    const stat = await readFile(`/proc/${name}/stat`, "utf8").catch(() => ""); // the process has ended
    const fields = stat.slice(stat.lastIndexOf(")")).split(" ").map(Number);
    if (Number(name) !== pid && fields[2] !== pid) continue;
    for (const count of fields.slice(12, 16)) ticks += count; // user and system, then those of ended children
  }
  return ticks * TICK_US;
}

/** Polls until the condition is true. */
export async function waitUntil(
  what: string,
  deadlineMs: number,
  isSo: () => boolean | Promise<boolean>,
): Promise<void> {
  const end = performance.now() + deadlineMs;
  while (!(await isSo())) {
    if (performance.now() > end) throw new Error(`${what}: not within ${deadlineMs} ms`);
    await Bun.sleep(5);
  }
}

/** Whether a program accepts connections at this port of 127.0.0.1. */
export async function accepts(port: number): Promise<boolean> {
  try {
    const socket = await Bun.connect({ hostname: "127.0.0.1", port, socket: { data() {} } });
    socket.end();
    return true;
  } catch {
    return false;
  }
}

/** Throws NotHere if the program is not installed. */
export function requireProgram(name: string, debianPackage: string): void {
  if (Bun.which(name) === null) {
    throw new NotHere(`${name} is not installed (Debian: ${debianPackage})`);
  }
}

/** Creates a folder on the repository's disk, since the system's temporary folder may be in memory. */
export async function scratchFolder(): Promise<string> {
  const parent = join(repository, ".tmp");
  await mkdir(parent, { recursive: true });
  return mkdtemp(join(parent, "bench-"));
}

export async function removeFolder(folder: string): Promise<void> {
  await rm(folder, { recursive: true, force: true });
}
