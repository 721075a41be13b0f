import { KeyedMutex } from "../concurrency/keyed-mutex.ts";
import { HedgerowError, messageOf } from "../errors.ts";
import type { Logger } from "../observe/logger.ts";
import { untilEnded } from "../portable/claims/held-task.ts";
import { type PeerRoute, serve } from "../rpc/port.ts";
import { Operation } from "../runtime/operation.ts";
import type { Clock } from "../runtime/runtime.ts";
import type { StoredSegment } from "./catalog.ts";
import type { Relocator } from "./relocator.ts";
import { CALLS, MOVE_WAIT_MS } from "./remote/wire.ts";

export interface RelocationsOptions {
  readonly clock: Clock;
  readonly logger: Logger;
  /** Returns the relocators of all stores. */
  readonly relocators: () => Relocator[];
}

/** One attempt to empty a host. */
interface Attempt {
  readonly host: string;
  /** Bytes of each store's smallest segment that did not fit. Larger ones are not fetched in vain. */
  readonly tooLargeBytes: Map<Relocator, number>;
  /** The last error other than a lack of space; empty without one. */
  problem: string;
}

/** Moves the segments of this node's stores away from hosts that stop. `Departure` is the side of such a host. */
export class Relocations {
  /** Attempts in progress, by host. They resolve with their `problem`, and never reject. */
  readonly #attempts = new Map<string, Promise<string>>();
  /** One segment moves at a time, so the memory is bounded however many hosts stop. */
  readonly #mutex = new KeyedMutex("moves of segments");

  constructor(private readonly options: RelocationsOptions) {}

  readonly route: PeerRoute = serve(CALLS.moveSpill, async ({ host }) => {
    const { clock, relocators } = this.options;
    const attempt =
      this.#attempts.get(host) ?? this.#empty(host).finally(() => this.#attempts.delete(host));
    this.#attempts.set(host, attempt);
    await untilEnded(clock, [attempt], MOVE_WAIT_MS);
    const left = relocators().flatMap((relocator) => relocator.segmentsOn(host));
    const records = left.reduce((sum, { count }) => sum + count, 0);
    const isMoving = this.#attempts.has(host);
    return { records: BigInt(records), isMoving, problem: isMoving ? "" : await attempt };
  });

  async #empty(host: string): Promise<string> {
    const { relocators } = this.options;
    const attempt: Attempt = { host, tooLargeBytes: new Map(), problem: "" };
    try {
      await this.#moveAll(attempt);
      // Just before its stop the host may have taken segments, new or relocated, that the catalogs do not list there yet.
      await Promise.all(relocators().map((relocator) => relocator.settled()));
      await this.#serially(async () => {});
      await this.#moveAll(attempt);
    } catch (error) {
      this.#noteProblem(attempt, error);
    }
    return attempt.problem;
  }

  /** Throws if the host does not respond. */
  async #moveAll(attempt: Attempt): Promise<void> {
    for (const relocator of this.options.relocators()) {
      try {
        for (const stored of relocator.segmentsOn(attempt.host))
          await this.#move(relocator, stored, attempt);
      } catch (error) {
        if (HedgerowError.is(error, "out_of_reach")) throw error;
        this.#noteProblem(attempt, error); // one store must not hold up the others
      }
    }
  }

  /** The host's warning names the problem if it lasts. */
  #noteProblem(attempt: Attempt, error: unknown): void {
    attempt.problem = messageOf(error);
    const fields = { host: attempt.host, error: attempt.problem };
    this.options.logger.debug("cannot move segments from a stopping node", fields);
  }

  async #move(relocator: Relocator, stored: StoredSegment, attempt: Attempt): Promise<void> {
    const { tooLargeBytes } = attempt;
    if (stored.valueBytes >= (tooLargeBytes.get(relocator) ?? Infinity)) return;
    try {
      await this.#serially(() => relocator.relocate(stored));
    } catch (error) {
      if (HedgerowError.is(error, "no_space")) tooLargeBytes.set(relocator, stored.valueBytes);
      else if (!HedgerowError.is(error, "data_lost")) throw error; // a damaged segment must not hold up the others
    }
  }

  async #serially(work: () => Promise<void>): Promise<void> {
    using operation = new Operation(this.options.clock, "spill", {}, Infinity);
    using _held = await this.#mutex.take("", operation);
    await work();
  }
}
