// A step as the JSON of `--on-key`. docs/guide/sidecar.md has both forms.
import type { StepOutcome, StepRequest } from "../api/step-runner.ts";
import { HedgerowError } from "../errors.ts";
import { parseJsonObject, unlessTooDeep } from "../portable/faithful-json.ts";

const FIELD_TYPES: Readonly<Record<string, string>> = {
  state: "object",
  reply: "string",
  replyBase64: "string",
  alarmInMs: "number",
  alarmAtMs: "number",
  cancelAlarm: "boolean",
  delete: "boolean",
};

/** A time in 1973. A smaller number is a time in seconds or a delay, and its alarm would fire at once. */
const MIN_ALARM_AT_MS = 1e11;

interface StepResponse {
  readonly state?: object | null;
  readonly reply?: string | null;
  readonly replyBase64?: string | null;
  readonly alarmInMs?: number | null;
  readonly alarmAtMs?: number | null;
  readonly cancelAlarm?: boolean | null;
  readonly delete?: boolean | null;
}

const utf8 = new TextEncoder();
const strictUtf8 = new TextDecoder("utf-8", { fatal: true, ignoreBOM: true });

/** The body of the request. Throws `handler_failed` if the stored value is no JSON object. */
export function stepRequestJson(key: string, request: StepRequest): Uint8Array {
  const { prefix, state, data, alarmAt } = request;
  if (state !== null && parseJsonObject(state) === null) {
    const problem = `the state of ${JSON.stringify(key)} is no JSON object`;
    throw new HedgerowError("handler_failed", `${problem}: put a valid one, or delete the key`);
  }
  const alarmTime = alarmAt === null ? null : new Date(alarmAt);
  const fields = JSON.stringify({ key, prefix, ...(data && messageFields(data)), alarmTime });
  // The stored text goes unchanged, since parsing would round large integers.
  return utf8.encode(`${fields.slice(0, -1)},"state":${state}}`);
}

/** Reads the body of a response. `stored` is the state of the request. Throws `handler_failed`. */
export function stepOutcomeOf(body: Uint8Array, stored: string | null): StepOutcome {
  const text = textOf(body) ?? "";
  const response = responseOf(text);
  if (response.delete && response.state)
    throw responseError("has delete and state: give one of them");
  const tooDeepError = (problem: string) =>
    responseError(`changes a state that ${problem}: use fewer levels`);
  return {
    reply: replyOf(response),
    state: response.state
      ? unlessTooDeep(() => changedState(text, stored), tooDeepError)
      : undefined,
    alarmInMs: response.alarmInMs ?? undefined,
    alarmAtMs: alarmTimeOf(response),
    cancelAlarm: response.cancelAlarm ?? undefined,
    delete: response.delete ?? undefined,
  };
}

/** The JSON of the response's state; undefined if it equals the stored one. */
function changedState(response: string, stored: string | null): string | undefined {
  const state = JSON.stringify(parseExactly(response).state);
  return stored !== null && state === JSON.stringify(parseExactly(stored)) ? undefined : state;
}

function messageFields(data: Uint8Array): { message: string } | { messageBase64: string } {
  const message = textOf(data);
  return message === null ? { messageBase64: data.toBase64() } : { message };
}

/** Refuses unknown fields: a misspelled one would lose a change, and a plain handler's reply must store nothing. */
function responseOf(text: string): StepResponse {
  const response = parseJsonObject(text);
  if (response === null)
    throw responseError("is no JSON object: respond with {} to change nothing");
  for (const [name, value] of Object.entries(response)) {
    if (!Object.hasOwn(FIELD_TYPES, name)) {
      const known = Object.keys(FIELD_TYPES).join(", ");
      throw responseError(`has the field ${JSON.stringify(name.slice(0, 40))}: use only ${known}`);
    }
    const type = FIELD_TYPES[name];
    if (value !== null && (typeof value !== type || Array.isArray(value)))
      throw responseError(`has an invalid ${name}: give a JSON ${type}`);
  }
  return response;
}

function alarmTimeOf({ alarmAtMs, alarmInMs }: StepResponse): number | undefined {
  if (typeof alarmAtMs !== "number") return undefined;
  if (typeof alarmInMs === "number")
    throw responseError("has alarmAtMs and alarmInMs: give one of them");
  if (alarmAtMs >= MIN_ALARM_AT_MS) return alarmAtMs;
  throw responseError(`has alarmAtMs ${alarmAtMs}: give milliseconds since 1970, or alarmInMs`);
}

function replyOf({ reply, replyBase64 }: StepResponse): Uint8Array {
  if (typeof replyBase64 !== "string") return utf8.encode(reply ?? "");
  if (typeof reply === "string") throw responseError("has reply and replyBase64: give one of them");
  try {
    return Uint8Array.fromBase64(replyBase64);
  } catch {
    throw responseError("has an invalid replyBase64: use standard base64");
  }
}

/** Parses a JSON object, whose numbers `JSON.stringify` then writes with all their digits. */
function parseExactly(text: string): Record<string, unknown> {
  const { rawJSON } = JSON as unknown as { rawJSON(text: string): unknown };
  return JSON.parse(text, (_, value, context?: { source?: string }) =>
    typeof value === "number" ? rawJSON(context?.source ?? String(value)) : value,
  );
}

/** null if the bytes are no UTF-8. */
function textOf(bytes: Uint8Array): string | null {
  try {
    return strictUtf8.decode(bytes);
  } catch {
    return null;
  }
}

function responseError(problemAndFix: string): HedgerowError {
  return new HedgerowError("handler_failed", `the service's response to a step ${problemAndFix}`);
}
