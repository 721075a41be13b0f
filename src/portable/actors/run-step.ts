// Runs the program's handlers of states: in the library, in an attached process, and in `offlineKey`.
import type { KeyStep } from "../../api/key-states.ts";
import type {
  AlarmPolicies,
  EndedActivity,
  Follower,
  StepOutcome,
  StepRequest,
  StepRunner,
} from "../../api/step-runner.ts";
import { HedgerowError, rejectionIn, usageError } from "../../errors.ts";
import type { Logger } from "../../observe/logger.ts";
import type { Clock, Random } from "../../runtime/runtime.ts";
import type { CheckedActivities, CheckedActivity } from "../activities/checked-activities.ts";
import type { OfferedActivity } from "../activities/worker-attempt.ts";
import type { CheckedKeyState } from "./checked-key-state.ts";
import { FieldWarnings } from "../values/field-warnings.ts";
import { addNode } from "../messages/handler-node.ts";
import { replyBytesOf } from "../messages/reply-bytes.ts";
import { runChain, type TimedRequest } from "./run-chain.ts";
import { StepCalls } from "./step-calls.ts";

/** The part of a handler's context that a step passes on. `signal` is read only if the handler reads it. */
export type StepContext = Pick<KeyStep, "key" | "attempt" | "signal">;

export interface KeyStateRunnerOptions {
  /** Returns the value of `step.node`. */
  readonly node: () => unknown;
  /** For `step.time` if the request has none, and for the durations in a chain. */
  readonly clock: Pick<Clock, "wallMicros" | "now">;
  /** For the ids of activities. */
  readonly random: Pick<Random, "id">;
  readonly logger: Logger;
  /** Runs a follower's step in its caller's trace, and outside that of the chain's first call. */
  readonly inTraceOf?: (<T>(follower: Follower, run: () => T) => T) | undefined;
}

type RunnableKeyState = CheckedKeyState & { readonly warnings: FieldWarnings };

const NO_REPLY = new Uint8Array();

/** `step.node` in the methods of a pure actor. Like the real one, it is not enumerable. */
const FORBIDDEN_NODE: PropertyDescriptor = {
  get() {
    const problem = "step.node: a pure actor's method may see a state that is never stored";
    throw usageError(`${problem}: do this work in an activity or an alarm, or remove pure`);
  },
};

/** The options `keyStates` and `actors` as a `StepRunner`. It keeps no state between steps. */
export class KeyStateRunner implements StepRunner {
  readonly #byPrefix = new Map<string, RunnableKeyState>();

  constructor(
    byPrefix: ReadonlyMap<string, CheckedKeyState>,
    private readonly options: KeyStateRunnerOptions,
  ) {
    for (const [prefix, checked] of byPrefix)
      this.#byPrefix.set(prefix, {
        ...checked,
        warnings: new FieldWarnings(prefix, options.logger),
      });
  }

  get prefixes(): string[] {
    return [...this.#byPrefix.keys()];
  }

  versionOf(prefix: string): number | null {
    return this.#byPrefix.get(prefix)?.json.version ?? null;
  }

  alarmTimeoutMs(prefix: string): number | null {
    return this.#byPrefix.get(prefix)?.alarmTimeoutMs ?? null;
  }

  namedAlarms(prefix: string): AlarmPolicies | undefined {
    return this.#byPrefix.get(prefix)?.namedAlarms;
  }

  activities(prefix: string): CheckedActivities | undefined {
    return this.#byPrefix.get(prefix)?.activities;
  }

  /** The activities of all prefixes. */
  offeredActivities(): OfferedActivity[] {
    return [...this.#byPrefix].flatMap(([prefix, { activities, warnings }]) =>
      Array.from(activities?.values() ?? [], (declared) => ({ prefix, declared, warnings })),
    );
  }

  /** The names of an actor's methods; undefined for a plain handler of states. */
  methodsOf(prefix: string): readonly string[] | undefined {
    return this.#byPrefix.get(prefix)?.methodNames;
  }

  maxConcurrentAlarms(prefix: string): number | undefined {
    return this.#byPrefix.get(prefix)?.handlers.maxConcurrentAlarms;
  }

  /**
   * Runs one step. Throws the handler's error, `no_handler`, and `handler_failed` for a state or reply that is invalid.
   * With followers it runs a chain, whose steps have these errors. The caller limits a lone reply's size, and discards the
   * outcome if the signal has aborted.
   */
  run(request: StepRequest, context: StepContext): Promise<StepOutcome> {
    const keyState = this.#byPrefix.get(request.prefix);
    if (keyState === undefined)
      return Promise.reject(noStepHandlerError(request.prefix, "handlers"));
    const timeMs = request.timeMs ?? Math.floor(this.options.clock.wallMicros() / 1e3);
    return request.followers?.length
      ? this.#runChain(keyState, { ...request, timeMs }, context)
      : this.#runStep(keyState, request, context, timeMs);
  }

  async #runChain(
    keyState: RunnableKeyState,
    first: TimedRequest,
    context: StepContext,
  ): Promise<StepOutcome> {
    const { clock, inTraceOf } = this.options;
    const { key, signal } = context;
    const runStep = (request: TimedRequest, follower?: Follower) => {
      const attempt = (follower ?? context).attempt;
      const run = () => this.#runStep(keyState, request, { key, attempt, signal }, first.timeMs);
      return follower === undefined || inTraceOf === undefined ? run() : inTraceOf(follower, run);
    };
    const isPure = keyState.handlers.pure === true;
    return { reply: NO_REPLY, chain: await runChain(first, { clock, isPure, signal, runStep }) };
  }

  async #runStep(
    keyState: RunnableKeyState,
    request: StepRequest,
    context: StepContext,
    timeMs: number,
  ): Promise<StepOutcome> {
    const { prefix, data, alarmName, endedActivity: ended, state: stored } = request;
    const named = alarmName === undefined ? undefined : keyState.namedHandlers.get(alarmName);
    if (alarmName !== undefined && named === undefined)
      throw noStepHandlerError(prefix, `alarm ${JSON.stringify(alarmName)}`);
    if (data === null && named === undefined && keyState.alarmTimeoutMs === null)
      throw noStepHandlerError(prefix, "onAlarm");
    const activity = ended && activityFor(prefix, keyState, ended);
    const { handlers, handleMessage, json, warnings } = keyState;
    const state = json.decode(context.key, stored, warnings);
    const before = JSON.stringify(state);
    const objects = stored === null ? null : json.noteObjects(state);
    const calls = new StepCalls(keyState, this.options.random, timeMs);
    const isMessage = data !== null && ended === undefined;
    const withoutNode = stepOf(request, context, calls);
    const step =
      isMessage && handlers.pure === true
        ? (Object.defineProperty(withoutNode, "node", FORBIDDEN_NODE) as KeyStep)
        : addNode(withoutNode, this.options.node() as KeyStep["node"]);
    let returned: unknown;
    try {
      if (ended !== undefined)
        await activity?.end(state, step, ended, { key: context.key, warnings });
      else if (named !== undefined) await named(state, step);
      else if (data === null) await handlers.onAlarm?.(state, step);
      else returned = await handleMessage(state, data, step, warnings);
    } catch (cause) {
      const rejection = rejectionIn(cause);
      // Hedgerow's own codes, as for an unknown method, do not end a queued call.
      if (
        isMessage &&
        request.isQueued === true &&
        rejection?.code.startsWith("hedgerow.") === false
      ) {
        const fields = { key: context.key, code: rejection.code, text: rejection.text };
        this.options.logger.warn(
          "a queued call was rejected, and its sender does not learn of it",
          fields,
        );
      }
      if (isMessage || rejection === null) throw rejection ?? cause;
      // An alarm, `done` or `failed` has no sender that could get a rejection, so it counts as a failure.
      throw new HedgerowError("handler_failed", rejection.message, { cause });
    } finally {
      calls.end();
    }
    const reply = replyBytesOf(returned);
    const { change } = calls;
    if (change.delete) return { reply, delete: true };
    let changed = json.encodeChanged(context.key, state, stored, before, warnings);
    if (changed !== undefined) {
      const losses = objects === null ? [] : json.findLosses(objects);
      const findOmitted = isMessage ? keyState.findOmitted : undefined;
      if (losses.length > 0)
        await json.checkLosses(context.key, losses, (loss) =>
          findOmitted?.(data as Uint8Array, loss),
        );
    } else if (
      // Store an unchanged state in two cases. A new key that sets an alarm or starts an activity needs one.
      // And a generated value, such as a random default, would otherwise differ in the next step.
      stored === null ? calls.needsState : json.mayDecodeDifferently(context.key, stored, before)
    )
      changed = json.encodeChanged(context.key, state, stored, null, warnings);
    return { reply, ...change, ...(changed !== undefined && { state: changed }) };
  }
}

export function noStepHandlerError(prefix: string, missing: string): HedgerowError {
  const problem = `this process has no ${missing} for the state prefix ${JSON.stringify(prefix)}`;
  return new HedgerowError("no_handler", `${problem}: correct its actors or keyStates`);
}

/** Throws `no_handler` unless the process has the step that ends the activity. */
function activityFor(
  prefix: string,
  { activities }: CheckedKeyState,
  { name, failure }: EndedActivity,
): CheckedActivity {
  const activity = activities?.get(name);
  if (activity !== undefined && (failure === undefined || activity.hasFailed)) return activity;
  const step = failure === undefined ? "done" : "failed";
  throw noStepHandlerError(prefix, `${step} of the activity ${JSON.stringify(name)}`);
}

/** Builds the `step` argument of a handler. Its methods do not use `this`, so a handler may destructure it. */
function stepOf(
  { data, alarmName, alarmAt, namedAlarmTimes }: StepRequest,
  context: StepContext,
  calls: StepCalls,
): Omit<KeyStep, "node"> {
  return {
    key: context.key,
    attempt: context.attempt,
    get signal() {
      return context.signal;
    },
    get time() {
      return new Date(calls.timeMs); // a new one, since a Date can be changed
    },
    alarmTime:
      (data === null && alarmName === undefined) || alarmAt === null ? null : new Date(alarmAt),
    alarmTimeOf(name) {
      calls.checkName("alarmTimeOf", name);
      const at = namedAlarmTimes?.get(name);
      return at === undefined ? null : new Date(at);
    },
    setAlarm: (delayMs, name) => calls.setAlarm(delayMs, name),
    setAlarmAt: (time, name) => calls.setAlarmAt(time, name),
    cancelAlarm: (name) => calls.cancelAlarm(name),
    start: (name, input) => calls.start(name, input),
    cancel: (id) => calls.cancel(id),
    delete: () => calls.delete(),
  };
}
