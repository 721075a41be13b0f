// Variables and files that guard a connection of psql, and that Bun's client cannot follow. A node refuses them, as it
// does their parameters. They may be meant for another program of the pod, so a neutral parameter overrides each.
import { usageError } from "../../../errors.ts";
import { environmentVariable } from "../../../runtime/system.ts";
import { isValueWithoutEffect, neutralParameter, type UrlParameters } from "./parameters.ts";
import { checksCertificate, findPsqlFile, requiresTls, type TlsSettings } from "./tls-settings.ts";

interface UnsupportedVariable {
  /** The parameter of a URL that has priority over the variable. */
  readonly parameter: string;
  /** The connections for which psql reads the variable. Default: all. */
  readonly onlyFor?: "tls" | "verified" | "socket";
  /** Another way to the same protection. */
  readonly instead?: string;
}

const NEW_ROOT = "use an sslrootcert that has signed no revoked certificate";

const VARIABLES: Readonly<Record<string, UnsupportedVariable>> = {
  PGSSLCRL: { parameter: "sslcrl", onlyFor: "verified", instead: NEW_ROOT },
  PGSSLCRLDIR: { parameter: "sslcrldir", onlyFor: "verified", instead: NEW_ROOT },
  PGSSLMINPROTOCOLVERSION: {
    parameter: "ssl_min_protocol_version",
    onlyFor: "tls",
    instead: "set the minimum on the server",
  },
  PGSSLCERTMODE: { parameter: "sslcertmode", onlyFor: "tls" },
  PGSSLSNI: { parameter: "sslsni", onlyFor: "tls" },
  PGREQUIREAUTH: {
    parameter: "require_auth",
    instead: "give channel_binding=require if the login uses SCRAM over TLS",
  },
  PGREQUIREPEER: { parameter: "requirepeer", onlyFor: "socket" },
  PGGSSENCMODE: { parameter: "gssencmode", instead: "give sslmode=verify-full" },
  PGSERVICE: { parameter: "service", instead: "copy the service's settings into the URL" },
};

interface Address {
  readonly hosts: readonly { readonly host: string }[];
  readonly tls: TlsSettings;
}

/** Throws `invalid_argument` for a protection that the connection would lack. No text repeats a variable's value. */
export function refuseUnsupportedSettings(
  parameters: UrlParameters,
  { hosts, tls }: Address,
): void {
  const isSocket = hosts.map(({ host }) => host.startsWith("/"));
  const usesTls = isSocket.includes(false) && tls.sslmode !== "disable";
  const uses = {
    socket: isSocket.includes(true),
    tls: usesTls,
    verified: usesTls && checksCertificate(tls),
  };
  for (const [name, variable] of Object.entries(VARIABLES)) {
    const { parameter, onlyFor } = variable;
    const value = environmentVariable(name);
    if (value === null || parameter in parameters || isValueWithoutEffect(parameter, value))
      continue;
    if (onlyFor === undefined || uses[onlyFor]) throw unsupportedError(name, variable);
  }
  const revoked = uses.verified && !("sslcrl" in parameters) && findPsqlFile("root.crl");
  if (revoked) throw unsupportedError(revoked, { parameter: "sslcrl", instead: NEW_ROOT });
  if (usesTls) refuseWeakMode(parameters, tls);
}

function unsupportedError(setting: string, { parameter, instead }: UnsupportedVariable): Error {
  const fix = `to connect without it, add the parameter "${neutralParameter(parameter)}" to the URL`;
  return usageError(
    `${setting} guards psql's connections, but a node cannot follow it: ${fix}${instead === undefined ? "" : `, and ${instead}`}`,
  );
}

/** Refuses modes that protect less than the settings suggest, as psql does. */
function refuseWeakMode({ sslnegotiation }: UrlParameters, tls: TlsSettings): void {
  if (tls.sslmode === "verify-ca" && (tls.sslrootcert ?? "system") === "system") {
    throw usageError(
      "sslmode=verify-ca with the system's roots accepts the certificate of any public server: give the server's own authority as sslrootcert, or sslmode=verify-full",
    );
  }
  const isDirect = (sslnegotiation ?? environmentVariable("PGSSLNEGOTIATION")) === "direct";
  if (isDirect && !requiresTls(tls.sslmode) && !checksCertificate(tls)) {
    throw usageError(
      `sslnegotiation=direct asks for TLS, but sslmode=${tls.sslmode} allows plain text: give sslmode=verify-full`,
    );
  }
}
