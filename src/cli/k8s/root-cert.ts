import { usageError } from "../../errors.ts";
import { decodeText } from "../../runtime/decode-text.ts";

/** Maximum size of the certificates. `kubectl apply` copies a ConfigMap into an annotation of at most 256 KiB. */
const MAX_BYTES = 250 * 1024;

const CERTIFICATE = /-----BEGIN CERTIFICATE-----[A-Za-z0-9+/=\s]+-----END CERTIFICATE-----/g;

/** The certificates of a PEM file, without its other text, such as a private key. Throws `invalid_argument`. */
export async function readRootCert(path: string): Promise<string> {
  const bytes = await Bun.file(path)
    .bytes()
    .catch((error: NodeJS.ErrnoException) => {
      throw usageError(`--root-cert ${path} cannot be read (${error.code}): give a PEM file`);
    });
  const pem = (decodeText(bytes).match(CERTIFICATE) ?? [])
    .join("\n")
    .replace(/\s*[\r\n]\s*/g, "\n");
  if (pem === "") throw usageError(`--root-cert ${path} has no certificate: give a PEM file`);
  if (pem.length > MAX_BYTES) {
    throw usageError(
      `--root-cert ${path} has more than ${MAX_BYTES / 1024} KiB: give only the authority of your database`,
    );
  }
  return pem;
}

/** The parameter `sslrootcert` of a URL, with the `&` after it. */
const PARAMETER = /(?<=[?&])sslrootcert=([^&]*)&?/g;

/** Whether a PostgreSQL URL names a file as its root certificate. */
export function namesRootCertFile(url: string): boolean {
  const file = [...url.matchAll(PARAMETER)].at(-1)?.[1] ?? "";
  return file !== "" && file !== "system";
}

/** The URL without `sslrootcert`, which would have priority over the mounted file. */
export function withoutRootCert(url: string): string {
  const rest = url.replace(PARAMETER, "");
  return rest === url ? url : rest.replace(/[?&]$/, "");
}
