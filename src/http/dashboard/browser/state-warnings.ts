// The page does not know the type of an actor's state. So it warns of the signs that a state does not fit that type.

import type { EntryJson } from "./api.ts";
import { lastFailedCall } from "./processes.ts";
import { isJson } from "./values.ts";

export const VERSION_FIELD = "__hedgerow_version";

/** The warnings for the stored state of `key`. `previous` is the version that it has replaced. */
export function storedStateWarnings(key: string, state: EntryJson, previous?: EntryJson): string[] {
  const warnings =
    fieldsOf(state.value ?? "") === null
      ? ["The state is not a JSON object, so the actor's calls and alarms fail."]
      : stateWarnings(state.value ?? "", previous?.value);
  const failure = lastFailedCall(key);
  if (failure !== null && failure.time > Date.parse(state.timestamp ?? ""))
    warnings.push(`A call has failed with this state: ${failure.error}`);
  return warnings;
}

/** The warnings for a state that replaces `previous`. */
export function stateWarnings(state: string, previous = ""): string[] {
  const [fields, before] = [fieldsOf(state), fieldsOf(previous)];
  if (fields === null || before === null) return [];
  // A migration may change any field.
  if (before[VERSION_FIELD] !== fields[VERSION_FIELD]) return [];
  return Object.entries(fields).flatMap(([name, value]) => {
    const [kind, earlier] = [kindOf(value), kindOf(before[name])];
    if (kind === null || earlier === null || kind === earlier) return [];
    const effect = "If the actor's type does not allow that, its calls and alarms fail.";
    return [`The field ${name} was ${earlier}, and is now ${kind}. ${effect}`];
  });
}

/** null if the text is no JSON object. */
export function fieldsOf(text: string): Readonly<Record<string, unknown>> | null {
  return isJson(text) && text.trimStart().startsWith("{") ? JSON.parse(text) : null;
}

/** null for a value that says nothing about its field's type. */
function kindOf(value: unknown): string | null {
  if (value === undefined || value === null) return null;
  if (Array.isArray(value)) return "a list";
  return typeof value === "object" ? "an object" : `a ${typeof value}`;
}
