// Turns the JSON of the client API into the rows of the checkers. Imports nothing of src.
import type { Entry } from "../processes.ts";

/** The entry with the fields that JSON omits, and its timestamp in microseconds. */
export function rowOf({ value = "", version = "", deleted = false, ...entry }: Entry) {
  return { ...entry, value, version, deleted, timestamp: microsOf(entry.timestamp) };
}

/** Microseconds since the epoch. */
export function microsOf(timestamp: string): number {
  const [seconds, fraction = ""] = timestamp.slice(0, -1).split(".");
  return Date.parse(`${seconds}Z`) * 1_000 + Number(fraction.padEnd(6, "0").slice(0, 6));
}
