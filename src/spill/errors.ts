import { HedgerowError } from "../errors.ts";
import type { Loss, StoredSegment } from "./catalog.ts";

/** The error for unavailable records, with a fix that depends on whether the caller reads or writes. */
export function lostRecordsError(
  name: string,
  { first: from, end: to }: StoredSegment,
  { code, why }: Loss,
  about: "reading" | "writing",
): HedgerowError {
  const [state, fix] =
    code === "data_lost"
      ? ["lost", { reading: `read on from ${to}`, writing: "close the store and start again" }]
      : [
          "out of reach",
          { reading: `read them again later, or on from ${to}`, writing: "append again later" },
        ];
  const what = `records ${from} to ${to - 1} are ${state}: ${why}`;
  const message = `spill store ${name}: ${what}: ${fix[about]}`;
  return new HedgerowError(code, message, { lost: { from, to } });
}

export function stoppedError(): HedgerowError {
  return new HedgerowError("stopped", "the node is stopping");
}

/** `how`: how the store ended, as in "was closed". */
export function endedStoreError(name: string, how: string): HedgerowError {
  return new HedgerowError("not_found", `spill store ${name} ${how}: create it again`);
}
