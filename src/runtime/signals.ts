// The signals of a process on Bun, Node and Deno. The client for browsers has this file too, so it imports no built-in
// module.

/** The signals that ask a process to end, with their numbers, which are the same on all systems. */
const NUMBERS = { SIGTERM: 15, SIGINT: 2, SIGHUP: 1 } as const;

export type StopSignal = keyof typeof NUMBERS;

export const STOP_SIGNALS = Object.keys(NUMBERS) as readonly StopSignal[];

/** Milliseconds within which a repeated signal counts as one. `bun run` may send Ctrl-C a second time. */
export const SAME_SIGNAL_MS = 500;

/** False in browsers, also if a bundler has added its stand-in for `process`. */
export function hasSignals(): boolean {
  return typeof globalThis.process?.kill === "function";
}

/**
 * Whether this process was started with `signal` ignored, as `nohup` does with SIGHUP. Only Bun is asked: Node resets
 * all signals at its start, and Deno would need all permissions for the file.
 */
export function isIgnored(signal: StopSignal): boolean {
  const { process } = globalThis;
  if (process.platform !== "linux" || !("Bun" in globalThis)) return false;
  const status = process.getBuiltinModule("node:fs").readFileSync("/proc/self/status", "utf8");
  const mask = /^SigIgn:\s*([0-9a-f]+)$/m.exec(status)?.[1];
  const bit = BigInt(NUMBERS[signal] - 1);
  return mask !== undefined && ((BigInt(`0x${mask}`) >> bit) & 1n) === 1n;
}

/**
 * Ends this process by `signal`. Exits with 128 + its number where that would not work: process 1 of a container ignores
 * a signal without a listener, and Deno asks for a permission to send one.
 */
export function endBySignal(signal: StopSignal): void {
  const { process } = globalThis;
  if (process.pid === 1 || "Deno" in globalThis) process.exit(128 + NUMBERS[signal]);
  process.kill(process.pid, signal);
}

/**
 * Number of listeners per signal that the package `signal-exit` has. It cleans up and repeats the signal, but only if
 * there is no other listener.
 */
export function signalExitListeners(): number {
  const emitters = [
    Reflect.get(globalThis, Symbol.for("signal-exit emitter")),
    Reflect.get(globalThis.process, "__signal_exit_emitter__"),
  ] as ({ readonly count?: number } | undefined)[];
  return emitters.reduce((sum, emitter) => sum + (emitter?.count ?? 0), 0);
}
