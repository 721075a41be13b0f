import type { ClusterMember } from "../api/cluster-member.ts";
import type { KeyState } from "../api/key-states.ts";

/**
 * Declares the handlers for the keys under a prefix, for the option `keyStates`. It returns its argument, and only infers
 * the type of the state from `initial`. Name the type, as in `keyState<Game>`, if a field starts as null or empty.
 *
 * @example
 * const counters = keyState({
 *   initial: { count: 0 },
 *   onMessage(counter, _data, step) {
 *     step.setAlarm(60_000);
 *     return String(++counter.count);
 *   },
 *   onAlarm: (_counter, step) => step.delete(),
 * });
 */
export function keyState<State extends object, Node = ClusterMember>(
  handlers: KeyState<State, Node>,
): KeyState<State, Node> {
  return handlers;
}
