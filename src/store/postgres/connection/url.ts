// The syntax of a PostgreSQL URL, and the checks of its values.
import { isIP } from "node:net";
import {
  isKnownParameter,
  percentDecode,
  readParameters,
  refuseMisplacedPassword,
  sslMode,
  type UrlParameters,
  UrlProblem,
} from "./parameters.ts";

export const URL_FORM = "postgres://USER@HOST:PORT/DATABASE";

/** Limits of `pool_size`. One connection is left to renewals. */
export const POOL_SIZE = { min: 2, max: 10 };
const MAX_SCHEMA_BYTES = 63;

/** The parts of a URL as parameters. Parameters after the `?` replace the parts before it. Throws `UrlProblem`. */
export function readUrl(url: string): UrlParameters {
  const [credentials, rest] = splitCredentials(url.replace(/^postgres(ql)?:\/\//, ""));
  // Unlike psql, refuses an @ in the path or in the first parameter's name: the / or ? belongs to a password.
  const parts = /^([^/?#]*)(?:\/([^?#@]*))?(?:\?(?![^=]*@)(.*))?$/s.exec(rest);
  if (parts === null || !/^postgres(ql)?:\/\//.test(url)) throw formError();
  const [, authority = "", path = "", query = ""] = parts;
  if (/[&;\s]\w+=/.test(path)) throw new UrlProblem("put ? before the first parameter");
  const [, user = "", password = ""] = /^([^:]*)(?::(.*))?$/s.exec(credentials) ?? [];
  // In `HOST:5432;password=a@b`, the password's second half would pass for the host, which errors show.
  if (/^\d+[;&]/.test(password))
    refuseMisplacedPassword(password, "; if the password is right, write its = as %3D");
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
export function checkValues(parameters: UrlParameters): void {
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

export function hostLists({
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
