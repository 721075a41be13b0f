import type { HeldClaim } from "../../../src/portable/claims/held-claim.ts";
import type { Machine } from "./machine.ts";
import type { Scheduler } from "./scheduler.ts";

interface Holder {
  readonly address: string;
  readonly machine: Machine;
  readonly claim: Pick<HeldClaim, "held">;
  readonly limit: number;
}

/** Checks that no lock or semaphore has more holders than its limit. Each holder counts by its own clock. */
export class Holders {
  readonly violations: string[] = [];
  readonly #holders = new Map<string, Holder[]>();
  readonly #reported = new Set<string>();

  constructor(
    private readonly scheduler: Scheduler,
    private readonly isExempt: (claim: Holder["claim"]) => boolean = () => false,
  ) {}

  /** Adds a holder, which got its claim because fewer than `limit` were held. */
  add(name: string, holder: Holder): void {
    this.#check(name, [...(this.#holders.get(name) ?? []), holder], holder.limit);
  }

  /** Called after every event. */
  check(): void {
    for (const [name, holders] of this.#holders) {
      if (holders.length > 0) this.#check(name, holders);
    }
  }

  /** Forgets former holders, and compares the others with the limit. Default: their highest limit. */
  #check(name: string, all: readonly Holder[], limit?: number): void {
    const holders = all.filter(
      ({ machine, claim }) => machine.alive && claim.held && !this.isExempt(claim),
    );
    this.#holders.set(name, holders);
    const allowed = limit ?? Math.max(0, ...holders.map((holder) => holder.limit));
    if (holders.length <= allowed) return;
    const addresses = holders.map(({ address }) => address).join(" and ");
    const problem = `${addresses} hold ${name} at once, of ${allowed}`;
    if (this.#reported.has(problem) || this.violations.length >= 10) return;
    this.#reported.add(problem);
    this.violations.push(`${this.scheduler.now.toFixed(1)}: ${problem}`);
  }
}
