import { constants } from "node:os";
import { HedgerowError, isErrorCode, messageOf } from "../errors.ts";
import { oneLine } from "../observe/format.ts";
import type { CliContext } from "./context.ts";

/**
 * Exit codes of `lock` and `semaphore acquire`, like those of timeout(1). Otherwise they return the command's own
 * code.
 */
export const HOLD_EXIT = {
  /** The claim was not acquired in time, and the command was not run. */
  notAcquired: 124,
  /** The claim was lost while the command ran. */
  lost: 125,
} as const;

/** 2 for invalid usage or configuration, 1 for any other failure. */
export function exitCodeOf(error: unknown): 1 | 2 {
  return HedgerowError.is(error, "invalid_argument", "too_large", "wrong_cluster") ? 2 : 1;
}

type Run<Rest extends unknown[]> = (
  context: CliContext,
  ...rest: Rest
) => Promise<number> | Promise<void>;

type WrappedRun<Rest extends unknown[]> = (context: CliContext, ...rest: Rest) => Promise<number>;

/** Wraps the `run` of a command that runs until it is stopped. A signal during its start also returns 0. */
export function stoppable<Rest extends unknown[]>(run: Run<Rest>): WrappedRun<Rest> {
  return whenStopped(run, () => 0);
}

/** Wraps the `run` of a command that has an end. A signal before that end fails it, so a Job does not count as complete. */
export function interruptible<Rest extends unknown[]>(run: Run<Rest>): WrappedRun<Rest> {
  return whenStopped(run, (cause) => {
    throw interruptedError(cause);
  });
}

export function interruptedError(cause: unknown): HedgerowError {
  return new HedgerowError("canceled", "stopped before the end: run the command again", { cause });
}

function whenStopped<Rest extends unknown[]>(
  run: Run<Rest>,
  exitCodeAfter: (canceled: HedgerowError) => number,
): WrappedRun<Rest> {
  return async (context, ...rest) => {
    try {
      return (await run(context, ...rest)) ?? 0;
    } catch (error) {
      if (context.stop.aborted && HedgerowError.is(error, "canceled")) return exitCodeAfter(error);
      throw error;
    }
  };
}

/** Exit code as in a shell: 128 plus the number of the signal that ended the process. */
export function signalExit(signal: NodeJS.Signals | number): number {
  const numbers: Readonly<Record<string, number>> = constants.signals;
  return 128 + (typeof signal === "number" ? signal : (numbers[signal] ?? 0));
}

/**
 * Formats an error as one line with the command's name, the problem, the fix, and the code under which
 * docs/reference/errors.md lists the error.
 */
export function errorLine(program: string, error: unknown): string {
  const message = oneLine(messageOf(error).trim()) + codeAfter(error);
  const words = program.split(" ");
  const own = [words.slice(1).join(" "), words.at(-1)].map((name) => `${name}: `);
  const [named] = own.filter((name) => message.startsWith(name));
  return `${program}: ${message.slice(named?.length ?? 0)}\n`;
}

/** The line for a failure that the command retries. It drops the message's own advice to try again. */
export function retryLine({ message }: Pick<Error, "message">): string {
  return errorLine("hedgerow", `${message.replace(/: try again( later)?$/, "")}: trying again`);
}

/** The error's code in brackets; empty for invalid usage, and if the message already ends with a code. */
function codeAfter(error: unknown): string {
  if (!HedgerowError.is(error) || error.code === "invalid_argument") return "";
  const [, last = ""] = /\((\w+)\)$/.exec(error.message) ?? [];
  return isErrorCode(last) ? "" : ` (${error.code})`;
}
