import type { Bytes, KeyState } from "../client/node.ts";
import { checkKey } from "../limits.ts";
import { checkedKeyState } from "../portable/actors/checked-key-state.ts";
import { checkedStateJson, withVersion } from "../portable/values/state-json.ts";
import { isBytes, kindOf } from "../runtime/value-kinds.ts";
import { MemoryKey } from "./memory-key.ts";
import { OfflineClock } from "./offline-clock.ts";

/** The default key. It is also the prefix, which handlers never see. */
const OFFLINE = "offline";

export interface OfflineKeyOptions<State extends object, Node = unknown> {
  /** The value of `step.key`. Default "offline". */
  readonly key?: string | undefined;
  /** The stored state at the start. Fields that it lacks get their initial values. Default: the key has no state. */
  readonly state?: Partial<State> | undefined;
  /** The first value of the key's `time`. */
  readonly time?: Date | undefined;
  /** The value of `step.node`, such as an object with a fake `put`. Without it, each use of `step.node` fails the step. */
  readonly node?: Partial<Node> | undefined;
}

/** A key whose state and alarm are in memory. Its steps run one at a time, and their signals never abort. */
export interface OfflineKey<State extends object> extends PassingTime {
  /** A copy of the stored state; null if the key has none. */
  readonly state: State | null;
  /** The delay with which the pending alarm was set; null if there is none. It fires only by `ringAlarm` and `passTime`. */
  readonly alarmInMs: number | null;
  /**
   * The value of `step.time`. It follows `Date.now()` until you set it, and then stands still. `ringAlarm` moves it to the
   * alarm's time, if that is later. Set it if the handler compares `step.time` with `step.alarmTime`.
   */
  time: Date;
  /**
   * Runs `onMessage`, stores its changes, and returns its reply. Throws what a sender would get: `rejected`, or
   * `handler_failed` with the handler's error as its `cause`.
   *
   * @example
   * console.log(textOf(await game.send("x")));
   */
  send(data: Bytes): Promise<Uint8Array>;
  /**
   * Fires the first alarm, or that of `name`, and stores its changes. Throws `not_found` without an alarm. After
   * `handler_failed` the alarm stays, unless that was its last attempt.
   *
   * @example
   * await game.ringAlarm();
   */
  ringAlarm(name?: string): Promise<void>;
  /**
   * Time of a pending named alarm; null if there is none.
   *
   * @example
   * console.log(game.alarmTimeOf("forfeit"));
   */
  alarmTimeOf(name: string): Date | null;
}

/** The call that lets time pass in an offline actor or key. */
export interface PassingTime {
  /**
   * Lets `ms` milliseconds pass, without waiting. Each alarm fires at its own time, and so do those that it sets. A failed
   * attempt is logged, and retried after its pause, without jitter, until the alarm has used up its `attempts`.
   *
   * Throws `RangeError` for a chain of alarms that does not end: after 100,000 attempts, or 10,000 in which no time passes.
   *
   * @example
   * await subscription.passTime(365 * 86_400_000);
   */
  passTime(ms: number): Promise<void>;
}

/**
 * Returns a key for unit tests of `keyState`, which needs no node. It runs the step code of `attach` and of the library, so
 * its state passes through JSON. Throws `invalid_argument` for invalid handlers or an invalid state.
 *
 * @example
 * const game = offlineKey(games, { state: { player: "o" } });
 * await game.send("o");
 * console.log(game.state, game.alarmInMs);
 */
export function offlineKey<State extends object, Node>(
  handlers: KeyState<State, Node>,
  options: OfflineKeyOptions<NoInfer<State>, NoInfer<Node>> = {},
): OfflineKey<State> {
  const { key = OFFLINE, state, time, node, ...others } = options;
  const [unknown] = Object.keys(others);
  if (unknown !== undefined)
    throw new TypeError(`offlineKey: no option "${unknown}": there are key, state, time, node`);
  if (typeof key !== "string")
    throw new TypeError(`offlineKey: key is ${kindOf(key)}: give a string`);
  checkKey(key);
  const keyState = checkedKeyState("offlineKey: handlers", handlers);
  const { version } = keyState.json;
  const stored =
    state === undefined
      ? null
      : withVersion(checkedStateJson("offlineKey: state", state, version), version);
  const clock = new OfflineClock();
  if (time !== undefined) clock.set("offlineKey: time", time);
  const memory = new MemoryKey({ prefix: OFFLINE, key, keyState, stored, clock, node });
  return {
    get state() {
      return memory.stored === null ? null : (memory.decode() as State);
    },
    get alarmInMs() {
      return memory.alarmOf()?.inMs ?? null;
    },
    get time() {
      return new Date(clock.nowMs());
    },
    set time(given) {
      clock.set("time", given);
    },
    async send(data) {
      if (typeof data !== "string" && !isBytes(data))
        throw new TypeError(`send: data is ${kindOf(data)}: give a string or a Uint8Array`);
      const bytes = isBytes(data) ? new Uint8Array(data) : new TextEncoder().encode(data);
      return await memory.send(bytes, "ignore alarm");
    },
    passTime: (ms) => memory.passTime(ms),
    ringAlarm: (name) => memory.ringAlarm(name),
    alarmTimeOf: (name) => memory.alarmTimeOf(name),
  };
}
