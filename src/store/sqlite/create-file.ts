import { closeSync, existsSync, openSync } from "node:fs";
import { dirname } from "node:path";
import { HedgerowError, messageOf } from "../../errors.ts";

/** Creates an empty file that only this user can read, unless it exists. SQLite gives -wal and -shm the same mode. */
export function createFile(path: string): void {
  try {
    // Exclusive, since closing a file that another connection of this process uses would release that connection's
    // locks.
    closeSync(openSync(path, "wx", 0o600));
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException;
    if (code === "EEXIST") return;
    throw new HedgerowError(
      "store_failed",
      `SQLite file ${path}: ${creationFailure(path, code) ?? messageOf(error)}`,
      { cause: error },
    );
  }
}

function creationFailure(path: string, code: string | undefined): string | null {
  const directory = dirname(path);
  switch (code) {
    case "ENOENT":
      return existsSync(directory)
        ? `cannot be created in ${directory}: choose another path`
        : `the directory ${directory} does not exist: create it`;
    case "ENOTDIR":
      return `${directory} is not a directory: choose another path`;
    case "EACCES":
    case "EPERM":
      return `cannot be created: make the directory ${directory} writable for this user`;
    case "EROFS":
      return "cannot be created on a read-only file system: choose another path";
    case "ENOSPC":
      return "the disk is full: free some space";
    default:
      return null;
  }
}

/** Texts that other programs interpret differently from a path, each with its fix. */
const OTHER_FORMS: readonly (readonly [form: RegExp, fix: string])[] = [
  [/:memory:|\bmode=memory\b/, "nodes share a file, and none is in memory: give sqlite:PATH"],
  [/^file:|\?[\w-]+=/, "give the path alone, without file: and options"],
  [/^\/\/[^/]/, "// begins a host's name: give sqlite:./NAME, or sqlite:/PATH from the root"],
  [/^~/, "the shell has not expanded the ~: give the whole path"],
  [/^\s|\p{Cc}/u, "the path begins with white space, or has a control character: remove that"],
  [/^["']/, "remove the quotes"],
];

/**
 * The fix for an invalid path of a file that does not exist yet; null if the path is valid. Existing files are not
 * checked, since stored data of 0.1.0 may have any name.
 */
export function newPathProblem(path: string): string | null {
  return OTHER_FORMS.find(([form]) => form.test(path))?.[1] ?? null;
}
