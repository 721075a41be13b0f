import { HedgerowError } from "../errors.ts";
import type { Acquisition } from "./acquisition.ts";

/** Maximum callers per node, for all locks together. */
const MAX_WAITING = 10_000;

/** A caller that waits for a lock at this node. Disposing it ends its wait. */
export interface LocalWaiter extends Disposable {
  /** Start of the wait, by the clock's `now`. */
  readonly since: number;
  /** Whether no other caller waited for the lock when this one came. */
  readonly isAlone: boolean;
  /** Resolves when the caller may contend; null once it may. */
  turn: PromiseWithResolvers<void> | null;
  acquisition: Acquisition | null;
}

/**
 * The callers that wait for locks at this node, oldest first. A caller contends once no older one waits here. A client's
 * next call can be older than a caller that contends already. Both then contend, and the leader's queue orders them.
 */
export class LocalWaiters {
  readonly #byName = new Map<string, LocalWaiter[]>();
  #size = 0;

  /** Number of callers, including those that contend. */
  get size(): number {
    return this.#size;
  }

  has(name: string): boolean {
    return this.#byName.has(name);
  }

  /** The acquisition with this id; null if it has ended. */
  acquisitionOf(name: string, contender: string): Acquisition | null {
    const waiter = this.#byName
      .get(name)
      ?.find((each) => each.acquisition?.contender === contender);
    return waiter?.acquisition ?? null;
  }

  /** Number of callers that do not contend yet. They count as behind the oldest caller. */
  callersBehind(name: string, waiter: LocalWaiter): number {
    const waiters = this.#byName.get(name);
    return waiters?.[0] === waiter ? waiters.filter(({ turn }) => turn !== null).length : 0;
  }

  /** Throws `overloaded`. */
  enter(name: string, since: number): LocalWaiter {
    if (this.#size >= MAX_WAITING) {
      const message = `${MAX_WAITING} callers wait for locks on this node already: try again later`;
      throw new HedgerowError("overloaded", message);
    }
    const waiters = this.#byName.get(name) ?? [];
    const [first] = waiters;
    const at = waiters.findLastIndex((other) => other.since <= since) + 1;
    const waiter: LocalWaiter = {
      since,
      isAlone: first === undefined,
      turn: at === 0 ? null : Promise.withResolvers(),
      acquisition: null,
      [Symbol.dispose]: () => this.#leave(name, waiters, waiter),
    };
    waiters.splice(at, 0, waiter);
    this.#byName.set(name, waiters);
    this.#size++;
    if (at > 0) first?.acquisition?.reportCallers();
    else first?.acquisition?.reportCallersNow();
    return waiter;
  }

  #leave(name: string, waiters: LocalWaiter[], waiter: LocalWaiter): void {
    waiters.splice(waiters.indexOf(waiter), 1);
    this.#size--;
    const [first] = waiters;
    if (first === undefined) this.#byName.delete(name);
    else if (first.turn === null) first.acquisition?.reportCallers();
    else {
      first.turn.resolve();
      first.turn = null;
    }
  }
}
