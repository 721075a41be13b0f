// Take the client's public names only from its entry, which stays outside this file's bundle. Its step code is not public.
import type { AlarmChange, StepOutcome } from "../api/step-runner.ts";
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

/** The name of the alarm without a name. */
const PLAIN = "";

interface MemoryAlarm {
  readonly name: string;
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
  readonly #alarms = new Map<string, MemoryAlarm>();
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

  alarmOf(name = PLAIN): MemoryAlarm | null {
    return this.#alarms.get(name) ?? null;
  }

  /** Throws `TypeError` for an undeclared name, which a test would otherwise take for a missing alarm. */
  alarmTimeOf(name: string): Date | null {
    if (this.options.keyState.namedAlarms?.has(name) !== true)
      throw new TypeError(`alarmTimeOf: no alarm has the name ${JSON.stringify(name)}: correct it`);
    const alarm = this.alarmOf(name);
    return alarm && new Date(alarm.at);
  }

  /** A copy of the stored state, or of the initial state. */
  decode(): object {
    return this.options.keyState.json.decode(this.options.key, this.stored);
  }

  /** With "due alarm first", one attempt of each due alarm precedes the message, which never gets their errors. */
  async send(data: Uint8Array, order: "due alarm first" | "ignore alarm"): Promise<Uint8Array> {
    const { key, clock } = this.options;
    checkBytes("message", data, MAX_MESSAGE_BYTES);
    return await this.#inTurn(async () => {
      const dueBy = order === "due alarm first" ? clock.nowMs() : -Infinity;
      for (const { name } of this.#inOrder().filter(({ at }) => at <= dueBy)) {
        const alarm = this.alarmOf(name); // an earlier alarm may have changed it
        if (alarm === null || alarm.at > clock.nowMs()) continue;
        await this.#ring(alarm).catch((error: unknown) =>
          stderrLogger.warn("a due alarm has failed", { key, ...errorFields(error) }),
        );
      }
      return await this.#step(data, null);
    });
  }

  /** Fires the alarm with this name, or else the first. */
  ringAlarm(name?: string): Promise<void> {
    return this.#inTurn(async () => {
      const alarm = name === undefined ? this.#inOrder()[0] : this.alarmOf(name);
      if (alarm) return await this.#ring(alarm);
      const named = name === undefined ? "" : ` ${JSON.stringify(name)}`;
      const problem = `the key ${JSON.stringify(this.options.key)} has no alarm${named}`;
      throw new HedgerowError("not_found", `${problem}: send a message that sets one`);
    });
  }

  async #ring(alarm: MemoryAlarm): Promise<void> {
    this.options.clock.reach(alarm.at);
    alarm.attempts++;
    await this.#step(null, alarm);
  }

  #inOrder(): MemoryAlarm[] {
    return [...this.#alarms.values()].sort((a, b) => a.at - b.at || (a.name < b.name ? -1 : 1));
  }

  #inTurn<Result>(step: () => Promise<Result>): Promise<Result> {
    const result = this.#lastStep.then(step);
    this.#lastStep = result.catch(() => {}); // the step's caller gets its error
    return result;
  }

  async #step(data: Uint8Array | null, firing: MemoryAlarm | null): Promise<Uint8Array> {
    const { prefix, key, clock } = this.options;
    const named = this.#inOrder().filter((alarm) => alarm.name !== PLAIN && alarm !== firing);
    const request = {
      prefix,
      state: this.stored,
      data,
      alarmName: firing?.name || undefined,
      alarmAt: this.alarmOf()?.shownAt ?? null,
      namedAlarmTimes: new Map(named.map(({ name, shownAt }) => [name, shownAt])),
      timeMs: clock.nowMs(),
    };
    const attempt = firing?.attempts ?? 1;
    const { signal } = new AbortController();
    try {
      const outcome = await this.#runner.run(request, { key, attempt, signal });
      checkBytes("reply", outcome.reply, MAX_MESSAGE_BYTES);
      if (firing !== null) this.#alarms.delete(firing.name);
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

  #commit(outcome: StepOutcome): void {
    this.stored = outcome.delete ? null : (outcome.state ?? this.stored);
    if (outcome.delete) this.#alarms.clear();
    const now = this.options.clock.nowMs(); // read once, or equal delays could give different times
    this.#changeAlarm(PLAIN, outcome, now);
    for (const change of outcome.namedAlarms ?? []) this.#changeAlarm(change.name, change, now);
  }

  /** As on a node, a past time becomes the present, and a due time keeps the count of a named alarm's attempts. */
  #changeAlarm(name: string, change: AlarmChange, now: number): void {
    const { alarmInMs: inMs, alarmAtMs, cancelAlarm } = change;
    const { clock } = this.options;
    if (cancelAlarm) this.#alarms.delete(name);
    if (inMs === undefined) return;
    const at = Math.ceil(Math.max(now, alarmAtMs ?? now + inMs));
    const attempts = name !== PLAIN && inMs === 0 ? (this.alarmOf(name)?.attempts ?? 0) : 0;
    this.#alarms.set(name, {
      name,
      inMs,
      at,
      shownAt: alarmAtMs === undefined ? clock.shownMs() + inMs : at,
      attempts,
    });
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
