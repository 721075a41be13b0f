import type { LeaderHint } from "../errors.ts";
import { PeerService } from "../gen/hedgerow/v1/peer_pb.ts";
import { hintFromWire } from "../rpc/leader-hint.ts";
import { type PeerRoute, serve } from "../rpc/port.ts";
import { type GoTerm, GoTermTracker } from "./go-term-tracker.ts";

/**
 * The newest leader that this node knows: from the lock's row, gossip, other nodes' errors, or its own lease. So
 * calls to the leader need no database. The hint with the greater token counts as newer.
 */
export class LeaderDirectory {
  /** Handlers for requests from other nodes. */
  readonly routes: readonly PeerRoute[] = [
    serve(PeerService.method.announce, async ({ leader }) => {
      this.learn(hintFromWire(leader));
      return {};
    }),
  ];
  /** Address of a leader that renews its lease, but does not respond to this node. The `LeaderMonitor` sets it. */
  cutOffAddress: string | null = null;
  #known: LeaderHint | null = null;
  readonly #goTerms: GoTermTracker;
  readonly #listeners = new Set<() => void>();

  /**
   * `isForeign` returns whether the node at an address belongs to another cluster and so cannot lead this one.
   * `speaksHedge`: see `Peers`.
   */
  constructor(
    private readonly isForeign: (address: string) => boolean = () => false,
    isMember: (address: string) => boolean = () => false,
    speaksHedge = false,
  ) {
    this.#goTerms = new GoTermTracker(this, isMember, speaksHedge);
  }

  /** The current leader; null if none is known or the last one has released its lease. */
  get leader(): LeaderHint | null {
    const goTerm = this.#goTerms.callableTerm;
    // Go's tokens may fall, so the row counts instead of the greatest token.
    if (goTerm !== null) return { address: goTerm.writer, token: goTerm.token, released: false };
    const { newest } = this;
    return newest?.released === false ? newest : null;
  }

  /** Whether the current leader renews its lease, but this node cannot reach it. */
  get isCutOff(): boolean {
    return this.cutOffAddress === this.leader?.address;
  }

  /** The newest hint, released or not. Gossip passes it on. */
  get newest(): LeaderHint | null {
    const known = this.#known;
    return known === null || this.isForeign(known.address) ? null : known;
  }

  /** Writer of the lock's row while a process of Go's hedge leads, else null: DESIGN.md. */
  get goLeader(): string | null {
    return this.#goTerms.leader;
  }

  /** Like `goLeader`, but null if this node can call that leader through hedge's protocol. */
  get unreachedGoLeader(): string | null {
    return this.#goTerms.callableTerm === null ? this.goLeader : null;
  }

  /** Called after each read of the lock's row. null: the row shows no running term of Go's hedge. */
  learnGoTerm(term: GoTerm | null): void {
    if (this.#goTerms.learn(term)) this.#notify();
  }

  /** Called with proof that a Hedgerow node has this token. The term then never counts as a Go term. */
  learnHedgerowTerm(token: number): void {
    this.#goTerms.learnHedgerowTerm(token);
  }

  /**
   * Stores a hint if it has a greater token, or reports that the known leader has released its lease. A token with two
   * holders counts as released, and a greater one follows: DESIGN.md.
   */
  learn(hint: LeaderHint | null | undefined): void {
    if (hint === null || hint === undefined) return;
    const { address, token = 0, released = true } = this.#known ?? {};
    const endsTerm =
      hint.token === token && !released && (hint.released || hint.address !== address);
    if (hint.token <= token && !endsTerm) return;
    this.#known = endsTerm ? { ...hint, released: true } : hint;
    this.#goTerms.forgetIfSucceeded();
    this.#notify();
  }

  /**
   * Called when this node has gained the lease. Calls the listeners even if the hint is known: another node may have
   * read the row and passed the hint on before this node's takeover was confirmed.
   */
  learnOwnTerm(hint: LeaderHint): void {
    if (hint.token === this.#known?.token && hint.address === this.#known.address) this.#notify();
    else this.learn(hint);
  }

  /** Calls `listener` on each change, until the caller calls the returned function. */
  onChange(listener: () => void): () => void {
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  }

  #notify(): void {
    for (const listener of [...this.#listeners]) listener();
  }
}
