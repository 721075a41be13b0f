import { HedgerowError, usageError } from "./errors.ts";

// Size limits of keys, values, names and messages. The checks throw `invalid_argument` or `too_large`.

/** Limits in bytes of UTF-8, which every store accepts. */
export const MAX_NAME_BYTES = 1024;
export const MAX_KEY_BYTES = 4096;
export const MAX_VALUE_BYTES = 2 * 1024 * 1024;
export const MAX_ID_BYTES = 128;
/** Maximum rows of one commit. */
export const MAX_BATCH_ENTRIES = 1000;
/** Maximum rows of one commit. Only a step needs more than a batch: two rows for each of 1,000 activities, and its own. */
export const MAX_COMMIT_ENTRIES = 2048;
/** Maximum bytes of a message or a broadcast, and of its reply. */
export const MAX_MESSAGE_BYTES = 4 * 1024 * 1024;
/** Maximum bytes of a queued call's key, which must fit into an index, and of its message. */
export const MAX_QUEUED_KEY_BYTES = 900;
export const MAX_QUEUED_MESSAGE_BYTES = 64 * 1024;
/** Maximum bytes of a topic's message: a sixteenth of a node's ring. */
export const MAX_TOPIC_MESSAGE_BYTES = 256 * 1024;
/** Maximum messages of one Publish request, and maximum bytes of their topics and data: a quarter of a node's ring. */
export const MAX_PUBLISH_MESSAGES = 1000;
export const MAX_PUBLISH_BYTES = 1024 * 1024;

/** Maximum bytes of a log's keys and values. */
export interface EntryLimits {
  readonly keyBytes: number;
  readonly valueBytes: number;
}

export const COMMON_LIMITS: EntryLimits = { keyBytes: MAX_KEY_BYTES, valueBytes: MAX_VALUE_BYTES };
/** Spanner's limits of a row's key and of a cell. Programs of Go's hedge write up to them. */
export const SPANNER_LIMITS: EntryLimits = { keyBytes: 8192, valueBytes: 10 * 1024 * 1024 };

/** Checks the name of a lock or semaphore. Throws `invalid_argument` or `too_large`. */
export function checkName(name: string, what = "name"): void {
  checkFilled(what, name, MAX_NAME_BYTES);
}

/** Whether `checkName` accepts the name. */
export function isName(name: string): boolean {
  return name !== "" && Buffer.byteLength(name) <= MAX_NAME_BYTES && name.isWellFormed();
}

/** Checks any key, including Hedgerow's own. */
export function checkKey(key: string, limits: EntryLimits = COMMON_LIMITS): void {
  checkFilled("key", key, limits.keyBytes);
}

export function checkValue(value: string, limits: EntryLimits = COMMON_LIMITS): void {
  checkText("value", value, limits.valueBytes);
}

/** Checks the size. `what` names the bytes in the error, as in "message". */
export function checkBytes(what: string, bytes: Uint8Array, maxBytes: number): void {
  if (bytes.length > maxBytes) throw tooLargeError(what, bytes.length, maxBytes);
}

/** Like `checkBytes`, for the UTF-8 of a text. */
export function checkBytesOfText(what: string, text: string, maxBytes: number): void {
  if (exceeds(text, maxBytes)) throw tooLargeError(what, Buffer.byteLength(text), maxBytes);
}

/** Checks a text that must not be empty. */
export function checkFilled(what: string, text: string, maxBytes: number): void {
  checkText(what, text, maxBytes);
  if (text === "") throw usageError(`${what} is empty: give one`);
}

/** Whether the text has more than `maxBytes` bytes of UTF-8. */
export function exceeds(text: string, maxBytes: number): boolean {
  // A UTF-16 unit takes one to three bytes of UTF-8, so most texts need no exact count.
  return (
    text.length > maxBytes || (text.length * 3 > maxBytes && Buffer.byteLength(text) > maxBytes)
  );
}

export function checkText(what: string, text: string, maxBytes: number): void {
  if (exceeds(text, maxBytes)) throw tooLargeError(what, Buffer.byteLength(text), maxBytes);
  if (!text.isWellFormed()) {
    throw usageError(`${what} is not well-formed Unicode: encode it as UTF-8`);
  }
}

function tooLargeError(what: string, bytes: number, maxBytes: number): HedgerowError {
  return new HedgerowError(
    "too_large",
    `${what} is ${bytes} bytes, the limit is ${maxBytes}: shorten it`,
  );
}

/** The longest wait for a lock or permit that a node can report to the leader: 49 days. Longer waits count as this one. */
export const MAX_WAITED_MS = 2 ** 32 - 1;
