import type { Clock, Timer } from "../runtime/runtime.ts";

/** Minimum rate of a process's clock, relative to this node's. The leases allow for the same tenth. */
export const MIN_CLOCK_RATE = 0.9;

/** The node's hold on the leadership or a shard, under one fencing token. */
export interface GrantableClaim {
  /** Number of the shard; 0 for the leadership. */
  readonly shard: number;
  readonly token: number;
  /** Keeps the claim from other holders until the result is disposed. */
  grant?(): Disposable;
}

/**
 * "listed": responses list the grant. "in-use": a request has listed it too, so it may carry messages. "withdrawn":
 * responses omit it from now on. A grant never returns to an earlier state.
 */
type GrantState = "listed" | "in-use" | "withdrawn";

/** A grant on which a process may still count. */
interface OpenGrant<Process> {
  readonly process: Process;
  readonly claim: GrantableClaim;
  /** `sequence` of the first response that listed the grant. */
  readonly since: bigint;
  readonly hold: Disposable | undefined;
  /** Time of this node's clock by which the time of all responses is over. */
  until: number;
  state: GrantState;
}

export interface GrantLedgerOptions {
  readonly clock: Clock;
  /** false only in controls: a grant delays nothing, and ends as soon as it is withdrawn. */
  readonly protections: boolean;
  /** Called when a result of `userOf` may have changed. */
  readonly onChange: () => void;
  /** Called with the claims whose grants have ended. These claims are never granted again. */
  readonly onEnded: (claims: readonly GrantableClaim[]) => void;
}

/**
 * The open grants of the leadership, or of the shards. A grant is open from the first response that lists it until its
 * process confirms the end, or the granted time is over. Each shard has at most one open grant, and each token is
 * granted once. Has no I/O. DESIGN.md shows why that is safe.
 */
export class GrantLedger<Process> {
  /** Number of grants that have ended by time, without a confirmation. */
  expired = 0;
  readonly #open = new Map<number, OpenGrant<Process>>();
  /** The last granted token of each shard. */
  readonly #granted = new Map<number, number>();
  #emptied: PromiseWithResolvers<void> | null = null;
  #timer: Timer | null = null;

  constructor(private readonly options: GrantLedgerOptions) {}

  /**
   * Applies a request, and ends the grants that it omits. `applied` is the `sequence` of the last response that the
   * process has seen. `inUse` returns the token that the request lists for a shard.
   */
  confirm(process: Process, applied: bigint, inUse: (shard: number) => string | undefined): void {
    this.#expire();
    // A request that has crossed the first response with a grant says nothing about that grant.
    const known = this.#grantsOf(process).filter(({ since }) => applied >= since);
    const { used = [], omitted = [] } = Object.groupBy(known, ({ claim }) =>
      inUse(claim.shard) === String(claim.token) ? "used" : "omitted",
    );
    const newlyUsed = used.filter(({ state }) => state === "listed");
    for (const grant of newlyUsed) grant.state = "in-use";
    if (newlyUsed.length > 0) this.options.onChange();
    this.#end(omitted);
  }

  /**
   * Returns the claims that a response lists, and records that it grants them for `forMs`. Withdraws the process's other
   * grants. Skips a claim that was granted before, or whose shard has another open grant.
   */
  list<Claim extends GrantableClaim>(
    process: Process,
    sequence: bigint,
    claims: readonly Claim[],
    forMs: number,
  ): Claim[] {
    const until = this.options.clock.now() + forMs / MIN_CLOCK_RATE;
    const listed: Claim[] = [];
    for (const claim of claims) {
      const grant = this.#open.get(claim.shard) ?? this.#begin(process, claim, sequence);
      const isOwn = grant?.process === process && grant.claim.token === claim.token;
      if (!isOwn || grant.state === "withdrawn") continue;
      grant.until = Math.max(grant.until, until);
      listed.push(claim);
    }
    const shards = new Set(listed.map(({ shard }) => shard));
    this.#withdraw(this.#grantsOf(process).filter(({ claim }) => !shards.has(claim.shard)));
    this.#schedule();
    return listed;
  }

  /** Omits all open grants from later responses. Returns their processes. */
  withdrawAll(): Set<Process> {
    const grants = [...this.#open.values()];
    this.#withdraw(grants);
    return new Set(grants.map(({ process }) => process));
  }

  /** Ends all grants of a process that has detached. */
  confirmAll(process: Process): void {
    this.#end(this.#grantsOf(process));
  }

  /** The process that holds a claim and has listed it as in use; null if there is none. */
  userOf({ shard, token }: GrantableClaim): Process | null {
    const grant = this.#open.get(shard);
    const holds = grant?.claim.token === token && grant.state === "in-use";
    return holds && this.options.clock.now() < grant.until ? grant.process : null;
  }

  /** Whether the claim's one grant has ended. Only a new token can then be granted. */
  isSpent({ shard, token }: GrantableClaim): boolean {
    return this.#granted.get(shard) === token && !this.#open.has(shard);
  }

  /** Whether the node waits for a confirmation of this process. */
  awaits(process: Process): boolean {
    return this.#grantsOf(process).some(({ state }) => state === "withdrawn");
  }

  /** Resolves when no grant is open. Returns null if none is open now. */
  emptied(): Promise<void> | null {
    if (this.#open.size === 0) return null;
    this.#emptied ??= Promise.withResolvers();
    return this.#emptied.promise;
  }

  /** Opens a grant that has no time yet. Returns null if the claim was granted before. */
  #begin(process: Process, claim: GrantableClaim, since: bigint): OpenGrant<Process> | null {
    if (this.isSpent(claim)) return null;
    const hold = this.options.protections ? claim.grant?.() : undefined;
    const until = Number.NEGATIVE_INFINITY;
    const grant: OpenGrant<Process> = { process, claim, since, hold, until, state: "listed" };
    this.#open.set(claim.shard, grant);
    this.#granted.set(claim.shard, claim.token);
    return grant;
  }

  #grantsOf(process: Process): OpenGrant<Process>[] {
    return [...this.#open.values()].filter((grant) => grant.process === process);
  }

  #withdraw(grants: readonly OpenGrant<Process>[]): void {
    if (grants.every(({ state }) => state === "withdrawn")) return;
    for (const grant of grants) grant.state = "withdrawn";
    this.options.onChange();
    if (!this.options.protections) this.#end(grants);
  }

  #expire(): void {
    const now = this.options.clock.now();
    const over = [...this.#open.values()].filter(({ until }) => now >= until);
    this.expired += over.length;
    this.#end(over);
  }

  #end(grants: readonly OpenGrant<Process>[]): void {
    if (grants.length === 0) return;
    for (const { claim, hold } of grants) {
      this.#open.delete(claim.shard);
      hold?.[Symbol.dispose]();
    }
    this.#schedule();
    if (this.#open.size === 0) {
      this.#emptied?.resolve();
      this.#emptied = null;
    }
    this.options.onChange();
    this.options.onEnded(grants.map(({ claim }) => claim));
  }

  /** Sets the timer to the earliest end of an open grant. */
  #schedule(): void {
    const { clock } = this.options;
    this.#timer?.cancel();
    const at = this.#open.values().reduce((first, { until }) => Math.min(first, until), Infinity);
    if (at === Infinity) return;
    this.#timer = clock.schedule(Math.max(0, at - clock.now()), () => {
      this.#expire();
      this.#schedule();
    });
  }
}
