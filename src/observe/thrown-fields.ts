import { isError, messageOf } from "../errors.ts";

/** Maximum errors in one log line, and maximum characters of each. */
const MAX_ERRORS = 8;
const MAX_STACK_LENGTH = 2_000;

/** Fields of a log line about a value that the program's code has thrown. */
export type ThrownFields = {
  readonly error: string;
  /** Stack of the error and of its causes. Absent if the value is no Error. */
  readonly stack?: string;
};

/** Describes any thrown value. Never throws. */
export function thrownFields(thrown: unknown): ThrownFields {
  if (!isError(thrown)) return { error: textOf(thrown) };
  try {
    const errors = withCauses(thrown);
    // An AggregateError often has no message of its own.
    const isBare = thrown instanceof AggregateError && thrown.message === "";
    const error = (isBare ? errors : [thrown]).map(textOf).join("; ");
    return { error, stack: errors.map(stackOf).join("\ncaused by: ") };
  } catch {
    return { error: messageOf(thrown) }; // a getter of the error has thrown
  }
}

/** The error, then its causes and the errors that it aggregates, each once. */
function withCauses(thrown: Error): unknown[] {
  const found = new Set<unknown>([thrown]);
  for (const error of found) {
    if (!isError(error)) continue;
    const inner = error instanceof AggregateError ? [error.errors].flat() : [];
    for (const cause of [error.cause, ...inner])
      if (cause !== undefined && found.size < MAX_ERRORS) found.add(cause);
  }
  return [...found];
}

function stackOf(thrown: unknown): string {
  const text = textOf(thrown);
  const stack = isError(thrown) && typeof thrown.stack === "string" ? thrown.stack : "";
  // The stacks of some engines lack the message.
  const whole = stack.includes(text) ? stack : `${text}\n${stack}`.trimEnd();
  return whole.slice(0, MAX_STACK_LENGTH);
}

/** Like `messageOf`, but shows the fields of an object. */
function textOf(thrown: unknown): string {
  try {
    const text: unknown = isError(thrown) ? thrown.message || thrown.name : thrown;
    if (typeof text === "string") return text;
    if (typeof Bun !== "undefined") return Bun.inspect(text, { compact: true });
    return JSON.stringify(text) ?? String(text);
  } catch {
    return messageOf(thrown);
  }
}
