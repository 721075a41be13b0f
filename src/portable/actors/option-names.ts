import { usageError } from "../../errors.ts";

/** Throws `invalid_argument` for an option without one of these names. */
export function checkOptionNames(what: string, given: object, names: readonly string[]): void {
  const unknown = Object.keys(given).find((name) => !names.includes(name));
  if (unknown === undefined) return;
  throw usageError(`${what}: no option ${JSON.stringify(unknown)}: there are ${names.join(", ")}`);
}
