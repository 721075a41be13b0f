import { HedgerowError } from "../errors.ts";
import { callOwner } from "../owners/call-owner.ts";
import type { Owners } from "../owners/owners.ts";
import type { ShardClaim } from "../owners/shard-claim.ts";
import { Operation } from "../runtime/operation.ts";
import type { Runtime } from "../runtime/runtime.ts";
import { OwnedRequests } from "./owned-requests.ts";

const FIND_TIMEOUT_MS = 10_000;
/**
 * Timeout in milliseconds for another node to accept a request. Doubled after each timeout, since the node may only be
 * slow.
 */
const TAKE_TIMEOUT_MS = 1_000;

interface OwnerSearchOptions {
  readonly runtime: Runtime;
  readonly owners: Pick<Owners, "shardHolder" | "keyShards" | "messages">;
  readonly shutdown: AbortSignal;
  readonly drainMs: number;
}

/** The two routes to an application. If a route fails, nothing of the request was sent. */
export interface OwnerRoutes<T> {
  /** For a key that this node owns. */
  readonly here: (operation: Operation) => Promise<T>;
  /** For a key that the node at this address should own. */
  readonly there: (address: string, operation: Operation) => Promise<T>;
}

/** Finds the node that owns a key, and waits while there is none. */
export class OwnerSearch {
  /** Requests of the shards that this node holds, by shard. */
  readonly #shards = new Map<number, OwnedRequests>();

  constructor(private readonly options: OwnerSearchOptions) {}

  /** The requests for the shard of a key; null if this node does not own the key. */
  ownedNow(key: string): OwnedRequests | null {
    const { runtime, owners, drainMs } = this.options;
    const claim = owners.shardHolder.claim(owners.keyShards.shardOf(key));
    if (claim === null) return null;
    const current = this.#shards.get(claim.shard);
    if (current?.claim === claim) return current;
    const lock = owners.messages.owned(key)?.name ?? "";
    const requests = new OwnedRequests(claim, { lock, clock: runtime.clock, drainMs });
    this.#shards.set(claim.shard, requests);
    return requests;
  }

  /** The time limit for finding a request's owner. */
  operation(signal: AbortSignal, timeoutMs = FIND_TIMEOUT_MS): Operation {
    const { runtime, shutdown } = this.options;
    return new Operation(runtime.clock, "route", { signal }, timeoutMs, shutdown);
  }

  /** Retries until the owner is reached. */
  async find<T>(key: string, signal: AbortSignal, { here, there }: OwnerRoutes<T>): Promise<T> {
    const { runtime, owners } = this.options;
    const { shardHolder, keyShards } = owners;
    const shard = keyShards.shardOf(key);
    using operation = this.operation(signal);
    let takeTimeoutMs = TAKE_TIMEOUT_MS;
    const mayRetry = (failure: HedgerowError) => {
      operation.check();
      if (HedgerowError.is(failure, "timeout")) takeTimeoutMs *= 2;
      return !HedgerowError.is(failure, "invalid_argument");
    };
    const found = callOwner({ shardHolder, shard, runtime, operation, mayRetry }, async (owner) => {
      if (shardHolder.claim(shard) !== null || shardHolder.isOwn(shard)) return here(operation);
      if (owner === null) throw new HedgerowError("unavailable", "no node owns the key: try again");
      using taking = this.operation(signal, Math.min(takeTimeoutMs, operation.remainingMs()));
      return await there(owner.address, taking);
    });
    try {
      return await found;
    } catch (error) {
      const cause = signal.aborted ? null : shardHolder.storeError(operation.what);
      if (cause === null) throw error;
      // The application's users get this text, so it leaves out the database's address and error.
      const problem = "no node owns the key while the database is unreachable";
      throw new HedgerowError("unavailable", `${problem}: try again`, { cause });
    }
  }

  /** Waits for this node's claim if this node should own the key. Throws `notOwnerError`. */
  async owned(key: string, operation: Operation): Promise<OwnedRequests> {
    const { shardHolder, keyShards } = this.options.owners;
    const shard = keyShards.shardOf(key);
    while ((await shardHolder.ownClaim(shard, operation)) !== null) {
      const owned = this.ownedNow(key);
      if (owned !== null) return owned;
    }
    throw notOwnerError();
  }

  /**
   * Returns a check whether an accepted request may still be handled although its key has moved. The next owner waits
   * for such requests. If this node was suspended for longer than it held the shard, the requests are rejected.
   */
  mayServeCheck(claim: ShardClaim): () => boolean {
    const { runtime, owners } = this.options;
    const { clock } = runtime;
    const heldUntil = clock.now() + owners.shardHolder.heldForMs(claim);
    return () => {
      const now = clock.now();
      return (
        owners.shardHolder.claim(claim.shard) === claim || (now < heldUntil && !claim.isOver(now))
      );
    };
  }
}

export function notOwnerError(): HedgerowError {
  return new HedgerowError("moved", "this node does not own the key: ask its owner");
}
