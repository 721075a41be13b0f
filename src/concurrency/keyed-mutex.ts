import { HedgerowError } from "../errors.ts";
import type { Operation } from "../runtime/operation.ts";
import { WaitingList } from "./waiting-list.ts";

/** Maximum callers per node, for all names together. */
const MAX_WAITING = 10_000;

/** One mutex per name, in FIFO order. */
export class KeyedMutex {
  /** The held mutexes by name, each with its waiting callers. */
  readonly #held = new Map<string, WaitingList>();
  #waiting = 0;

  /** `what` names the locked resources in errors. */
  constructor(private readonly what = "locks") {}

  /** Number of callers, including those that hold a mutex. */
  get waiting(): number {
    return this.#waiting;
  }

  /**
   * Acquires the mutex of `name`. Disposing the result releases it. Returns no promise if the mutex is free, since
   * thousands of callers may arrive at once. Throws `overloaded`, and the operation's error when it ends.
   */
  take(name: string, operation: Operation): Disposable | Promise<Disposable> {
    if (this.#waiting >= MAX_WAITING) {
      const message = `${MAX_WAITING} callers wait for ${this.what} on this node already: try again later`;
      throw new HedgerowError("overloaded", message);
    }
    this.#waiting++;
    const waiters = this.#held.get(name);
    if (waiters === undefined) {
      this.#held.set(name, new WaitingList());
      return this.#holding(name);
    }
    return waiters
      .wait(operation, undefined, () => this.#passOn(name))
      .then(
        () => this.#holding(name),
        (error: unknown) => {
          this.#waiting--;
          throw error;
        },
      );
  }

  #holding(name: string): Disposable {
    let isHeld = true;
    const release = () => {
      if (!isHeld) return;
      isHeld = false;
      this.#waiting--;
      this.#passOn(name);
    };
    return { [Symbol.dispose]: release };
  }

  #passOn(name: string): void {
    if (this.#held.get(name)?.admitFirst() === false) this.#held.delete(name);
  }
}
