import { MAX_WAIT_SHARE } from "../attach/process-waiters.ts";
import { ConditionVariable } from "../concurrency/condition-variable.ts";
import { HedgerowError } from "../errors.ts";
import type { Owners } from "../owners/owners.ts";
import { refusedAtStopError } from "../rpc/server.ts";
import type { Operation } from "../runtime/operation.ts";
import type { Clock, Timer } from "../runtime/runtime.ts";
import type { WorkerDirectory } from "./worker-directory.ts";

/** Milliseconds between the checks for the changes that no list reports, such as a sidecar that has become an owner. */
const CHECK_EVERY_MS = 100;

interface MissingWorkersOptions {
  readonly clock: Clock;
  readonly self: string;
  readonly directory: WorkerDirectory;
  readonly owners: Pick<Owners, "ownerAddresses">;
}

/**
 * Keeps the messages for a prefix without workers at the node that has received them. At its owner each would cost a
 * call and a read, and behind a due alarm several of them a second. Thousands may wait for a service that is down.
 */
export class MissingWorkers {
  /** By prefix, so the workers of other services wake none of these messages. */
  readonly #waiters = new Map<string, { readonly changed: ConditionVariable; count: number }>();
  #nextCheck: Timer | null = null;

  constructor(private readonly options: MissingWorkersOptions) {
    options.directory.observe(() => this.#wakeServed());
  }

  /** Returns undefined if the message may go to its owner now. Rejects with `unavailable` shortly before its timeout. */
  hold(prefix: string, operation: Operation): Promise<void> | undefined {
    return this.#isMissing(prefix) ? this.#wait(prefix, operation) : undefined;
  }

  /** An owner may have a process that this node does not see, if it is a sidecar, or if a link is cut. */
  #isMissing(prefix: string): boolean {
    const { self, directory, owners } = this.options;
    if (directory.workersOf(prefix).count > 0 || directory.unreachedHomes.length > 0) return false;
    return owners.ownerAddresses().every((at) => at === self || directory.reached(at));
  }

  async #wait(prefix: string, operation: Operation): Promise<void> {
    const { clock } = this.options;
    const until = operation.deadline - (1 - MAX_WAIT_SHARE) * operation.timeoutMs;
    const waiters = this.#waiters.getOrInsertComputed(prefix, () => ({
      changed: new ConditionVariable(clock),
      count: 0,
    }));
    waiters.count++;
    this.#checkLater();
    await waiters.changed.wait(Math.max(0, until - clock.now()), operation.signal);
    if (--waiters.count === 0) this.#waiters.delete(prefix);
    if (operation.ended?.code === "stopped") throw refusedAtStopError();
    if (operation.ended?.code === "canceled") throw operation.ended;
    if (this.#isMissing(prefix) && clock.now() >= until - 1)
      throw noWorkerError(prefix, operation.deadline - clock.now());
  }

  #checkLater(): void {
    this.#nextCheck ??= this.options.clock.schedule(CHECK_EVERY_MS, () => {
      this.#nextCheck = null;
      this.#wakeServed();
      if (this.#waiters.size > 0) this.#checkLater();
    });
  }

  #wakeServed(): void {
    for (const [prefix, { changed }] of this.#waiters)
      if (!this.#isMissing(prefix)) changed.wakeAll();
  }
}

/** `restMs` is the rest of the message's timeout. That delay keeps the sender from another attempt, which could end in a timeout. */
export function noWorkerError(prefix: string, restMs: number): HedgerowError {
  const problem = `sendToOwner: no worker takes the steps of ${JSON.stringify(prefix)}`;
  return new HedgerowError("unavailable", `${problem}: start its service, or see its log`, {
    retryDelayMs: Math.max(1, Math.ceil(restMs)),
  });
}
