import type { Pattern, Range } from "./case.ts";

/** Milliseconds by which a time may be outside its range, since the clients round differently. */
const TOLERANCE_MS = 1;

/** Matches patterns, and remembers the texts of one case's variables. */
export class Variables {
  #texts = new Map<string, unknown>();

  /** Sets the pattern's new variables only if all of it matches. */
  match(pattern: Pattern, value: unknown): boolean {
    const texts = new Map(this.#texts);
    if (!matches(pattern, value, texts)) return false;
    this.#texts = texts;
    return true;
  }

  /** Replaces each variable by its text. */
  fill<T>(data: T): T {
    return JSON.parse(JSON.stringify(data), (_, value) => {
      if (!isVariable(value)) return value;
      if (!this.#texts.has(value)) throw new Error(`no earlier step has set ${value}`);
      return this.#texts.get(value);
    });
  }
}

function matches(pattern: Pattern, value: unknown, texts: Map<string, unknown>): boolean {
  if (pattern === null) return value === undefined || value === null;
  if (isVariable(pattern)) {
    if (texts.has(pattern)) return texts.get(pattern) === value;
    if (typeof value !== "string" || [...texts.values()].includes(value)) return false;
    texts.set(pattern, value);
    return true;
  }
  if (typeof pattern !== "object") return pattern === value;
  if ("min" in pattern) return isInRange(pattern as Range, value);
  if ("exactly" in pattern) return Bun.deepEquals(value, pattern.exactly, true);
  if ("json" in pattern)
    return typeof value === "string" && Bun.deepEquals(JSON.parse(value), pattern.json, true);
  if ("containing" in pattern) {
    const parts = pattern.containing as readonly string[];
    return typeof value === "string" && parts.every((part) => value.includes(part));
  }
  if ("anyOf" in pattern)
    return (pattern.anyOf as readonly Pattern[]).some((each) => matches(each, value, texts));
  if (Array.isArray(pattern) && !(Array.isArray(value) && value.length === pattern.length))
    return false;
  return Object.entries(pattern).every(([name, each]) => matches(each, Object(value)[name], texts));
}

export function isInRange({ min, max }: Range, value: unknown): boolean {
  return msOf(value) >= msOf(min) - TOLERANCE_MS && msOf(value) <= msOf(max) + TOLERANCE_MS;
}

function msOf(time: unknown): number {
  if (typeof time !== "string") return typeof time === "number" ? time : Number.NaN;
  return time.endsWith("s") ? Number.parseFloat(time) * 1e3 : Date.parse(time);
}

function isVariable(value: unknown): value is `$${string}` {
  return typeof value === "string" && value.startsWith("$");
}
