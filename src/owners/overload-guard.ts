import { checkExpectedEnd, longQueueError, QueuePace } from "../concurrency/queue-pace.ts";
import type { Clock } from "../runtime/runtime.ts";
import type { KeyWaiter } from "./key-waiter.ts";
import { lateTurnError, notStartedError } from "./turn-errors.ts";
import type { WaiterQueue } from "./waiter-queue.ts";

/** Maximum waiting calls of one actor, which would otherwise fill its prefix's share of the node. */
const MAX_KEY_WAITING = 2_560;
/** Milliseconds after which a call beyond that limit may be sent again. */
const KEY_FULL_MS = 250;
/** Factor for the time of one turn. Steps that time out are measured too short. */
const TURN_MARGIN = 2;
/** Minimum milliseconds between two scans of the queue. */
const SCAN_MS = 100;
/** Share of its wait before which no scan refuses a call. The first turns of a burst are often slow, as in a new worker. */
const MIN_WAITED_SHARE = 0.2;

/** Refuses the calls of one busy actor that cannot end in time: see "Overload" in DESIGN.md. It lasts until the key is idle. */
export class OverloadGuard {
  readonly #pace = new QueuePace();
  #scannedAt: number;

  constructor(
    private readonly clock: Clock,
    private readonly key: string,
    private readonly waiters: WaiterQueue<KeyWaiter>,
  ) {
    this.#scannedAt = clock.now();
  }

  /** Throws `overloaded` for a new call of `method`. `running` is the method that has the turn; null for other work. */
  checkArrival(method: string, running: string | null, timeoutMs: number): void {
    const { key, waiters } = this;
    if (waiters.size === 0) return;
    let expectedMs = 0;
    for (const [name, { msPerCall }] of this.#pace.estimates)
      expectedMs +=
        msPerCall * (waiters.countOf(name) + Number(name === running) + Number(name === method));
    checkExpectedEnd(key, waiters.size + 1, expectedMs, timeoutMs);
    if (waiters.size < MAX_KEY_WAITING) return;
    const why = `${waiters.size} calls of ${JSON.stringify(key)} wait already: send fewer at once, or spread them over more keys`;
    throw notStartedError("overloaded", why, KEY_FULL_MS);
  }

  /** Call it before the turn passes on. The turn has ended `calls` calls in `ms` milliseconds. `method` is null for other work. */
  onTurnEnd(method: string | null, ms: number, calls: number): void {
    if (method !== null) this.#pace.record(ms, calls, method);
    const now = this.clock.now();
    if (now >= this.#scannedAt + SCAN_MS) this.#refuseHopelessCalls(now);
    this.#refuseLateCalls(now);
  }

  /** Refuses the calls whose wait will end before their turn. They came before the pace was known, or while it was faster. */
  #refuseHopelessCalls(now: number): void {
    this.#scannedAt = now;
    let ahead = 0;
    let aheadMs = 0;
    for (const waiter of this.waiters.values()) {
      const { method, since, deadline, asCall } = waiter;
      if (method === null) continue;
      if (asCall === undefined || now + aheadMs <= deadline) {
        ahead++;
        aheadMs += this.#pace.msPerCall(method);
      } else if (now - since >= MIN_WAITED_SHARE * (deadline - since)) {
        waiter.fail(longQueueError(this.key, ahead, aheadMs, asCall.remainingMs()));
      }
    }
  }

  /** Refuses the first calls while they have too little time for a step, and others wait. Each would waste its turn. */
  #refuseLateCalls(now: number): void {
    for (const waiter of this.waiters.values()) {
      const { method, since, ahead, asCall } = waiter;
      if (this.waiters.size === 1 || method === null || asCall === undefined) return;
      const leftMs = asCall.remainingMs();
      if (leftMs >= TURN_MARGIN * (this.#pace.estimates.get(method)?.msPerPeriod ?? 0)) return;
      const waitedMs = Math.round(now - since);
      waiter.fail(lateTurnError({ key: this.key, ahead, waitedMs }, leftMs));
    }
  }
}
