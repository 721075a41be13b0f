// Responses and kinds of calls that the cases of several topics use.
import type { ErrorCode } from "../../../src/errors.ts";
import { NEVER_FORWARDED } from "../../kit/proxy-pages.ts";
import type { Call, Method, NodeError, Pattern, Range, Response, Success } from "../case.ts";

/** The log's time in each response, unless a case gives another. */
const timestamp = "2030-01-01T00:00:00Z";

/** The response to each `Status` that a case does not expect itself. */
export const STATUS = {
  message: { node: "node", settings: {}, logTime: timestamp },
} satisfies Success;
export const WRITTEN = { message: { id: "v1", version: "v1", timestamp } } satisfies Success;
export const ABSENT: Success = { message: {} };
export const DONE: Success = { message: {} };

export function found(value: string, version = "v0", fields = {}): Success {
  return {
    message: { entries: [{ key: "k", value, id: version, version, timestamp, ...fields }] },
  };
}

/** The pause after the failure of this number, counted from 1. Pauses double, less a random part of up to a half. */
export function pauseAfter(failure: number, firstMs: number, longestMs: number): Range {
  const max = Math.min(longestMs, firstMs * 2 ** (failure - 1));
  return { min: max / 2, max };
}

/** The errors after which nothing was done, and a later attempt may succeed. */
export const NOTHING_DONE = [
  "no_leader",
  "not_leader",
  "moved",
  "unavailable",
  "overloaded",
] as const satisfies ErrorCode[];

/** A proxy's response after which nothing was done. */
export const NO_NODE_BEHIND_PROXY: Response = {
  proxyStatus: 503,
  ...NEVER_FORWARDED["HAProxy without a node"],
};

/** A proxy has no route: the URL is wrong, or Traefik has no ready pod. */
export const NO_ROUTE: Response = { proxyStatus: 404, page: "404 page not found\n" };

/** The pages with which a site responds to a path that its proxy does not pass on to a node. */
export const OTHER_PATH_PAGES: Readonly<Record<string, Response>> = {
  ...Object.fromEntries([200, 302, 401, 405].map((proxyStatus) => [proxyStatus, { proxyStatus }])),
  503: NO_NODE_BEHIND_PROXY,
};

/** The errors after which the attempt may have taken effect. */
export const MAYBE_DONE = ["timeout", "outcome_unknown", "stopped"] as const satisfies ErrorCode[];

/** The responses with which a node or proxy refuses a batch or a feed. */
export const REFUSALS: readonly Response[] = [
  ...[302, 400, 401, 403, 404, 405, 413, 415, 421, 501].map((proxyStatus) => ({ proxyStatus })),
  ...(["not_supported", "not_found", "forbidden", "too_large", "invalid_argument"] as const).map(
    (error) => ({ error }),
  ),
  ...["unimplemented", "permission_denied"].map((gatewayError) => ({ gatewayError })),
];

/** The error with which a node refuses a method that it lacks. */
export function unknownMethodError(method: Method): NodeError {
  return { error: "not_supported", reason: "unknown_method", facts: { method } };
}

export interface CallKind {
  readonly what: string;
  readonly call: Call;
  readonly request: Method;
  readonly success: Success;
  readonly returns: Pattern;
}

const run = { time: timestamp, attempt: 1 };
const reply = { message: { data: btoa("hi") } };
const written = { success: WRITTEN, returns: "v1" };

export const GET: CallKind = {
  what: "a get",
  call: { call: "get", key: "k" },
  request: "Get",
  success: found("v"),
  returns: "v",
};

export const SEND: CallKind = {
  what: "a message to the leader",
  call: { call: "send" },
  request: "Send",
  success: reply,
  returns: "hi",
};

export const WRITES_WITH_ID: readonly CallKind[] = [
  { what: "a put", call: { call: "put", key: "k" }, request: "Put", ...written },
  {
    what: "a put with a ttl",
    call: { call: "put", key: "k", ttlMs: 60_000 },
    request: "Transact",
    ...written,
  },
  { what: "a delete", call: { call: "delete", key: "k" }, request: "Delete", ...written },
  { what: "a purge", call: { call: "purge", key: "k" }, request: "Purge", ...written },
  {
    what: "a transaction",
    call: { call: "transaction", key: "k" },
    request: "Transact",
    ...written,
  },
];

/** The calls for which twice is the same as once. */
export const REPEATABLE: readonly CallKind[] = [
  GET,
  ...WRITES_WITH_ID,
  {
    what: "the pause of a schedule",
    call: { call: "pauseSchedule", name: "report" },
    request: "PauseSchedule",
    success: { message: { schedule: { name: "report" } } },
    returns: null,
  },
];

/** The calls that could take effect twice. */
export const AT_MOST_ONCE: readonly CallKind[] = [
  SEND,
  {
    what: "a message on a topic",
    call: { call: "publish", key: "t" },
    request: "Publish",
    success: DONE,
    returns: null,
  },
  {
    ...SEND,
    what: "a message to an owner",
    call: { call: "sendToOwner", key: "k" },
    request: "SendToOwner",
  },
  {
    what: "a noAppend put",
    call: { call: "put", key: "k", noAppend: true },
    request: "Put",
    ...written,
  },
  {
    what: "a noAppend put with a ttl",
    call: { call: "put", key: "k", noAppend: true, ttlMs: 60_000 },
    request: "Transact",
    ...written,
  },
  {
    what: "a deletion by prefix",
    call: { call: "deletePrefix", key: "k/" },
    request: "Delete",
    success: { message: { timestamp, count: 2 } },
    returns: 2,
  },
  {
    what: "a purge by prefix",
    call: { call: "purgePrefix", key: "k/" },
    request: "Purge",
    success: { message: { timestamp, count: 2 } },
    returns: 2,
  },
  {
    what: "a manual run",
    call: { call: "runSchedule", name: "report" },
    request: "RunSchedule",
    success: { message: { run } },
    returns: null,
  },
];
