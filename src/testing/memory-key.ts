// Take the client's public names only from its entry, which stays outside this file's bundle. Its step code is not public.
import type { StepOutcome } from "../api/step-runner.ts";
import { HedgerowError } from "../client/node.ts";
import { errorFields, isRejected, messageOf } from "../errors.ts";
import { checkBytes, MAX_MESSAGE_BYTES } from "../limits.ts";
import { stderrLogger } from "../observe/format.ts";
import type { CheckedKeyState } from "../portable/checked-key-state.ts";
import { parseJsonObject } from "../portable/faithful-json.ts";
import { KeyStateRunner } from "../portable/run-step.ts";
import { versionOfFields } from "../portable/state-version.ts";
import type { OfflineClock } from "./offline-clock.ts";

export interface MemoryKeyOptions {
  readonly prefix: string;
  readonly key: string;
  readonly keyState: CheckedKeyState;
  readonly stored: string | null;
  readonly clock: OfflineClock;
  /** The value of `step.node`; undefined: each use fails the step. */
  readonly node: unknown;
}

interface MemoryAlarm {
  readonly inMs: number;
  /** By the key's clock. */
  readonly at: number;
  /** The value of `step.alarmTime`. */
  readonly shownAt: number;
  attempts: number;
}

/** Does the owner's part of each step, for `offlineKey` and `offlineActor`. */
export class MemoryKey {
  stored: string | null;
  alarm: MemoryAlarm | null = null;
  readonly #runner: KeyStateRunner;
  #lastStep: Promise<unknown> = Promise.resolve();

  constructor(private readonly options: MemoryKeyOptions) {
    const { prefix, keyState, stored, clock, node = missingNode() } = options;
    this.stored = stored;
    this.#runner = new KeyStateRunner(new Map([[prefix, keyState]]), {
      node: () => node,
      clock: { wallMicros: () => clock.nowMs() * 1e3 },
      logger: stderrLogger,
    });
  }

  /** A copy of the stored state, or of the initial state. */
  decode(): object {
    return this.options.keyState.json.decode(this.options.key, this.stored);
  }

  /** With "due alarm first", one attempt of a due alarm precedes the message, which never gets that attempt's error. */
  async send(data: Uint8Array, order: "due alarm first" | "ignore alarm"): Promise<Uint8Array> {
    const { key, clock } = this.options;
    checkBytes("message", data, MAX_MESSAGE_BYTES);
    return await this.#inTurn(async () => {
      if (order === "due alarm first" && this.alarm !== null && this.alarm.at <= clock.nowMs()) {
        await this.#ring(this.alarm).catch((error: unknown) =>
          stderrLogger.warn("a due alarm has failed", { key, ...errorFields(error) }),
        );
      }
      return await this.#step(data, 1);
    });
  }

  ringAlarm(): Promise<void> {
    return this.#inTurn(async () => {
      if (this.alarm !== null) return await this.#ring(this.alarm);
      const problem = `the key ${JSON.stringify(this.options.key)} has no alarm`;
      throw new HedgerowError("not_found", `${problem}: send a message that sets one`);
    });
  }

  async #ring(alarm: MemoryAlarm): Promise<void> {
    this.options.clock.reach(alarm.at);
    await this.#step(null, ++alarm.attempts);
  }

  #inTurn<Result>(step: () => Promise<Result>): Promise<Result> {
    const result = this.#lastStep.then(step);
    this.#lastStep = result.catch(() => {}); // the step's caller gets its error
    return result;
  }

  async #step(data: Uint8Array | null, attempt: number): Promise<Uint8Array> {
    const { prefix, key, clock } = this.options;
    const alarmAt = this.alarm?.shownAt ?? null;
    const request = { prefix, state: this.stored, data, alarmAt, timeMs: clock.nowMs() };
    const { signal } = new AbortController();
    try {
      const outcome = await this.#runner.run(request, { key, attempt, signal });
      checkBytes("reply", outcome.reply, MAX_MESSAGE_BYTES);
      if (data === null) this.alarm = null;
      this.#commit(outcome);
      return outcome.reply;
    } catch (cause) {
      if (isRejected(cause)) {
        const { message, code, text } = cause;
        throw new HedgerowError("rejected", message, { rejection: { code, text } });
      }
      // A node refuses a newer state before the step begins.
      if (HedgerowError.is(cause, "no_handler") && this.#hasNewerState()) throw cause;
      throw new HedgerowError("handler_failed", messageOf(cause), { cause });
    }
  }

  #hasNewerState(): boolean {
    const stored = this.stored === null ? null : parseJsonObject(this.stored);
    return versionOfFields(stored) > this.options.keyState.json.version;
  }

  #commit({ state, alarmInMs: inMs, alarmAtMs, cancelAlarm, delete: deletes }: StepOutcome): void {
    const { clock } = this.options;
    this.stored = deletes ? null : (state ?? this.stored);
    if (inMs !== undefined) {
      const at = alarmAtMs ?? Math.ceil(clock.nowMs() + inMs);
      this.alarm = { inMs, at, shownAt: alarmAtMs ?? clock.shownMs() + inMs, attempts: 0 };
    } else if (deletes || cancelAlarm) this.alarm = null;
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
