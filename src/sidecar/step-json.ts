// A step as the JSON of `--on-key`. docs/reference/callbacks.md has its fields.
import type {
  AlarmChange,
  NamedAlarmChange,
  StepOutcome,
  StepRequest,
} from "../api/step-runner.ts";
import { HedgerowError } from "../errors.ts";
import { parseJsonObject, withinStack } from "../portable/values/faithful-json.ts";
import { isDeepAlready, isTooDeep, TOO_DEEP } from "../portable/values/json-depth.ts";
import { isObject } from "../runtime/value-kinds.ts";
import { decodeStrictUtf8WithBom } from "../runtime/utf8.ts";

type FieldTypes = Readonly<Record<string, string>>;

const ALARM_FIELD_TYPES: FieldTypes = {
  alarmInMs: "number",
  alarmAtMs: "number",
  cancelAlarm: "boolean",
};
const FIELD_TYPES: FieldTypes = {
  state: "object",
  reply: "string",
  replyBase64: "string",
  ...ALARM_FIELD_TYPES,
  delete: "boolean",
  alarms: "object",
};

/** A time in 1973. A smaller number is a time in seconds or a delay, and its alarm would fire at once. */
const MIN_ALARM_AT_MS = 1e11;

interface AlarmFields {
  readonly alarmInMs?: number | null;
  readonly alarmAtMs?: number | null;
  readonly cancelAlarm?: boolean | null;
}

interface StepResponse extends AlarmFields {
  readonly state?: object | null;
  readonly reply?: string | null;
  readonly replyBase64?: string | null;
  readonly delete?: boolean | null;
  readonly alarms?: object | null;
}

const utf8 = new TextEncoder();

/** The body of the request. Throws `handler_failed` if the stored value is no JSON object. */
export function stepRequestJson(key: string, request: StepRequest): Uint8Array {
  const { prefix, state, data, alarmName, alarmAt, namedAlarmTimes } = request;
  if (state !== null && parseJsonObject(state) === null) {
    const problem = `the state of ${JSON.stringify(key)} is no JSON object`;
    throw new HedgerowError(
      "handler_failed",
      `${problem}: put a valid one, which keeps the key's alarms`,
    );
  }
  const alarmTime = alarmAt === null ? null : new Date(alarmAt);
  const alarmTimes =
    namedAlarmTimes &&
    Object.fromEntries(Array.from(namedAlarmTimes, ([name, at]) => [name, new Date(at)]));
  const fields = JSON.stringify({
    key,
    prefix,
    ...(data && messageFields(data)),
    alarmName,
    alarmTime,
    alarmTimes,
  });
  // The stored text goes unchanged, since parsing would round large integers.
  return utf8.encode(`${fields.slice(0, -1)},"state":${state}}`);
}

/** Reads the body of a response. `stored` is the state of the request. Throws `handler_failed`. */
export function stepOutcomeOf(body: Uint8Array, stored: string | null): StepOutcome {
  const text = textOf(body) ?? "";
  if (isTooDeep(text, 1) && !isDeepAlready(stored)) throw stateError(TOO_DEEP);
  const response = responseOf(text);
  if (response.delete && response.state)
    throw responseError("has delete and state: give one of them");
  return {
    reply: replyOf(response),
    state: response.state ? changedState(text, stored) : undefined,
    ...alarmChangeOf(response),
    namedAlarms: response.alarms ? Object.entries(response.alarms).map(namedChangeOf) : undefined,
    delete: response.delete ?? undefined,
  };
}

/** The JSON of the response's state; undefined if it equals the stored one. */
function changedState(response: string, stored: string | null): string | undefined {
  const state = withinStack(() => JSON.stringify(parseExactly(response).state), stateError);
  // A state within the limit differs from a deeper one, and may replace one that is too deep to parse.
  if (stored === null || (isDeepAlready(stored) && !isTooDeep(state))) return state;
  const before = withinStack(() => JSON.stringify(parseExactly(stored)), stateError);
  return state === before ? undefined : state;
}

function stateError(problem: string): HedgerowError {
  return responseError(`has a state that ${problem}`);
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
  checkFields(response, FIELD_TYPES);
  return response;
}

function checkFields(fields: object, types: FieldTypes): void {
  for (const [name, value] of Object.entries(fields)) {
    if (!Object.hasOwn(types, name)) {
      const known = Object.keys(types).join(", ");
      throw responseError(`has the field ${JSON.stringify(name.slice(0, 40))}: use only ${known}`);
    }
    const type = types[name];
    if (value !== null && (typeof value !== type || Array.isArray(value)))
      throw responseError(`has an invalid ${name}: give a JSON ${type}`);
  }
}

function namedChangeOf([name, fields]: [string, unknown]): NamedAlarmChange {
  if (!isObject(fields))
    throw responseError(
      'has an invalid alarm: give each name an object such as {"alarmInMs":1000}',
    );
  checkFields(fields, ALARM_FIELD_TYPES);
  return { name, ...alarmChangeOf(fields) };
}

function alarmChangeOf(fields: AlarmFields): AlarmChange {
  return {
    alarmInMs: fields.alarmInMs ?? undefined,
    alarmAtMs: alarmTimeOf(fields),
    cancelAlarm: fields.cancelAlarm ?? undefined,
  };
}

function alarmTimeOf({ alarmAtMs, alarmInMs }: AlarmFields): number | undefined {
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
    return decodeStrictUtf8WithBom(bytes);
  } catch {
    return null;
  }
}

function responseError(problemAndFix: string): HedgerowError {
  return new HedgerowError("handler_failed", `the service's response to a step ${problemAndFix}`);
}
