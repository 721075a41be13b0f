import type { Clock } from "../runtime/runtime.ts";
import type { LagMeter } from "./lag-meter.ts";

/** Spaces out the connections that a slow node opens after timeouts, since their handshakes would slow it further. */
export class ReconnectPacer {
  #openedAt = Number.NEGATIVE_INFINITY;

  constructor(
    private readonly clock: Clock,
    private readonly lag: Pick<LagMeter, "graceMs">,
  ) {}

  /** Returns the milliseconds until the next connection may open. After a result of 0 the caller opens one. */
  reserve(): number {
    const now = this.clock.now();
    const waitMs = Math.max(0, this.#openedAt + this.lag.graceMs - now);
    if (waitMs === 0) this.#openedAt = now;
    return waitMs;
  }
}
