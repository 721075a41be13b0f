import { existsSync } from "node:fs";
import { isIP } from "node:net";
import { usageError } from "../../../errors.ts";
import { environmentVariable } from "../../../runtime/system.ts";
import {
  isKnownParameter,
  PARAMETERS,
  percentDecode,
  readParameters,
  refuseMisplacedPassword,
  settingsOfOptions,
  sslMode,
  type UrlParameters,
  UrlProblem,
} from "./parameters.ts";
import { readFile, requiresTls, type TlsSettings, tlsSettings } from "./tls-settings.ts";
import { findUnmetSettings, type UnmetSetting } from "./unmet-settings.ts";

export interface PostgresHost {
  /** A name, an address, or the directory of a unix socket. */
  readonly host: string;
  readonly port: number;
  /** Name for TLS, if `hostaddr` has replaced it as `host`. */
  readonly tlsName?: string;
}

/** Connection settings from a PostgreSQL URL and the environment. */
export interface PostgresAddress {
  /** In the order in which they are tried. */
  readonly hosts: readonly PostgresHost[];
  readonly user: string;
  readonly database: string;
  /** Schema of the tables; null: the session's `search_path` decides. */
  readonly schema: string | null;
  /** Called for each connection, since the password may change. */
  readonly password: () => string | Promise<string>;
  /** Timeout of a connection attempt, in milliseconds. */
  readonly connectTimeoutMs: number;
  /** Maximum number of connections of a node; null: its share of the server's. */
  readonly poolSize: number | null;
  readonly tls: TlsSettings;
  /** Settings that guard a connection of psql, but not this one. */
  readonly unmet: readonly UnmetSetting[];
  /** Startup parameters for the server. */
  readonly startup: Readonly<Record<string, string>>;
}

export const URL_FORM = "postgres://USER@HOST:PORT/DATABASE";

const DEFAULT_PORT = 5432;
const DEFAULT_CONNECT_TIMEOUT_MS = 5_000;
export const DEFAULT_APPLICATION_NAME = "hedgerow";
/** Directory in which psql of Linux distributions looks for the server's socket. */
const DEFAULT_SOCKET_DIRECTORY = "/var/run/postgresql";
/** Limits of `pool_size`. One connection is left to renewals. */
export const POOL_SIZE = { min: 2, max: 10 };
const MAX_SCHEMA_BYTES = 63;

/** The problem of a URL, with its fix, but without user and password; null if there is none. */
export function addressProblem(url: string): string | null {
  try {
    checkValues(readUrl(url));
    return null;
  } catch (error) {
    if (error instanceof UrlProblem) return error.message;
    throw error;
  }
}

/** Hosts, database and schema of the URL. An invalid URL shows nothing, since any part of it may belong to a password. */
export function shownAddress(url: string): string {
  if (addressProblem(url) !== null) return "postgres://...";
  const { host = "", hostaddr = "", port = "", dbname = "", schema } = readUrl(url);
  const ports = port.split(",");
  const hosts = (hostaddr || host).split(",").map((name, i) => hostText(name, ports[i] ?? port));
  const query = schema ? `?schema=${encodeURIComponent(schema)}` : "";
  return `postgres://${hosts.join(",")}/${encodeURIComponent(dbname)}${query}`;
}

/** The shown URL with the checks of the server. Without them, `doctor` would send `PGPASSWORD` to an unchecked server. */
export function reportedAddress(url: string): string {
  const shown = shownAddress(url);
  if (addressProblem(url) !== null) return shown;
  const parameters = readUrl(url);
  if (!requiresTls(parameters.sslmode ?? "prefer")) return shown;
  const checks = (["sslmode", "sslrootcert", "channel_binding"] as const).flatMap((name) => {
    const value = parameters[name];
    return value ? [`${name}=${encodeURIComponent(value)}`] : [];
  });
  return `${shown}${shown.includes("?") ? "&" : "?"}${checks.join("&")}`;
}

/** `postgres://HOST:PORT/DATABASE`, without user and password. */
export function addressName({
  hosts,
  database,
}: Pick<PostgresAddress, "hosts" | "database">): string {
  return `postgres://${hosts.map(({ host, port }) => hostText(host, `${port}`)).join(",")}/${database}`;
}

function hostText(host: string, port: string): string {
  const name = host.includes(":") ? `[${host}]` : host.replaceAll("/", "%2F");
  return port === "" ? name : `${name}:${port}`;
}

/**
 * Parses a URL as psql does, and takes missing parts from psql's environment variables. Throws `invalid_argument` for
 * an invalid URL or variable, and `store_failed` for a TLS file that cannot be read.
 */
export function parseAddress(url: string): PostgresAddress {
  const parameters = withEnvironment(url);
  const { password = "", password_file: passwordFile, options } = parameters;
  const user = parameters.user || environmentVariable("USER") || "postgres";
  const timeoutSeconds = Number(parameters.connect_timeout ?? 0);
  const application = parameters.application_name ?? parameters.fallback_application_name;
  const tls = tlsSettings(parameters);
  const hosts = parseHosts(parameters, tls.sslmode);
  return {
    hosts,
    user,
    database: parameters.dbname || user,
    schema: parameters.schema || null,
    password: () => (passwordFile ? readFile("password_file", passwordFile).trimEnd() : password),
    connectTimeoutMs: timeoutSeconds > 0 ? timeoutSeconds * 1e3 : DEFAULT_CONNECT_TIMEOUT_MS,
    poolSize: parameters.pool_size === undefined ? null : Number(parameters.pool_size),
    tls,
    unmet: findUnmetSettings(parameters, { hosts, tls }),
    startup: {
      application_name: application ?? DEFAULT_APPLICATION_NAME,
      ...(options && { options }),
    },
  };
}

/** The schema that a URL names, by `schema` or at the start of a `search_path` in `options`; null if it names none. */
export function schemaOfUrl(url: string): string | null {
  const { schema, options } = withEnvironment(url);
  return schema || firstSchemaOf(options);
}

/** The first schema of the `search_path` in `options`; null if there is none, or if it depends on the user. */
export function firstSchemaOf(options = ""): string | null {
  const path = settingsOfOptions(options).get("search_path") ?? "";
  const [, quoted, plain] = /^\s*(?:"((?:[^"]|"")+)"|([^\s,"]+))/.exec(path) ?? [];
  const first = quoted?.replaceAll('""', '"') ?? plain?.toLowerCase() ?? null;
  return first === "$user" ? null : first;
}

function withEnvironment(url: string): UrlParameters {
  const problem = addressProblem(url);
  if (problem !== null) throw usageError(`--store: ${problem}`);
  const given = readUrl(url);
  if (environmentVariable("PGSERVICE") !== null && !given.host && !given.hostaddr) {
    throw usageError("PGSERVICE is not supported: name host and database in --store");
  }
  const parameters = { ...given };
  for (const [name, variable] of Object.entries(PARAMETERS)) {
    const value = variable === null || name in given ? null : environmentVariable(variable);
    if (value === null) continue;
    Object.assign(parameters, { [name]: value });
    try {
      if (name !== "password") refuseMisplacedPassword(value);
      checkValues(parameters);
    } catch (error) {
      throw error instanceof UrlProblem ? usageError(`${variable}: ${error.message}`) : error;
    }
  }
  return parameters;
}

/** The parts of a URL as parameters. Parameters after the `?` replace the parts before it. Throws `UrlProblem`. */
function readUrl(url: string): UrlParameters {
  const [credentials, rest] = splitCredentials(url.replace(/^postgres(ql)?:\/\//, ""));
  // Unlike psql, refuses an @ in the path or in the first parameter's name: the / or ? belongs to a password.
  const parts = /^([^/?#]*)(?:\/([^?#@]*))?(?:\?(?![^=]*@)(.*))?$/s.exec(rest);
  if (parts === null || !/^postgres(ql)?:\/\//.test(url)) throw formError();
  const [, authority = "", path = "", query = ""] = parts;
  if (/[&;\s]\w+=/.test(path)) throw new UrlProblem("put ? before the first parameter");
  const [, user = "", password = ""] = /^([^:]*)(?::(.*))?$/s.exec(credentials) ?? [];
  const hosts = authority.split(",").map((text) => {
    const [whole, bracketed, plain, port = ""] =
      /^(?:\[([^\]]+)\]|([^:[\]]*))(?::(.*))?$/s.exec(text) ?? [];
    if (whole === undefined) throw formError();
    return { host: bracketed ?? plain, port };
  });
  const leading = {
    user,
    password,
    host: hosts.map(({ host }) => host).join(","),
    port: hosts.some(({ port }) => port !== "") ? hosts.map(({ port }) => port).join(",") : "",
    dbname: path,
  };
  const parameters: UrlParameters = {};
  for (const [name, encoded] of Object.entries(leading)) {
    if (encoded === "") continue;
    const value = percentDecode(encoded);
    if (name !== "password") refuseMisplacedPassword(value);
    Object.assign(parameters, { [name]: value });
  }
  // In `HOST:12/ab?cd=e@HOST`, the first host, its port and the query are user and password.
  const [firstName = ""] = query.split("=");
  if (query.includes("@") && !isKnownParameter(firstName)) throw formError();
  return { ...parameters, ...readParameters(query) };
}

/** Splits the text after the scheme at the last @ before the path, unless that @ is in a parameter's value. */
function splitCredentials(text: string): [credentials: string, rest: string] {
  const query = [...text.matchAll(/\?(\w+)=/g)].find(([, name = ""]) => isKnownParameter(name));
  const [authority = ""] = text.slice(0, query?.index).split("/");
  const at = authority.lastIndexOf("@");
  return [text.slice(0, Math.max(at, 0)), text.slice(at + 1)];
}

function formError(): UrlProblem {
  return new UrlProblem(`give ${URL_FORM}, with / ? # and @ in a password as %2F %3F %23 and %40`);
}

/** Throws `UrlProblem` for an invalid value. */
function checkValues(parameters: UrlParameters): void {
  const { schema = "", sslmode, channel_binding: binding, connect_timeout: timeout } = parameters;
  const [names, addresses, ports] = hostLists(parameters);
  const count = addresses.length || names.length;
  const refuseUnless = (isValid: boolean, problem: string) => {
    if (!isValid) throw new UrlProblem(problem);
  };
  const poolSize = Number(parameters.pool_size ?? POOL_SIZE.max);
  refuseUnless(
    Number.isInteger(poolSize) && poolSize >= POOL_SIZE.min && poolSize <= POOL_SIZE.max,
    `pool_size must be a number from ${POOL_SIZE.min} to ${POOL_SIZE.max}`,
  );
  refuseUnless(ports.every(isPortOrNone), "a port must be a number from 1 to 65535");
  refuseUnless(
    names.every(isHostOrNone),
    "a host must be a name, an address, or the directory of a unix socket",
  );
  refuseUnless(
    addresses.every((address) => address === "" || isIP(address) !== 0),
    "hostaddr must be an IP address: give a name as host",
  );
  refuseUnless(names.length === 0 || names.length === count, "give one hostaddr for each host");
  refuseUnless(
    ports.length <= 1 || count === 0 || ports.length === count,
    "give one port, or one for each host",
  );
  refuseUnless(
    /^\s*[+-]?\d{1,6}\s*$/.test(timeout ?? "0"),
    "connect_timeout must be a whole number of seconds",
  );
  refuseUnless(
    /^(disable|prefer|require)$/.test(binding ?? "disable"),
    "channel_binding must be disable, prefer or require",
  );
  refuseUnless(
    !/[$,"]/.test(schema) && Buffer.byteLength(schema) <= MAX_SCHEMA_BYTES,
    `schema must be one name of at most ${MAX_SCHEMA_BYTES} bytes, without quotes and $`,
  );
  if (sslmode !== undefined) sslMode("sslmode", sslmode);
}

function hostLists({
  host,
  hostaddr,
  port,
}: UrlParameters): [names: string[], addresses: string[], ports: string[]] {
  const list = (text = "") => (text === "" ? [] : text.split(","));
  return [list(host), list(hostaddr), list(port)];
}

function isPortOrNone(text: string): boolean {
  return text === "" || (/^\d{1,5}$/.test(text) && Number(text) >= 1 && Number(text) <= 65_535);
}

function isHostOrNone(text: string): boolean {
  return text.startsWith("/") || isIP(text) !== 0 || /^[\p{L}\p{N}_.-]*$/u.test(text);
}

function parseHosts(parameters: UrlParameters, sslmode: string): PostgresHost[] {
  const [names, addresses, ports] = hostLists(parameters);
  const count = addresses.length || names.length || 1;
  return Array.from({ length: count }, (_, i): PostgresHost[] => {
    const [name, address] = [names[i], addresses[i]];
    const port = Number((ports[i] ?? ports[0]) || DEFAULT_PORT);
    if (address)
      return [{ host: address, port, ...(name && requiresTls(sslmode) && { tlsName: name }) }];
    if (name) return [{ host: name, port }];
    const hasSocket = existsSync(`${DEFAULT_SOCKET_DIRECTORY}/.s.PGSQL.${port}`);
    return [...(hasSocket ? [DEFAULT_SOCKET_DIRECTORY] : []), "localhost"].map((host) => ({
      host,
      port,
    }));
  }).flat();
}
