import type { CallableActor, ListedActor } from "../api/actor-handles.ts";
import { checkArguments, OPTIONS_OF } from "../api/checks/arguments.ts";
import type { Cluster } from "../api/cluster.ts";
import type { LogEntry } from "../api/keys.ts";
import { HedgerowError } from "../errors.ts";
import { compareUtf8 } from "../hashing/node.ts";
import { exceeds } from "../limits.ts";
import type { Logger } from "../observe/logger.ts";
import { untilLeft, withLeaveSignal } from "../runtime/iteration.ts";
import type { CallOptions } from "../runtime/runtime.ts";
import { stateDecoderOf } from "./actor-handle.ts";
import { checkedActor } from "./checked-actor.ts";

/** Maximum bytes of a key after which a list can continue. PostgreSQL may sort longer keys by their hashes. */
const MAX_RESUME_KEY_BYTES = 256;

/** Implements `Cluster.listActors`. Checks its arguments at once, and reads nothing before the loop begins. */
export function listActors<State extends object>(
  cluster: Pick<Cluster, "scan">,
  logger: Logger,
  declaration: CallableActor<State>,
  options?: CallOptions,
): AsyncIterableIterator<ListedActor<State>> {
  const actor = checkedActor("listActors", declaration);
  checkArguments("listActors", {}, options, OPTIONS_OF.call);
  const { prefix } = actor;
  const decode = stateDecoderOf<State>(logger, actor);
  const open = (signal: AbortSignal) => entriesUnder(cluster, prefix, { ...options, signal });
  return withLeaveSignal(async function* (left) {
    for await (const { key, value } of untilLeft(left, options?.signal, open))
      yield { id: key.slice(prefix.length), state: decode(key, value) };
  });
}

/**
 * Leaves out the key that equals the prefix, since an id is never empty. A snapshot of states lasts only a minute, so a
 * slow loop continues in a new one.
 */
async function* entriesUnder(
  cluster: Pick<Cluster, "scan">,
  prefix: string,
  options: CallOptions,
): AsyncGenerator<LogEntry, void, undefined> {
  let last = prefix;
  for (;;) {
    const start = last;
    try {
      for await (const entry of cluster.scan(prefix, options)) {
        if (compareUtf8(entry.key, start) <= 0) continue;
        last = entry.key;
        yield entry;
      }
      return;
    } catch (error) {
      const canContinue = last !== start && !exceeds(last, MAX_RESUME_KEY_BYTES);
      if (!HedgerowError.is(error, "expired") || !canContinue) throw error;
    }
  }
}
