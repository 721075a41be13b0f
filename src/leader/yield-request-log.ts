import type { LeaseTiming } from "../lease/timing.ts";
import type { Logger } from "../observe/logger.ts";
import type { Address } from "../rpc/port.ts";
import type { Clock } from "../runtime/runtime.ts";
import {
  CUT_OFF_FIX,
  SHARED_ADDRESS_FIX,
  sharedAddressProblem,
  SLOW_NODE_FIX,
} from "./network-problems.ts";
import type { YieldRequest } from "./yield-requests.ts";

/** The leader's warnings about nodes that cannot reach it: one for each node, until its request ends. */
export class YieldRequestLog {
  /** Time of the first read of each node's request; null once it is logged. */
  #firstReadAt = new Map<Address, number | null>();

  constructor(
    private readonly clock: Clock,
    private readonly logger: Logger,
    private readonly timing: LeaseTiming,
    private readonly isSlow: () => boolean,
  ) {}

  /** Called with the current requests. The request of a crashed node expires before it is logged. */
  update(requests: readonly YieldRequest[]): void {
    const now = this.clock.now();
    const known = this.#firstReadAt;
    this.#firstReadAt = new Map();
    for (const [asker, holder] of new Map(requests.map(({ asker, holder }) => [asker, holder]))) {
      const since = known.has(asker) ? (known.get(asker) ?? null) : now;
      const isDue = since !== null && now - since > this.timing.takeoverAgeMs;
      this.#firstReadAt.set(asker, isDue ? null : since);
      if (!isDue) continue;
      if (asker === holder)
        this.logger.warn(`${sharedAddressProblem(asker)}: ${SHARED_ADDRESS_FIX}`);
      else if (this.isSlow())
        this.logger.warn(
          `${asker} cannot reach this node, which leads and is slow: ${SLOW_NODE_FIX}`,
        );
      else this.logger.warn(`${asker} cannot reach this node, which leads: ${CUT_OFF_FIX}`);
    }
  }
}
