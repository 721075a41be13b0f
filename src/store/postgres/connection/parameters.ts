// The parameters of a PostgreSQL URL. Each has its effect, changes nothing for a node, or is refused.

/** Parameters with an effect, and the environment variables that replace them. */
export const PARAMETERS = {
  host: "PGHOST",
  hostaddr: "PGHOSTADDR",
  port: "PGPORT",
  user: "PGUSER",
  password: "PGPASSWORD",
  password_file: null,
  url_file: null,
  dbname: "PGDATABASE",
  schema: null,
  pool_size: null,
  connect_timeout: "PGCONNECT_TIMEOUT",
  sslmode: "PGSSLMODE",
  sslrootcert: "PGSSLROOTCERT",
  sslcert: "PGSSLCERT",
  sslkey: "PGSSLKEY",
  sslpassword: null,
  channel_binding: "PGCHANNELBINDING",
  application_name: "PGAPPNAME",
  fallback_application_name: null,
  options: "PGOPTIONS",
} as const;

export type ParameterName = keyof typeof PARAMETERS;
/** Also has the parameters without an effect, since they have priority over variables. */
export type UrlParameters = Partial<Record<ParameterName | "sslnegotiation", string>>;

/** JDBC's names. */
const ALIASES: Readonly<Record<string, ParameterName>> = {
  ApplicationName: "application_name",
  channelBinding: "channel_binding",
  connectTimeout: "connect_timeout",
};

/** Server settings that pgx, lib/pq and JDBC take as parameters. They become part of `options`. */
const SERVER_SETTINGS: Readonly<Record<string, string>> = {
  search_path: "search_path",
  currentSchema: "search_path",
  statement_timeout: "statement_timeout",
  lock_timeout: "lock_timeout",
  idle_in_transaction_session_timeout: "idle_in_transaction_session_timeout",
};

const SSL_MODES = ["disable", "allow", "prefer", "require", "verify-ca", "verify-full"];

/** Parameters that choose `sslmode`, with the mode for each value. */
const SSL_MODE_SPELLINGS: Readonly<Record<string, Readonly<Record<string, string>>>> = {
  sslmode: { ...Object.fromEntries(SSL_MODES.map((mode) => [mode, mode])), "no-verify": "require" },
  ssl: { true: "require", 1: "require", require: "require", false: "disable", 0: "disable" },
  requiressl: { 1: "require", 0: "prefer" },
};

/** Parameters that change nothing for a node, whatever their value. */
const WITHOUT_EFFECT = new Set(
  [
    // libpq. Nodes check their connections themselves, use only the primary, and always speak UTF-8.
    "keepalives keepalives_idle keepalives_interval keepalives_count tcp_user_timeout load_balance_hosts",
    "client_encoding sslcompression krbsrvname gsslib gssdelegation sslnegotiation max_protocol_version",
    // Prisma
    "pgbouncer connection_limit pool_timeout socket_timeout statement_cache_size max_connection_lifetime",
    "max_idle_connection_lifetime",
    // Supabase, node-postgres, Rails and Doctrine
    "supa workaround uselibpqcompat pool encoding prepared_statements reconnect serverVersion charset",
    // pgx and lib/pq
    "pool_max_conns pool_min_conns pool_min_idle_conns pool_max_conn_lifetime pool_max_conn_lifetime_jitter",
    "pool_max_conn_idle_time pool_health_check_period statement_cache_capacity statement_cache_mode",
    "description_cache_capacity default_query_exec_mode prefer_simple_protocol binary_parameters timezone TimeZone",
    // JDBC
    "loginTimeout socketTimeout tcpKeepAlive tcpNoDelay prepareThreshold preparedStatementCacheQueries",
    "preparedStatementCacheSizeMiB preferQueryMode reWriteBatchedInserts defaultRowFetchSize stringtype",
    "binaryTransfer loadBalanceHosts hostRecheckSeconds assumeMinServerVersion",
  ].flatMap((names) => names.split(" ")),
);

/** Parameters that change nothing for a node with these values. Other values are refused. */
const VALUES_WITHOUT_EFFECT: Readonly<Record<string, readonly string[]>> = {
  target_session_attrs: ["primary", "read-write", "any"],
  targetServerType: ["primary", "master", "preferPrimary", "any"],
  gssencmode: ["disable", "prefer"],
  gssEncMode: ["disable", "allow", "prefer"],
  sslsni: ["1"],
  sslcertmode: ["allow"],
  ssl_min_protocol_version: ["TLSv1.2", "TLSv1.1", "TLSv1"],
  ssl_max_protocol_version: ["TLSv1.3"],
  min_protocol_version: ["3.0"],
  replication: ["false", "off", "no", "0"],
  readOnly: ["false"],
  sslaccept: ["accept_invalid_certs"],
  // An empty value overrides the variable of a protection that nodes lack.
  sslcrl: [""],
  sslcrldir: [""],
  require_auth: [""],
  requirepeer: [""],
  service: [""],
};

const NO_REVOCATION_LISTS =
  "remove it, and use an sslrootcert that has signed no revoked certificate";

/** Fixes for refused parameters that have a replacement. */
const FIXES: Readonly<Record<string, string>> = {
  target_session_attrs: "nodes write, and use the primary alone: remove the parameter",
  passfile: "give password_file, a file with the password alone",
  service: "name host and database in the URL",
  sslaccept: "give sslmode=verify-full",
  sslcrl: NO_REVOCATION_LISTS,
  sslcrldir: NO_REVOCATION_LISTS,
  require_auth: "remove it, and give channel_binding=require if the login uses SCRAM over TLS",
  requirepeer: "remove it, and let only the server write to the socket's directory",
};

export function isKnownParameter(name: string): boolean {
  const lists = [PARAMETERS, ALIASES, SERVER_SETTINGS, SSL_MODE_SPELLINGS, VALUES_WITHOUT_EFFECT];
  return WITHOUT_EFFECT.has(name) || lists.some((list) => Object.hasOwn(list, name));
}

export function isValueWithoutEffect(name: string, value: string): boolean {
  return VALUES_WITHOUT_EFFECT[name]?.includes(value) === true;
}

/** The parameter with a value that changes nothing for a node, as in `sslsni=1`. */
export function neutralParameter(name: string): string {
  return `${name}=${VALUES_WITHOUT_EFFECT[name]?.[0]}`;
}

/** The problem of a URL, with its fix. It repeats no value, since a value may be a misplaced password. */
export class UrlProblem extends Error {}

/** Reads the text after the `?`. Of repeated parameters the last one counts. Throws `UrlProblem`. */
export function readParameters(query: string): UrlParameters {
  const parameters: UrlParameters = {};
  const settings: string[] = [];
  let followsPassword = false;
  for (const pair of query.split("&").filter((text) => text !== "")) {
    const [, encodedName = "", encodedValue] = /^([^=]*)(?:=(.*))?$/s.exec(pair) ?? [];
    const name = percentDecode(encodedName);
    if (!isKnownParameter(name) || encodedValue === undefined) {
      throw unknownParameterError(name, encodedValue !== undefined, followsPassword);
    }
    const value = percentDecode(name === "options" ? plusAsSpace(encodedValue) : encodedValue);
    if (name.endsWith("password")) followsPassword = true;
    else refuseMisplacedPassword(value);
    const effective = Object.hasOwn(PARAMETERS, name) ? (name as ParameterName) : ALIASES[name];
    if (name in SSL_MODE_SPELLINGS) parameters.sslmode = sslMode(name, value);
    else if (effective !== undefined) parameters[effective] = value;
    else if (name in SERVER_SETTINGS) settings.push(settingOption(name, value));
    else if (VALUES_WITHOUT_EFFECT[name]?.includes(value) === false) throw valueError(name);
    else Object.assign(parameters, { [name]: value });
  }
  if (settings.length > 0) parameters.options = [parameters.options, ...settings].join(" ").trim();
  return parameters;
}

export function percentDecode(text: string): string {
  if (/%00|\0/.test(text)) throw new UrlProblem("a URL cannot contain %00: remove it");
  try {
    return decodeURIComponent(text);
  } catch {
    throw new UrlProblem("a % without two hexadecimal digits: write %25");
  }
}

/** Throws if a mistyped separator has made a password part of another value, which errors would show. */
export function refuseMisplacedPassword(value: string, otherFix = ""): void {
  if (/(password|passwd|pwd)\s*=/i.test(value)) {
    throw new UrlProblem(
      `a password is part of another value: put ? before the first parameter, and & before the others${otherFix}`,
    );
  }
}

/** To psql a + is a plus. But no server accepts `-c+name`, which form encoders write for `-c name`. */
function plusAsSpace(options: string): string {
  return /^-c\+|\+-[c-]/.test(options) ? options.replaceAll("+", " ") : options;
}

/** The value of `sslmode` that a parameter asks for. Throws `UrlProblem`. */
export function sslMode(name: string, value: string): string {
  const spellings = SSL_MODE_SPELLINGS[name] ?? {};
  if (Object.hasOwn(spellings, value)) return spellings[value] as string;
  const problem =
    name === "sslmode" ? "sslmode" : `${name} has an unknown value: give sslmode, which`;
  throw new UrlProblem(`${problem} must be one of ${SSL_MODES.join(", ")}`);
}

function settingOption(name: string, value: string): string {
  return `-c ${SERVER_SETTINGS[name]}=${value.replace(/[\s\\]/g, "\\$&")}`;
}

function unknownParameterError(
  name: string,
  hasValue: boolean,
  followsPassword: boolean,
): UrlProblem {
  // The name may be the rest of a password with an &.
  if (followsPassword) {
    return new UrlProblem(
      "a parameter after the password is not supported: remove it, or write & in a password as %26",
    );
  }
  if (!hasValue || !/^[\w.-]+$/.test(name))
    return new UrlProblem("write parameters as NAME=VALUE, joined by &");
  const fix = Object.hasOwn(FIXES, name)
    ? FIXES[name]
    : `remove it, or use one of ${Object.keys(PARAMETERS).join(", ")}`;
  return new UrlProblem(`parameter ${name} is not supported: ${fix}`);
}

function valueError(name: string): UrlProblem {
  const fix = FIXES[name] ?? `remove it, or give ${VALUES_WITHOUT_EFFECT[name]?.join(" or ")}`;
  return new UrlProblem(`this value of ${name} is not supported: ${fix}`);
}

/** The settings in `options`, as the server reads them: `-c NAME=VALUE`, `-cNAME=VALUE` and `--NAME=VALUE`. */
export function settingsOfOptions(options: string): Map<string, string> {
  const words = (options.match(/(?:\\.|[^\s\\])+/gs) ?? []).map((word) =>
    word.replace(/\\(.)/gs, "$1"),
  );
  const settings = new Map<string, string>();
  for (const [i, word] of words.entries()) {
    const [, name, value = ""] =
      /^-[c-]([^=]+)=(.*)$/s.exec(word === "-c" ? word + words[i + 1] : word) ?? [];
    if (name !== undefined) settings.set(name.toLowerCase().replaceAll("-", "_"), value);
  }
  return settings;
}
