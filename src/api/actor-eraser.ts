import type { CallOptions } from "../runtime/runtime.ts";
import type { ErasedActor } from "./actors.ts";

/** The erasure of actors, which each client has. */
export interface ActorEraser {
  /**
   * Erases one actor for good: its state with the history, its alarms, and the results of its calls with an id. It waits
   * for the key's running handler, and fires no alarm. A later call creates the actor again, even the retry of a call
   * with an id, so stop its callers first. A handler that awaits its own key's erasure gets `conflict`.
   *
   * Throws `invalid_argument` for a key that is no actor. After any other error the actor may be partly erased: call it
   * again. The result counts only the rows that the last attempt has found.
   *
   * @example
   * await using client = connect("http://127.0.0.1:9090");
   * const { found } = await client.eraseActor("games/7"); // false after a typing mistake
   */
  eraseActor(key: string, options?: CallOptions): Promise<ErasedActor>;
}
