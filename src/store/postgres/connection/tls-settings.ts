import { existsSync } from "node:fs";
import { join } from "node:path";
import { HedgerowError } from "../../../errors.ts";
import { isLoopback } from "../../../runtime/hosts.ts";
import { environmentVariable } from "../../../runtime/system.ts";
import { bunSkipsCertificateChecks } from "../../../runtime/web.ts";
import { sslMode, type UrlParameters } from "./parameters.ts";
import { readFile } from "./read-file.ts";
import { hostLists } from "./url.ts";

/** sslmode, sslrootcert, sslcert, sslkey, sslpassword and channel_binding, as Bun takes them in a URL. */
export type TlsSettings = Readonly<Record<string, string>> & { readonly sslmode: string };

type PemTexts = Pick<Bun.TLSOptions, "ca" | "cert" | "key" | "passphrase">;

interface ServerChecks {
  readonly sslmode: string;
  readonly sslrootcert: string | undefined;
}

/** Whether a mode refuses a server without TLS. With a name for TLS, Bun does so in every mode. */
export function requiresTls(sslmode: string): boolean {
  return /^(require|verify)/.test(sslmode);
}

/** Whether the settings ask for a check of the server's certificate. With a root, Bun checks in every mode. */
export function checksCertificate({ sslmode, sslrootcert }: TlsSettings): boolean {
  return sslmode.startsWith("verify") || sslrootcert !== undefined;
}

/** Whether any host is reached over a network, and not by loopback or a unix socket. */
export function hasRemoteHost(parameters: UrlParameters): boolean {
  const [names, addresses] = hostLists(parameters);
  const hosts = addresses.length > 0 ? addresses.map((ip, i) => ip || (names[i] ?? "")) : names;
  // A name below localhost may go to a DNS server.
  const isLocal = (host: string) => isLoopback(host) && !/\.localhost$/i.test(host);
  return hosts.some((host) => host !== "" && !host.startsWith("/") && !isLocal(host));
}

/** The path of a file in psql's folder `~/.postgresql`; undefined if the file does not exist. */
export function findPsqlFile(name: string): string | undefined {
  const home = environmentVariable("HOME");
  const path = home === null ? undefined : join(home, ".postgresql", name);
  return path !== undefined && existsSync(path) ? path : undefined;
}

function defaultMode(parameters: UrlParameters): string {
  if (parameters.sslrootcert === "system" || hasRemoteHost(parameters)) return "verify-full";
  return environmentVariable("PGREQUIRESSL")?.startsWith("1") ? "require" : "prefer";
}

/** The `sslmode` and `sslrootcert` that Bun gets. Reads no file. */
export function serverChecks(parameters: UrlParameters): ServerChecks {
  const { sslrootcert } = parameters;
  const sslmode = sslMode("sslmode", parameters.sslmode ?? defaultMode(parameters));
  if (!sslrootcert) {
    // In the weaker modes root.crt protects nothing, since psql falls back to plain text.
    const root = requiresTls(sslmode) ? findPsqlFile("root.crt") : undefined;
    return { sslmode: root && sslmode === "require" ? "verify-ca" : sslmode, sslrootcert: root };
  }
  if (sslrootcert === "system" || /^(disable|verify)/.test(sslmode))
    return { sslmode, sslrootcert };
  // Bun would also check the name, unlike psql. With the variable, the last release starts though the name is another.
  return { sslmode: bunSkipsCertificateChecks() ? "verify-ca" : sslmode, sslrootcert };
}

/** Throws `store_failed` for a file that cannot be read. */
export function tlsSettings(parameters: UrlParameters): TlsSettings {
  const { sslcert, sslkey, sslpassword, channel_binding } = parameters;
  const { sslmode, sslrootcert } = serverChecks(parameters);
  const settings = { sslmode, ...(channel_binding && { channel_binding }) };
  if (sslmode === "disable") return settings;
  for (const [name, file] of Object.entries({ sslrootcert, sslcert, sslkey })) {
    if (!file) continue;
    const isFile = name !== "sslrootcert" || file !== "system";
    if (isFile && !readFile(name, file).includes("-----BEGIN ")) {
      throw new HedgerowError(
        "store_failed",
        `${name} ${file} is not in PEM format: give a PEM file`,
      );
    }
    Object.assign(settings, { [name]: file });
  }
  return { ...settings, ...(sslpassword && { sslpassword }) };
}

/** The texts of the certificates and the key, which Bun would not read after a byte order mark. Throws `store_failed`. */
export function readPemFiles({ sslrootcert, sslcert, sslkey, sslpassword }: TlsSettings): PemTexts {
  const hasRoot = sslrootcert !== undefined && sslrootcert !== "system";
  return {
    ...(hasRoot && { ca: readFile("sslrootcert", sslrootcert) }),
    ...(sslcert && { cert: readFile("sslcert", sslcert) }),
    ...(sslkey && { key: readFile("sslkey", sslkey) }),
    ...(sslkey && sslpassword && { passphrase: sslpassword }),
  };
}
