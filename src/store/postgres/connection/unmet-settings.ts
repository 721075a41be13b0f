// Settings that guard a connection of psql, and that a node does not follow. In a URL most are refused. Variables and
// files may be meant for another program of the pod, so the node starts.
import { existsSync } from "node:fs";
import { join } from "node:path";
import { environmentVariable } from "../../../runtime/system.ts";
import { isValueWithoutEffect, type UrlParameters } from "./parameters.ts";
import { checksCertificate, requiresTls, type TlsSettings } from "./tls-settings.ts";

export interface UnmetSetting {
  readonly problem: string;
  readonly fix: string;
}

interface IgnoredVariable {
  /** The parameter of a URL that has priority over the variable. */
  readonly parameter: string;
  /** The connections for which psql reads the variable. Default: all. */
  readonly onlyFor?: "tls" | "socket";
  /** Another way to the same protection. */
  readonly instead?: string;
}

const NEW_ROOT = "give an sslrootcert that has signed no revoked certificate";
const VERIFY = "give sslmode=verify-full";

const VARIABLES: Readonly<Record<string, IgnoredVariable>> = {
  PGSSLCRL: { parameter: "sslcrl", onlyFor: "tls", instead: NEW_ROOT },
  PGSSLCRLDIR: { parameter: "sslcrldir", onlyFor: "tls", instead: NEW_ROOT },
  PGSSLMINPROTOCOLVERSION: {
    parameter: "ssl_min_protocol_version",
    onlyFor: "tls",
    instead: "set ssl_min_protocol_version on the server",
  },
  PGSSLMAXPROTOCOLVERSION: { parameter: "ssl_max_protocol_version", onlyFor: "tls" },
  PGSSLCERTMODE: { parameter: "sslcertmode", onlyFor: "tls" },
  PGSSLSNI: { parameter: "sslsni", onlyFor: "tls" },
  PGREQUIREAUTH: {
    parameter: "require_auth",
    instead: "give channel_binding=require if the login uses SCRAM over TLS",
  },
  PGREQUIREPEER: { parameter: "requirepeer", onlyFor: "socket" },
  PGGSSENCMODE: { parameter: "gssencmode", instead: VERIFY },
  PGTARGETSESSIONATTRS: { parameter: "target_session_attrs" },
  PGSERVICE: { parameter: "service", instead: "put the service's settings into the URL" },
};

interface Address {
  readonly hosts: readonly { readonly host: string }[];
  readonly tls: TlsSettings;
}

/** Each gets a warning, and fails `doctor`. No text repeats the value of a variable. */
export function findUnmetSettings(parameters: UrlParameters, address: Address): UnmetSetting[] {
  const isSocket = address.hosts.map(({ host }) => host.startsWith("/"));
  const uses = {
    socket: isSocket.includes(true),
    tls: isSocket.includes(false) && address.tls.sslmode !== "disable",
  };
  const variables = Object.entries(VARIABLES).flatMap(([name, { parameter, onlyFor, instead }]) => {
    const value = environmentVariable(name);
    if (value === null || parameter in parameters || isValueWithoutEffect(parameter, value))
      return [];
    if (onlyFor !== undefined && !uses[onlyFor]) return [];
    const fix = `unset it for the node${instead === undefined ? "" : `, and ${instead}`}`;
    return [{ problem: `${name} is ignored, unlike in psql`, fix }];
  });
  if (!uses.tls) return variables;
  return [...variables, ...ignoredFiles(address), ...weakModes(parameters, address)];
}

/** psql reads these files in every mode with TLS. */
function ignoredFiles({ tls }: Address): UnmetSetting[] {
  const home = environmentVariable("HOME");
  if (home === null) return [];
  const [root, revoked] = [join(home, ".postgresql/root.crt"), join(home, ".postgresql/root.crl")];
  const ignored = (file: string, fix: string) =>
    existsSync(file) ? [{ problem: `${file} is ignored, unlike in psql`, fix }] : [];
  const roots = tls.sslrootcert ? [] : ignored(root, "give it as sslrootcert, or remove it");
  if (roots.length === 0 && !checksCertificate(tls)) return [];
  return [...roots, ...ignored(revoked, `remove it, and ${NEW_ROOT}`)];
}

/** Modes that protect less than the settings suggest. */
function weakModes(parameters: UrlParameters, { tls }: Address): UnmetSetting[] {
  if (tls.sslmode === "verify-ca" && (tls.sslrootcert ?? "system") === "system") {
    const problem =
      "sslmode=verify-ca with the system's roots accepts the certificate of any public server";
    return [{ problem, fix: `give the server's own authority as sslrootcert, or ${VERIFY}` }];
  }
  if (requiresTls(tls.sslmode) || checksCertificate(tls)) return [];
  const askingForTls = {
    PGREQUIRESSL:
      parameters.sslmode === undefined && environmentVariable("PGREQUIRESSL")?.startsWith("1"),
    "sslnegotiation=direct":
      (parameters.sslnegotiation ?? environmentVariable("PGSSLNEGOTIATION")) === "direct",
  };
  return Object.entries(askingForTls)
    .filter(([, asks]) => asks)
    .map(([name]) => ({
      problem: `${name} is ignored, so the connection may be plain text`,
      fix: "give sslmode=require",
    }));
}
