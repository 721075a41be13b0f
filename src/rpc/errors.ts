import { create, type MessageInitShape } from "@bufbuild/protobuf";
import { Code, ConnectError } from "@connectrpc/connect";
import {
  codeToHttpStatus,
  errorFromJsonBytes,
  errorToJson,
} from "@connectrpc/connect/protocol-connect";
import {
  ERROR_CODES,
  type ErrorCode,
  type ErrorExtras,
  type ErrorReason,
  HedgerowError,
  isError,
  isErrorCode,
  messageOf,
  type Rejection,
} from "../errors.ts";
import type { Logger } from "../observe/logger.ts";
import {
  type ErrorDetail,
  ErrorDetailSchema,
  ErrorFactsSchema,
  type LostRecords,
  LostRecordsSchema,
  RejectionSchema,
} from "../gen/hedgerow/v1/hedgerow_pb.ts";
import { type BatchError, BatchErrorSchema, LeaderHintSchema } from "../gen/hedgerow/v1/peer_pb.ts";
import { hintFromWire, hintToWire } from "./leader-hint.ts";
import { isProxyStatus, proxyError } from "./proxy-error.ts";

// Converts between HedgerowErrors and errors of the protocols and of the connection. No other file does.

/** Codes for errors without Hedgerow's own detail, such as those of Connect, proxies and other programs. */
const FOREIGN_CODES: Readonly<Record<Code, ErrorCode>> = {
  [Code.Canceled]: "canceled",
  [Code.Unknown]: "outcome_unknown",
  [Code.InvalidArgument]: "invalid_argument",
  [Code.DeadlineExceeded]: "timeout",
  [Code.NotFound]: "not_found",
  [Code.AlreadyExists]: "conflict",
  [Code.PermissionDenied]: "forbidden",
  // Connect uses this code for messages over the limit.
  [Code.ResourceExhausted]: "too_large",
  [Code.FailedPrecondition]: "invalid_argument",
  [Code.Aborted]: "outcome_unknown",
  [Code.OutOfRange]: "invalid_argument",
  [Code.Unimplemented]: "not_supported",
  [Code.Internal]: "internal",
  // Gateways also send this code if a node dies during a call.
  [Code.Unavailable]: "outcome_unknown",
  [Code.DataLoss]: "internal",
  [Code.Unauthenticated]: "unauthenticated",
};

/** The reason on the wire of an error that has none. */
const OTHER_REASON = "other";

/** Codes that fetch throws before it sends the request. ECONNRESET and EPROTO also occur during a call. */
const NEVER_SENT: ReadonlySet<string> = new Set([
  "ECONNREFUSED",
  "ENOTFOUND",
  "EAI_AGAIN",
  "HTTP2Unsupported",
  "UND_ERR_CONNECT_TIMEOUT", // from Node, for the exported client
]);

/** Codes for a rejected certificate. Nothing was sent either. */
const CERTIFICATE_REJECTED: ReadonlySet<string> = new Set([
  "ERR_TLS_CERT_ALTNAME_INVALID",
  "CERT_CHAIN_TOO_LONG",
  "CERT_HAS_EXPIRED",
  "CERT_NOT_YET_VALID",
  "CERT_REJECTED",
  "CERT_SIGNATURE_FAILURE",
  "CERT_UNTRUSTED",
  "DEPTH_ZERO_SELF_SIGNED_CERT",
  "INVALID_CA",
  "INVALID_PURPOSE",
  "SELF_SIGNED_CERT_IN_CHAIN",
  "UNABLE_TO_GET_ISSUER_CERT",
  "UNABLE_TO_GET_ISSUER_CERT_LOCALLY",
  "UNABLE_TO_VERIFY_LEAF_SIGNATURE",
]);

/** The error that a caller may see. A bug becomes `internal`, without details. */
export function publicError(error: unknown): HedgerowError {
  if (error instanceof HedgerowError) return error;
  if (error instanceof ConnectError) return fromConnectError(error);
  return new HedgerowError("internal", "internal error", { cause: error });
}

/** The error that a caller sees after its handler failed. Logs bugs. */
export function handlerError(error: unknown, method: string, logger: Logger): HedgerowError {
  const seen = publicError(error);
  if (seen.code === "internal") logger.error("handler failed", { method, error: messageOf(error) });
  return seen;
}

/** Returns the reason of `signal` if that is more specific than a handler's `canceled`. A plain abort is no bug. */
export function abortCause(error: unknown, signal: AbortSignal): unknown {
  if (error === signal.reason && error instanceof DOMException)
    return new HedgerowError("canceled", "the caller left", { cause: error });
  const hasSpecificReason =
    HedgerowError.is(error, "canceled") && signal.reason instanceof ConnectError;
  return hasSpecificReason ? signal.reason : error;
}

/** The fields of an error besides its message. */
export function errorDetailOf(error: HedgerowError): MessageInitShape<typeof ErrorDetailSchema> {
  const { code, leader, retryDelayMs, current, key = "", lost, rejection } = error;
  return {
    ...(current !== undefined && { current }),
    ...(lost !== undefined && { lost: lostToWire(lost) }),
    ...(rejection !== undefined && { rejection }),
    ...reasonToWire(error),
    code,
    key,
    leader: leader?.address ?? "",
    token: BigInt(leader?.token ?? 0),
    released: leader?.released ?? false,
    retryDelayMs: retryDelayToWire(retryDelayMs),
  };
}

/** Uses Connect's code, and adds a detail with the rest of the HedgerowError. */
export function toConnectError(error: HedgerowError): ConnectError {
  return new ConnectError(
    error.message,
    ERROR_CODES[error.code].connect,
    undefined,
    [{ desc: ErrorDetailSchema, value: errorDetailOf(error) }],
    error.cause,
  );
}

/** Uses the error's detail if it has one, else Connect's code. */
export function fromConnectError(error: ConnectError): HedgerowError {
  return (
    detailOf(error) ??
    new HedgerowError(FOREIGN_CODES[error.code] ?? "internal", error.rawMessage, { cause: error })
  );
}

/** The error in the detail of a Hedgerow node; null for errors of other programs. */
function detailOf(error: ConnectError): HedgerowError | null {
  for (const detail of error.findDetails(ErrorDetailSchema)) {
    if (!isErrorCode(detail.code)) continue;
    const hint = create(LeaderHintSchema, {
      address: detail.leader,
      token: detail.token,
      released: detail.released,
    });
    return new HedgerowError(detail.code, error.rawMessage, {
      leader: hintFromWire(hint) ?? undefined,
      retryDelayMs: retryDelayFromWire(detail.retryDelayMs),
      current: detail.current,
      ...(detail.key !== "" && { key: detail.key }),
      ...(detail.lost && { lost: lostFromWire(detail.lost) }),
      ...(detail.rejection && { rejection: rejectionFromWire(detail.rejection) }),
      ...reasonFromWire(detail),
    });
  }
  return null;
}

/** The response to a failed unary call. `status` overrides the HTTP status of the error's code. */
export function errorResponse(
  error: HedgerowError,
  status = error.code === "too_large" ? 413 : codeToHttpStatus(ERROR_CODES[error.code].connect),
  headers: Readonly<Record<string, string>> = {},
): Response {
  const body = JSON.stringify(errorToJson(toConnectError(error), undefined));
  return new Response(body, {
    status,
    headers: { ...headers, "content-type": "application/json" },
  });
}

/** The error of a response with a status other than 200. `url` is the called URL, for the message. */
export function errorFromResponse(
  status: number,
  headers: Headers,
  body: Uint8Array,
  url: string | null = null,
): HedgerowError {
  const error = connectErrorOf(headers, body);
  const reported =
    error && (detailOf(error) ?? (isProxyStatus(status) ? null : fromConnectError(error)));
  return reported ?? proxyError(status, headers, body, url, error ?? undefined);
}

/** The error of a response from a Hedgerow node; null for responses of other programs. */
export function nodeErrorFrom(headers: Headers, body: Uint8Array): HedgerowError | null {
  const error = connectErrorOf(headers, body);
  return error && detailOf(error);
}

function connectErrorOf(headers: Headers, body: Uint8Array): ConnectError | null {
  const none = new ConnectError("no error of Connect");
  try {
    return errorFromJsonBytes(body, headers, none);
  } catch (error) {
    if (error !== none) throw error;
    return null;
  }
}

export function toBatchError(thrown: HedgerowError): BatchError {
  const { code, message, leader, retryDelayMs, current, lost, rejection } = thrown;
  const error = create(BatchErrorSchema, { code, message, ...reasonToWire(thrown) });
  if (current !== undefined) error.current = current;
  if (lost !== undefined) error.lost = lostToWire(lost);
  if (rejection !== undefined) error.rejection = create(RejectionSchema, rejection);
  const hint = hintToWire(leader ?? null);
  if (hint !== undefined) error.leader = hint;
  error.retryDelayMs = retryDelayToWire(retryDelayMs);
  return error;
}

/** Without a known code the outcome is unknown. */
export function fromBatchError(error: BatchError): HedgerowError {
  const code = isErrorCode(error.code) ? error.code : "outcome_unknown";
  const extras: ErrorExtras = {
    leader: hintFromWire(error.leader) ?? undefined,
    retryDelayMs: retryDelayFromWire(error.retryDelayMs),
    current: error.current,
    ...(error.lost && { lost: lostFromWire(error.lost) }),
    ...(error.rejection && { rejection: rejectionFromWire(error.rejection) }),
    ...reasonFromWire(error),
  };
  return new HedgerowError(code, error.message, extras);
}

/**
 * Converts an error of Bun's fetch by its code. `peer` names the other side in the message. Not for the caller's own
 * deadline or signal, which the caller checks itself.
 */
export function errorFromFetch(thrown: unknown, peer: string): HedgerowError {
  if (thrown instanceof HedgerowError) return thrown;
  const code = codeOf(thrown);
  if (code === "ERR_INVALID_URL") {
    return new HedgerowError("invalid_argument", `${peer} is not an address: give host:port`);
  }
  const isConnecting = isError(thrown) && "syscall" in thrown && thrown.syscall === "connect";
  if (
    code !== undefined &&
    (isConnecting || NEVER_SENT.has(code) || CERTIFICATE_REJECTED.has(code))
  ) {
    return new HedgerowError("unavailable", `${peer} cannot be reached: ${code}`, {
      cause: thrown,
    });
  }
  const what = code ?? messageOf(thrown);
  return new HedgerowError("outcome_unknown", `the connection to ${peer} broke: ${what}`, {
    cause: thrown,
  });
}

/** Whether no server listens at the address. */
export function isRefusedConnection(thrown: unknown): boolean {
  return codeOf(thrown) === "ECONNREFUSED";
}

/** Whether `fetch` has refused to follow a redirect. Node and Deno say so only in the text. */
export function isRedirect(thrown: unknown): boolean {
  return /redirect/i.test(codeOf(thrown) ?? messageOf(thrown));
}

/** Whether the server's certificate was rejected. */
export function isCertificateRejected(thrown: unknown): boolean {
  return CERTIFICATE_REJECTED.has(codeOf(thrown) ?? "");
}

/** Deno's errors have no codes. These texts name failures before the request was sent. */
const DENO_CODES = [
  ["client error (Connect): tcp connect error: Connection refused", "ECONNREFUSED"],
  ["client error (Connect): dns error", "ENOTFOUND"],
  ["client error (Connect): invalid peer certificate", "UNABLE_TO_VERIFY_LEAF_SIGNATURE"],
] as const;

function codeOf(thrown: unknown): string | undefined {
  if (!isError(thrown)) return undefined;
  if (!("code" in thrown)) return DENO_CODES.find(([text]) => thrown.message.includes(text))?.[1];
  return typeof thrown.code === "string" ? thrown.code : undefined;
}

function reasonToWire({ reason, facts }: HedgerowError): Pick<BatchError, "reason" | "facts"> {
  if (facts === undefined) return { reason: reason ?? OTHER_REASON };
  const { method = "", why = "", limit = "", value = "", foreignParts = [] } = facts;
  const fields = { method, why, limit, value, foreignParts: [...foreignParts] };
  return { reason: reason ?? OTHER_REASON, facts: create(ErrorFactsSchema, fields) };
}

/** Keeps a reason of a newer release, since a node may have to pass it on. */
function reasonFromWire({
  reason,
  facts,
}: Pick<ErrorDetail, "reason" | "facts">): Pick<ErrorExtras, "reason" | "facts"> {
  return {
    reason: !reason || reason === OTHER_REASON ? undefined : (reason as ErrorReason),
    facts: facts && {
      ...(facts.method !== "" && { method: facts.method }),
      ...(facts.why !== "" && { why: facts.why }),
      ...(facts.limit !== "" && { limit: facts.limit, value: facts.value }),
      ...(facts.foreignParts.length > 0 && { foreignParts: facts.foreignParts }),
    },
  };
}

type LostRange = NonNullable<HedgerowError["lost"]>;

function lostToWire({ from, to }: LostRange): LostRecords {
  return create(LostRecordsSchema, { from: BigInt(from), to: BigInt(to) });
}

function lostFromWire({ from, to }: LostRecords): LostRange {
  return { from: Number(from), to: Number(to) };
}

function rejectionFromWire({ code, text }: Rejection): Rejection {
  return { code, text };
}

function retryDelayToWire(ms: number | undefined): number {
  return ms === undefined ? 0 : Math.min(Math.ceil(Math.max(0, ms)), 2 ** 32 - 1);
}

function retryDelayFromWire(ms: number): number | undefined {
  return ms === 0 ? undefined : ms;
}

/** The error for a path that this node does not serve. */
export function unknownMethodError(
  path: string,
  message = `nothing is served at ${path}`,
  code: "not_supported" | "forbidden" = "not_supported",
): HedgerowError {
  const method = path.slice(path.lastIndexOf("/") + 1);
  return new HedgerowError(code, message, { reason: "unknown_method", facts: { method } });
}

/** Whether a node lacks the called method, as the last release may. Handlers throw the same codes for other reasons. */
export function isUnknownMethod(error: unknown): boolean {
  return HedgerowError.is(error) && error.reason === "unknown_method";
}
