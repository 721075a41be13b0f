import { HedgerowError } from "../../../errors.ts";
import { Operation } from "../../../runtime/operation.ts";
import type { Clock, Timer } from "../../../runtime/runtime.ts";
import type { Permit } from "../../../store/ports.ts";
import type { PermitRef } from "./permit-queue.ts";
import type { SemaphoreState } from "./state.ts";
import type { PermitTiming } from "../timing.ts";

/** Maximum waiters of all nodes and semaphores. More are rejected. */
const MAX_WAITERS = 50_000;

/** A process that holds or wants permits. */
type Holder = Pick<Permit, "holder" | "incarnation">;

/** The allocator of a semaphore, as far as its waiters need it. */
interface Allocator {
  readonly state: Pick<SemaphoreState, "find">;
  confirm(permit: PermitRef): boolean;
  abandon(permit: PermitRef): void;
}

interface Entry {
  readonly allocator: Allocator;
  readonly permit: PermitRef;
}

/** Response to a node's poll: its grants that have permits now, and those that the leader does not know. */
export interface PollResult {
  readonly acquired: string[];
  readonly unknown: string[];
  /** The permits' leases count from this time at the earliest, by the leader's clock. */
  readonly at: number;
}

/** The queue positions of one node. They stay while the node polls. */
class NodeWaiters {
  constructor(readonly process: string) {}

  /** Waiters by grant, including those with permits that the node does not know of yet. */
  readonly entries = new Map<string, Entry>();
  /** Grants that were granted or rejected, and not yet reported to the node. */
  readonly updates = new Set<string>();
  /** Resolves when there is an update for the long poll in progress. */
  poll: PromiseWithResolvers<void> | null = null;
  abandon: Timer | null = null;
}

/**
 * All waiters by node. Each node gets the updates of all its grants through one long poll. The cost of a response
 * depends on its updates, not on the number of waiters.
 */
export class WaiterRegistry {
  readonly #nodes = new Map<string, NodeWaiters>();
  /** The node that waits for each grant. */
  readonly #nodeOf = new Map<string, NodeWaiters>();

  constructor(
    private readonly clock: Clock,
    private readonly timing: PermitTiming,
  ) {}

  /** Throws `overloaded` if the maximum is reached. */
  checkCapacity(): void {
    if (this.#nodeOf.size < MAX_WAITERS) return;
    throw tooManyWaitersError(`semaphores: ${MAX_WAITERS} wait already`);
  }

  /** Adds a waiter. A process with a new incarnation keeps its positions. */
  add(permit: PermitRef & Holder, allocator: Allocator): void {
    const { grant } = permit;
    const node = this.#waitersOf(permit);
    if (this.#nodeOf.get(grant) !== node) this.delete(grant);
    this.#nodeOf.set(grant, node);
    node.entries.set(grant, { allocator, permit });
    this.#abandonLater(node);
  }

  /** Removes a waiter that got its permit or no longer wants it. */
  delete(grant: string): void {
    this.#nodeOf.get(grant)?.entries.delete(grant);
    this.#nodeOf.delete(grant);
  }

  /** Reports that a grant has its permit now, or was rejected. */
  notify(grant: string): void {
    const node = this.#nodeOf.get(grant);
    node?.updates.add(grant);
    node?.poll?.resolve();
  }

  /**
   * Resolves when any grant of this node has an update, after `waitMs`, when the node polls again, or when `signal`
   * aborts.
   */
  async poll(
    holder: Holder,
    grants: readonly string[],
    waitMs: number,
    signal: AbortSignal | undefined,
  ): Promise<PollResult> {
    const node = this.#waitersOf(holder);
    node.abandon?.cancel();
    node.poll?.resolve();
    node.poll = null;
    let result = this.#take(node, grants);
    if (result.acquired.length + result.unknown.length === 0) {
      const updates = Promise.withResolvers<void>();
      node.poll = updates;
      using wait = new Operation(this.clock, "await permits", { signal }, waitMs);
      await wait.race(updates.promise).catch(() => {}); // a timeout without an update is not an error
      if (node.poll !== updates) return result; // the node has sent a later request, which gets the updates
      node.poll = null;
      result = this.#take(node, grants);
    }
    this.#abandonLater(node);
    return result;
  }

  /** Answers all polls, and removes all waiters. */
  end(): void {
    for (const node of this.#nodes.values()) {
      node.abandon?.cancel();
      node.poll?.resolve();
    }
    this.#nodes.clear();
    this.#nodeOf.clear();
  }

  #waitersOf({ holder, incarnation }: Holder): NodeWaiters {
    const process = `${holder}/${incarnation}`;
    const node = this.#nodes.get(process) ?? new NodeWaiters(process);
    this.#nodes.set(process, node);
    return node;
  }

  /** Takes the node's updates, and removes the entries of the reported grants. */
  #take(node: NodeWaiters, grants: readonly string[]): PollResult {
    const at = this.clock.now();
    const acquired: string[] = [];
    const unknown = grants.filter((grant) => !node.entries.has(grant));
    for (const grant of node.updates) {
      const entry = node.entries.get(grant);
      if (entry === undefined) continue;
      const { allocator, permit } = entry;
      const status = allocator.state.find(permit);
      if (status !== null && status !== "acquired") continue; // it waits again
      this.delete(grant);
      if (allocator.confirm(permit)) acquired.push(grant);
      else unknown.push(grant);
    }
    node.updates.clear();
    return { acquired, unknown, at };
  }

  /** Removes the node's waiters unless it polls again in time. */
  #abandonLater(node: NodeWaiters): void {
    node.abandon?.cancel();
    if (this.#nodes.get(node.process) !== node || node.poll !== null) return;
    node.abandon = this.clock.schedule(this.timing.waiterExpiryMs, () => {
      this.#nodes.delete(node.process);
      for (const { allocator, permit } of node.entries.values()) {
        this.#nodeOf.delete(permit.grant);
        allocator.abandon(permit);
      }
    });
  }
}

/** The caller's node does not retry this refusal. Its retries would hold up the node's requests for other semaphores. */
export function tooManyWaitersError(problem: string): HedgerowError {
  const extras = { reason: "too_many_waiters", retryDelayMs: 100 } as const;
  return new HedgerowError("overloaded", `${problem}: try again later`, extras);
}
