import { parseJsonObject } from "../values/faithful-json.ts";
import { CALL_LEVELS, isTooDeep } from "../values/json-depth.ts";
import { decodeUtf8 } from "../../runtime/utf8.ts";

/** Matches the beginning of the JSON of a call to an actor, as all clients write it, and captures the method's name. */
const FIRST_METHOD = /^\{\s*"method"\s*:\s*"([\w$-]{1,64})"/;
const FIRST_METHOD_BYTES = 96;
const METHOD_NAME = /^[\p{L}\p{N}_$-]{1,64}$/u;

/** What has caused a step. */
export type StepKind = "call" | "alarm" | "queued_call" | "activity_end";

export interface StepCause {
  /** The message; null if an alarm fires. */
  readonly data?: Uint8Array | string | null | undefined;
  readonly isQueued?: boolean | undefined;
  readonly alarmName?: string | undefined;
  readonly endedActivity?: { readonly name?: string } | undefined;
}

export function stepKindOf({ data, isQueued, endedActivity }: StepCause): StepKind {
  if (endedActivity !== undefined) return "activity_end";
  if (isQueued === true) return "queued_call";
  return data === null ? "alarm" : "call";
}

/** The method of a call, or the name of an alarm or activity; empty if there is none. It is never a key or a value. */
export function stepNameOf({ data, isQueued, alarmName = "", endedActivity }: StepCause): string {
  if (endedActivity !== undefined) return endedActivity.name ?? "";
  if (data === null || data === undefined) return alarmName;
  const head = typeof data === "string" ? data : decodeUtf8(data.subarray(0, FIRST_METHOD_BYTES));
  const first = FIRST_METHOD.exec(head)?.[1];
  if (first !== undefined || isQueued !== true) return first ?? "";
  // SQL may have written a queued call, and `jsonb` sorts `args` first.
  const text = typeof data === "string" ? data : decodeUtf8(data);
  const method = isTooDeep(text, CALL_LEVELS) ? null : parseJsonObject(text)?.method;
  return typeof method === "string" && METHOD_NAME.test(method) ? method : "";
}

/** The handler of a step in a sentence, such as `the method "charge"`. */
export function describeStepHandler({ kind, name }: { kind: string; name: string }): string {
  if (kind === "activity_end")
    return `the end of ${name === "" ? "an activity" : `the activity ${JSON.stringify(name)}`}`;
  const noun = kind.replace("_", " ");
  if (name === "") return kind === "alarm" ? "the alarm" : `a ${noun}`;
  return `the ${kind === "call" ? "method" : noun} ${JSON.stringify(name)}`;
}
