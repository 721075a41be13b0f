import type { ClusterMember } from "../../api/cluster-member.ts";
import type { KeyState } from "../../api/key-states.ts";

/**
 * Declares the handlers for the keys under a prefix, for the option `keyStates`. It returns its argument, and only infers
 * the type of the state from `initial`. Name the type, as in `keyState<Game>`, if a field starts as null or empty.
 *
 * A step fails, with an error that names the field, if the state breaks one of these rules:
 * - It is plain JSON, without a `Map`, `Set`, `Date`, other class instance, bytes, `bigint` or `NaN`.
 * - Each top-level field of `initial` stays and keeps its kind, such as number or array. Any field may become null, and a
 *   field that starts as null takes any kind. Give an optional field the initial value undefined.
 * - It does not both lack a field of `initial` and have an unknown one, as after a rename without a new `version`.
 * - An object that the step replaces loses no field that `initial` lacks there. See `droppedFields`.
 * - It has no stored integer that JavaScript would round. Programs in other languages must store such ids as strings.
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
export function keyState<
  State extends object,
  Node = ClusterMember,
  AlarmName extends string = string,
>(handlers: KeyState<State, Node, AlarmName>): KeyState<State, Node> {
  return handlers as KeyState<State, Node>;
}
