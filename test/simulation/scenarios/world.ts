import { HedgerowError } from "../../../src/errors.ts";
import type { HeldClaim } from "../../../src/portable/claims/held-claim.ts";
import { CommitChecker, checkSingleLeader } from "../world/checkers.ts";
import { type ClusterOptions, SimulatedCluster, type SimulatedNode } from "../world/cluster.ts";
import { Holders } from "../world/holders.ts";

export const LEASE_MS = 2_000;

/** A simulated cluster for one test. Default: three nodes. Only the test makes faults. */
export class Story {
  readonly observer = new CommitChecker();
  readonly cluster: SimulatedCluster;
  readonly holders: Holders;
  readonly violations: string[] = [];

  constructor(options: Partial<ClusterOptions> = {}, seed = 1) {
    const { observer } = this;
    this.cluster = new SimulatedCluster(seed, {
      nodes: 3,
      leaseMs: LEASE_MS,
      observer,
      ...options,
    });
    const { scheduler } = this.cluster;
    this.holders = new Holders(scheduler);
    scheduler.afterEach = () => {
      checkSingleLeader(this.cluster, this.violations);
      this.holders.check();
    };
  }

  /** All violations that the checkers found. */
  get wrong(): string[] {
    return [...this.violations, ...this.observer.violations, ...this.holders.violations];
  }

  get now(): number {
    return this.cluster.scheduler.now;
  }

  pass(ms: number): void {
    this.cluster.scheduler.runUntil(this.now + ms);
  }

  /** Passes time until the condition holds. Returns the milliseconds. */
  until(what: string, withinMs: number, condition: () => boolean): number {
    const from = this.now;
    if (!this.cluster.scheduler.runUntilDone(from + withinMs, condition)) {
      throw new Error(`${what}: not within ${withinMs} ms`);
    }
    return this.now - from;
  }

  /** Passes time until all running nodes know one leader. Returns the leader. */
  settledLeader(withinMs = 10_000): SimulatedNode {
    this.until("all nodes know one leader", withinMs, () => {
      const [leader] = this.cluster.leaders();
      const living = this.cluster.nodes.filter(({ machine }) => machine.alive && !machine.paused);
      return (
        leader !== undefined &&
        living.every(
          ({ core }) => core.leader === leader.address && core.members().length >= living.length,
        )
      );
    });
    return this.cluster.leaders()[0] as SimulatedNode;
  }

  /** Passes time until there is a leader. Returns the leader, then the other nodes. */
  leaderFirst(): Nodes {
    const leader = this.settledLeader();
    const others = this.cluster.nodes.filter((node) => node !== leader);
    return [leader, ...others] as unknown as Nodes;
  }

  /** Passes time until a node other than `former` leads. Returns the milliseconds. */
  untilAnotherLeads(former: SimulatedNode, withinMs: number): number {
    return this.until("another node leads", withinMs, () =>
      this.cluster.leaders().some((node) => node !== former),
    );
  }

  follower(index = 0): SimulatedNode {
    const followers = this.cluster.nodes.filter(
      ({ machine, core }) => machine.alive && !machine.paused && !core.isLeader,
    );
    return followers[index] as SimulatedNode;
  }

  /** Passes time until the call ends. Returns its value or error, and the milliseconds. */
  outcome<T>(call: Promise<T>, withinMs = 60_000): Outcome<T> {
    let outcome: Outcome<T> | null = null;
    const from = this.now;
    call.then(
      (value) => {
        outcome = { value, error: null, tookMs: this.now - from };
      },
      (error: unknown) => {
        outcome = { value: null, error: HedgerowError.from(error), tookMs: this.now - from };
      },
    );
    this.until("the call ends", withinMs, () => outcome !== null);
    return outcome as unknown as Outcome<T>;
  }

  /** Passes time until the call succeeds. Returns its value. */
  value<T>(call: Promise<T>): T {
    const { value, error } = this.outcome(call);
    if (error !== null) throw error;
    return value as T;
  }

  /** Follows a call that acquires a lock or permit. A checker counts the holders from then on. */
  waiter<T extends HeldClaim>(node: SimulatedNode, name: string, call: Promise<T>, limit = 1) {
    const { address, machine } = node;
    const waiter: Waiter<T> = { claim: null, error: null };
    call.then(
      (claim) => {
        waiter.claim = claim;
        this.holders.add(name, { address, machine, claim, limit });
      },
      (error: HedgerowError) => {
        waiter.error = error;
      },
    );
    return waiter;
  }

  /** Passes time until the waiter has its lock or permit. Returns the milliseconds. */
  untilHeld(waiter: Waiter<HeldClaim>, withinMs: number): number {
    return this.until("the waiter has its claim", withinMs, () => waiter.claim !== null);
  }

  /** Records events for `count` from now on. */
  recordTrace(): void {
    this.cluster.trace.keepLines = true;
    this.cluster.trace.lines.length = 0;
  }

  /** Counts the matching events since the last call of `recordTrace`. */
  count(what: RegExp): number {
    return this.cluster.trace.lines.filter((line) => what.test(line)).length;
  }
}

/** The nodes of a cluster. A test uses only as many as its cluster has. */
type Nodes = readonly [SimulatedNode, SimulatedNode, SimulatedNode, SimulatedNode, SimulatedNode];

export interface Outcome<T> {
  readonly value: T | null;
  readonly error: HedgerowError | null;
  readonly tookMs: number;
}

export interface Waiter<T> {
  claim: T | null;
  error: HedgerowError | null;
}
