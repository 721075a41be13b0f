import { createSecureContext } from "node:tls";
import { messageOf } from "../errors.ts";
import type { Logger } from "../observe/logger.ts";
import { pollForChanges } from "../runtime/poll-for-changes.ts";
import type { Runtime } from "../runtime/runtime.ts";
import { NODE_DNS_NAME, purposeProblem } from "./certificates.ts";
import { readCertificates, readKeyPair, shownPath, unusableFileError } from "./pem.ts";
import type { Credentials, TlsFiles, TlsMaterial } from "./tls.ts";

interface FileOptions {
  readonly files: TlsFiles;
  readonly runtime: Runtime;
  readonly logger: Logger;
}

/** Milliseconds between two reads of the files. */
export const RELOAD_FILES_MS = 30_000;

/** Reads the files, and again when they change. Throws `invalid_argument` for unusable files. */
export async function openFileCredentials(options: FileOptions): Promise<Credentials> {
  const { files, runtime, logger } = options;
  let current = await readMaterial(options);
  let listener = (_: TlsMaterial) => {};
  const close = pollForChanges({
    clock: runtime.clock,
    everyMs: RELOAD_FILES_MS,
    first: current,
    read: () => readMaterial(options),
    textOf: ({ cert, key, ca }) => [cert, key, ...ca].join("\n"),
    onChange: (material) => {
      listener(material); // if the listener throws, the next read reports the same files again
      current = material;
      logger.info("new TLS files in use", { cert: shownPath(files.cert) });
    },
    onProblem: (error) =>
      logger.warn("TLS files not usable, the previous ones stay in use", { error }),
  });
  return {
    current: () => current,
    onRenewed(onRenewed) {
      listener = onRenewed;
    },
    refresh: async () => {},
    close,
  };
}

async function readMaterial({ files, runtime }: FileOptions): Promise<TlsMaterial> {
  const certFile = { flag: "--tls-cert", path: files.cert };
  const { cert, key, chain } = await readKeyPair(certFile, { flag: "--tls-key", path: files.key });
  const authorities = await readCertificates({ flag: "--tls-ca", path: files.ca });
  const [own] = chain;
  const refuse = (problem: string) => unusableFileError(certFile, problem);
  if (own.checkHost(NODE_DNS_NAME) === undefined) {
    throw refuse(`is not for the DNS name ${NODE_DNS_NAME}: issue it for that name`);
  }
  // Each node is a server and a client of other nodes.
  const misused = purposeProblem(own, ["serverAuth", "clientAuth"]);
  if (misused !== null) throw refuse(misused);
  const unfit = tlsProblem(cert, key);
  if (unfit !== null) throw refuse(unfit);
  const signed = chain.some((link) => authorities.some(({ publicKey }) => link.verify(publicKey)));
  if (!signed) throw refuse(`is not signed by an authority of ${shownPath(files.ca)}`);
  const nowMs = runtime.clock.wallMicros() / 1e3;
  if (Date.parse(own.validTo) < nowMs) throw refuse(`expired on ${own.validTo}`);
  return { cert, key, ca: authorities.map((authority) => authority.toString()) };
}

/** The reason why the TLS library rejects the certificate; null if it accepts it. */
function tlsProblem(cert: string, key: string): string | null {
  try {
    createSecureContext({ cert, key });
    return null;
  } catch (error) {
    const isKeyUsage = messageOf(error).includes("KEY_USAGE_BIT_INCORRECT");
    return isKeyUsage
      ? "has a key usage without digitalSignature: issue it with that"
      : `cannot be used for TLS: ${messageOf(error)}`;
  }
}
