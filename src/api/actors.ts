import type { ActivityDeclaration, FieldOf, StartOf } from "./activities.ts";
import type { ActorParameter, CallArguments, MethodArguments } from "./actor-parameters.ts";
import type { ClusterMember } from "./cluster-member.ts";
import type { ActivityStart, KeyState, KeyStep } from "./key-states.ts";

/**
 * The result of `method`. It must stay an alias of a function's type: only then does the type checker infer the actor's
 * state before it checks the calls of `method`.
 */
export type ActorMethod<
  State,
  Parameters extends readonly ActorParameter[],
  Result,
  Received = Reply<Awaited<Result>>,
  AlarmName extends string = string,
  Start extends ActivityStart = ActivityStart,
> = {
  (
    state: State,
    step: KeyStep<ClusterMember, AlarmName, Start>,
    ...args: MethodArguments<Parameters>
  ): Result;
  readonly parameters: Parameters;
  readonly result?: ActorParameter | undefined;
  /** Only a type: the method as its callers see it. Its own field keeps the types of both npm packages compatible. */
  readonly "~call"?: (...args: CallArguments<Parameters>) => Promise<Received>;
};

/** JSON has no undefined, so a method that returns nothing replies with null. */
export type Reply<Result> = Result extends void ? null : Result;

/** The methods of an actor, by name. */
export interface ActorMethods<
  State,
  AlarmName extends string = string,
  Start extends ActivityStart = ActivityStart,
> {
  readonly [name: string]: {
    // biome-ignore lint/suspicious/noExplicitAny: each method has its own parameters
    (state: State, step: KeyStep<ClusterMember, AlarmName, Start>, ...args: any): unknown;
    readonly parameters: readonly ActorParameter[];
    readonly result?: ActorParameter | undefined;
  };
}

/** A kind of actor, as `actor` declares it. Each id has a state and alarms, and runs one method at a time. */
export interface Actor<
  State extends object,
  Methods = ActorMethods<State>,
  AlarmName extends string = string,
  ActivityName extends string = string,
  Declared = unknown,
> extends Omit<
  KeyState<State, ClusterMember, AlarmName, NoInfer<StartOf<ActivityName, Declared>>>,
  "onMessage"
> {
  /** The state prefix, such as `auctions/`. An actor's key is this prefix and its id. */
  readonly prefix: string;
  /** The methods that callers can use, each declared with `method`. */
  readonly methods: Methods;
  /**
   * Up to 64 kinds of slow work, such as calls to other systems, which steps start with `step.start`. A name has up to 64
   * letters, digits, `_` and `-`, and begins with a letter. An unfinished activity waits while its name has no handler.
   *
   * @example
   * actor({
   *   prefix: "pages/",
   *   initial: { status: 0 },
   *   methods: { check: method([String], (_page, step, url) => step.start("load", url)) },
   *   activities: {
   *     load: {
   *       input: String,
   *       result: Integer,
   *       run: async ({ signal }, url) => (await fetch(url, { signal })).status,
   *       done: (page, _step, status) => void (page.status = status),
   *     },
   *   },
   * });
   */
  readonly activities?:
    | {
        readonly [Name in ActivityName]: NoInfer<
          ActivityDeclaration<
            State,
            FieldOf<Declared, Name>,
            KeyStep<ClusterMember, AlarmName, StartOf<ActivityName, Declared>>
          >
        >;
      }
    | undefined;
}

/** The value of the option `actors`. */
// biome-ignore lint/suspicious/noExplicitAny: each actor has its own type of state
export type Actors = readonly Actor<any>[];

/** The rows that an erasure of an actor has found and purged. */
export interface ErasedActor {
  /**
   * False: nothing is stored for the key, so check its spelling. An erased key is still found for an hour, so a retry has
   * the same result. Hedgerow always sets this field.
   */
  readonly found?: boolean;
  /** Whether the key had a state. The history of a deleted state is erased too. */
  readonly hadState: boolean;
  /** Number of erased alarms. */
  readonly alarms: number;
  /** Number of erased results of calls with an id. */
  readonly ids: number;
  /** Number of deleted queued calls. Absent if there were none. */
  readonly queuedCalls?: number;
  /** Number of erased activities that were unfinished. Absent if there were none. */
  readonly activities?: number;
}
