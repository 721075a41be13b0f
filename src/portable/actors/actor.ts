import type { StartOf } from "../../api/activities.ts";
import type { ReservedMethodName } from "../../api/actor-handles.ts";
import type {
  ActorParameter,
  CallArguments,
  MethodArguments,
  ValueOf,
} from "../../api/actor-parameters.ts";
import type { Actor, ActorMethod, ActorMethods, Reply } from "../../api/actors.ts";
import type { ClusterMember } from "../../api/cluster-member.ts";
import type { ActivityStart, KeyStep } from "../../api/key-states.ts";
import type { PlainJson } from "../../api/plain-json.ts";
import { usageError } from "../../errors.ts";
import { kindOf } from "../../runtime/value-kinds.ts";
import { checkTypes } from "../values/actor-arguments.ts";
import { checkedActor } from "./checked-actor.ts";

/**
 * Makes a method with a reserved name a type error. Names such as `toString` are left out, since every object has
 * them. Those are refused only at run time.
 */
type WithoutReservedNames = {
  readonly [
    Name in Exclude<ReservedMethodName, keyof typeof Object.prototype>
  ]?: `the name ${Name} is reserved: rename the method`;
};

// These three types check that a state, a result and the parameters are plain JSON. Each is `unknown` if so.
// Otherwise it is a type that the user's value cannot match, and that explains the problem in the compiler's error.
type JsonState<State> = [State] extends [PlainJson<State>]
  ? unknown
  : { readonly initial: PlainJson<State> };

type JsonResult<Result> = [Awaited<Result>] extends [PlainJson<Awaited<Result>>]
  ? unknown
  : "the result is not JSON: return no Date, Map, Set, bigint, function or instance of a class";

type JsonParameters<Parameters extends readonly unknown[]> =
  CallArguments<Parameters> extends PlainJson<CallArguments<Parameters>>
    ? unknown
    : "a parameter's input is not JSON: use no Date, Map, Set, bigint, function or class";

/** Infers the fields of each activity that need no context, such as `input`, before any handler is checked. */
type DeclaredActivities<Declared> = {
  readonly activities?:
    | {
        readonly [Name in keyof Declared]: {
          readonly [Field in keyof Declared[Name]]: Declared[Name][Field];
        };
      }
    | undefined;
};

/**
 * Declares a kind of actor, for the option `actors` and for `cluster.actor`. Throws `invalid_argument`.
 *
 * The type of the state is that of `initial`. If a field starts as null or empty, name its type, as in
 * `bids: [] as Bid[]`. The state follows the rules of `keyState`, and `initial` must have each top-level field.
 *
 * @example
 * const Counter = actor({
 *   prefix: "counters/",
 *   initial: { count: 0 },
 *   methods: {
 *     add: method([Integer], (counter, step, amount) => {
 *       step.setAlarm(60_000);
 *       return (counter.count += amount);
 *     }),
 *   },
 *   onAlarm: (_counter, step) => step.delete(),
 * });
 * await attach("http://127.0.0.1:9090", { actors: [Counter] });
 */
export function actor<
  State extends object,
  Methods extends ActorMethods<State, AlarmName, StartOf<ActivityName, Declared>> &
    WithoutReservedNames,
  AlarmName extends string = string,
  ActivityName extends string = string,
  Declared = unknown,
>(
  declaration: Actor<State, Methods, AlarmName, ActivityName, Declared> &
    JsonState<State> &
    DeclaredActivities<Declared>,
): Actor<State, Methods> {
  checkedActor("actor", declaration);
  return declaration as unknown as Actor<State, Methods>;
}

/**
 * Declares a method of an `actor`. `parameters` has the type of each argument: `String`, `Number`, `Integer`, `Boolean`, or
 * a Standard Schema, as of zod or valibot. The owner checks each call against them before `run` begins. A caller may omit
 * the last arguments if their schemas accept undefined. The call is refused if a schema drops a field that is not null.
 * To take unknown fields, use a schema that keeps them, such as `z.looseObject`. To find dropped fields, a schema may run again.
 *
 * `run` changes the state in place, and returns plain JSON or nothing. If it throws, nothing changes. Throw `Rejected`
 * to refuse the call.
 *
 * @example
 * const Guests = actor({
 *   prefix: "guests/",
 *   initial: { names: [] as string[] },
 *   methods: { add: method([String], (guests, _step, name) => guests.names.push(name)) },
 * });
 */
export function method<
  State,
  const Parameters extends readonly ActorParameter[],
  Result,
  AlarmName extends string = string,
  Start extends ActivityStart = ActivityStart,
>(
  parameters: Parameters & NoInfer<JsonParameters<Parameters>>,
  run: ((
    state: State,
    step: KeyStep<ClusterMember, AlarmName, Start>,
    ...args: MethodArguments<Parameters>
  ) => Result) &
    NoInfer<JsonResult<Result>>,
): ActorMethod<State, Parameters, Result, Reply<Awaited<Result>>, AlarmName, Start>;
/**
 * Declares a method with the type of its result, as in `parameters`. The owner checks the result before the step is stored.
 * The caller checks it again, and warns once of each field that its schema drops. So declare the type if another program
 * serves the actor.
 *
 * @example
 * const count = method([], Integer, (guests: { names: string[] }) => guests.names.length);
 */
export function method<
  State,
  const Parameters extends readonly ActorParameter[],
  Result extends ActorParameter,
  AlarmName extends string = string,
  Start extends ActivityStart = ActivityStart,
>(
  parameters: Parameters & NoInfer<JsonParameters<Parameters>>,
  result: Result & NoInfer<JsonResult<ValueOf<Result, "input">>>,
  run: (
    state: State,
    step: KeyStep<ClusterMember, AlarmName, Start>,
    ...args: MethodArguments<Parameters>
  ) => NoInfer<ValueOf<Result, "input"> | Promise<ValueOf<Result, "input">>>,
): ActorMethod<
  State,
  Parameters,
  ValueOf<Result, "input"> | Promise<ValueOf<Result, "input">>,
  ValueOf<Result, "output">,
  AlarmName,
  Start
>;
/**
 * Declares a method without parameters.
 *
 * @example
 * const reset = method((counter: { count: number }) => void (counter.count = 0));
 */
export function method<
  State,
  Result,
  AlarmName extends string = string,
  Start extends ActivityStart = ActivityStart,
>(
  run: ((state: State, step: KeyStep<ClusterMember, AlarmName, Start>) => Result) &
    NoInfer<JsonResult<Result>>,
): ActorMethod<State, [], Result, Reply<Awaited<Result>>, AlarmName, Start>;
export function method(...given: unknown[]): unknown {
  const run = given.pop();
  const [parameters, result] = given.length === 0 ? [[]] : given;
  checkTypes("method", parameters, result);
  if (typeof run !== "function")
    throw usageError(`method: the last argument is ${kindOf(run)}: give a function`);
  return Object.assign(run.bind(undefined), { parameters, result }); // a copy, since two methods may share a function
}
