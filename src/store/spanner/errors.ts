import { type ErrorCode, HedgerowError, messageOf } from "../../errors.ts";
import { shellWord } from "../../runtime/printed-command.ts";
import { environmentVariable } from "../../runtime/system.ts";

/** The role with all permissions that a node needs. */
export const NODE_ROLE = "roles/spanner.databaseUser";

/** gRPC's status codes, as in google.rpc.Code. */
export const Grpc = {
  CANCELLED: 1,
  UNKNOWN: 2,
  INVALID_ARGUMENT: 3,
  DEADLINE_EXCEEDED: 4,
  NOT_FOUND: 5,
  ALREADY_EXISTS: 6,
  PERMISSION_DENIED: 7,
  RESOURCE_EXHAUSTED: 8,
  FAILED_PRECONDITION: 9,
  ABORTED: 10,
  OUT_OF_RANGE: 11,
  UNIMPLEMENTED: 12,
  INTERNAL: 13,
  UNAVAILABLE: 14,
  DATA_LOSS: 15,
  UNAUTHENTICATED: 16,
} as const;

/** Codes that reject the call itself, so they say nothing about the state of its transaction. */
const REJECTION_CODES: ReadonlySet<number | null> = new Set([
  Grpc.PERMISSION_DENIED,
  Grpc.RESOURCE_EXHAUSTED,
  Grpc.UNIMPLEMENTED,
  Grpc.UNAUTHENTICATED,
]);

/** Codes with which Spanner refuses a commit. After any other code the outcome is unknown. */
const NOT_DONE_CODES: ReadonlySet<number | null> = new Set([
  ...REJECTION_CODES,
  Grpc.INVALID_ARGUMENT,
  Grpc.NOT_FOUND,
  Grpc.ALREADY_EXISTS,
  Grpc.FAILED_PRECONDITION,
  Grpc.ABORTED,
  Grpc.OUT_OF_RANGE,
]);

/** Texts with which gRPC's client itself gives one of those codes to a reset stream, or to a proxy's response. */
const NOT_FROM_SPANNER =
  /Bandwidth exhausted|Protocol not secure|Received (HTTP status|message)|(No message|Too many responses) received/;

/** The gRPC status code of an error from Google's clients; null if the error did not come from Spanner. */
export function grpcCode(error: unknown): number | null {
  if (!(error instanceof Error) || !("code" in error)) return null;
  return typeof error.code === "number" ? error.code : null;
}

/** Whether the outcome of a commit with this gRPC error is unknown. Without credentials the commit was never sent. */
export function isGrpcOutcomeUnknown(error: unknown): boolean {
  if (lacksCredentials(error)) return false;
  return !NOT_DONE_CODES.has(grpcCode(error)) || NOT_FROM_SPANNER.test(messageOf(error));
}

/** Whether a transaction may have been, or may still be, committed by an earlier attempt. */
export function mayStillCommit(error: unknown): boolean {
  return (
    isGrpcOutcomeUnknown(error) || REJECTION_CODES.has(grpcCode(error)) || lacksCredentials(error)
  );
}

/** Whether another transaction went first. Spanner gives priority to the next one on the same session. */
export function isAborted(error: unknown): boolean {
  return grpcCode(error) === Grpc.ABORTED;
}

/** Whether the same call may succeed at once: the connection broke, or the credentials could not be refreshed. */
export function isTransient(error: unknown): boolean {
  const code = grpcCode(error);
  if (code === Grpc.UNAVAILABLE || lacksCredentials(error)) return true;
  return code === Grpc.INTERNAL && BROKEN.test(messageOf(error));
}

/** Texts of INTERNAL errors that mean a broken connection, or a request to retry. */
const BROKEN =
  /RST_STREAM|unexpected EOS|HTTP\/2 error code: INTERNAL_ERROR|Connection closed|Please retry/i;

/** Whether gRPC got no access token, and so did not send the call. The error has the cause's code, or UNKNOWN. */
function lacksCredentials(error: unknown): boolean {
  return (
    grpcCode(error) !== null && messageOf(error).includes("Getting metadata from plugin failed")
  );
}

/** Milliseconds after which Spanner wants the next attempt; null if it does not say. */
export function retryDelayMs(error: unknown): number | null {
  const { statusDetails } = error as { statusDetails?: readonly RetryInfo[] };
  const delay = statusDetails?.find(({ retryDelay }) => retryDelay)?.retryDelay;
  return delay == null ? null : Number(delay.seconds ?? 0) * 1_000 + (delay.nanos ?? 0) / 1e6;
}

/** google.rpc.RetryInfo, as Google's client decodes it. */
interface RetryInfo {
  readonly retryDelay?: { readonly seconds?: unknown; readonly nanos?: number } | null;
}

/** The type of the resource that does not exist, such as "Session"; null if Spanner does not say. */
export function missingResource(error: unknown): string | null {
  if (grpcCode(error) !== Grpc.NOT_FOUND) return null;
  const { statusDetails } = error as { statusDetails?: readonly { resourceType?: string }[] };
  const type = statusDetails?.find((detail) => detail.resourceType)?.resourceType;
  return type?.slice(type.lastIndexOf(".") + 1) ?? null;
}

/** Whether the session was deleted. Spanner does this after an hour without use. */
export function isSessionGone(error: unknown): boolean {
  return missingResource(error) === "Session";
}

/** Converts the error of a call that did nothing. No other code converts Spanner's errors. `what` names the call. */
export function spannerError(what: string, database: string, error: unknown): HedgerowError {
  if (error instanceof HedgerowError) return error;
  const name = `spanner:${database}`;
  const failed = (code: ErrorCode, says: string) =>
    new HedgerowError(code, `${what}: ${says}`, { cause: error });
  if (lacksCredentials(error)) {
    return failed("unavailable", `${name}: ${oneLine(error)}: ${CREDENTIALS}`);
  }
  switch (grpcCode(error)) {
    case Grpc.UNAVAILABLE:
      return failed("unavailable", unreachable(database));
    case Grpc.DEADLINE_EXCEEDED:
    case Grpc.CANCELLED:
      return failed("unavailable", noResponseMessage(database));
    case Grpc.ABORTED:
      return failed(
        "unavailable",
        `${name} aborted the transaction for another one: repeat the call`,
      );
    case Grpc.ALREADY_EXISTS:
      return failed("conflict", "a row with this key exists: read it and decide again");
    case Grpc.RESOURCE_EXHAUSTED:
      if (NOT_FROM_SPANNER.test(messageOf(error)))
        return failed("unavailable", `${name}: ${oneLine(error)}: repeat the call`);
      return failed("unavailable", `${name} is over its quota: give the instance more capacity`);
    case Grpc.PERMISSION_DENIED:
      if ((error as { reason?: string }).reason === "SERVICE_DISABLED") {
        return failed("store_failed", `${name}: run gcloud services enable spanner.googleapis.com`);
      }
      return failed("store_failed", `${name} refuses this account: grant it ${NODE_ROLE}`);
    case Grpc.UNAUTHENTICATED:
      return failed("store_failed", `${name} does not accept the credentials: ${CREDENTIALS}`);
    case Grpc.NOT_FOUND:
    case Grpc.INVALID_ARGUMENT: // an error in SQL, since callers' arguments are checked before
      return failed("store_failed", missing(name, missingResource(error), oneLine(error)));
    case null:
      return failed("store_failed", `${name}: ${oneLine(error)}: ${CREDENTIALS}`);
    default:
      return failed(
        isTransient(error) ? "unavailable" : "store_failed",
        `${name}: ${oneLine(error)}`,
      );
  }
}

const EMULATOR = "SPANNER_EMULATOR_HOST";

/** The message for a database that cannot be reached. */
export function unreachable(database: string): string {
  const emulator = environmentVariable(EMULATOR);
  const name = `spanner:${database} cannot be reached at`;
  return emulator === null
    ? `${name} spanner.googleapis.com: check the network`
    : `${name} ${emulator}: start the emulator there, or fix or unset ${EMULATOR}`;
}

const CREDENTIALS =
  "use Workload Identity, GOOGLE_APPLICATION_CREDENTIALS, or gcloud auth application-default login";

function missing(name: string, resource: string | null, says: string): string {
  const apply = `hedgerow schema apply --store ${shellWord(name)}`;
  if (resource === "Instance") {
    // An instance of the emulator costs nothing.
    const create = environmentVariable(EMULATOR) === null ? "create it, then " : "";
    return `${name}: there is no such instance: ${create}run ${apply}`;
  }
  if (resource === "Database") return `${name}: there is no such database: run ${apply}`;
  return `${name} lacks a table or a column (${says}): run ${apply}`;
}

function oneLine(error: unknown): string {
  return (messageOf(error).split("\n", 1)[0] as string).slice(0, 200);
}

/** The message for a call without a response. */
export function noResponseMessage(database: string): string {
  return `spanner:${database} did not answer in time: repeat the call, or give it more time`;
}
