import { Code, ConnectError } from "@connectrpc/connect";
import { HedgerowError } from "../../../errors.ts";

// How an address declines a request that carries many calls or watches. It may accept each of them singly.

/** Errors with which a node refuses such a request. */
const REFUSALS = [
  "not_supported",
  "not_found",
  "forbidden",
  "too_large",
  "invalid_argument",
] as const;
/** The same from a gateway, whose errors have no detail. */
const GATEWAY_REFUSALS: ReadonlySet<Code> = new Set([Code.Unimplemented, Code.PermissionDenied]);

/** Whether the error that ends a stream before its first result is a refusal. `error` is the `failureOf` it. */
export function isRefusalInStream(thrown: unknown, error: HedgerowError): boolean {
  if (isFromNode(thrown)) return HedgerowError.is(error, ...REFUSALS);
  return thrown instanceof ConnectError && GATEWAY_REFUSALS.has(thrown.code);
}

/** A node's own error has a detail, and that of a gateway or the transport has none. */
export function isFromNode(thrown: unknown): boolean {
  return thrown instanceof ConnectError && thrown.details.length > 0;
}

/** Whether a proxy declines a request with this HTTP status. 408 and 499 report an interruption, and 429 a rate limit. */
export function isRefusingStatus(status: number): boolean {
  return (status >= 300 && status < 499 && status !== 408 && status !== 429) || status === 501;
}

/** Whether a proxy may also send this refusal after it has forwarded the request, as nginx does for its error page. */
export function mayFollowForwarding(status: number): boolean {
  return (status >= 300 && status < 400) || status === 404;
}

/** Whether a proxy may respond to an unknown path with a web page of this status. Each later request would fail too. */
export function isPageStatus(status: number): boolean {
  return status === 200 || status === 500;
}
