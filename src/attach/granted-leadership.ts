import { CallGate } from "../concurrency/call-gate.ts";
import { messageOf } from "../errors.ts";
import type { Election } from "../leader/election.ts";
import { HEAD_START_MS } from "../leader/leader-handover.ts";
import { DRAIN_MS } from "../messaging/service-bounds.ts";
import type { Logger } from "../observe/logger.ts";
import { sleep } from "../runtime/operation.ts";
import type { Timer } from "../runtime/runtime.ts";
import { type GrantableClaim, GrantLedger, type GrantLedgerOptions } from "./grant-ledger.ts";
import type { GrantedRole, Grantee } from "./granted-role.ts";
import { TermPacer, type TermPermits } from "./term-pacer.ts";

/** Milliseconds between checks whether the term may end, while no process can get it. A check needs no I/O. */
const CHECK_EVERY_MS = 250;
/**
 * Milliseconds until the next step-down while no other node takes over. The pause doubles each time, since each
 * attempt leaves the cluster without a leader for a second.
 */
const BACK_OFF_MS = { min: 5_000, max: 300_000 } as const;

/** "changing-term": a step-down or the replacement of the token is in progress. "stopped" is final. */
type Activity = "idle" | "changing-term" | "stopped";

export interface GrantedLeadershipOptions extends Omit<GrantLedgerOptions, "onEnded"> {
  readonly logger: Logger;
  /** `host:port` of this node's peer listener. */
  readonly self: string;
  readonly leaseMs: number;
  readonly election: Pick<Election, "lease" | "directory" | "release" | "hasSuccessorWithProcess">;
  /** Announces to the members whether this node has an active process. */
  readonly announce: (hasProcess: boolean) => void;
  /** Does the due expiry and erasure before a short term ends. Returns null if there is nothing to wait for. */
  readonly finishTerm: () => Promise<void> | null;
  readonly permits: () => TermPermits;
}

/**
 * The node's leadership, as granted to its active process. Replaces a token whose grant has ended. Without a process,
 * leaves the leadership to members that have one.
 */
export class GrantedLeadership<Process extends Grantee> implements GrantedRole<Process> {
  readonly ledger: GrantLedger<Process>;
  /** Counts the messages to the leader that a process is handling. */
  readonly deliveries = new CallGate();
  readonly #pacer: TermPacer;
  #active: Process | null = null;
  /** Token of the term that this node is about to release. */
  #endingToken: number | null = null;
  /** Set while responses still list the ending term, for the sake of its running handlers. */
  #drain: { readonly token: number; readonly ended: Promise<void> } | null = null;
  /** The head start that this node gives to others, for the lock that the term of `token` has left free. */
  #headStart = { token: -1, until: 0 };
  /** The pause after the last step-down. It ends when another node leads. */
  #backOff = { ms: 0, until: 0 };
  #timer: Timer | null = null;
  #activity: Activity = "idle";

  constructor(private readonly options: GrantedLeadershipOptions) {
    const { directory } = options.election;
    this.ledger = new GrantLedger({ ...options, onEnded: () => this.#onGrantEnded() });
    this.#pacer = new TermPacer(options.clock, options.leaseMs, options.permits, () =>
      this.#review(),
    );
    directory.onChange(() => {
      this.#pacer.observe(directory.newest?.token ?? 0);
      if (directory.newest?.address !== options.self) this.#backOff = { ms: 0, until: 0 };
      this.#review();
    });
  }

  get active(): Process | null {
    return this.#active;
  }

  get heldForMs(): number {
    return this.options.election.lease.heldForMs;
  }

  get isOfferedElsewhere(): boolean {
    return this.options.election.hasSuccessorWithProcess;
  }

  /** The term under which messages are delivered; null if this node does not lead, or its term is ending. */
  get term(): GrantableClaim | null {
    const token = this.#heldToken;
    const isOpen = token !== null && token !== this.#endingToken && !this.#isStopped;
    return isOpen ? { shard: 0, token } : null;
  }

  claims(): GrantableClaim[] {
    const token = this.#heldToken;
    const isGrantable = token !== null && (this.term !== null || token === this.#drain?.token);
    return isGrantable ? [{ shard: 0, token }] : [];
  }

  activate(process: Process | null): void {
    const { announce, election } = this.options;
    const hadProcess = this.#active !== null;
    this.#active = process;
    if (this.#isStopped) return;
    if (hadProcess !== (process !== null)) announce(process !== null);
    // Without a process this node may have left the free lock to others.
    if (!hadProcess && election.directory.leader === null) election.lease.checkNow();
    this.#review();
  }

  /** Called when the lock is free. Returns for how many milliseconds this node must still leave it to others. */
  stayOutMs(): number {
    const { clock, election } = this.options;
    if (this.#active !== null || !election.hasSuccessorWithProcess) return 0;
    const token = election.directory.newest?.token ?? 0;
    if (token !== this.#headStart.token) {
      this.#headStart = { token, until: clock.now() + HEAD_START_MS };
    }
    return Math.max(0, this.#headStart.until - clock.now());
  }

  /**
   * Drains the running handlers, and withdraws the grant before a release. The current term is not granted again.
   * Resolves when no process counts on any term of this node. Returns null if there is nothing to wait for.
   */
  endGrant(): Promise<void> | null {
    const token = this.#heldToken;
    if (token !== null && token !== this.#endingToken) {
      this.#endingToken = token;
      if (this.deliveries.count > 0) this.#drain ??= { token, ended: this.#awaitDeliveries() };
    }
    if (this.#drain === null) return this.#withdrawGrants();
    return this.#drain.ended.then(() => this.#withdrawGrants() ?? undefined);
  }

  /** Ends the grant as a step-down does, calls `activateNext`, and takes a new token for the next active process. */
  async handOver(activateNext: () => void): Promise<void> {
    const { finishTerm, election } = this.options;
    const claim = this.term;
    if (claim === null || this.#activity !== "idle") return activateNext();
    await this.#change(async () => {
      await this.endGrant();
      activateNext();
      await finishTerm();
      if (this.#isStopped) return;
      await election.lease.replaceToken(claim.token, "another attached process gets its turn");
    });
  }

  /** Like `endGrant`, but no later term is granted either. */
  stop(): Promise<void> | null {
    this.#activity = "stopped";
    this.#timer?.cancel();
    return this.endGrant();
  }

  get #isStopped(): boolean {
    return this.#activity === "stopped";
  }

  get #heldToken(): number | null {
    return this.options.election.lease.heldLease()?.token ?? null;
  }

  /** The withdrawal aborts the signals of running handlers, which would fail their messages. */
  async #awaitDeliveries(): Promise<void> {
    await this.deliveries.drained(this.options.clock, DRAIN_MS);
    this.#drain = null;
  }

  #withdrawGrants(): Promise<void> | null {
    for (const process of this.ledger.withdrawAll()) process.requestRenewal();
    return this.ledger.emptied();
  }

  #onGrantEnded(): void {
    const { term } = this;
    // A later term may have waited for the end of this grant.
    if (term !== null && !this.ledger.isSpent(term)) this.#active?.requestRenewal();
    this.#review();
  }

  /** Ends a term that no process can use: by a new token if a process waits here, else by a step-down. */
  #review(): void {
    const { clock } = this.options;
    this.#timer?.cancel();
    const claim = this.term;
    if (claim === null || this.#activity !== "idle") return;
    const hasProcess = this.#active !== null;
    if (hasProcess && !this.ledger.isSpent(claim)) return;
    if (!this.#pacer.mayEndTerm() || !(hasProcess || this.#mayStepDown)) {
      this.#timer = clock.schedule(CHECK_EVERY_MS, () => this.#review());
    } else if (hasProcess) {
      void this.#change(() => this.#replaceToken(claim.token));
    } else {
      void this.#change(() => this.#stepDown(claim.token));
    }
  }

  get #mayStepDown(): boolean {
    const { clock, election } = this.options;
    return clock.now() >= this.#backOff.until && election.hasSuccessorWithProcess;
  }

  /** Runs one change of the term. The activity must be "idle". */
  async #change(work: () => Promise<void>): Promise<void> {
    this.#activity = "changing-term";
    try {
      await work();
    } catch (error) {
      this.options.logger.error("cannot end the term", { error: messageOf(error) });
      return;
    } finally {
      if (!this.#isStopped) this.#activity = "idle";
    }
    this.#review();
  }

  async #replaceToken(token: number): Promise<void> {
    const { clock, finishTerm, election } = this.options;
    // The streams of a dead process first get their own error. The end of the term would give them `not_leader`.
    if (this.deliveries.count > 0) await sleep(clock, 0);
    await finishTerm();
    if (this.term?.token !== token) return;
    await election.lease.replaceToken(token, "the grant of an attached process has ended");
  }

  async #stepDown(token: number): Promise<void> {
    const { clock, finishTerm, election } = this.options;
    await this.endGrant();
    await finishTerm();
    if (this.#heldToken !== token || this.#isStopped) return;
    const ms = Math.min(BACK_OFF_MS.max, Math.max(BACK_OFF_MS.min, 2 * this.#backOff.ms));
    this.#backOff = { ms, until: clock.now() + ms };
    await election.release("no attached process leads here, and another member has one");
  }
}
