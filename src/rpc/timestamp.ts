import type { Timestamp } from "@bufbuild/protobuf/wkt";
import { HedgerowError } from "../errors.ts";

/** Converts microseconds since the epoch. */
export function timestampOf(micros: number): Timestamp {
  const seconds = Math.floor(micros / 1e6);
  return {
    $typeName: "google.protobuf.Timestamp",
    seconds: BigInt(seconds),
    nanos: (micros - seconds * 1e6) * 1000,
  };
}

/** Limits of a protobuf time in seconds since the epoch: the beginning of the year 1, and the end of 9999. */
const FIRST_SECOND = -62_135_596_800n;
const LAST_SECOND = 253_402_300_799n;

/** Microseconds since the epoch; 0 for none. Throws `outcome_unknown` for an invalid time in a response. */
export function microsOf(timestamp: Timestamp | undefined): number {
  if (timestamp === undefined) return 0;
  const { seconds, nanos } = timestamp;
  if (seconds < FIRST_SECOND || seconds > LAST_SECOND || nanos < 0 || nanos >= 1e9) {
    throw new HedgerowError(
      "outcome_unknown",
      "the response is unreadable: it has an invalid time",
    );
  }
  return Number(seconds) * 1e6 + Math.floor(nanos / 1000);
}

/** A time in a response as RFC 3339, with the necessary fraction. */
export function timeText(timestamp: Timestamp | undefined): string {
  return rfc3339Micros(microsOf(timestamp));
}

/** RFC 3339 in whole seconds, like Go's time.RFC3339: `2025-01-02T03:04:05Z`. */
export function rfc3339(micros: number): string {
  return rfc3339Micros(Math.floor(micros / 1e6) * 1e6);
}

/** RFC 3339 with the necessary fraction: `2025-01-02T03:04:05.123456Z`. */
export function rfc3339Micros(micros: number): string {
  const seconds = Math.floor(micros / 1e6);
  const text = new Date(seconds * 1000).toISOString().slice(0, -".000Z".length);
  const fraction = String(micros - seconds * 1e6).padStart(6, "0");
  const exact = `${text}.${fraction}`.replace(/\.?0+$/, "");
  return `${exact}Z`;
}

/** Like Go's time.Time: `2025-01-02 03:04:05.123456 +0000 UTC`. */
export function goTime(micros: number): string {
  return rfc3339Micros(micros).replace("T", " ").replace("Z", " +0000 UTC");
}
