import type { CallableActor, ListedActor } from "../../api/actor-handles.ts";
import { checkArguments, OPTIONS_OF } from "../../api/checks/arguments.ts";
import type { Cluster } from "../../api/cluster.ts";
import type { LogEntry } from "../../api/keys.ts";
import { HedgerowError } from "../../errors.ts";
import type { Logger } from "../../observe/logger.ts";
import { untilLeft, withLeaveSignal } from "../../runtime/iteration.ts";
import type { CallOptions } from "../../runtime/runtime.ts";
import { stateDecoderOf } from "./actor-handle.ts";
import { checkedActor } from "./checked-actor.ts";
import { RENEWS_SNAPSHOT } from "../keys/renews-snapshot.ts";

/** Maximum unreadable keys that a list remembers, and names in its error. It only counts further ones. */
const MAX_NAMED_KEYS = 20;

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
    const unreadable = new UnreadableStates();
    try {
      for await (const { key, value } of untilLeft(left, options?.signal, open)) {
        let state: State;
        try {
          state = decode(key, value);
        } catch (error) {
          unreadable.add(key, HedgerowError.from(error));
          continue;
        }
        yield { id: key.slice(prefix.length), state };
      }
      const error = left.aborted ? null : unreadable.takeError();
      if (error !== null) throw error;
    } finally {
      // If the caller has left the loop early, or the scan has failed, the unreadable states are logged instead of
      // thrown.
      const error = unreadable.takeError();
      if (error !== null) logger.warn(error.message);
    }
  });
}

/** The states that one list has left out. */
class UnreadableStates {
  #first: HedgerowError | null = null;
  readonly #keys: string[] = [];
  #unnamed = 0;

  add(key: string, error: HedgerowError): void {
    this.#first ??= error;
    if (this.#keys.length < MAX_NAMED_KEYS) this.#keys.push(key);
    else this.#unnamed++;
  }

  /**
   * Returns one error that names the unreadable keys, with the first one's cause. Returns null without any, and at a
   * second call.
   */
  takeError(): HedgerowError | null {
    const first = this.#first;
    if (first === null) return null;
    this.#first = null;
    const named = this.#keys.map((key) => JSON.stringify(key)).join(", ");
    const more = this.#unnamed === 0 ? "" : ` and ${this.#unnamed} more`;
    const message = `the list has left out the unreadable states of ${named}${more}: ${first.message}`;
    return new HedgerowError(first.code, message, { cause: first, key: this.#keys[0] });
  }
}

/**
 * Yields the entries under the prefix, except a key that equals it, since an id is never empty. A scan's snapshot
 * lasts only a minute, so the node renews it for a slow loop.
 */
async function* entriesUnder(
  cluster: Pick<Cluster, "scan">,
  prefix: string,
  options: CallOptions,
): AsyncGenerator<LogEntry, void, undefined> {
  const renewing = { ...options, [RENEWS_SNAPSHOT]: true };
  for await (const entry of cluster.scan(prefix, renewing)) if (entry.key !== prefix) yield entry;
}
