import { HedgerowError } from "../errors.ts";
import type { CallOptions, Clock, Random } from "../runtime/runtime.ts";
import type { SettingStore } from "./ports.ts";

export const DEFAULT_TIMEOUT_MS = 10_000;

/**
 * Checks that a call may start. Throws `canceled` (or the signal's own HedgerowError), or `unavailable` without time
 * left.
 */
export function checkStart(what: string, options: CallOptions): void {
  if (options.signal?.aborted) throw canceledError(what, options.signal);
  if ((options.timeoutMs ?? DEFAULT_TIMEOUT_MS) <= 0) {
    throw new HedgerowError(
      "unavailable",
      `${what}: no time was left, nothing was done: give the call more time`,
    );
  }
}

export type TimedOptions = CallOptions & { readonly timeoutMs: number };

/** For a call of several steps: returns its options with the time that is left. */
export function timeLeft(clock: Clock, options: CallOptions): () => TimedOptions {
  const deadline = clock.now() + (options.timeoutMs ?? DEFAULT_TIMEOUT_MS);
  return () => ({ ...options, timeoutMs: deadline - clock.now() });
}

/** The error of a call whose signal aborted before anything was done. */
export function canceledError(what: string, signal: AbortSignal): HedgerowError {
  const reason: unknown = signal.reason;
  if (reason instanceof HedgerowError) return reason;
  return new HedgerowError("canceled", `${what}: cancelled by the caller; nothing was done`);
}

/**
 * The random id of a database, which distinguishes databases that had the same name one after another. The first node
 * creates it.
 */
export async function databaseId(
  settings: SettingStore,
  random: Random,
  options: CallOptions,
): Promise<string | null> {
  const id = await settings.read("database", options);
  return id ?? settings.change("database", null, random.id(), options);
}

export function storeClosedError(what: string): HedgerowError {
  return new HedgerowError("stopped", `${what}: the store is closed`);
}

export function fencedError(name: string): HedgerowError {
  return new HedgerowError(
    "fenced",
    `the lock ${JSON.stringify(name)} was taken over, nothing was written: acquire it again`,
  );
}

/** The error of an unconfirmed write. `database`: its name in messages. `response`: the error that came instead. */
export function unknownOutcomeError(
  what: string,
  database: string,
  { cause, response }: { readonly cause?: unknown; readonly response?: string | undefined } = {},
): HedgerowError {
  const instead = response === undefined ? "" : `, and says ${response}`;
  return new HedgerowError(
    "outcome_unknown",
    `${what}: ${database} did not confirm the commit${instead}: check whether it was written before you repeat the call`,
    { cause },
  );
}
