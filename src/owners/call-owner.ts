import { HedgerowError } from "../errors.ts";
import type { Operation } from "../runtime/operation.ts";
import { backoffMs, type Runtime } from "../runtime/runtime.ts";
import type { ShardKeeper } from "./shard-keeper.ts";
import type { Participant } from "./participants.ts";

interface OwnerCall {
  readonly keeper: Pick<ShardKeeper, "claim" | "ownerOf" | "changed">;
  readonly shard: number;
  readonly runtime: Runtime;
  readonly operation: Operation;
  /** Whether another attempt may follow. Only after failures before anything was done. */
  readonly mayRepeat: (failure: HedgerowError) => boolean;
}

/**
 * Calls `attempt` with the node that should own a shard (null: none is known) until it succeeds, or until the
 * operation's timeout. Pauses between the attempts, except after a timeout. A change of this shard's owner ends the
 * pause. Moves of other shards do not, since thousands of callers may wait, and would retry at each move.
 */
export async function callOwner<T>(
  { keeper, shard, runtime, operation, mayRepeat }: OwnerCall,
  attempt: (owner: Participant | null) => Promise<T>,
): Promise<T> {
  for (let tries = 0; ; tries++) {
    const claim = keeper.claim(shard);
    const owner = keeper.ownerOf(shard);
    const hasChanged = () => {
      const now = keeper.ownerOf(shard);
      const isSame = now?.address === owner?.address && now?.incarnation === owner?.incarnation;
      return keeper.claim(shard) !== claim || !isSame;
    };
    let pauseMs: number;
    try {
      return await attempt(owner);
    } catch (error) {
      const failure = HedgerowError.from(error);
      const hasWaited = HedgerowError.is(failure, "timeout");
      pauseMs = hasWaited ? 0 : backoffMs(runtime.random, tries, 10, 500);
      if (!mayRepeat(failure) || pauseMs >= operation.remainingMs()) throw failure;
    }
    const over = Promise.withResolvers<void>();
    let isOver = false;
    const timer = runtime.clock.schedule(pauseMs, () => {
      isOver = true;
      over.resolve();
    });
    try {
      while (!isOver && !hasChanged()) {
        await operation.race(Promise.race([keeper.changed(), over.promise]));
      }
    } finally {
      timer.cancel();
    }
  }
}
