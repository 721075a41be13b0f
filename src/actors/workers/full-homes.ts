import { WaitingList } from "../../concurrency/waiting-list.ts";
import { HedgerowError } from "../../errors.ts";
import { Operation } from "../../runtime/operation.ts";
import type { CallOptions, Clock } from "../../runtime/runtime.ts";

/** Milliseconds between two rounds in which waiting steps try a full home. */
const PROBE_EVERY_MS = 500;
/** Maximum milliseconds for which a step waits. It keeps its key's turn, for which the handlers at that home may wait. */
export const MAX_HOME_WAIT_MS = 5_000;

/** The steps that count in one share of a home's memory. */
export interface HomeShare {
  readonly home: string;
  readonly prefix: string;
  readonly depth: number;
}

interface RefusedSteps {
  readonly waiters: WaitingList;
  /** Number of the steps that try the home in the next round. It doubles in each round without a refusal. */
  probes: number;
}

/**
 * Keeps an owner's steps from a home that has had no memory for one. The end of a step lets the next one go. A home must read
 * a step to refuse it, so plain retries would take its CPU time from the other services.
 */
export class FullHomes {
  readonly #byShare = new Map<string, RefusedSteps>();

  constructor(private readonly clock: Clock) {}

  has(share: HomeShare): boolean {
    return this.#byShare.size > 0 && this.#byShare.has(nameOf(share));
  }

  onRefused(share: HomeShare): void {
    const name = nameOf(share);
    const steps = this.#byShare.getOrInsertComputed(name, () => {
      this.#probeLater(name);
      return { waiters: new WaitingList(), probes: 1 };
    });
    steps.probes = 1;
  }

  onStepEnded(share: HomeShare): void {
    if (this.#byShare.size > 0) this.#byShare.get(nameOf(share))?.waiters.admitFirst();
  }

  /** Waits until a step may go to its home. Throws `overloaded` at the timeout, with this delay, and the signal's reason. */
  async wait(share: HomeShare, call: CallOptions, retryDelayMs: number): Promise<void> {
    using operation = new Operation(this.clock, "sendToOwner", call, MAX_HOME_WAIT_MS);
    try {
      await this.#byShare.get(nameOf(share))?.waiters.wait(operation, undefined);
    } catch {
      call.signal?.throwIfAborted();
      const problem = `the running steps of the service of ${JSON.stringify(share.prefix)} take its share of the memory of ${share.home}, which has its workers`;
      const fix =
        "make its handlers faster, attach workers to more nodes, or raise the nodes' memory limit";
      throw new HedgerowError("overloaded", `${problem}: ${fix}`, { retryDelayMs });
    }
  }

  #probeLater(name: string): void {
    this.clock.schedule(PROBE_EVERY_MS, () => {
      const steps = this.#byShare.get(name);
      if (steps === undefined || steps.waiters.size === 0) return void this.#byShare.delete(name);
      for (let sent = 0; sent < steps.probes && steps.waiters.admitFirst();) sent++;
      steps.probes *= 2;
      this.#probeLater(name);
    });
  }
}

function nameOf({ home, prefix, depth }: HomeShare): string {
  return `${home} ${depth} ${prefix}`;
}
