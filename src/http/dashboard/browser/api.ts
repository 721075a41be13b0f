import type { Duration, Timestamp } from "@bufbuild/protobuf/wkt";
import type * as api from "../../../gen/hedgerow/v1/hedgerow_pb.ts";
import type { PageAccess } from "../page-access.ts";
import { byId } from "./dom.ts";
import { timeLimit } from "./time.ts";

// Calls the node that served the page, by gRPC-Web with JSON. Its errors have the HTTP status 200. Browsers print each
// response with a status from 400 to the console, even if the page expects the error.

/** gRPC status codes that the page handles. */
const CANCELED = 1;
const UNKNOWN = 2;
export const INVALID_ARGUMENT = 3;
const TIMEOUT = 4;
export const NOT_FOUND = 5;
export const CONFLICT = 6;
export const NOT_SUPPORTED = 12;
const INTERNAL = 13;
const UNAVAILABLE = 14;
const UNAUTHENTICATED = 16;

/** The start of an error's detail with a code after which a call has had no effect: the field's tag, its length, the code. */
const NOTHING_DONE = /\n.(no_leader|unavailable|not_enough_nodes|store_failed)/s;

/** Each message begins with a flag and its length. */
const HEADER_BYTES = 5;
const TRAILERS = 0x80;

const TOKEN = "hedgerow-token";
const TIMEOUT_MS = 10_000;
/** Timeout in milliseconds of a call that waits for an actor's running handler. Its nine tenths cover an alarm's default 30 s. */
export const HANDLER_WAIT_MS = 35_000;
/** Milliseconds that the page waits beyond a deadline, for the node's own error. */
const GRACE_MS = 2_000;

/**
 * A message in JSON. Numbers of 64 bits are text, times are RFC 3339, and durations have the form `1.5s`. Empty fields may be
 * absent although the type has them, so give them defaults.
 */
type Json<T> = T extends bigint | Duration | Timestamp
  ? string
  : T extends readonly (infer Item)[]
    ? readonly Json<Item>[]
    : T extends object
      ? {
          readonly [Field in keyof T as Field extends `$${string}` ? never : Field]: Json<T[Field]>;
        }
      : T;

export type { PageAccess };
export type Status = Json<api.StatusResponse>;
export type Member = Status["members"][number];
export type NodeProcesses = NonNullable<Status["attach"]>["nodes"][number];
export type HandlerGapJson = Json<api.HandlerGap>;
export type ClaimStatus = Claims["locks"][number];
export type Claimant = ClaimStatus["holders"][number];
type Claims = Json<api.ClaimsResponse>;
export type EntryJson = Json<api.Entry>;
export type ScheduleJson = Json<api.ScheduleStatus>;
export type RunJson = Json<api.RunStatus>;
export type ShardsJson = Json<api.ShardsResponse>;
export type PrefixAlarmsJson = Json<api.PrefixAlarms>;
export type ActivityJson = Json<api.ActivityStatus>;
export type ActivityCountsJson = Json<api.ActivityCounts>;
export type RunningStepJson = Json<api.RunningStep>;
export type StepProblemJson = Json<api.StepProblem>;
export type QueuedCountsJson = Json<api.QueuedCallCounts>;
export type QueuedCallJson = Json<api.QueuedCallStatus>;
export type QueuedCallPage = Json<api.ListQueuedCallsResponse>;
/** JSON has the names of an enum's values, such as `ALARM_PHASE_LATE`. */
export type AlarmJson = Omit<Json<api.AlarmStatus>, "phase"> & { readonly phase: string };

interface Methods {
  Status: Status;
  Keys: Json<api.KeysResponse>;
  Get: Json<api.GetResponse>;
  Put: Json<api.PutResponse>;
  Transact: Json<api.TransactResponse>;
  Delete: Json<api.DeleteResponse>;
  SpillStats: Json<api.SpillStatsResponse>;
  Claims: Claims;
  RevokeLock: Json<api.RevokeLockResponse>;
  RevokePermit: Json<api.RevokePermitResponse>;
  StepDown: Json<api.StepDownResponse>;
  Owner: Json<api.OwnerResponse>;
  Shards: ShardsJson;
  Schedules: Json<api.SchedulesResponse>;
  ScheduleRuns: Json<api.ScheduleRunsResponse>;
  RunSchedule: Json<api.RunScheduleResponse>;
  RepeatRun: Json<api.RepeatRunResponse>;
  PauseSchedule: Json<api.PauseScheduleResponse>;
  ResumeSchedule: Json<api.ResumeScheduleResponse>;
  StatePrefixes: Json<api.StatePrefixesResponse>;
  AlarmCounts: Json<api.AlarmCountsResponse>;
  Alarms: { readonly alarms: readonly AlarmJson[]; readonly next: string };
  RetryAlarms: Json<api.RetryAlarmsResponse>;
  GetActor: Pick<Json<api.GetActorResponse>, "declared" | "running" | "problems" | "activities">;
  ListRunningSteps: Json<api.ListRunningStepsResponse>;
  ChangeAlarm: Pick<api.ChangeAlarmResponse, "changed" | "fired"> & {
    readonly previous?: AlarmJson;
  };
  EraseActor: Json<api.EraseActorResponse>;
  CountActivities: Json<api.CountActivitiesResponse>;
  ListActivities: Json<api.ListActivitiesResponse>;
  RetryActivities: Json<api.RetryActivitiesResponse>;
  ChangeActivity: Json<api.ChangeActivityResponse>;
  CountQueuedCalls: Json<api.CountQueuedCallsResponse>;
  ListQueuedCalls: QueuedCallPage;
  RetryQueuedCalls: Json<api.RetryQueuedCallsResponse>;
  DiscardQueuedCalls: Json<api.DiscardQueuedCallsResponse>;
}

/** The services of the methods that do not belong to HedgerowService. */
const SERVICES: Partial<Record<keyof Methods, string>> = {
  GetActor: "ActorService",
  ListRunningSteps: "ActorService",
  ChangeAlarm: "ActorService",
  EraseActor: "ActorService",
  CountActivities: "ActorService",
  ListActivities: "ActorService",
  RetryActivities: "ActorService",
  ChangeActivity: "ActorService",
  RepeatRun: "ScheduleService",
  CountQueuedCalls: "InboxService",
  ListQueuedCalls: "InboxService",
  RetryQueuedCalls: "InboxService",
  DiscardQueuedCalls: "InboxService",
};

export class CallError extends Error {
  /** `code`: gRPC status code. */
  constructor(
    readonly code: number,
    message: string,
  ) {
    super(message);
  }
}

/** A change may or may not have taken effect. */
export class UnknownOutcomeError extends CallError {
  constructor(message: string) {
    super(UNKNOWN, message);
  }
}

export function hasCode(error: unknown, code: number): boolean {
  return error instanceof CallError && error.code === code;
}

/** The text for a failed call. Throws any other error, which is a fault of the page. */
export function reasonOf(error: unknown): string {
  if (error instanceof CallError) return error.message;
  throw error;
}

/** Whether any call has succeeded, so the page may show its result. */
let hasRead = false;

/** Calls a method of the client API. If the node requires a token, asks the user for one. */
export async function call<M extends keyof Methods>(
  method: M,
  request: object = {},
  timeoutMs = TIMEOUT_MS,
): Promise<Methods[M]> {
  const service = SERVICES[method] ?? "HedgerowService";
  for (;;) {
    const token = sessionStorage.getItem(TOKEN);
    const reply = await ask(`hedgerow.v1.${service}/${method}`, timeoutMs, {
      method: "POST",
      headers: { "content-type": "application/grpc-web+json", "grpc-timeout": `${timeoutMs}m` },
      body: frame(request),
    });
    const { message, code, problem, detail } = readReply(reply);
    hasRead ||= code === 0;
    if (code === 0) return message as Methods[M];
    // A gateway sends `UNAVAILABLE` too, and so does a node that stops in the middle of a call.
    const isVague = (code === INTERNAL || code === UNAVAILABLE) && !NOTHING_DONE.test(detail);
    if (code !== UNAUTHENTICATED) throw new CallError(isVague ? UNKNOWN : code, problem);
    // Another call may have asked the user meanwhile.
    if (sessionStorage.getItem(TOKEN) === token)
      await askForToken(token === null ? "missing" : "refused");
  }
}

/**
 * Like `call`, for a method with an effect. Throws an `UnknownOutcomeError` if the effect is open. The request needs an id or a
 * condition, unless its repetition is harmless: even the browser sends it again if a reused connection breaks.
 */
export async function change<M extends keyof Methods>(
  method: M,
  request: object,
  timeoutMs = TIMEOUT_MS,
): Promise<Methods[M]> {
  try {
    return await call(method, request, timeoutMs);
  } catch (error) {
    const isUnknown = [CANCELED, UNKNOWN, TIMEOUT].some((code) => hasCode(error, code));
    throw isUnknown ? new UnknownOutcomeError(reasonOf(error)) : error;
  }
}

function frame(message: object): Uint8Array<ArrayBuffer> {
  const body = new TextEncoder().encode(JSON.stringify(message));
  const framed = new Uint8Array(HEADER_BYTES + body.length);
  new DataView(framed.buffer).setUint32(1, body.length);
  framed.set(body, HEADER_BYTES);
  return framed;
}

/** The reply of a unary call. An error without a message has its trailers among the headers. */
function readReply({ headers, bytes }: HttpReply) {
  const view = new DataView(bytes.buffer);
  let trailers = headers;
  let body = "{}";
  for (let at = 0; at + HEADER_BYTES <= bytes.length;) {
    const end = at + HEADER_BYTES + view.getUint32(at + 1);
    if (end > bytes.length) break;
    const text = new TextDecoder().decode(bytes.subarray(at + HEADER_BYTES, end));
    if (bytes[at] === TRAILERS) trailers = headersOf(text);
    else body = text;
    at = end;
  }
  const status = trailers.get("grpc-status");
  if (status === null)
    throw new CallError(UNKNOWN, "The response is incomplete, or not from a node.");
  return {
    message: JSON.parse(body) as unknown,
    code: Number(status),
    problem: decodeURIComponent(trailers.get("grpc-message") ?? ""),
    detail: atob(trailers.get("grpc-status-details-bin") ?? ""),
  };
}

function headersOf(text: string): Headers {
  const headers = new Headers();
  for (const [, name = "", value = ""] of text.matchAll(/^([^:\r\n]+):(.*)$/gm))
    headers.set(name, value);
  return headers;
}

/** The node's metrics in Prometheus text format. */
export async function metrics(): Promise<string> {
  return new TextDecoder().decode((await ask("metrics")).bytes);
}

export async function readAccess(): Promise<PageAccess> {
  return new TextDecoder().decode((await ask("dashboard/access")).bytes) as PageAccess;
}

interface HttpReply {
  readonly headers: Headers;
  readonly bytes: Uint8Array;
}

async function ask(
  path: string,
  timeoutMs = TIMEOUT_MS,
  init: RequestInit = {},
): Promise<HttpReply> {
  const headers = new Headers(init.headers);
  const token = sessionStorage.getItem(TOKEN);
  if (token !== null) headers.set("authorization", `Bearer ${token}`);
  const signal = timeLimit(timeoutMs + GRACE_MS);
  try {
    const response = await fetch(path, { ...init, headers, cache: "no-store", signal });
    const service = Object.values(SERVICES).find((name) => path.includes(`.${name}/`));
    // A proxy responds with 408 or from 500 if it has lost the node's response.
    const isRefused = response.status >= 400 && response.status < 500 && response.status !== 408;
    const code = isRefused ? Number.NaN : UNKNOWN;
    if (service !== undefined && !isGrpcWeb(response.headers)) {
      const fix = `if other calls work, route /hedgerow.v1.${service}/ to a node too`;
      throw new CallError(code, `HTTP status ${response.status}, not from a node: ${fix}`);
    }
    if (!response.ok) {
      const isPage = response.headers.get("content-type")?.includes("html");
      const text = isPage ? "" : await response.text();
      throw new CallError(code, text || `HTTP status ${response.status}, not from a node.`);
    }
    return { headers: response.headers, bytes: new Uint8Array(await response.arrayBuffer()) };
  } catch (error) {
    throw error instanceof CallError
      ? error
      : new CallError(UNKNOWN, "This node does not respond.");
  }
}

function isGrpcWeb(headers: Headers): boolean {
  return (
    headers.has("grpc-status") || /^application\/grpc-web/.test(headers.get("content-type") ?? "")
  );
}

let asked: Promise<void> | null = null;
let isForgetting = false;

/** Reloads the page, which is the one sure way to forget all that a token has read and may do. */
export function forgetPage(): void {
  isForgetting = true;
  location.reload();
}

/** Whether `forgetPage` has been called. Unsaved edits must not hold up that reload. */
export function isPageForgotten(): boolean {
  return isForgetting;
}

/**
 * Resolves when the dialog has closed, and never if one token replaces another. The user can dismiss the dialog only for
 * a `change`.
 */
export function askForToken(reason: "missing" | "refused" | "change"): Promise<void> {
  asked ??= new Promise((resolve) => {
    const dialog = byId<HTMLDialogElement>("access");
    const input = byId<HTMLInputElement>("token");
    byId("refused").hidden = reason !== "refused";
    byId("token-effect").hidden = !hasRead;
    byId("keep-token").hidden = reason !== "change";
    byId("keep-token").onclick = () => dialog.close();
    input.value = "";
    dialog.oncancel = (event) => {
      if (reason !== "change") event.preventDefault();
    };
    dialog.onclose = () => {
      asked = null;
      resolve();
    };
    byId("access-form").onsubmit = (event) => {
      event.preventDefault();
      const token = input.value.trim().replace(/^(rw|ro)\s+/, "");
      const isReplaced = hasRead && token !== sessionStorage.getItem(TOKEN);
      sessionStorage.setItem(TOKEN, token);
      if (isReplaced) forgetPage();
      else dialog.close();
    };
    dialog.showModal();
  });
  return asked;
}
