import type { StepRunner } from "../../api/step-runner.ts";
import { CallGate } from "../../concurrency/call-gate.ts";
import { HedgerowError } from "../../errors.ts";
import type { Log } from "../../keys/log.ts";
import { missingPrefixesText } from "../../keys/state-prefixes/missing-prefixes.ts";
import { describeStatePrefixes } from "../../keys/state-prefixes/prefix-checks.ts";
import { parseToken } from "../../lease/row-name.ts";
import { checkText, exceeds } from "../../limits.ts";
import { RelayError } from "../../messaging/relay-error.ts";
import { RateLimitedWarner } from "../../observe/rate-limited-warner.ts";
import type { TraceCall } from "../../observe/trace-context.ts";
import type { StepHandler, StepMessage } from "../../owners/key-messages.ts";
import type { Owners } from "../../owners/owners.ts";
import type { AbandonedHandlersOptions } from "../../portable/messages/abandoned-handlers.ts";
import { MAX_STATE_BYTES } from "../../portable/values/state-json.ts";
import { sleep } from "../../runtime/operation.ts";
import type { InboxStore } from "../../store/inbox-ports.ts";
import type { RestoreHold } from "../../store/restore-hold.ts";
import { ActivityEnds, type EndResult } from "../activities/owner/activity-ends.ts";
import type { ActivityName } from "../activities/stored-activity.ts";
import { OwnedActors } from "../admin/owned-actors.ts";
import { AlarmAttempts, type RingResult } from "../alarms/attempts/alarm-attempts.ts";
import { AlarmSlots } from "../alarms/attempts/alarm-slots.ts";
import { AttemptNames } from "../alarms/attempts/attempt-names.ts";
import type { AlarmCue } from "../alarms/attempts/attempt-plan.ts";
import { DecidingAttempts } from "../alarms/attempts/deciding-attempts.ts";
import { DueAlarms } from "../alarms/attempts/due-alarms.ts";
import { QueuedAttempts } from "../inbox/queued-attempts.ts";
import { HandlerCalls } from "./handler-calls.ts";
import { MessageSteps } from "./message-steps.ts";
import { Outages } from "../alarms/attempts/outages.ts";
import { StateVersions } from "./state-versions.ts";
import { noStateHandlerError } from "../../owners/step-errors.ts";
import type { StepMetrics } from "./step-metrics.ts";
import { MAX_STATE_KEY_BYTES } from "../alarms/stored-alarm.ts";
import { LAST_COMMITS_MS, StoredKeys } from "./stored-keys.ts";

export type { RingResult } from "../alarms/attempts/alarm-attempts.ts";

/** Bytes above which a stored state causes a warning. */
const LARGE_STATE_BYTES = 0.75 * MAX_STATE_BYTES;
/** Milliseconds for which an alarm waits for its key's turn. It waits again when the leader next reports it as due. */
const TURN_TIMEOUT_MS = 30_000;
/**
 * Milliseconds for which `ring` delays its result after an attempt that was undone, as when no handler got it.
 * Restoring the stored alarm makes the leader report it as due again at once, so without the pause the two nodes
 * would spin.
 */
const TAKEN_BACK_PAUSE_MS = 1_000;

export interface KeyStepsOptions extends AbandonedHandlersOptions {
  /** This node's address. */
  readonly self: string;
  readonly log: Pick<Log, "reader" | "writer" | "statePrefixes">;
  readonly owners: Pick<
    Owners,
    "messages" | "invalidate" | "observe" | "shardHolder" | "keyShards"
  >;
  /** Calls the service's handlers. Undefined if this node has none for keys with a state. */
  readonly runner: StepRunner | undefined;
  /** Undefined: the store has no queued calls. */
  readonly inbox?: InboxStore | undefined;
  readonly metrics: StepMetrics;
  readonly restoreHold: RestoreHold;
  /** Undefined without tracing. */
  readonly traceCall?: TraceCall | undefined;
  /** False only in tests that must fail without the safety checks of commits. See `StoredKeysOptions.protections`. */
  readonly protections: boolean;
}

export interface RingOptions {
  /** Whether the alarm fires before its time. Only nodes that are started for tests use it. Default false. */
  readonly force?: boolean | undefined;
  /** See `AlarmCue.onCalled`. */
  readonly onCalled?: (() => void) | undefined;
}

/**
 * Runs the steps of the keys that this node owns.
 *
 * `MessageSteps`, `AlarmAttempts`, `QueuedAttempts` and `ActivityEnds` each run one kind of step. `StoredKeys` loads and commits for
 * all, and the `StepRunner` calls the user's handler.
 */
export class KeySteps {
  /** Runs an operator's calls, each in its key's turn. */
  readonly ownedActors: OwnedActors;
  /** Undefined if the store has no queued calls. */
  readonly queuedAttempts: QueuedAttempts | undefined;
  readonly handlerCalls: HandlerCalls;
  readonly #keys: StoredKeys;
  readonly #messages: MessageSteps;
  readonly #alarms: AlarmAttempts;
  readonly #activityEnds: ActivityEnds;
  /** The calls of `endActivity` that have their key's turn. */
  readonly #endings = new CallGate();
  readonly #slots: AlarmSlots;
  readonly #warner: RateLimitedWarner;
  /** The calls of `ring` that are in progress, by key. */
  readonly #rings = new Map<string, Promise<RingResult>>();

  constructor(private readonly options: KeyStepsOptions) {
    const { runtime, log, owners, protections, self, runner = missingRunner(self) } = options;
    const { clock } = runtime;
    this.#keys = new StoredKeys({
      clock,
      random: runtime.random,
      log,
      protections,
      maxCacheBytes: () => owners.messages.memory.limitOf("cache"),
      hasNamedAlarms: (key) => this.hasNamedAlarms(log.statePrefixes.prefixOf(key) ?? ""),
      replaceToken: ({ name, token }) =>
        owners.invalidate({ name, token: parseToken("token", token) }),
      onStateStored: (key, state) => this.#warnIfLarge(key, state),
    });
    const versions = new StateVersions(runner);
    const deciding = new DecidingAttempts(clock, options.shutdown, runner.isolatesAttempts);
    const outages = new Outages(clock, () => owners.shardHolder.outageAt);
    const { durations } = options.metrics;
    const handlerCalls = new HandlerCalls({ ...options, clock, runner, durations });
    this.handlerCalls = handlerCalls;
    const shared = {
      ...options,
      handlerCalls,
      clock,
      keys: this.#keys,
      runner,
      versions,
      deciding,
      outages,
      names: new AttemptNames(runner),
    };
    this.#slots = new AlarmSlots(
      clock,
      runner,
      () => log.statePrefixes.all(),
      (prefix) => owners.messages.memory.serviceOf(prefix),
    );
    owners.messages.explainWait = (key) => this.#slots.explainWait(key);
    this.#alarms = new AlarmAttempts({ ...shared, slots: this.#slots });
    const dueAlarms = new DueAlarms({ ...shared, attempts: this.#alarms });
    this.#messages = new MessageSteps({ ...shared, dueAlarms });
    owners.messages.readRecordedReply = (owned, call) =>
      this.#messages.readRecordedReply(owned, call);
    this.#activityEnds = new ActivityEnds({ ...shared, dueAlarms, slots: this.#slots });
    const { inbox } = options;
    this.queuedAttempts =
      inbox &&
      new QueuedAttempts({
        ...shared,
        inbox,
        memory: owners.messages.memory,
        dueAlarms,
        slots: this.#slots,
      });
    this.ownedActors = new OwnedActors({ ...shared, attempts: this.#alarms });
    this.#warner = new RateLimitedWarner(clock, options.logger);
  }

  /**
   * The handler of a key's messages; undefined if they go to `onKey`, the user's handler for keys without a state.
   * Needs no I/O.
   */
  handlerOf(key: string): StepHandler | undefined {
    const prefix = this.options.log.statePrefixes.prefixOf(key) ?? this.#handledPrefixOf(key);
    return prefix === undefined ? undefined : this.#handle;
  }

  /**
   * Takes the key's turn, and runs one attempt of its earliest alarm if that is due. `knownTimestamp` is the
   * timestamp of the alarm's row as the leader has seen it. A second call for the same key gets the result of the
   * running call. Throws `moved` if this node does not own the key, `timeout` or `handler_failed` if a handler keeps
   * the key's turn, and the errors of the store.
   */
  ring(
    key: string,
    knownTimestamp: number,
    { force = false, onCalled }: RingOptions = {},
  ): Promise<RingResult> {
    const running = this.#rings.get(key);
    if (running === undefined) {
      const ring = this.#ring(key, { knownTimestamp, force, onCalled }).finally(() =>
        this.#rings.delete(key),
      );
      this.#rings.set(key, ring);
      return ring;
    }
    if (!force) return running;
    return running.then((result) =>
      result.kind === "ran" || result.kind === "failed" ? result : this.ring(key, 0, { force }),
    );
  }

  /** Like `ring` with `force`, for the alarm with this name. Only nodes that are started for tests use it. */
  ringNamed(key: string, name: string): Promise<RingResult> {
    return this.#ring(key, { knownTimestamp: 0, force: true, name });
  }

  /**
   * Takes the key's turn, and makes one attempt of the activity's `done` or `failed`. `isFresh`: its outcome has just been
   * stored. Throws `moved` if this node does not own the key, and the errors of the store.
   */
  async endActivity(
    { key, id }: ActivityName,
    { isFresh }: { readonly isFresh: boolean },
  ): Promise<"ended" | "waits"> {
    const { runtime, log, owners, restoreHold, shutdown } = this.options;
    const prefix = log.statePrefixes.prefixOf(key) ?? (await this.#readPrefixOf(key));
    if (prefix === null || restoreHold.isHeld || owners.messages.memory.isBackedUp(prefix))
      return "waits";
    let result: EndResult;
    try {
      const turn = await owners.messages.takeTurn(key, "endActivity", TURN_TIMEOUT_MS);
      result = await this.#endings
        .run(() => this.#activityEnds.end(turn, { prefix, id, isFresh }))
        .finally(turn.release);
    } catch (error) {
      // A handler keeps the key's turn, or the node lacks memory.
      if (HedgerowError.is(error, "timeout", "handler_failed", "overloaded")) return "waits";
      throw error;
    }
    if (result !== "taken-back") return result;
    await sleep(runtime.clock, TAKEN_BACK_PAUSE_MS, shutdown);
    return "ended";
  }

  /** Whether the service declares named alarms for this prefix, or activities, whose marker shares their row. */
  hasNamedAlarms(prefix: string): boolean {
    const { runner } = this.options;
    return (runner?.namedAlarms?.(prefix) ?? runner?.activities?.(prefix)) !== undefined;
  }

  /** Number of the processes that take the prefix's steps now. */
  processCount(prefix: string): number {
    return this.options.runner?.processCount?.(prefix) ?? 1;
  }

  /** The number of the prefix's alarms that this node can work on now. */
  alarmCapacityOf(prefix: string): number {
    return Math.min(this.#slots.capacityOf(prefix), this.#slots.windowOf(prefix));
  }

  /** Whether the key's alarm has waited for at least a second because too many alarm handlers are running. */
  isBlocked(key: string): boolean {
    return this.#slots.isBlocked(key);
  }

  /** Says, with the fix, that the key's alarm waits since the workers are full; null if it does not. */
  explainWait(key: string): string | null {
    return this.#slots.explainWait(key);
  }

  /** Resolves when no commit of a step and no attempt of a queued call or an activity's end is in progress, or after 2 s. */
  async stepsEnded(): Promise<void> {
    await Promise.all([
      this.#keys.commitsEnded(),
      this.queuedAttempts?.runsEnded(),
      this.#endings.drained(this.options.runtime.clock, LAST_COMMITS_MS),
    ]);
  }

  readonly #handle = async (message: StepMessage): Promise<Uint8Array> => {
    const { key } = message.context;
    try {
      const prefix =
        this.options.log.statePrefixes.prefixOf(key) ?? (await this.#readPrefixOf(key));
      if (prefix === null) throw this.#noPrefixError(key);
      checkText("a key with a state", key, MAX_STATE_KEY_BYTES);
      return await this.#messages.handle(prefix, message);
    } catch (error) {
      throw new RelayError(HedgerowError.from(error));
    }
  };

  async #ring(key: string, cue: Omit<AlarmCue, "prefix">): Promise<RingResult> {
    const { runtime, log, owners, shutdown } = this.options;
    const prefix = log.statePrefixes.prefixOf(key) ?? (await this.#readPrefixOf(key));
    if (prefix === null) return { kind: "no_alarm" };
    if (!cue.force && owners.messages.memory.isBackedUp(prefix))
      return { kind: "busy", error: null };
    let pauseMs = 0;
    const turn = await owners.messages.takeTurn(key, "onAlarm", TURN_TIMEOUT_MS);
    try {
      return await this.#alarms.ring(
        turn,
        { ...cue, prefix },
        () => (pauseMs = TAKEN_BACK_PAUSE_MS),
      );
    } finally {
      turn.release();
      // Skip the pause if the key has moved, so the leader can notify the next owner at once.
      const isOwned = turn.owned.heldForMs > 0;
      if (pauseMs > 0 && isOwned && !cue.force) await sleep(runtime.clock, pauseMs, shutdown);
    }
  }

  /** Returns the prefix under which the service handles this key, even if the cluster has no such state prefix. */
  #handledPrefixOf(key: string): string | undefined {
    return this.options.runner?.prefixes?.find((prefix) => key.startsWith(prefix));
  }

  #noPrefixError(key: string): HedgerowError {
    const prefix = this.#handledPrefixOf(key);
    const existing = this.options.log.statePrefixes.all();
    const text =
      prefix === undefined
        ? `${JSON.stringify(key)} is under no state prefix any more: add one with \`hedgerow states add\``
        : `${JSON.stringify(key)} has a handler, but ${missingPrefixesText([prefix], existing)}`;
    const facts = { foreignParts: [describeStatePrefixes(existing)] };
    return new HedgerowError("no_handler", `sendToOwner: ${text}`, { facts });
  }

  #warnIfLarge(key: string, state: string): void {
    if (!exceeds(state, LARGE_STATE_BYTES)) return;
    this.options.metrics.largeStates++;
    const problem = `a state nears the limit of ${MAX_STATE_BYTES} bytes, beyond which its steps fail`;
    const fields = { key, bytes: Buffer.byteLength(state) };
    this.#warner.warn("large", `${problem}: drop old entries, or use more keys`, fields);
  }

  /** Reads the prefixes again, since one may be newer than this node's list. Throws the store's errors. */
  async #readPrefixOf(key: string): Promise<string | null> {
    const { log, shutdown } = this.options;
    await log.statePrefixes.refresh({ signal: shutdown });
    return log.statePrefixes.prefixOf(key);
  }
}

/** The runner of a node that has no handlers for keys with a state. */
function missingRunner(self: string): StepRunner {
  return {
    versionOf: () => null,
    alarmTimeoutMs: () => null,
    run: ({ prefix }) => Promise.reject(new RelayError(noStateHandlerError(self, prefix))),
  };
}
