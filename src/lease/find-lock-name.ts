import type { LockStore } from "../store/ports.ts";
import { lockRowName } from "./row-name.ts";

/**
 * The cluster's lock name: `given` without surrounding white space, unless a lock named exactly `given` exists. Stored
 * data of 0.1.0 may have such a lock.
 */
export async function findLockName(lock: Pick<LockStore, "read">, given: string): Promise<string> {
  const trimmed = given.trim();
  if (trimmed === given) return given;
  return (await lock.read(lockRowName(given))) === null ? trimmed : given;
}
