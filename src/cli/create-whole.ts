import { closeSync, existsSync, fsyncSync, linkSync, openSync, renameSync, rmSync } from "node:fs";
import { dirname, resolve } from "node:path";
import { type HedgerowError, usageError } from "../errors.ts";

/**
 * Creates the file `target` from the file `partial`, which `write` creates. The name never refers to an incomplete
 * file. Throws `invalid_argument` if `target` exists.
 */
export async function createWhole(
  target: string,
  id: string,
  write: (partial: string) => Promise<void>,
): Promise<void> {
  const path = resolve(target);
  if (existsSync(path)) throw existsError(target);
  const partial = `${path}.${id}.partial`;
  try {
    await write(partial);
    sync(partial);
    publish(partial, path, target);
    sync(dirname(path));
  } finally {
    if (existsSync(partial)) rmSync(partial);
  }
}

function publish(partial: string, path: string, target: string): void {
  try {
    linkSync(partial, path); // unlike a rename, never replaces a file
  } catch (error) {
    if (existsSync(path)) throw existsError(target);
    const { code } = error as NodeJS.ErrnoException;
    // Some file systems do not support links.
    if (code !== "EPERM" && code !== "ENOTSUP" && code !== "EOPNOTSUPP" && code !== "ENOSYS") {
      throw error;
    }
    renameSync(partial, path);
  }
}

function sync(path: string): void {
  const descriptor = openSync(path, "r");
  try {
    fsyncSync(descriptor);
  } finally {
    closeSync(descriptor);
  }
}

function existsError(target: string): HedgerowError {
  return usageError(`${target} exists: name a file that does not`);
}
