// Take the client's public names only from its entry, which stays outside this file's bundle. Its step code is not public.
import type { StepOutcome } from "../api/step-runner.ts";
import { type Bytes, HedgerowError, type KeyState } from "../client/node.ts";
import { isRejected, messageOf } from "../errors.ts";
import { checkBytes, checkKey, MAX_MESSAGE_BYTES } from "../limits.ts";
import { checkedKeyState, KeyStateRunner } from "../portable/run-step.ts";
import { checkedStateJson, type StateJson } from "../portable/state-json.ts";
import { isBytes, kindOf } from "../runtime/value-kinds.ts";

/** The default key. It is also the prefix, which handlers never see. */
const OFFLINE = "offline";

export interface OfflineKeyOptions<State extends object, Node = unknown> {
  /** The value of `step.key`. Default "offline". */
  readonly key?: string | undefined;
  /** The stored state at the start. Fields that it lacks get their initial values. Default: the key has no state. */
  readonly state?: Partial<State> | undefined;
  /** The value of `step.node`, such as an object with a fake `put`. Without it, each use of `step.node` fails the step. */
  readonly node?: Partial<Node> | undefined;
}

/** A key whose state and alarm are in memory. Its steps run one at a time, and their signals never abort. */
export interface OfflineKey<State extends object> {
  /** A copy of the stored state; null if the key has none. */
  readonly state: State | null;
  /** The delay with which the pending alarm was set; null if there is none. It rings only by `ringAlarm`. */
  readonly alarmInMs: number | null;
  /**
   * Runs `onMessage`, stores its changes, and returns its reply. Throws what a sender would get: `rejected`, or
   * `handler_failed` with the handler's error as its `cause`.
   *
   * @example
   * console.log(textOf(await game.send("x")));
   */
  send(data: Bytes): Promise<Uint8Array>;
  /**
   * Runs `onAlarm`, and stores its changes. Throws `not_found` without an alarm. After `handler_failed` the alarm stays, and
   * the next call is its next attempt.
   *
   * @example
   * await game.ringAlarm();
   */
  ringAlarm(): Promise<void>;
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
  const { key = OFFLINE, state, node = missingNode(), ...others } = options;
  const [unknown] = Object.keys(others);
  if (unknown !== undefined)
    throw new TypeError(`offlineKey: no option "${unknown}": there are key, state, node`);
  if (typeof key !== "string")
    throw new TypeError(`offlineKey: key is ${kindOf(key)}: give a string`);
  checkKey(key);
  const { json } = checkedKeyState("offlineKey: handlers", handlers);
  const runner = new KeyStateRunner("offlineKey", { [OFFLINE]: handlers }, () => node as Node);
  const stored = state === undefined ? null : checkedStateJson("offlineKey: state", state);
  return new MemoryKey<State>(key, runner, json, stored);
}

interface MemoryAlarm {
  readonly inMs: number;
  readonly at: number;
  attempts: number;
}

/** Does the owner's part of each step. Its methods are bound. */
class MemoryKey<State extends object> implements OfflineKey<State> {
  #alarm: MemoryAlarm | null = null;
  #lastStep: Promise<unknown> = Promise.resolve();

  constructor(
    private readonly key: string,
    private readonly runner: Pick<KeyStateRunner<unknown>, "run">,
    private readonly json: StateJson,
    private stored: string | null,
  ) {}

  get state(): State | null {
    return this.stored === null ? null : (this.json.decode(this.key, this.stored) as State);
  }

  get alarmInMs(): number | null {
    return this.#alarm?.inMs ?? null;
  }

  readonly send = async (data: Bytes): Promise<Uint8Array> => {
    if (typeof data !== "string" && !isBytes(data))
      throw new TypeError(`send: data is ${kindOf(data)}: give a string or a Uint8Array`);
    const bytes = isBytes(data) ? new Uint8Array(data) : new TextEncoder().encode(data);
    checkBytes("message", bytes, MAX_MESSAGE_BYTES);
    return await this.#inTurn(async () => {
      const outcome = await this.#run(bytes, 1);
      this.#commit(outcome);
      return outcome.reply;
    });
  };

  readonly ringAlarm = (): Promise<void> =>
    this.#inTurn(async () => {
      if (this.#alarm === null) {
        const problem = `the key ${JSON.stringify(this.key)} has no alarm`;
        throw new HedgerowError("not_found", `${problem}: send a message that sets one`);
      }
      const outcome = await this.#run(null, ++this.#alarm.attempts);
      this.#alarm = null;
      this.#commit(outcome);
    });

  #inTurn<Result>(step: () => Promise<Result>): Promise<Result> {
    const result = this.#lastStep.then(step);
    this.#lastStep = result.catch(() => {}); // the step's caller gets its error
    return result;
  }

  async #run(data: Uint8Array | null, attempt: number): Promise<StepOutcome> {
    const request = { prefix: OFFLINE, state: this.stored, data, alarmAt: this.#alarm?.at ?? null };
    const { signal } = new AbortController();
    try {
      const outcome = await this.runner.run(request, { key: this.key, attempt, signal });
      checkBytes("reply", outcome.reply, MAX_MESSAGE_BYTES);
      return outcome;
    } catch (cause) {
      if (!isRejected(cause))
        throw new HedgerowError("handler_failed", messageOf(cause), { cause });
      const { message, code, text } = cause;
      throw new HedgerowError("rejected", message, { rejection: { code, text } });
    }
  }

  #commit({ state, alarmInMs: inMs, cancelAlarm, delete: deletes }: StepOutcome): void {
    this.stored = deletes ? null : (state ?? this.stored);
    // The handler compares `alarmTime` with the test's clock, which may be fake.
    if (inMs !== undefined) this.#alarm = { inMs, at: Date.now() + inMs, attempts: 0 };
    else if (deletes || cancelAlarm) this.#alarm = null;
  }
}

function missingNode(): object {
  const get = (_: object, name: string | symbol): undefined => {
    if (typeof name === "symbol") return undefined; // printing asks for these
    throw new TypeError(
      `step.node.${name}: an offline key has no node: give the option node, or use startNode`,
    );
  };
  return new Proxy({}, { get });
}
