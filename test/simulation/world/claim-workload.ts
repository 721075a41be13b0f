import { HedgerowError } from "../../../src/errors.ts";
import type { HeldClaim } from "../../../src/portable/claims/held-claim.ts";
import type { Core } from "../../../src/node/core.ts";
import type { SimulatedCluster, SimulatedNode } from "./cluster.ts";
import { Holders } from "./holders.ts";
import { MAX_DRIFT } from "./machine.ts";
import type { Prng } from "./prng.ts";
import type { Tempo } from "./tempo.ts";

const TIMEOUT_MS = 4_000;

/** A call that acquires a lock or permit. */
export interface Acquisition {
  /** The call's name in violations. */
  readonly what: string;
  /** Name of the lock or semaphore. */
  readonly name: string;
  readonly limit: number;
  readonly holdMs: number;
  acquire(core: Core, options: { readonly timeoutMs?: number }): Promise<HeldClaim>;
}

/** Callers on all nodes acquire locks or permits, hold them for a while, and release them. */
export abstract class ClaimWorkload {
  /** Calls that ended after their deadline, or with an invalid error. */
  readonly wrong: string[] = [];
  readonly holders: Holders;
  acquired = 0;
  readonly #held = new Set<HeldClaim>();
  #stopped = false;

  /** `isExempt`: whether a claim does not count towards the limit. */
  constructor(
    protected readonly cluster: SimulatedCluster,
    isExempt?: (claim: object) => boolean,
  ) {
    this.holders = new Holders(cluster.scheduler, isExempt);
  }

  /** Chooses a lock or semaphore, and the time for which its caller holds it. */
  protected abstract draw(prng: Prng): Acquisition;

  /** The acquisitions that every node makes after all faults. */
  protected abstract all(): readonly Acquisition[];

  start(untilMs: number, callers: number, tempo: Tempo): void {
    const prng = this.cluster.prng.fork();
    const { scheduler, nodes } = this.cluster;
    for (let i = 0; i < callers; i++) {
      const next = () => {
        if (this.#stopped || scheduler.now >= untilMs) return;
        const node = prng.pick(nodes);
        const acquisition = this.draw(prng);
        const { machine } = node;
        void this.#acquire(node, acquisition).then((claim) => {
          if (claim === null) return;
          if (this.#stopped) this.#release(claim);
          else machine.schedule(acquisition.holdMs, () => this.#release(claim));
        });
        scheduler.after(tempo.pause(prng.between(100, 1_500)), next);
      };
      scheduler.after(prng.between(0, 500), next);
    }
  }

  /** Starts no more calls, and releases held claims. */
  stop(): void {
    this.#stopped = true;
    for (const claim of this.#held) this.#release(claim);
  }

  /** Every node acquires each lock or semaphore once. Returns a function that counts the open calls. */
  lastRound(): () => number {
    let open = 0;
    for (const node of this.cluster.nodes) {
      for (const acquisition of this.all()) {
        open++;
        this.#hold(node, acquisition, {})
          .then((claim) => {
            open--;
            return claim.release();
          })
          .catch((error: unknown) => {
            const { code } = HedgerowError.from(error);
            this.wrong.push(`${acquisition.what} after recovery: ${code}`);
          });
      }
    }
    return () => open;
  }

  async #acquire(node: SimulatedNode, acquisition: Acquisition): Promise<HeldClaim | null> {
    const { machine } = node;
    if (!machine.alive || machine.paused) return null;
    const { scheduler } = this.cluster;
    const startedAt = scheduler.now;
    let ended = false;
    // The deadline is by the caller's own clock, which may be slow.
    scheduler.after((TIMEOUT_MS + 1) / (1 - MAX_DRIFT), () => {
      if (ended || !machine.alive || machine.paused) return;
      const at = startedAt.toFixed(0);
      this.wrong.push(`${acquisition.what} at ${at} did not end by its deadline`);
    });
    try {
      const claim = await this.#hold(node, acquisition, { timeoutMs: TIMEOUT_MS });
      this.acquired++;
      this.#held.add(claim);
      return claim;
    } catch (error) {
      const { code, message } = HedgerowError.from(error);
      if (code === "internal") this.wrong.push(`internal error: ${message}`);
      return null;
    } finally {
      ended = true;
    }
  }

  /** Acquires through the node's current process: after a crash the node has another one. */
  async #hold(
    { address, machine, core }: SimulatedNode,
    { name, limit, acquire }: Acquisition,
    options: { readonly timeoutMs?: number },
  ): Promise<HeldClaim> {
    const claim = await acquire(core, options);
    this.holders.add(name, { address, machine, claim, limit });
    return claim;
  }

  #release(claim: HeldClaim): void {
    this.#held.delete(claim);
    void claim.release();
  }
}
