import { SQLiteError } from "bun:sqlite";
import { HedgerowError, messageOf } from "../../errors.ts";

/** Phase of the call in which SQLite failed. The outcome can only be unknown at the commit. */
export type Phase = "statement" | "commit";

// Primary result codes of sqlite.org/rescode.html. Extended codes have them in their low byte.
const BUSY = 5;
const LOCKED = 6;
const NOMEM = 7;
const READONLY = 8;
const IOERR = 10;
const CORRUPT = 11;
const FULL = 13;
const CANTOPEN = 14;
const PROTOCOL = 15;
const CONSTRAINT = 19;
const NOTADB = 26;

/** Codes with which a commit fails before its last frame is written. */
const NOT_COMMITTED: ReadonlySet<number> = new Set([BUSY, LOCKED, READONLY, FULL, CONSTRAINT]);

const FIXES: Readonly<Record<number, string>> = {
  [NOMEM]: "out of memory: give the process more",
  [READONLY]: "cannot be written: make the file and its directory writable for this user",
  [IOERR]: "input/output error: check the disk and its file system",
  [CORRUPT]: "is damaged: restore it from a backup, or move it away to start again",
  [FULL]: "the disk is full: free some space",
  [CANTOPEN]: "cannot be opened: check the path and the permissions of the file and its directory",
  [NOTADB]: "is not a SQLite database: name another file",
};

/** Whether another connection blocked the call. A retry may succeed. */
export function isBusy(error: unknown): boolean {
  if (!(error instanceof SQLiteError)) return false;
  const primary = error.errno & 0xff;
  return primary === BUSY || primary === LOCKED || primary === PROTOCOL;
}

/** The error for a file that cannot be used. `problem` begins with the file's path, and ends with the fix. */
export function fileError(problem: string): HedgerowError {
  return new HedgerowError("store_failed", `SQLite file ${problem}`);
}

/** Converts SQLite's errors. No other code does. */
export function storeError(path: string, error: unknown, phase: Phase): HedgerowError {
  if (!(error instanceof SQLiteError)) return HedgerowError.from(error);
  const primary = error.errno & 0xff;
  const fix = FIXES[primary] ?? messageOf(error);
  // The frames of a commit may have reached the disk although the sync or the update of the WAL's index failed.
  if (phase === "commit" && !NOT_COMMITTED.has(primary)) {
    return new HedgerowError(
      "outcome_unknown",
      `SQLite file ${path}: ${fix}; then check whether the write was done`,
      { cause: error },
    );
  }
  return new HedgerowError("store_failed", `SQLite file ${path}: ${fix}; nothing was written`, {
    cause: error,
  });
}
