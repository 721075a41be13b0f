import { partialPrefixProblem } from "../api/checks/keys.ts";
import { usageError } from "../errors.ts";
import { typedFlags, values } from "./flags.ts";

/** Flag of each command that changes data by prefix. */
export const PARTIAL_FLAG = typedFlags("Keys", {
  partial: {
    ...values.SWITCH,
    help: "allow a prefix that does not end with / or :, so orders/1 includes orders/10",
  },
});

/** Throws unless the prefix ends with a separator, or `--partial` is given. */
export function checkWholePrefix(prefix: string, partial: boolean): void {
  const problem = partial ? null : partialPrefixProblem(prefix);
  if (problem !== null) throw usageError(`${problem}: add the separator, or give --partial`);
}
