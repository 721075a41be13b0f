import type { ActorParameter, ValueOf } from "./actor-parameters.ts";
import type { ClusterMember } from "./cluster-member.ts";
import type { ActivityStart, KeyStep } from "./key-states.ts";

/** One attempt of an activity, as `run` gets it. */
export interface Activity {
  /** A UUID that is the same in all attempts, and is never used again. Use it as an idempotency key, or as a call's id. */
  readonly id: string;
  /** The key of the actor that has started the activity. */
  readonly key: string;
  readonly name: string;
  /** Number of the attempt, from 1. An attempt that a stop or an outage has ended does not count. */
  readonly attempt: number;
  /** Aborts at a cancellation, at the timeout, when the attempt's lock is lost, when the grace of a close ends, and after `run`. */
  readonly signal: AbortSignal;
  /** The attempt's lock, for the option `fence` of a write. Each attempt has a greater token. */
  readonly fence: { readonly name: string; readonly token: string };
  /** The result of `Hedgerow.start` or `attach`, whose handler runs. */
  readonly node: ClusterMember;
}

/** The activity that `done` or `failed` ends. */
export interface FinishedActivity<Input = unknown> {
  /** The result of `step.start`. */
  readonly id: string;
  readonly name: string;
  readonly input: Input;
}

/** Why an activity has ended without a result. */
export interface ActivityFailure {
  /** `rejected` if `run` has thrown `Rejected`, and `exhausted` after the last attempt. */
  readonly reason: "canceled" | "rejected" | "exhausted";
  /** The error of the last attempt, or the text of its rejection. It may be empty after a cancellation. */
  readonly message: string;
  /** The code of the rejection. Empty for other reasons. */
  readonly code: string;
  /** False: no attempt has begun, so the activity has had no effect. */
  readonly hasBegun: boolean;
  /** Number of the attempts that have counted. */
  readonly attempts: number;
}

/**
 * Slow work that a step starts with `step.start`, and that runs beside the actor. Its input and its result are plain JSON of
 * up to 64 KiB each. The options are not stored, so a rollout changes them for unfinished activities too.
 */
export interface ActivityDeclaration<State, Declared = unknown, Step = KeyStep> {
  /** The type of the input, as of a method's parameter. It is checked in `step.start`, and before each attempt. */
  readonly input?: ActorParameter | undefined;
  /** The type of the result. It is checked after `run`, and before `done`. */
  readonly result?: ActorParameter | undefined;
  /**
   * Does the work, at least once and one attempt at a time. It holds no key, and gets no state. After a throw it is retried.
   * Throw `Rejected` to end the activity without a retry.
   */
  readonly run: (
    activity: Activity,
    input: InputOf<Declared, "output">,
  ) => ResultOf<Declared, "input"> | Promise<ResultOf<Declared, "input">>;
  /**
   * The step that follows a result, even after a cancellation. It takes effect once. After a throw it is retried with the
   * stored result.
   */
  readonly done?:
    | ((
        state: State,
        step: Step,
        result: ResultOf<Declared, "output">,
        activity: FinishedActivity<InputOf<Declared, "output">>,
      ) => unknown)
    | undefined;
  /**
   * The step that follows a cancellation, a rejection or the last attempt. Without it, an activity that was not canceled stays
   * listed for an operator.
   */
  readonly failed?:
    | ((
        state: State,
        step: Step,
        failure: ActivityFailure,
        activity: FinishedActivity<InputOf<Declared, "output">>,
      ) => unknown)
    | undefined;
  /** Maximum attempts, including the first. Default: no limit. After ten the activity is shown as failed, even if it goes on. */
  readonly attempts?: number | undefined;
  /** Milliseconds after the first failed attempt. The pause doubles, and has a random part of up to a half. Default 1,000. */
  readonly firstPauseMs?: number | undefined;
  /** Maximum of that pause. Default: 10 minutes, or `firstPauseMs` if that is longer. */
  readonly longestPauseMs?: number | undefined;
  /** Milliseconds after which the attempt's signal aborts, and the attempt has failed. Default 10 minutes, maximum a day. */
  readonly timeoutMs?: number | undefined;
  /** Maximum attempts of this name that run at once in this process, up to 100,000. Default 100. */
  readonly maxConcurrent?: number | undefined;
}

/** The arguments of `step.start` for these activities. `Declared` has the parts of each that are known before its handlers. */
export type StartOf<Name extends string, Declared> = string extends Name
  ? ActivityStart
  : { [Each in Name]: StartWith<Each, InputOf<FieldOf<Declared, Each>, "input">> }[Name];

/** `Declared` is `never` while the type checker has inferred nothing for it. */
export type FieldOf<Declared, Name> = [Declared] extends [never]
  ? unknown
  : Name extends keyof Declared
    ? Declared[Name]
    : unknown;

/** JSON has no undefined, so an omitted input is null. */
type StartWith<Name, Input> = null extends Input
  ? [name: Name, input?: Input]
  : [name: Name, input: Input];

// biome-ignore lint/suspicious/noExplicitAny: without a declared type, each handler may name its own
type Undeclared = any;

/** The type checker knows the types of `run` in time only if all its parameters have annotations. */
type InputOf<Declared, Side extends "input" | "output"> = Declared extends {
  readonly input: infer Type extends ActorParameter;
}
  ? ValueOf<Type, Side>
  : Declared extends { readonly run: (activity: never, input: infer Input) => unknown }
    ? Input
    : Undeclared;

type ResultOf<Declared, Side extends "input" | "output"> = Declared extends {
  readonly result: infer Type extends ActorParameter;
}
  ? ValueOf<Type, Side>
  : Declared extends { readonly run: (...args: never) => infer Result }
    ? Side extends "input"
      ? Awaited<Result>
      : NullIfVoid<Awaited<Result>>
    : Undeclared;

type NullIfVoid<Result> = Result extends void ? null : Result;
