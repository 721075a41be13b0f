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

/** The fix for each way in which a store ends. Only to create an expired store again would repeat the loss. */
export const FIX_AFTER = {
  "was closed": "create it again",
  "expired without use": "give the next store a longer expiry, or keep a writer open",
} as const;

export type Ending = keyof typeof FIX_AFTER;

/** `detail` describes the ending, as in "was closed 3 s ago". */
export function endedStoreError(name: string, how: Ending, detail: string = how): HedgerowError {
  return new HedgerowError("not_found", `spill store ${name} ${detail}: ${FIX_AFTER[how]}`);
}
