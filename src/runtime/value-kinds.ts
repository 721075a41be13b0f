// For checks of values from callers that may not use types.

/** Whether the value is an object, but not an array. */
export function isObject(given: unknown): given is object {
  return typeof given === "object" && given !== null && !Array.isArray(given);
}

/** Whether the value is a Uint8Array, including one of another realm, as in tests under Jest. */
export function isBytes(given: unknown): given is Uint8Array {
  return ArrayBuffer.isView(given) && Reflect.get(given, Symbol.toStringTag) === "Uint8Array";
}

/** The kind of a value. Errors never show the value itself, which may be secret. */
export function kindOf(given: unknown): string {
  if (given === null || given === undefined || Number.isNaN(given)) return String(given);
  if (Array.isArray(given)) return "an array";
  if (isBytes(given)) return "a Uint8Array";
  return typeof given === "object" ? "an object" : `a ${typeof given}`;
}
