import type { Logger } from "../../observe/logger.ts";
import { purposeProblem } from "../../tls/certificates.ts";
import { readKeyPair, shownPath, unusableFileError } from "../../tls/pem.ts";
import { pollForChanges } from "../../runtime/poll-for-changes.ts";
import type { Clock } from "../../runtime/runtime.ts";
import type { ListenerTls } from "../listener.ts";
import { FLAG_NAMES, type SettingNames } from "../setting-names.ts";

/** Interval at which the files are read again, in milliseconds. */
export const RELOAD_TLS_MS = 5_000;

/** Paths of PEM files, which other programs may replace. */
export interface ListenerTlsFiles {
  /** The certificate of the client listeners, optionally followed by its chain. */
  readonly cert: string;
  readonly key: string;
  /** Default: the flags. */
  readonly names?: SettingNames;
}

/** Reads the files. Throws `invalid_argument` if the files are invalid. */
export async function readClientTls(
  files: ListenerTlsFiles,
  clock: Clock,
): Promise<ListenerTls & { readonly warning: string | null }> {
  const { names = FLAG_NAMES } = files;
  const certFile = { flag: names.clientTlsCert, path: files.cert };
  const keyFile = { flag: names.clientTlsKey, path: files.key };
  const { chain, cert, key, warning } = await readKeyPair(certFile, keyFile);
  const [own] = chain;
  if (Date.parse(own.validTo) < clock.wallMicros() / 1e3) {
    throw unusableFileError(certFile, `expired on ${own.validTo}: renew it`);
  }
  const misused = purposeProblem(own, ["serverAuth"]);
  if (misused !== null) throw unusableFileError(certFile, misused);
  return { cert, key, warning };
}

/** Polls the files and passes changed ones to `renew`, until the caller calls the returned function. */
export function followClientTls(
  files: ListenerTlsFiles,
  first: ListenerTls,
  { clock, logger }: { readonly clock: Clock; readonly logger: Logger },
  renew: (tls: ListenerTls) => void,
): () => void {
  return pollForChanges<ListenerTls>({
    clock,
    everyMs: RELOAD_TLS_MS,
    first,
    read: () => readClientTls(files, clock),
    textOf: ({ cert, key }) => `${cert}\n${key}`,
    onChange: (tls) => {
      renew(tls);
      logger.info("new TLS files in use for clients", { cert: shownPath(files.cert) });
    },
    onProblem: (problem) => {
      const message = "invalid TLS files for clients: the previous ones stay in use";
      logger.warn(message, { error: problem });
    },
  });
}
