import { usageError } from "../../errors.ts";
import type { SpillLimits, SpillReadOptions } from "../spill.ts";
import { checkArguments, OPTIONS_OF } from "./arguments.ts";
import { refuseHandle } from "./spill-handle.ts";

/** Checks the arguments of a client's `spill`, as far as a request could not carry them. The node checks the ranges. */
export function checkClientSpill(name: string, limits?: SpillLimits): void {
  checkArguments("spill", { name }, limits, OPTIONS_OF.spill);
  refuseHandle(name, "give it to findSpill");
  for (const [limit, given] of Object.entries(limits ?? {})) {
    if (given !== undefined && !isCount(given))
      throw usageError(`spill: ${limit} ${given}: give a whole number, minimum 0`);
  }
}

export function checkReadOptions(options?: SpillReadOptions): void {
  checkArguments("reader", {}, options, ["from", "signal"]);
  const { from = 0 } = options ?? {};
  if (!isCount(from)) throw usageError(`from ${from}: give the index of a record`);
}

function isCount(given: number): boolean {
  return Number.isSafeInteger(given) && given >= 0;
}
