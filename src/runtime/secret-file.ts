import { readFile, stat } from "node:fs/promises";
import { HedgerowError, messageOf } from "../errors.ts";
import { decodeText } from "./decode-text.ts";

interface SecretFile {
  readonly text: string;
  /** A warning about the file's permissions; null if they are correct. */
  readonly warning: string | null;
}

/**
 * Reads the file that `flag` names, and checks that other users cannot read it. Group access is allowed, since
 * Kubernetes gives secrets to non-root users that way. Throws `invalid_argument`.
 */
export async function readSecretFile(flag: string, path: string): Promise<SecretFile> {
  try {
    const text = decodeText(await readFile(path));
    const { mode } = await stat(path);
    const isPublic = (mode & 0o007) !== 0;
    const warning = `every user of this machine may read ${flag} ${path}: chmod o= it`;
    return { text, warning: isPublic ? warning : null };
  } catch (error) {
    const message = `${flag} ${path} cannot be read: ${messageOf(error)}`;
    throw new HedgerowError("invalid_argument", message, { cause: error });
  }
}
