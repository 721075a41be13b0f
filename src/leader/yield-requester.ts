import { messageOf } from "../errors.ts";
import type { Lease } from "../lease/lease.ts";
import type { LeaseTiming } from "../lease/timing.ts";
import type { Address } from "../rpc/port.ts";
import { isAddress } from "../runtime/hosts.ts";
import type { LockStore } from "../store/ports.ts";
import type { LeaderRole } from "./call-leader.ts";
import { holdYieldRequest, readYieldRequests } from "./yield-requests.ts";

/** Maximum nodes that one search contacts. */
const MAX_CONTACTED = 16;

export interface YieldRequesterOptions extends Pick<LeaderRole, "runtime" | "logger" | "self"> {
  readonly store: LockStore;
  readonly timing: LeaseTiming;
  readonly lockName: string;
  /** Addresses of the members that respond and are not passive. */
  readonly reached: () => readonly Address[];
  /** Called with the address of a node that may not be a member yet. */
  readonly onNodeFound: (address: Address) => void;
}

interface HeldRequest {
  readonly holder: Address;
  readonly isIsolated: boolean;
  readonly lease: Lease;
}

/**
 * Holds this node's request to a leader that it cannot reach. While this node reaches no other node either, the request
 * is marked as isolated, and the node contacts the other askers: they may never have met.
 */
export class YieldRequester {
  #held: HeldRequest | null = null;
  #searchedAt = Number.NEGATIVE_INFINITY;

  constructor(private readonly options: YieldRequesterOptions) {}

  /** Address of the asked leader; null without a request. */
  get holder(): Address | null {
    return this.#held?.holder ?? null;
  }

  /** Called repeatedly while this node cannot reach `holder`. */
  async ask(holder: Address): Promise<void> {
    const { self, reached, lockName, runtime, timing } = this.options;
    const isIsolated = holder !== self && reached().every((at) => at === self || at === holder);
    if (this.#held?.holder === holder && this.#held.isIsolated === isIsolated) {
      if (isIsolated && runtime.clock.now() - this.#searchedAt >= timing.leaseMs)
        void this.#contactAskers(holder);
      return;
    }
    const previous = this.#held;
    const request = { lockName, holder, asker: self, isIsolated };
    // If two nodes search after writing their rows, at least one finds the other.
    const lease = holdYieldRequest(this.options, request, (holds) => {
      if (holds && isIsolated) void this.#contactAskers(holder);
    });
    this.#held = { holder, isIsolated, lease };
    await previous?.lease.stop();
  }

  /** Resolves when the request is deleted from the store, or when the store has not responded for some seconds. */
  async withdraw(): Promise<void> {
    const held = this.#held;
    this.#held = null;
    await held?.lease.stop();
  }

  /** Never rejects. */
  async #contactAskers(holder: Address): Promise<void> {
    const { store, lockName, self, runtime, timing, logger, onNodeFound } = this.options;
    this.#searchedAt = runtime.clock.now();
    try {
      const call = { timeoutMs: timing.leaseMs };
      const requests = await readYieldRequests(store, { lockName, holder }, timing, call);
      const others = requests
        .map(({ asker }) => asker)
        .filter((asker) => asker !== self && asker !== holder && isAddress(asker));
      for (const address of others.slice(0, MAX_CONTACTED)) onNodeFound(address);
    } catch (error) {
      logger.debug("cannot find other nodes in the store", { error: messageOf(error) });
    }
  }
}
