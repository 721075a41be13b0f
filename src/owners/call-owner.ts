import { HedgerowError } from "../errors.ts";
import { unavailableForMs } from "../leader/call-leader.ts";
import type { Operation } from "../runtime/operation.ts";
import { backoffMs, type Runtime } from "../runtime/runtime.ts";
import type { ShardHolder } from "./shard-holder.ts";
import { isSameProcess, type Participant } from "./participants.ts";

interface OwnerCall {
  readonly shardHolder: Pick<ShardHolder, "claim" | "ownerOf" | "changed">;
  readonly shard: number;
  readonly runtime: Runtime;
  readonly operation: Operation;
  /** Whether the call may be retried. True only for failures that certainly had no effect. */
  readonly mayRetry: (failure: HedgerowError) => boolean;
  /** Time at which a pause ends early while the shard has no owner. `attempt` can then give up. */
  readonly ownerlessUntil?: number;
}

/**
 * Calls `attempt` with the node that should own a shard (null: none is known) until it succeeds, or until the
 * operation's timeout. Pauses between the attempts, except after a timeout. A change of this shard's owner ends the
 * pause. Moves of other shards do not, since thousands of callers may wait, and would retry at each move.
 */
export async function callOwner<T>(
  { shardHolder, shard, runtime, operation, mayRetry, ownerlessUntil = Infinity }: OwnerCall,
  attempt: (owner: Participant | null) => Promise<T>,
): Promise<T> {
  for (let tries = 0; ; tries++) {
    const claim = shardHolder.claim(shard);
    const owner = shardHolder.ownerOf(shard);
    const hasChanged = () =>
      shardHolder.claim(shard) !== claim || !isSameProcess(shardHolder.ownerOf(shard), owner);
    let pauseMs: number;
    try {
      return await attempt(owner);
    } catch (error) {
      const failure = HedgerowError.from(error);
      const hasWaited = HedgerowError.is(failure, "timeout");
      // A full owner must read each attempt to refuse it, so the pauses grow up to the delay that it asks for.
      const fullForMs = failure.code === "overloaded" ? (failure.retryDelayMs ?? 0) : 0;
      pauseMs = hasWaited ? 0 : backoffMs(runtime.random, tries, 10, Math.max(500, fullForMs));
      if (owner === null)
        pauseMs = Math.min(pauseMs, Math.max(1, ownerlessUntil - runtime.clock.now()));
      const isLate = pauseMs + fullForMs + unavailableForMs(failure) >= operation.remainingMs();
      if (!mayRetry(failure) || isLate) throw failure;
    }
    const over = Promise.withResolvers<void>();
    let isOver = false;
    const timer = runtime.clock.schedule(pauseMs, () => {
      isOver = true;
      over.resolve();
    });
    try {
      while (!isOver && !hasChanged()) {
        await operation.race(Promise.race([shardHolder.changed(), over.promise]));
      }
    } finally {
      timer.cancel();
    }
  }
}
