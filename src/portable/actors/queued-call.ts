import type { CallableActor, QueuedCall, QueuedCalls } from "../../api/actor-handles.ts";
import type { ActorMethods } from "../../api/actors.ts";
import { usageError } from "../../errors.ts";
import { ArgumentChecker } from "../values/actor-arguments.ts";
import { actorKey, encodeCall } from "./actor-handle.ts";
import { checkedActor } from "./checked-actor.ts";

/**
 * Returns the actor's methods as functions that only encode a call, and send nothing. To queue the call, pass their result
 * to the SQL function that `queueFunctionName` names, inside your own transaction. The call then runs only if that
 * transaction commits. Throws `invalid_argument` for an empty id or a wrong argument.
 *
 * @example
 * const [key, message] = queuedCall(Counter, "7").add(1); // for SELECT hedgerow.queue_counters($1, $2)
 */
export function queuedCall<State extends object, Methods>(
  declaration: CallableActor<State, Methods>,
  id: string,
): QueuedCalls<Methods> {
  const key = actorKey("queuedCall", checkedActor("queuedCall", declaration), id);
  const methods = declaration.methods as ActorMethods<object>;
  const calls: Record<string, unknown> = {};
  for (const [method, { parameters }] of Object.entries(methods)) {
    calls[method] = (...args: unknown[]): QueuedCall => {
      const message = encodeCall(method, args);
      // The owner would refuse a wrong argument only after the commit, and the actor's later calls would wait behind it.
      const problem = new ArgumentChecker(method, parameters).findProblem(JSON.parse(message).args);
      if (problem !== null) throw usageError(`queuedCall: ${problem}`);
      return [key, message];
    };
  }
  return calls as QueuedCalls<Methods>;
}
