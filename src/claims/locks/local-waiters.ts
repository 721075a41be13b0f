import { HedgerowError } from "../../errors.ts";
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

/** The callers of one lock. */
interface Callers {
  /** Oldest first. */
  readonly waiters: LocalWaiter[];
  /** Number of the waiters that do not contend yet. */
  behind: number;
}

/**
 * The callers that wait for locks at this node. A caller contends once no older one waits here. A client's next call
 * can be older than a caller that contends already. Both then contend, and the leader's queue orders them.
 */
export class LocalWaiters {
  readonly #byName = new Map<string, Callers>();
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
    const waiters = this.#byName.get(name)?.waiters;
    return (
      waiters?.find(({ acquisition }) => acquisition?.contender === contender)?.acquisition ?? null
    );
  }

  /** Number of callers that do not contend yet. They count as behind the oldest caller. */
  callersBehind(name: string, waiter: LocalWaiter): number {
    const callers = this.#byName.get(name);
    return callers?.waiters[0] === waiter ? callers.behind : 0;
  }

  /** Throws `overloaded`. */
  enter(name: string, since: number): LocalWaiter {
    if (this.#size >= MAX_WAITING) {
      const message = `${MAX_WAITING} callers wait for locks on this node already: try again later`;
      throw new HedgerowError("overloaded", message);
    }
    const callers = this.#byName.get(name) ?? { waiters: [], behind: 0 };
    const { waiters } = callers;
    const [first] = waiters;
    const at = waiters.findLastIndex((other) => other.since <= since) + 1;
    const waiter: LocalWaiter = {
      since,
      isAlone: first === undefined,
      turn: at === 0 ? null : Promise.withResolvers(),
      acquisition: null,
      [Symbol.dispose]: () => this.#leave(name, callers, waiter),
    };
    waiters.splice(at, 0, waiter);
    this.#byName.set(name, callers);
    this.#size++;
    if (at === 0) first?.acquisition?.reportCallersNow();
    else {
      callers.behind++;
      first?.acquisition?.reportCallers();
    }
    return waiter;
  }

  #leave(name: string, callers: Callers, waiter: LocalWaiter): void {
    const { waiters } = callers;
    waiters.splice(waiters.indexOf(waiter), 1);
    this.#size--;
    if (waiter.turn !== null) callers.behind--;
    const [first] = waiters;
    if (first === undefined) this.#byName.delete(name);
    else if (first.turn === null) first.acquisition?.reportCallers();
    else {
      first.turn.resolve();
      first.turn = null;
      callers.behind--;
    }
  }
}
