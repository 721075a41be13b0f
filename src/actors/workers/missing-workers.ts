import { MAX_WAIT_SHARE } from "../../attach/process-waiters.ts";
import { HedgerowError } from "../../errors.ts";
import type { Owners } from "../../owners/owners.ts";
import { refusedAtStopError } from "../../rpc/server.ts";
import { onAbort } from "../../runtime/abort.ts";
import type { Operation } from "../../runtime/operation.ts";
import type { Clock, Timer } from "../../runtime/runtime.ts";
import type { SlowStart } from "./slow-start.ts";
import type { WorkerDirectory } from "./worker-directory.ts";

/** Milliseconds between the checks whether waiting messages may go on. */
const CHECK_EVERY_MS = 50;

interface MissingWorkersOptions {
  readonly clock: Clock;
  readonly self: string;
  readonly directory: WorkerDirectory;
  readonly slowStart: SlowStart;
  readonly owners: Pick<Owners, "ownerAddresses">;
}

/**
 * Keeps the messages for a prefix without workers at the node that has received them. At its owner each would cost a
 * call and a read, and behind a due alarm several of them a second. Thousands may wait for a service that is down.
 */
export class MissingWorkers {
  /** The functions that let the waiting messages go on, oldest first, by prefix. No set is empty. */
  readonly #waiters = new Map<string, Set<() => void>>();
  /** The messages that have had their turn. They do not wait behind the others again. */
  readonly #released = new WeakSet<Operation>();
  #nextCheck: Timer | null = null;

  constructor(private readonly options: MissingWorkersOptions) {}

  /** Returns undefined if the message may go to its owner now. Rejects with `unavailable` shortly before its timeout. */
  hold(prefix: string, operation: Operation): Promise<void> | undefined {
    const isBehindOthers = this.#waiters.has(prefix) && !this.#released.has(operation);
    return isBehindOthers || this.#isMissing(prefix) ? this.#wait(prefix, operation) : undefined;
  }

  /** An owner may have a process that this node does not see, if it is a sidecar, or if a link is cut. */
  #isMissing(prefix: string): boolean {
    const { self, directory, owners } = this.options;
    if (directory.workersOf(prefix).count > 0 || directory.unreachedHomes.length > 0) return false;
    return owners.ownerAddresses().every((at) => at === self || directory.reached(at));
  }

  async #wait(prefix: string, operation: Operation): Promise<void> {
    const { clock, directory } = this.options;
    const waitMs = operation.remainingMs() - (1 - MAX_WAIT_SHARE) * operation.timeoutMs;
    const { promise, resolve } = Promise.withResolvers<boolean>();
    const release = () => resolve(true);
    const waiters = this.#waiters.getOrInsertComputed(prefix, () => new Set()).add(release);
    const timer = clock.schedule(Math.max(0, waitMs), () => resolve(false));
    const unfollow = onAbort(operation.signal, () => resolve(false));
    if (operation.signal.aborted) resolve(false);
    this.#checkLater();
    const isReleased = await promise;
    timer.cancel();
    unfollow();
    waiters.delete(release);
    if (waiters.size === 0) this.#waiters.delete(prefix);
    const { ended } = operation;
    if (ended?.code === "stopped") throw refusedAtStopError();
    if (ended !== null && ended.code !== "timeout") throw ended;
    if (isReleased) return void this.#released.add(operation);
    if (directory.workersOf(prefix).count > 0) throw backlogError(prefix, operation.remainingMs());
    throw noWorkerError(prefix, operation.remainingMs(), directory.unreachedHomes);
  }

  #checkLater(): void {
    this.#nextCheck ??= this.options.clock.schedule(CHECK_EVERY_MS, () => {
      this.#nextCheck = null;
      for (const [prefix, waiters] of this.#waiters) this.#release(prefix, waiters);
      if (this.#waiters.size > 0) this.#checkLater();
    });
  }

  #release(prefix: string, waiters: ReadonlySet<() => void>): void {
    if (this.#isMissing(prefix)) return;
    const { directory, slowStart } = this.options;
    const limit = directory.workersOf(prefix).count > 0 ? slowStart.limitOf(prefix) : Infinity;
    for (const release of waiters.values().take(Math.min(limit, waiters.size))) release();
  }
}

/** `restMs` is the rest of the message's timeout. That delay keeps the sender from another attempt, which could end in a timeout. */
export function noWorkerError(
  prefix: string,
  restMs: number,
  [silentHome]: readonly string[],
): HedgerowError {
  if (silentHome !== undefined) {
    const problem = `no worker of ${JSON.stringify(prefix)} is in reach, and the node ${silentHome} is silent`;
    const fix = "try again when its workers have attached elsewhere, or see `hedgerow doctor`";
    return unsentError(`${problem}: ${fix}`, restMs);
  }
  const problem = `no worker takes the steps of ${JSON.stringify(prefix)}`;
  return unsentError(`${problem}: start its service, or see its log`, restMs);
}

/** The error of an attempt that the homes have refused or skipped, although no worker was full. */
export function skippedAttemptError(prefix: string): HedgerowError {
  const problem = `the workers of ${JSON.stringify(prefix)} are attached, but get no steps`;
  const cause =
    "since they are stopping or stuck, or their nodes have a slow database, slow links or too little memory";
  return new HedgerowError(
    "unavailable",
    `${problem}, ${cause}: see \`hedgerow doctor\`, and their logs`,
  );
}

function backlogError(prefix: string, restMs: number): HedgerowError {
  const problem = `the workers of ${JSON.stringify(prefix)} have just started, and get the waiting calls gradually`;
  return unsentError(`${problem}: try again`, restMs);
}

export function unsentError(message: string, restMs: number): HedgerowError {
  return new HedgerowError("unavailable", `sendToOwner: ${message}`, {
    retryDelayMs: Math.max(1, Math.ceil(restMs)),
  });
}
