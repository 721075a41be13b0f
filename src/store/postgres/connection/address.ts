import { existsSync } from "node:fs";
import { HedgerowError, usageError } from "../../../errors.ts";
import { environmentVariable } from "../../../runtime/system.ts";
import {
  type ParameterName,
  PARAMETERS,
  refuseMisplacedPassword,
  settingsOfOptions,
  type UrlParameters,
  UrlProblem,
} from "./parameters.ts";
import { readLoginFile } from "./read-file.ts";
import { requiresTls, type TlsSettings, tlsSettings } from "./tls-settings.ts";
import { refuseUnsupportedSettings } from "./unsupported-settings.ts";
import { checkValues, hostLists, readUrl } from "./url.ts";
import { checkUrlFile, withUrlFile } from "./url-file.ts";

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
  /** Called for each connection, since `password_file` may change. Throws `store_failed`. */
  readonly password: () => string;
  readonly hasPasswordFile: boolean;
  /** Reads `url_file` again; null without that parameter. Throws `store_failed` for a file that a running node refuses. */
  readonly readUrlFile: (() => UrlFileLogin) | null;
  /** Timeout of a connection attempt, in milliseconds. */
  readonly connectTimeoutMs: number;
  /** Maximum number of connections of a node; null: its share of the server's. */
  readonly poolSize: number | null;
  readonly tls: TlsSettings;
  /** Startup parameters for the server. */
  readonly startup: Readonly<Record<string, string>>;
}

/** The part of `url_file` that a running node follows. */
export interface UrlFileLogin extends Pick<PostgresAddress, "user" | "password"> {
  /** Names of the other parameters that have changed since the start. They apply only after a restart. */
  readonly otherChanges: readonly string[];
}

const DEFAULT_PORT = 5432;
const DEFAULT_CONNECT_TIMEOUT_MS = 5_000;
export const DEFAULT_APPLICATION_NAME = "hedgerow";
/** Directory in which psql of Linux distributions looks for the server's socket. */
const DEFAULT_SOCKET_DIRECTORY = "/var/run/postgresql";
/** The parameters that name the login, and those that `isSamePlace` compares. */
const LOGIN_OR_PLACE = /^(user|password|password_file|host|hostaddr|port|dbname|schema)$/;

/** The problem of a URL, with its fix, but without user and password; null if there is none. */
export function addressProblem(url: string): string | null {
  try {
    const parameters = readUrl(url);
    checkValues(parameters);
    checkUrlFile(parameters);
    return null;
  } catch (error) {
    if (error instanceof UrlProblem) return error.message;
    throw error;
  }
}

/** Hosts, database and schema of the URL. An invalid URL shows nothing, since any part of it may belong to a password. */
export function shownAddress(url: string): string {
  if (addressProblem(url) !== null) return "postgres://...";
  const parameters = unlessInvalid(() => withUrlFile(readUrl(url)));
  if (parameters === null) return "postgres://...";
  const { host = "", hostaddr = "", port = "", dbname = "", schema } = parameters;
  const ports = port.split(",");
  const hosts = (hostaddr || host).split(",").map((name, i) => hostText(name, ports[i] ?? port));
  const query = schema ? `?schema=${encodeURIComponent(schema)}` : "";
  return `postgres://${hosts.join(",")}/${encodeURIComponent(dbname)}${query}`;
}

/** Returns null for an invalid file or variable. Opening the store reports the problem. */
export function unlessInvalid(read: () => UrlParameters): UrlParameters | null {
  try {
    return read();
  } catch (error) {
    if (error instanceof HedgerowError) return null;
    throw error;
  }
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
 * an invalid URL or variable, and `store_failed` for a `url_file` or a TLS file that cannot be used.
 */
export function parseAddress(url: string): PostgresAddress {
  const parameters = withEnvironment(url);
  const { options, url_file: urlFile } = parameters;
  const { user, password } = loginOf(parameters);
  const timeoutSeconds = Number(parameters.connect_timeout ?? 0);
  const application = parameters.application_name ?? parameters.fallback_application_name;
  const tls = tlsSettings(parameters);
  const hosts = parseHosts(parameters, tls.sslmode);
  refuseUnsupportedSettings(parameters, { hosts, tls });
  return {
    hosts,
    user,
    database: parameters.dbname || user,
    schema: parameters.schema || null,
    password,
    hasPasswordFile: Boolean(parameters.password_file),
    readUrlFile: urlFile ? () => changedLogin(parameters, withEnvironment(url)) : null,
    connectTimeoutMs: timeoutSeconds > 0 ? timeoutSeconds * 1e3 : DEFAULT_CONNECT_TIMEOUT_MS,
    poolSize: parameters.pool_size === undefined ? null : Number(parameters.pool_size),
    tls,
    startup: {
      application_name: application ?? DEFAULT_APPLICATION_NAME,
      ...(options && { options }),
    },
  };
}

function loginOf(parameters: UrlParameters): Pick<PostgresAddress, "user" | "password"> {
  const { password = "", password_file: file } = parameters;
  return {
    user: parameters.user || environmentVariable("USER") || "postgres",
    password: () => (file ? readLoginFile("password_file", file) : password),
  };
}

/** The error repeats no value, since a part of a password may pass for a host in a file that is half written. */
function changedLogin(first: UrlParameters, present: UrlParameters): UrlFileLogin {
  if (!isSamePlace(first, present)) {
    const problem = `url_file ${first.url_file} names another host, database or schema than at the node's start`;
    throw new HedgerowError("store_failed", `${problem}: correct it, or restart all nodes`);
  }
  const otherChanges = (Object.keys(PARAMETERS) as ParameterName[]).filter(
    (name) => !LOGIN_OR_PLACE.test(name) && first[name] !== present[name],
  );
  return { ...loginOf(present), otherChanges };
}

function isSamePlace(a: UrlParameters, b: UrlParameters): boolean {
  const placeOf = (parameters: UrlParameters) => [
    parseHosts(parameters, "require"),
    parameters.dbname,
    schemaOf(parameters),
  ];
  return Bun.deepEquals(placeOf(a), placeOf(b));
}

/** The schema that a URL names, by `schema` or at the start of a `search_path` in `options`; null if it names none. */
export function schemaOfUrl(url: string): string | null {
  return schemaOf(withEnvironment(url));
}

function schemaOf({ schema, options }: UrlParameters): string | null {
  return schema || firstSchemaOf(options);
}

/** The first schema of the `search_path` in `options`; null if there is none, or if it depends on the user. */
export function firstSchemaOf(options = ""): string | null {
  const path = settingsOfOptions(options).get("search_path") ?? "";
  const [, quoted, plain] = /^\s*(?:"((?:[^"]|"")+)"|([^\s,"]+))/.exec(path) ?? [];
  const first = quoted?.replaceAll('""', '"') ?? plain?.toLowerCase() ?? null;
  return first === "$user" ? null : first;
}

/** The parameters of a URL, completed by its `url_file` and then by the environment. Throws as `parseAddress`. */
export function withEnvironment(url: string): UrlParameters {
  const problem = addressProblem(url);
  if (problem !== null) throw usageError(`--store: ${problem}`);
  const given = withUrlFile(readUrl(url));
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
