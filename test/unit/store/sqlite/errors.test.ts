import type { SQLiteError } from "bun:sqlite";
import { expect, test } from "bun:test";
import type { ErrorCode } from "../../../../src/errors.ts";
import { isBusy, storeError } from "../../../../src/store/sqlite/errors.ts";

/** Extended result codes of sqlite.org/rescode.html. */
const BUSY_RECOVERY = 261;
const IOERR_FSYNC = 1034;
const CORRUPT_VTAB = 267;
const NOMEM = 7;
const FULL = 13;
const READONLY_DIRECTORY = 1544;
const CONSTRAINT = 19;

/** An error like those of bun:sqlite, which `instanceof` recognizes by the name. */
function failure(errno: number): SQLiteError {
  return Object.assign(new Error("what SQLite said"), {
    name: "SQLiteError",
    errno,
    byteOffset: -1,
  }) as SQLiteError;
}

test("an error before the commit has written nothing, and names its fix", () => {
  const expected: readonly (readonly [number, string])[] = [
    [IOERR_FSYNC, "check the disk"],
    [CORRUPT_VTAB, "restore it from a backup"],
    [FULL, "free some space"],
    [READONLY_DIRECTORY, "writable"],
    [CONSTRAINT, "what SQLite said"],
  ];
  for (const [errno, fix] of expected) {
    const error = storeError("x.db", failure(errno), "statement");
    expect(error.code).toBe("store_failed");
    expect(error.message).toContain(fix);
    expect(error.message).toContain("nothing was written");
  }
});

test("an error of the commit leaves the outcome unknown if it can follow the last frame", () => {
  const codes: [number, ErrorCode][] = [
    [IOERR_FSYNC, "outcome_unknown"],
    [NOMEM, "outcome_unknown"],
    [CORRUPT_VTAB, "outcome_unknown"],
    [FULL, "store_failed"],
  ];
  for (const [errno, code] of codes) {
    expect(storeError("x.db", failure(errno), "commit").code).toBe(code);
  }
});

test("temporary errors are distinguished from permanent ones", () => {
  expect(isBusy(failure(BUSY_RECOVERY))).toBe(true);
  expect(isBusy(failure(FULL))).toBe(false);
  expect(isBusy(new Error("database is locked"))).toBe(false);
});
