import type { MessageInitShape } from "@bufbuild/protobuf";
import type { StepLeases, StepLeasesSchema } from "../../gen/hedgerow/v1/workers_pb.ts";
import type { Runtime } from "../../runtime/runtime.ts";
import type { WorkerTiming } from "./worker-timing.ts";

/** The owner's side of the leases of steps. It renews a step's lease while it awaits the step, for the time of its session. */
export class StepLeaseServer {
  readonly #runPrefix: string;
  #nextRun = 1;
  /** The home of each awaited step, by its run. */
  readonly #awaited = new Map<string, string>();
  /** When each home last got a renewal, oldest first. */
  readonly #renewedAt = new Map<string, number>();

  constructor(
    private readonly runtime: Runtime,
    private readonly timing: WorkerTiming,
    private readonly sessionHeldForMs: () => number,
  ) {
    this.#runPrefix = `${runtime.random.id()}.`;
  }

  /** Returns a new `RunStepRequest.run`. Call `begin` in the same tick, or a renewal may omit the step. */
  newRun(): string {
    return this.#runPrefix + this.#nextRun++;
  }

  begin(run: string, home: string): void {
    this.#awaited.set(run, home);
  }

  /** Renews the step's lease no more. Returns the time at which the lease has ended. */
  end(run: string, home: string): number {
    this.#awaited.delete(run);
    return (this.#renewedAt.get(home) ?? -Infinity) + this.timing.stepLeaseOverMs;
  }

  /** Renews the leases of the awaited steps at a home, and of all later steps. */
  renew(home: string): MessageInitShape<typeof StepLeasesSchema> {
    const { stepLeaseOverMs, maxStepLeaseMs } = this.timing;
    const now = this.runtime.clock.now();
    this.#renewedAt.delete(home);
    for (const [address, at] of this.#renewedAt) {
      if (now < at + stepLeaseOverMs) break;
      this.#renewedAt.delete(address);
    }
    this.#renewedAt.set(home, now);
    const awaitedRuns: number[] = [];
    for (const [run, at] of this.#awaited)
      if (at === home) awaitedRuns.push(numberOf(run, this.#runPrefix));
    const leaseMs = Math.min(this.sessionHeldForMs(), maxStepLeaseMs);
    return { leaseMs, runPrefix: this.#runPrefix, awaitedRuns, nextRun: this.#nextRun };
  }
}

/** The home's side: one renewal of an owner's leases. */
export class StepLeaseRenewal {
  readonly #endsAt: number;
  readonly #awaited: ReadonlySet<number>;

  /** `leases` is undefined for an owner of 0.11.0, which awaits all its steps for a lease after it has lost their home. */
  constructor(
    private readonly leases: StepLeases | undefined,
    askedAt: number,
    { maxStepLeaseMs }: WorkerTiming,
  ) {
    this.#endsAt = askedAt + (leases?.leaseMs ?? maxStepLeaseMs);
    this.#awaited = new Set(leases?.awaitedRuns);
  }

  /** The end of a step's lease, by the home's clock. It is -Infinity if the owner no longer awaits the step. */
  endOf(run: string): number {
    if (this.leases === undefined) return this.#endsAt;
    const number = numberOf(run, this.leases.runPrefix);
    return number >= this.leases.nextRun || this.#awaited.has(number) ? this.#endsAt : -Infinity;
  }
}

/** Returns NaN for the run of another process. */
function numberOf(run: string, prefix: string): number {
  return run.startsWith(prefix) ? Number(run.slice(prefix.length)) : Number.NaN;
}
