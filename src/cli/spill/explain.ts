import { HedgerowError, type LostRecords } from "../../errors.ts";
import { printedCommand } from "../../runtime/printed-command.ts";
import { durationText } from "../values.ts";

/** Flags of `spill write`, by the names of their limits in a node's error. */
const FLAGS: ReadonlyMap<string, string> = new Map([
  ["memoryBytes", "--memory"],
  ["diskBytes", "--disk"],
  ["expiry", "--expiry"],
]);

/** The error of a write, with fixes for the command line. */
export function explainedWrite(name: string, error: unknown): unknown {
  const known = HedgerowError.is(error) ? error : null;
  switch (known?.code) {
    case "canceled": {
      const message = `the lines written so far stay: count them with "${printedCommand("spill stats", [name])}"`;
      return new HedgerowError("canceled", message, { cause: error });
    }
    case "stopped":
      return stoppedError(name, "write it again at another node, named by --server", error);
    case "data_lost":
      return withCommand(known, printedCommand("spill close", [name]));
    case "other_limit":
      return otherLimitError(name, known);
    default:
      return error;
  }
}

/** The error of a read that has reached record `next`, with fixes for the command line. */
export function explainedRead(name: string, next: number, error: unknown): unknown {
  const known = HedgerowError.is(error) ? error : null;
  const readOn = (from: number) => printedCommand("spill read", [name], `--from ${from}`);
  switch (known?.code) {
    case "canceled":
      return new HedgerowError("canceled", `continue with "${readOn(next)}"`, { cause: error });
    case "stopped":
      return stoppedError(name, "its records cannot be read any more", error);
    case "data_lost":
    case "out_of_reach":
      return withCommand(known, readOn(known.lost?.to ?? next));
    default:
      return error;
  }
}

/** The lost records, after which reading can continue; null for other errors. */
export function lostOf(error: unknown): LostRecords | null {
  return HedgerowError.is(error, "data_lost") ? (error.lost ?? null) : null;
}

function stoppedError(name: string, fix: string, cause: unknown): HedgerowError {
  const message = `the node is stopping, and spill store ${name} ends with all its records: ${fix}`;
  return new HedgerowError("stopped", message, { cause });
}

/** Adds the command to the fix at the end of the message. */
function withCommand({ code, message, lost }: HedgerowError, command: string): HedgerowError {
  return new HedgerowError(code, `${message}; run "${command}"`, { lost });
}

function otherLimitError(name: string, error: HedgerowError): HedgerowError {
  const { limit = "", value = "" } = error.facts ?? {};
  const flag = FLAGS.get(limit);
  if (flag === undefined) return error;
  const has = limit === "expiry" ? durationText(Number(value) * 1e3) : value;
  const fix = `leave ${flag} out, or free the store with "${printedCommand("spill close", [name])}"`;
  const message = `spill store ${name} exists with ${flag} ${has}: ${fix}`;
  return new HedgerowError("other_limit", message, { cause: error });
}
