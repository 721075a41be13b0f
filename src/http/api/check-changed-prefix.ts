import { partialPrefixProblem } from "../../api/checks/keys.ts";
import { usageError } from "../../errors.ts";
import type { ClientParts } from "../../node/client-parts.ts";

interface PrefixRequest {
  readonly prefix: string;
  readonly partial?: boolean | undefined;
}

/** Throws `invalid_argument` if a call would change actors by a prefix that ends within a name, and is no state prefix. */
export function checkChangedPrefix(
  method: string,
  { prefix, partial }: PrefixRequest,
  { statePrefixes }: Pick<ClientParts, "statePrefixes">,
): void {
  const problem = partial ? null : partialPrefixProblem(prefix);
  if (problem === null || statePrefixes?.all().includes(prefix)) return;
  throw usageError(`${method}: ${problem}: add the separator, or set partial`);
}
