import { SQL } from "bun";
import { type ErrorCode, HedgerowError, messageOf } from "../../errors.ts";

/** The text with which `writeGuard` fails a statement. */
export const GUARD_FAILURE = "hedgerow: an abandoned write was refused";

/** The fix for a missing right. */
export const ASK_DOCTOR = "hedgerow doctor names the rights that the user lacks";

// SQLSTATE codes and classes from postgresql.org/docs/current/errcodes-appendix.html.
const INVALID_TEXT = "22P02";
const UNTRANSLATABLE = "22P05";
const NOT_SUPPORTED = "0A000";
const UNIQUE_VIOLATION = "23505";
const READ_ONLY = "25006";
const NOT_AUTHORIZED = "28000";
const WRONG_PASSWORD = "28P01";
const UNKNOWN_DATABASE = "3D000";
const SERIALIZATION = "40001";
const DEADLOCK = "40P01";
const NO_PRIVILEGE = "42501";
const UNDEFINED_COLUMN = "42703";
const UNDEFINED_FUNCTION = "42883";
const UNDEFINED_TABLE = "42P01";
const TOO_MANY_CONNECTIONS = "53300";
const LOCK_TIMEOUT = "55P03";
const CANCELED = "57014";
const IDLE_TIMEOUT = "57P05";
const STARTING = "57P03";
/** PgBouncer's code for all of its errors. Only the message distinguishes them. */
const PROTOCOL_VIOLATION = "08P01";
/** Codes that poolers give to both temporary and permanent errors. */
const POOLER_STATES: ReadonlySet<string | null> = new Set([PROTOCOL_VIOLATION, "XX000", "58000"]);

/** SQLSTATEs of a session that has ended, or whose statement has an unknown completion. */
const SESSION_ENDED = /^(08|57P|25P0[34]|40003)/;
/** Classes of a failure of the server or a proxy itself: resources, intervention, system, internal. */
const SERVICE_FAILURE = /^(53|57|58|XX)/;

/** Codes of Bun and the system for a broken connection. */
const LOST = /^ERR_POSTGRES_(CONNECTION|IDLE|LIFETIME)|^ECONN|^EPIPE$|^ETIMEDOUT$/;

/** Codes for a server that does not offer the requested TLS or login, or has an invalid certificate. */
const REFUSED = /TLS|SSL|CERT|ISSUER|SIGNATURE|BINDING|AUTHENTICATION|SASL/;

/** The functions that `schema apply` creates. */
const OWN_FUNCTION = /_(tick|stamp|commit)\b/;

const OTHER_NAME = "ERR_TLS_CERT_ALTNAME_INVALID";
const UNKNOWN_AUTHORITY = /SELF_SIGNED|UNABLE_TO_(GET_ISSUER|VERIFY_LEAF)/;

/** The client's error behind each one that `postgresError` has made. It is no `cause`, since it may contain values. */
const originals = new WeakMap<HedgerowError, unknown>();

/** Bun's messages for TLS files that it cannot use. */
const UNUSABLE_TLS_FILE = /^Unable to access \w+File|^Failed to load|^BoringSSL|^Invalid CA$/;

/** Messages for a wrong password or token that have no SQLSTATE of their own. RDS checks its tokens through PAM. */
const PASSWORD_REFUSAL =
  /(password|SASL|PAM|LDAP|RADIUS|IAM) authentication failed|wrong password/i;
/** PgBouncer repeats the error of its own login at the server with this hint. */
const POOLERS_OWN_LOGIN = /server_login_retry/;

/** Messages of a pooler that refuses a connection permanently, with their fixes. */
const POOLER_REFUSALS: readonly (readonly [message: RegExp, fix: string])[] = [
  [
    /startup parameter/i,
    "remove options from the URL and PGOPTIONS; choose a schema with ?schema=NAME, and a role with ALTER ROLE login SET role = NAME",
  ],
  [/no such database|database .* (does not exist|is not allowed)/i, "check the database's name"],
  [/(SSL|TLS) required|certificate/i, "check sslmode, sslcert and sslkey"],
  [
    /auth(entication)? failed|no such user|user not found|role .* (does not exist|is not permitted)|login rejected|pg_hba|wrong password/i,
    "check user and password",
  ],
  [/permission denied for database/i, "grant the user CONNECT on the database"],
];

/** The server's SQLSTATE; null for an error of the connection. */
function sqlState(error: unknown): string | null {
  const { errno } = error as { errno?: unknown };
  return error instanceof SQL.PostgresError && typeof errno === "string" ? errno : null;
}

/** Whether the server rolled the statement back because of another one, whose effect a retry sees. */
export function isRolledBack(error: unknown): boolean {
  const state = sqlState(error);
  return state === UNIQUE_VIOLATION || state === SERIALIZATION || state === DEADLOCK;
}

/** Whether `statement_timeout` or an administrator has canceled the statement. It did nothing. */
export function isCanceled(error: unknown): boolean {
  return sqlState(error) === CANCELED;
}

function original(error: unknown): unknown {
  return (error instanceof HedgerowError && originals.get(error)) || error;
}

function hasState(error: unknown, state: string): boolean {
  return sqlState(original(error)) === state;
}

/** Whether `writeGuard` failed a call's statement. A trigger's error may have the same SQLSTATE. */
export function isGuardFailure(error: unknown): boolean {
  return hasState(error, INVALID_TEXT) && messageOf(original(error)).includes(GUARD_FAILURE);
}

/** Whether a call's statement waited too long for another transaction's lock. */
export function isLockTimeout(error: unknown): boolean {
  return hasState(error, LOCK_TIMEOUT);
}

/** Whether that lock was the one of the table's order. */
export function isTableLockTimeout(error: unknown): boolean {
  const { where } = original(error) as SQL.PostgresError;
  return isLockTimeout(error) && where?.includes("pg_advisory_xact_lock") === true;
}

/** Whether a call's statement names a table, a sequence or a function that does not exist. */
export function isMissingObject(error: unknown): boolean {
  return hasState(error, UNDEFINED_TABLE) || hasState(error, UNDEFINED_FUNCTION);
}

/** Whether a call's value has a character that the database's encoding lacks. */
export function isUntranslatable(error: unknown): boolean {
  return hasState(error, UNTRANSLATABLE);
}

/** Whether a pooler has refused a startup parameter in the way of PgBouncer or RDS Proxy. */
export function isRefusedParameter(error: unknown): boolean {
  const state = sqlState(error);
  return state === PROTOCOL_VIOLATION || state === NOT_SUPPORTED;
}

/** Whether a connection attempt has failed for a reason that other startup parameters would not change. */
export function isRefusedAnyway(error: unknown): boolean {
  const state = sqlState(error);
  if (state === null) return codeOf(error) === "ERR_POSTGRES_CONNECTION_REFUSED";
  return isRefusedPassword(error) || state === TOO_MANY_CONNECTIONS || state === STARTING;
}

/** Whether a server or a pooler has refused a login for its password, and not for a reason such as `NOLOGIN`. */
export function isRefusedPassword(error: unknown): boolean {
  const state = sqlState(error);
  if (state !== NOT_AUTHORIZED && !POOLER_STATES.has(state)) return state === WRONG_PASSWORD;
  const message = messageOf(error);
  return PASSWORD_REFUSAL.test(message) && !POOLERS_OWN_LOGIN.test(message);
}

export function isDenied(error: unknown): boolean {
  return hasState(error, NO_PRIVILEGE);
}

/** Whether the server would fail a statement again: not for its connection, a conflict, its resources or a timeout. */
export function isUnsupported(error: unknown): boolean {
  const state = sqlState(error);
  return state !== null && !isConnectionLost(error) && !/^(40|53|57)/.test(state);
}

export function isMissingFunction(error: unknown): boolean {
  return sqlState(error) === UNDEFINED_FUNCTION;
}

export function isMissingTable(error: unknown): boolean {
  return sqlState(error) === UNDEFINED_TABLE;
}

/** Whether PostgreSQL itself raised the error. It always names the routine, and proxies name none. */
function isFromServer(error: unknown): boolean {
  return sqlState(error) !== null && Boolean((error as SQL.PostgresError).routine);
}

/**
 * Whether the error proves that a sent statement did nothing: PostgreSQL itself has rolled it back, or has ended the
 * session while it was idle. Any other error may have followed the commit.
 */
export function provesNotDone(error: unknown): boolean {
  if (error instanceof HedgerowError) return error.code === "unavailable"; // see `Connection.run`
  return isFromServer(error) && (sqlState(error) === IDLE_TIMEOUT || !isConnectionLost(error));
}

/** Whether the server has become a replica. Nothing was done, and another server is the primary. */
export function isReplica(error: unknown): boolean {
  return sqlState(error) === READ_ONLY;
}

/** Whether the connection, or a proxy's connection to the server, has ended. The statement may have been committed. */
export function isConnectionLost(error: unknown): boolean {
  const state = sqlState(error);
  if (state === null) return LOST.test(codeOf(error));
  const { severity } = error as SQL.PostgresError;
  if (severity === "FATAL" || severity === "PANIC" || SESSION_ENDED.test(state)) return true;
  // Bun has only the translated severity, so any other word than ERROR may mean FATAL.
  const endsOnlyStatement = isFromServer(error) && (severity === "ERROR" || state === CANCELED);
  return SERVICE_FAILURE.test(state) && !endsOnlyStatement;
}

/** Whether the next connection attempt may succeed. */
export function isTransient(error: unknown): boolean {
  const state = sqlState(error);
  if (poolerRefusalFix(error) !== null || UNUSABLE_TLS_FILE.test(messageOf(error))) return false;
  if (state !== null)
    return SESSION_ENDED.test(state) || (SERVICE_FAILURE.test(state) && isConnectionLost(error));
  if (error instanceof HedgerowError) return error.code === "unavailable";
  return !REFUSED.test(codeOf(error));
}

/** Whether a connection attempt was refused by a server or a proxy, or for the node's own settings. */
export function isConnectRefusal(error: unknown): boolean {
  return sqlState(error) !== null || !isTransient(error);
}

/** Whether the server offers no TLS. */
export function lacksTls(error: unknown): boolean {
  return codeOf(error) === "ERR_POSTGRES_TLS_NOT_AVAILABLE";
}

/** The error of a call that did nothing and may succeed later, whatever its last failure was. */
export function unavailableError(what: string, server: string, error: unknown): HedgerowError {
  if (!(error instanceof HedgerowError)) return postgresError(what, server, error, "unavailable");
  return new HedgerowError("unavailable", `${what}: ${error.message}`);
}

/** Converts PostgreSQL's errors of calls that did nothing. No other code does. */
export function postgresError(
  what: string,
  server: string,
  error: unknown,
  code: ErrorCode = errorCodeOf(error),
): HedgerowError {
  if (error instanceof HedgerowError) return error;
  const converted = new HedgerowError(code, `${what}: ${server} ${problemOf(error)}`);
  originals.set(converted, error);
  return converted;
}

function errorCodeOf(error: unknown): ErrorCode {
  const state = sqlState(error);
  if (state === UNTRANSLATABLE) return "invalid_argument";
  const isRetryable =
    isTransient(error) || isReplica(error) || isLockTimeout(error) || isCanceled(error);
  return isRetryable ? "unavailable" : "store_failed";
}

/** The message and SQLSTATE of a server's or proxy's error; undefined for other errors. */
export function quoteError(error: unknown): string | undefined {
  const state = sqlState(error);
  if (state === null) return undefined;
  return `"${serverMessage(error as SQL.PostgresError, state)}" (SQLSTATE ${state})`;
}

function problemOf(error: unknown): string {
  const state = sqlState(error);
  if (state !== null) {
    return `says ${quoteError(error)}: ${poolerRefusalFix(error) ?? fixOf(state, messageOf(error))}`;
  }
  const [code, message] = [codeOf(error), messageOf(error)];
  if (UNUSABLE_TLS_FILE.test(message)) {
    return `needs TLS files that cannot be used (${message}): check sslrootcert, sslcert, sslkey and sslpassword`;
  }
  if (code === OTHER_NAME) {
    const fix =
      "use a name from the certificate as host, or give sslmode=verify-ca with sslrootcert, which checks only the authority";
    return `has a certificate for another name (${code}): ${fix}`;
  }
  if (UNKNOWN_AUTHORITY.test(code)) {
    const fix =
      "check the address, and give its authority as sslrootcert (k8s manifest: --root-cert), or sslmode=require without a root to accept any server";
    return `has a certificate of an unknown authority (${code}): ${fix}`;
  }
  if (lacksTls(error)) {
    const fix =
      "turn it on at the server, or give sslmode=disable to send the login and the cluster's key in plain text";
    return `offers no TLS (${code}): ${fix}`;
  }
  if (code.includes("CHANNEL_BINDING")) {
    return `does not bind the login to the connection (${code}, ${message}): use a SCRAM login over TLS, or remove channel_binding`;
  }
  return REFUSED.test(code)
    ? `rejects the requested TLS or login (${code}, ${message}): check sslmode and sslrootcert`
    : `cannot be reached (${code}): check address, port and network`;
}

/** The server's message without the user's name and without values. The error's detail may contain whole rows. */
function serverMessage({ message, routine }: SQL.PostgresError, state: string): string {
  const isAboutData = /^(22|23|P0)/.test(state);
  if (isAboutData && routine === "exec_stmt_raise") return "a trigger or function raised an error";
  const withoutValues = state.startsWith("22")
    ? message.replace(/(:|value) ".*"/s, "$1 ...").replace(/( 0x\w\w)+/g, " ...")
    : message;
  return withoutValues
    .replace(/\b(user|role) "[^"]*"/g, "$1 ...")
    .replace(/(no such user):.*/s, "$1")
    .replaceAll('"', "'")
    .replace(/\s+/g, " ");
}

/** The fix for a pooler's refusal that is permanent; null for other errors. */
function poolerRefusalFix(error: unknown): string | null {
  if (!POOLER_STATES.has(sqlState(error))) return null;
  return POOLER_REFUSALS.find(([message]) => message.test(messageOf(error)))?.[1] ?? null;
}

function fixOf(state: string, message: string): string {
  if (state.startsWith("28") && message.includes("certificate")) return "check sslcert and sslkey";
  if (state.startsWith("28")) return "check user, password and the server's pg_hba.conf";
  if (state === NO_PRIVILEGE && message.includes("for database"))
    return "grant the user the right on the database";
  if (state === NO_PRIVILEGE && message.includes("to set role"))
    return "make the user a member of the role in options, with GRANT role TO user";
  if (state === UNDEFINED_FUNCTION && !OWN_FUNCTION.test(message))
    return "the server lacks a function of PostgreSQL: use PostgreSQL itself, in version 15 or later";
  return FIXES[state] ?? "see the server's log";
}

const FIXES: Readonly<Record<string, string>> = {
  [UNKNOWN_DATABASE]: "create it",
  [NO_PRIVILEGE]: ASK_DOCTOR,
  [TOO_MANY_CONNECTIONS]: "raise max_connections, or the connection limit of user or database",
  [READ_ONLY]: "name the primary, and turn default_transaction_read_only off",
  [STARTING]: "wait until it accepts connections",
  [UNDEFINED_TABLE]: "run hedgerow schema apply",
  [UNDEFINED_FUNCTION]: "run hedgerow schema apply",
  [UNDEFINED_COLUMN]: "run hedgerow schema apply",
  [UNTRANSLATABLE]: "use a database with ENCODING 'UTF8'",
  [CANCELED]: "look for a long lock in pg_locks, or raise statement_timeout for this user",
  [LOCK_TIMEOUT]: "another transaction locks a row or table: find it in pg_locks, and end it",
};

function codeOf(error: unknown): string {
  const { code } = error as { code?: unknown };
  return typeof code === "string" ? code : "no code";
}
