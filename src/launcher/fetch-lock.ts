import { readlinkSync, rmSync, symlinkSync } from "node:fs";

const POLL_MS = 100;
/** Two minutes. The holder may hang, or its process id may belong to another program by now. */
const MAX_POLLS = 1_200;

/**
 * Lets processes that start together share one download. The lock is a symbolic link to its holder's process id. It is
 * best effort: two holders at once only download twice.
 */
export async function withFetchLock(path: string, work: () => void): Promise<void> {
  for (let polls = 0; polls < MAX_POLLS && !tryAcquire(path); polls++) {
    await new Promise((resolve) => setTimeout(resolve, POLL_MS));
  }
  try {
    work();
  } finally {
    rmSync(path, { force: true });
  }
}

/** Also removes the lock of a dead holder, for the next try. */
function tryAcquire(path: string): boolean {
  try {
    symlinkSync(`${process.pid}`, path);
    return true;
  } catch (error) {
    if (codeOf(error) !== "EEXIST") throw error;
  }
  try {
    process.kill(Number(readlinkSync(path)), 0);
  } catch (error) {
    // ENOENT: the holder has just released the lock. EPERM: the holder is another user's process.
    if (codeOf(error) === "ESRCH") rmSync(path, { force: true });
  }
  return false;
}

function codeOf(error: unknown): string | undefined {
  return (error as NodeJS.ErrnoException).code;
}
