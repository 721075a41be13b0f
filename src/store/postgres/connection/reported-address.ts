// A node reports its URL to `doctor`, which logs in with the user and password of its own environment. So the report has
// no secret, but all checks of the server: without them `doctor` would send `PGPASSWORD` to an unchecked server.
import { existsSync } from "node:fs";
import { resolve } from "node:path";
import { environmentVariable } from "../../../runtime/system.ts";
import { addressProblem, shownAddress, unlessInvalid, withEnvironment } from "./address.ts";
import { PARAMETERS, type UrlParameters } from "./parameters.ts";
import { hasRemoteHost, requiresTls, serverChecks } from "./tls-settings.ts";
import { readUrl } from "./url.ts";

/** The values of each check, from the weakest to the strictest. */
const STRICTNESS = {
  sslmode: ["disable", "allow", "prefer", "require", "verify-ca", "verify-full"],
  channel_binding: ["disable", "prefer", "require"],
};

/** The shown URL with the node's checks, also those of its environment. The root's path holds in any directory. */
export function reportedAddress(url: string): string {
  const parameters = unlessInvalid(() => withEnvironment(url));
  if (parameters === null) return reportWithoutFile(url);
  const { channel_binding: binding } = parameters;
  const { sslmode, sslrootcert: root } = serverChecks(parameters);
  const hasChecks = requiresTls(sslmode) || (sslmode !== "disable" && (root || binding));
  // Beyond loopback `doctor` must also learn a mode that is weaker than the default.
  if (!hasChecks && !hasRemoteHost(parameters)) return shownAddress(url);
  const sslrootcert = absoluteRoot(root);
  return withParameters(shownAddress(url), { sslmode, sslrootcert, channel_binding: binding });
}

function absoluteRoot(root: string | undefined): string | undefined {
  return root && root !== "system" ? resolve(root) : root;
}

/** A node that waits for its store may lack its `url_file`. `doctor` then reads that file itself. */
function reportWithoutFile(url: string): string {
  const given = addressProblem(url) === null ? readUrl(url) : {};
  if (given.url_file === undefined) return shownAddress(url);
  const { host, port, dbname, schema, sslmode, sslrootcert: root, channel_binding } = given;
  const sslrootcert = absoluteRoot(root);
  const place = { url_file: resolve(given.url_file), host, port, dbname, schema };
  return withParameters("postgres://", { ...place, sslmode, sslrootcert, channel_binding });
}

/**
 * The reported URL for this process. A URL has priority over variables, so a stricter check of the environment is put
 * into it. So is `PGSSLROOTCERT` if the node's root is not here, as when the node runs in a container.
 */
export function addressFromReport(reported: string): string {
  if (addressProblem(reported) !== null) return reported;
  const { sslmode, sslrootcert: root, channel_binding: binding } = readUrl(reported);
  // With a root, the modes below verify-ca check as much as verify-full.
  const checkedMode = root && !sslmode?.startsWith("verify") ? "verify-full" : sslmode;
  const lacksRoot = root !== undefined && root !== "system" && !existsSync(root);
  return withParameters(reported, {
    sslmode: stricterVariable("sslmode", checkedMode),
    channel_binding: stricterVariable("channel_binding", binding),
    sslrootcert: (lacksRoot && environmentVariable(PARAMETERS.sslrootcert)) || undefined,
  });
}

/** The value of a check's variable, if it is stricter than the node's. Without a value of the node, the variable applies anyway. */
function stricterVariable(
  name: keyof typeof STRICTNESS,
  ofNode: string | undefined,
): string | undefined {
  const own = environmentVariable(PARAMETERS[name]);
  if (own === null || ofNode === undefined) return undefined;
  return STRICTNESS[name].indexOf(own) > STRICTNESS[name].indexOf(ofNode) ? own : undefined;
}

/** Appends the parameters that have a value. Of repeated parameters the last one counts. */
function withParameters(
  url: string,
  parameters: { readonly [Name in keyof UrlParameters]?: string | undefined },
): string {
  const pairs = Object.entries(parameters).flatMap(([name, value]) =>
    value ? [`${name}=${encodeURIComponent(value)}`] : [],
  );
  return pairs.length === 0 ? url : `${url}${url.includes("?") ? "&" : "?"}${pairs.join("&")}`;
}
