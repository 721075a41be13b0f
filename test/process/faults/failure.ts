// Reads the error detail of a failed call. Imports nothing of src.
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { BinaryReader, WireType } from "@bufbuild/protobuf/wire";
import type { Answer } from "../processes.ts";

const ERRORS_PAGE = readFileSync(
  join(import.meta.dir, "../../../docs/reference/errors.md"),
  "utf8",
);

/** A refused connection, and each error that the manual calls "not done". After other errors the outcome is unknown. */
export const NOTHING_DONE: ReadonlySet<string> = new Set([
  "refused",
  ...(ERRORS_PAGE.match(/(?<=^\| `)\w+(?=` +\| no +\|)/gm) ?? []),
]);

/** Errors that are violations under every fault. */
export const DEFECTS: ReadonlySet<string> = new Set([
  "internal",
  "invalid_argument",
  "not_found",
  "not_supported",
]);

/** Timeout of a call under faults, after which its client continues with another. */
export const CALL_TIMEOUT_MS = 5_000;

export interface Failure {
  /** Hedgerow's own code. Without an error detail: Connect's code or "unreachable". */
  readonly code: string;
  /** After a failed condition: id of the key's newest version; "" if there is none. */
  readonly current?: string;
  /** After a failed condition: its key. */
  readonly key?: string;
}

/** The text fields of hedgerow.v1.ErrorDetail, by their numbers. */
const FIELDS: Readonly<Record<number, keyof Failure>> = { 1: "code", 6: "current", 8: "key" };

/** A client's driver has no error detail, and gives the fields of `Failure` itself. */
export function failureOf(answer: Extract<Answer<unknown>, { ok: false }> & Failure): Failure {
  const detail = answer.details?.find(({ type }) => type === "hedgerow.v1.ErrorDetail");
  if (detail === undefined) return answer;
  const reader = new BinaryReader(Buffer.from(detail.value, "base64"));
  let failure: Failure = { code: answer.code };
  while (reader.pos < reader.len) {
    const [field, wireType] = reader.tag();
    const name = wireType === WireType.LengthDelimited ? FIELDS[field] : undefined;
    if (name === undefined) reader.skip(wireType, field);
    else failure = { ...failure, [name]: reader.string() };
  }
  return failure;
}
