import { HedgerowError } from "../errors.ts";

function refuse(): Promise<never> {
  return Promise.reject(
    new HedgerowError("not_supported", "this store has only commit and lookUp"),
  );
}

/** Operations that `commit` and `lookUp` have replaced. */
export const RETIRED_CALLS = { append: refuse, locate: refuse };
