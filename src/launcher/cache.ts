import { accessSync, constants, mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { homedir } from "node:os";
import { dirname, join } from "node:path";

/** Codes of a folder that cannot take files. */
const UNWRITABLE = ["EACCES", "EDQUOT", "ENOENT", "ENOSPC", "ENOTDIR", "EPERM", "EROFS"];

/** An error that another cache folder would avoid. Its message has the fix. */
export class CacheError extends Error {
  constructor(problem: string) {
    super(`${problem}: set XDG_CACHE_HOME to a writable folder from which programs can run`);
  }
}

/** Returns a path in the command's folder of the user's cache. */
export function cachePath(...names: string[]): string {
  return join(process.env.XDG_CACHE_HOME || join(homeFolder(), ".cache"), "hedgerow", ...names);
}

function homeFolder(): string {
  try {
    return homedir();
  } catch {
    throw new CacheError("this user has no home folder");
  }
}

/** Calls `work` with a new folder beside `path`, from which it can rename its result. Removes the folder afterwards. */
export function withStaging(path: string, work: (staging: string) => void): void {
  try {
    mkdirSync(dirname(path), { recursive: true });
    const staging = mkdtempSync(`${path}-`);
    try {
      work(staging);
    } finally {
      rmSync(staging, { recursive: true });
    }
  } catch (error) {
    const { code = "", syscall } = error as NodeJS.ErrnoException;
    if (syscall === undefined || !UNWRITABLE.includes(code)) throw error;
    throw new CacheError(`cannot write to ${dirname(path)} (${code})`);
  }
}

/** Throws `CacheError` unless a program could be written to this path, and run. */
export function checkTakesProgram(path: string): void {
  withStaging(path, (staging) => {
    const probe = join(staging, "probe");
    writeFileSync(probe, "", { mode: 0o755 });
    checkRunnable(probe, dirname(path));
  });
}

/** Throws `CacheError` if the file cannot run. `folder` names its place in the error. */
export function checkRunnable(path: string, folder = dirname(path)): void {
  if (!hasAccess(path, constants.X_OK))
    throw new CacheError(`no program can run from ${folder}, as on a mount with noexec`);
}

/** Whether npm can write to its usual cache. With a read-only home it cannot. */
export function hasNpmCache(): boolean {
  const { npm_config_cache: given, HOME = "" } = process.env;
  const folder = given || join(HOME || "/", ".npm");
  return hasAccess(hasAccess(folder, constants.F_OK) ? folder : dirname(folder), constants.W_OK);
}

function hasAccess(path: string, mode: number): boolean {
  try {
    accessSync(path, mode);
    return true;
  } catch {
    return false;
  }
}
