import { createPrivateKey, type KeyObject, X509Certificate } from "node:crypto";
import { HedgerowError, messageOf } from "../errors.ts";
import { readSecretFile } from "../runtime/secret-file.ts";
import type { KeyAndCertificate } from "./certificates.ts";

// Users' PEM files may have a byte order mark, be indented or on one line, and contain several blocks in any order.

interface NamedFile {
  readonly flag: string;
  /** A path, or the PEM text itself, for platforms that give secrets only as variables. */
  readonly path: string;
}

/** A private key, its certificate and the certificate's chain. */
interface KeyPair extends KeyAndCertificate {
  /** The key's certificate. Each next certificate has signed the previous one. */
  readonly chain: readonly [X509Certificate, ...X509Certificate[]];
  /** A warning about the permissions of the key's file, or null. */
  readonly warning: string | null;
}

/** Reads both files. Throws `invalid_argument`, in one line, if they are unusable. */
export async function readKeyPair(cert: NamedFile, key: NamedFile): Promise<KeyPair> {
  const certificates = await readCertificates(cert);
  const { text, warning } = await readPem(key);
  const { privateKey, pem } = privateKeyOf(key, text);
  const own = certificates.find((certificate) => certificate.checkPrivateKey(privateKey));
  if (own === undefined)
    throw unusableFileError(key, `is not the key of a certificate in ${shownPath(cert.path)}`);
  const chain = chainFrom(own, certificates);
  return { chain, cert: chain.join(""), key: pem, warning };
}

/** Reads at least one certificate. Throws `invalid_argument`. */
export async function readCertificates(file: NamedFile): Promise<X509Certificate[]> {
  const { text } = await readPem(file);
  const blocks = blocksOf(text).filter(({ label }) => label.endsWith("CERTIFICATE"));
  if (blocks.length === 0) throw unusableFileError(file, "holds no PEM certificate");
  try {
    return blocks.map((block) => new X509Certificate(block.pem));
  } catch (error) {
    throw unusableFileError(file, `holds a certificate that cannot be read: ${messageOf(error)}`);
  }
}

export function unusableFileError({ flag, path }: NamedFile, problem: string): HedgerowError {
  return new HedgerowError("invalid_argument", `${flag} ${shownPath(path)} ${problem}`);
}

/** The path for messages. PEM text in its place may hold a private key. */
export function shownPath(path: string): string {
  return isPemText(path) ? "(PEM text)" : path;
}

function isPemText(path: string): boolean {
  return /-----(BEGIN|END) /.test(path);
}

async function readPem({ flag, path }: NamedFile): ReturnType<typeof readSecretFile> {
  return isPemText(path) ? { text: path, warning: null } : await readSecretFile(flag, path);
}

function privateKeyOf(file: NamedFile, text: string): { privateKey: KeyObject; pem: string } {
  const block = blocksOf(text).find(({ label }) => label.endsWith("PRIVATE KEY"));
  if (block === undefined) throw unusableFileError(file, "holds no PEM private key");
  if (block.isEncrypted) {
    throw unusableFileError(file, "is encrypted: decrypt it with openssl pkey -in FILE -out NEW");
  }
  try {
    return { privateKey: createPrivateKey(block.pem), pem: block.pem };
  } catch (error) {
    throw unusableFileError(file, `holds a private key that cannot be read: ${messageOf(error)}`);
  }
}

function chainFrom(
  own: X509Certificate,
  certificates: readonly X509Certificate[],
): [X509Certificate, ...X509Certificate[]] {
  const chain: [X509Certificate, ...X509Certificate[]] = [own];
  let left = certificates.filter((certificate) => certificate !== own);
  for (let last = own; left.length > 0;) {
    last = left.find((certificate) => last.checkIssued(certificate)) ?? (left[0] as typeof own);
    chain.push(last);
    left = left.filter((certificate) => certificate !== last);
  }
  return chain;
}

interface Block {
  /** Such as `CERTIFICATE` in `BEGIN CERTIFICATE`. */
  readonly label: string;
  /** The block in the standard form, which all parsers accept. */
  readonly pem: string;
  readonly isEncrypted: boolean;
}

function blocksOf(text: string): Block[] {
  const blocks = text.matchAll(/-----BEGIN ([A-Z0-9 ]+)-----(.*?)-----END \1-----/gs);
  return [...blocks].map(([, label = "", body = ""]) => {
    // JSON and environment variables may contain the characters   instead of a newline.
    const base64 = body.replaceAll(/\\[nr]|[^A-Za-z0-9+/=]/g, "");
    const lines = base64.match(/.{1,64}/g) ?? [];
    return {
      label,
      pem: [`-----BEGIN ${label}-----`, ...lines, `-----END ${label}-----`, ""].join("\n"),
      isEncrypted: `${label}${body}`.includes("ENCRYPTED"),
    };
  });
}
