import { KeyedMutex } from "../concurrency/keyed-mutex.ts";
import { HedgerowError, messageOf } from "../errors.ts";
import type { Logger } from "../observe/logger.ts";
import { untilEnded } from "../portable/held-task.ts";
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
}

/** Moves the segments of this node's stores away from hosts that stop. `Departure` is the side of such a host. */
export class Relocations {
  /** Attempts in progress, by host. They never reject. */
  readonly #attempts = new Map<string, Promise<void>>();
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
    return { records: BigInt(records), isMoving: this.#attempts.has(host) };
  });

  async #empty(host: string): Promise<void> {
    const { logger, relocators } = this.options;
    const attempt: Attempt = { host, tooLargeBytes: new Map() };
    try {
      await this.#moveAll(attempt);
      // Just before its stop the host may have taken segments, new or relocated, that the catalogs do not list there yet.
      await Promise.all(relocators().map((relocator) => relocator.settled()));
      await this.#inTurn(async () => {});
      await this.#moveAll(attempt);
    } catch (error) {
      logger.debug("cannot move segments from a stopping node", { host, error: messageOf(error) });
    }
  }

  /** Throws if the host does not respond. */
  async #moveAll(attempt: Attempt): Promise<void> {
    for (const relocator of this.options.relocators()) {
      for (const stored of relocator.segmentsOn(attempt.host))
        await this.#move(relocator, stored, attempt);
    }
  }

  async #move(relocator: Relocator, stored: StoredSegment, attempt: Attempt): Promise<void> {
    const { tooLargeBytes } = attempt;
    if (stored.valueBytes >= (tooLargeBytes.get(relocator) ?? Infinity)) return;
    try {
      await this.#inTurn(() => relocator.relocate(stored));
    } catch (error) {
      if (HedgerowError.is(error, "no_space")) tooLargeBytes.set(relocator, stored.valueBytes);
      else if (!HedgerowError.is(error, "data_lost")) throw error; // a damaged segment must not hold up the others
    }
  }

  async #inTurn(work: () => Promise<void>): Promise<void> {
    using operation = new Operation(this.options.clock, "spill", {}, Infinity);
    using _held = await this.#mutex.take("", operation);
    await work();
  }
}
