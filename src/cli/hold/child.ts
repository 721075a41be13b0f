import { existsSync } from "node:fs";
import { sleep } from "../../runtime/operation.ts";
import { isRunning, sendSignal } from "../../runtime/processes.ts";
import type { Clock } from "../../runtime/runtime.ts";
import type { Environment } from "../flag.ts";
import { signalExit } from "../exit.ts";

/** Shell exit codes for a command that does not exist, and for one that cannot be run. */
const NOT_FOUND = 127;
const NOT_RUNNABLE = 126;
const POLL_EVERY_MS = 20;

const FIXES: Readonly<Record<string, string>> = {
  ENOENT: "no such command",
  EACCES: "cannot be run: name a file that may be executed (chmod +x)",
  ENOEXEC: "cannot be run: begin the script with a line such as #!/bin/sh",
};

/** The command that runs while a claim is held. */
type HeldCommand = Exclude<ReturnType<typeof startCommand>, { problem: string }>;

/**
 * Starts the command with this process's stdin, stdout and stderr. If that fails, returns the reason and the exit code.
 * `ownGroup`: the command gets its own session and process group, so its child processes get signals too. On a terminal
 * this must be false, since the command could not read.
 */
export function startCommand(command: readonly string[], env: Environment, ownGroup: boolean) {
  try {
    const child = Bun.spawn([...command], {
      stdin: "inherit",
      stdout: "inherit",
      stderr: "inherit",
      env: { ...env },
      detached: ownGroup,
    });
    const target = ownGroup ? -child.pid : child.pid;
    return {
      problem: undefined,
      pid: child.pid,
      /** Target for kill(2): the process, or its whole process group if negative. */
      target,
      /** The exit code as in a shell: 128 plus the signal's number if a signal ended the command. */
      exited: child.exited.then(() => child.exitCode ?? signalExit(child.signalCode ?? 0)),
      /** Sends a signal to all processes of `target`. */
      signal: (name: NodeJS.Signals) => void sendSignal(target, name),
      /** Whether a process of `target` is running. */
      isRunning: () => isRunning(target),
    };
  } catch (cause) {
    const code = cause instanceof Error && "code" in cause ? String(cause.code) : "";
    return startFailure(command[0] ?? "", code);
  }
}

/** The reason and the exit code if no executable file has the command's name; else null. */
export function missingCommand([program = ""]: readonly string[], { PATH }: Environment) {
  if (program !== "" && Bun.which(program, PATH === undefined ? {} : { PATH }) !== null)
    return null;
  return startFailure(program, program.includes("/") && existsSync(program) ? "EACCES" : "ENOENT");
}

function startFailure(program: string, code: string): { problem: string; exitCode: number } {
  const problem = `${program || '""'}: ${FIXES[code] ?? `cannot be run (${code})`}`;
  return { problem, exitCode: code === "ENOENT" ? NOT_FOUND : NOT_RUNNABLE };
}

/** Waits until no process of the command's group is running. Kills the group after `killAfterMs`. */
export async function awaitGroupEnd(
  clock: Clock,
  child: HeldCommand,
  killAfterMs: number,
): Promise<void> {
  const killAt = clock.now() + killAfterMs;
  while (child.isRunning() && clock.now() < killAt) await sleep(clock, POLL_EVERY_MS);
  child.signal("SIGKILL");
  await child.exited;
}

/**
 * Shell script that ends the command if this process ends in any way, which closes the script's stdin. The command
 * gets ten seconds between SIGTERM and SIGKILL. Then `"$@"` releases the claim.
 */
const GUARD = `read -r _
target=$1 tenths=0
shift
kill -TERM "$target" 2>/dev/null
while kill -0 "$target" 2>/dev/null; do
  [ "$tenths" -lt 100 ] || kill -KILL "$target" 2>/dev/null
  sleep 0.1 2>/dev/null || { sleep 1; tenths=$((tenths + 9)); }
  tenths=$((tenths + 1))
done
exec "$@"`;

/**
 * Ends `target` (a process, or a process group if negative) if this process is killed, then runs `release`. Otherwise
 * the command would continue, and its claim would last until the lease expires. The result's `end` cancels the guard.
 * Returns null on machines without a shell.
 */
export function killCommandOnExit(target: number, release: readonly string[]) {
  if (Bun.which("sh") === null) return null;
  const guard = Bun.spawn(["sh", "-c", GUARD, "hedgerow-guard", String(target), ...release], {
    stdin: "pipe",
    stdout: "ignore",
    stderr: "ignore",
    // Detached, since a signal to the terminal's group may be what kills this process.
    detached: true,
  });
  guard.unref();
  return {
    pid: guard.pid,
    end: () => guard.kill("SIGKILL"),
    /** Whether a signal has ended the guard. A service manager sends its signal to all processes of the service. */
    wasSignaled: () => guard.signalCode !== null,
  };
}
