import { type ErrorCode, type ErrorReason, HedgerowError } from "../errors.ts";
import { shownUrl } from "../runtime/text.ts";
import { decodeUtf8 } from "../runtime/utf8.ts";

/** Meaning of a proxy's status, and the fix. The code says whether the call may have been executed. */
const MEANINGS: Readonly<Record<number, readonly [ErrorCode, fix: string]>> = {
  400: ["invalid_argument", "see its log"],
  401: ["unauthenticated", "give the credentials that it asks for"],
  403: ["forbidden", "have it admit this client"],
  404: ["not_found", "have it pass /hedgerow.v1.* on to a node"],
  413: ["too_large", "raise its limit for request bodies, as client_max_body_size of nginx"],
  429: ["overloaded", "raise its rate limit, or try again later"],
  502: ["outcome_unknown", "check that the nodes behind it run"],
  503: ["outcome_unknown", "check that the nodes behind it run"],
  504: ["outcome_unknown", "raise its time-out, and check that the nodes behind it run"],
};

/**
 * The pages of a 503 which prove that no node got the request. Platforms also send that status if a node dies during a
 * call, and so does Envoy with other reasons. After its own retries Envoy names only the last reason.
 */
const NEVER_FORWARDED: readonly RegExp[] = [
  /headers\. reset reason: ((local |remote )?connection (failure|timeout)|overflow|(local|remote) refused)/, // Envoy
  /^no healthy upstream/, // Envoy
  /No server is available to handle this request/, // HAProxy
  /503 Service Temporarily Unavailable<\/h1><\/center>\s*<hr><center>nginx/, // nginx
  /^no available server/, // Traefik
];

/** Retry delay of a failure that is not retried. Longer than any call waits. */
export const NEVER_MS = 2 ** 32 - 1;

/** Whether the status alone determines the error, regardless of the response's JSON. */
export function isProxyStatus(status: number): boolean {
  return status in MEANINGS;
}

/** The error of a response that no node sent. `url`: the called URL or null. `cause`: the response's own error. */
export function proxyError(
  status: number,
  headers: Headers,
  body: Uint8Array,
  url: string | null,
  cause = new Error(`HTTP status ${status}`),
): HedgerowError {
  const [code, fix] = MEANINGS[status] ?? ["outcome_unknown", "check that it is a node's address"];
  const server = /^[\w.+/ ()-]{1,60}$/.exec(headers.get("server") ?? "")?.[0] ?? "a proxy";
  const where = url === null ? server : `${server} at ${shownUrl(url)}`;
  const message = `HTTP status ${status} from ${where}, not from a node: ${fix}`;
  const isNotDone = status === 503 && wasNeverForwarded(headers, body);
  const retryDelayMs = status === 429 || status === 503 ? retryAfterMs(status, headers) : undefined;
  return new HedgerowError(isNotDone ? "unavailable" : code, message, {
    retryDelayMs,
    cause,
    reason: routeReasonOf(status),
  });
}

/** 408 and 499 report an interruption, and the statuses after 501 an outage. */
function routeReasonOf(status: number): ErrorReason | undefined {
  if (status === 404) return "no_route";
  const isExplained = isProxyStatus(status) || status === 408 || status === 499 || status > 501;
  return isExplained ? undefined : "wrong_route";
}

/**
 * Whether a proxy has sent 404. The address is wrong, or the proxy has dropped the route of a service without a ready pod,
 * as Traefik does.
 */
export function lacksRoute(
  error: unknown,
): error is HedgerowError & { readonly reason: "no_route" } {
  return HedgerowError.is(error) && error.reason === "no_route";
}

/** The error of work that a node has served before. A missing route is then `unavailable`. */
export function asOutage<T>(error: T): T | HedgerowError {
  return lacksRoute(error)
    ? new HedgerowError("unavailable", error.message, { cause: error })
    : error;
}

function wasNeverForwarded(headers: Headers, body: Uint8Array): boolean {
  if (Number(headers.get("x-envoy-attempt-count")) > 1) return false; // the page describes only the last attempt
  if (body.length === 0) return headers.get("server") === "Caddy"; // it has no pages
  const text = decodeUtf8(body.subarray(0, 1_000));
  return NEVER_FORWARDED.some((page) => page.test(text));
}

/** A rate limit without an end time is not retried. */
function retryAfterMs(status: number, headers: Headers): number | undefined {
  const seconds = /^\d{1,6}$/.exec(headers.get("retry-after") ?? "")?.[0];
  if (seconds !== undefined) return Number(seconds) * 1e3;
  return status === 429 ? NEVER_MS : undefined;
}
