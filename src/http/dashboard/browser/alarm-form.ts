import type { ActionAttempt } from "./actions.ts";
import { alarmTitle } from "./alarms.ts";
import { type AlarmJson, CallError, call, INVALID_ARGUMENT, reasonOf } from "./api.ts";
import { button, element } from "./dom.ts";
import { fullTime, localTimeText, now, relativeTime } from "./time.ts";

/** Milliseconds that a time may lie in the past. An earlier time is probably mistyped, and would fire the alarm at once. */
const MAX_PAST_MS = 60_000;
const PAST_TIME = "This time is in the past: correct it, or press Now to fire the alarm at once.";

/** An alarm as the user has typed it. */
export interface TypedAlarm {
  /** Empty: the alarm without a name. */
  readonly name: string;
  /** Milliseconds since the epoch. */
  readonly time: number;
}

/** The fields of a dialog that sets an alarm. */
export class AlarmForm {
  readonly element: HTMLElement;
  readonly #name = element("input", {
    id: "alarm-name",
    list: "alarm-names",
    placeholder: "empty: the unnamed alarm",
    autocomplete: "off",
    autocapitalize: "off",
    spellcheck: "false",
  });
  readonly #names = element("datalist", { id: "alarm-names" });
  readonly #time = element("input", { id: "alarm-time", type: "datetime-local", step: "1" });
  readonly #effect = element("p", { id: "alarm-effect", class: "note", role: "status" });

  /** With `moved`, the form asks only for the new time of that alarm. */
  constructor(
    private readonly key: string,
    private readonly present: readonly AlarmJson[],
    moved?: AlarmJson,
  ) {
    const zone = Intl.DateTimeFormat().resolvedOptions().timeZone;
    const nameField = element(
      "div",
      {},
      element("label", { for: "alarm-name" }, "Name"),
      this.#name,
      this.#names,
    );
    const nowButton = button("Now", () => this.#fillTime(now()));
    this.element = element(
      "div",
      { class: "alarm-form" },
      moved === undefined ? nameField : null,
      element("label", { for: "alarm-time" }, `Time (${zone})`),
      element("div", { class: "tools" }, this.#time, nowButton),
      this.#effect,
    );
    this.element.oninput = () => this.#showEffect();
    this.#name.value = moved?.name ?? "";
    if (moved?.time) this.#fillTime(Date.parse(moved.time));
    if (moved === undefined) void this.#suggestNames();
  }

  /** Throws a `CallError` for an incomplete or past time, and for a name that the actor's owner does not declare. */
  async read({ isRepetition }: ActionAttempt): Promise<TypedAlarm> {
    const { name, time } = this.#typed();
    if (isRepetition) return { name, time }; // the time may have passed since
    if (Number.isNaN(time)) refuse(this.#time, "The alarm has no time: choose a date and a time.");
    if (isPast(time)) refuse(this.#time, PAST_TIME);
    const declared = await this.#readDeclared();
    if (declared === null || declared.includes(name)) return { name, time };
    const choice = declared.map((each) => each || "no name").join(" or ");
    const fix = choice === "" ? "roll out its handler first" : `give ${choice}`;
    return refuse(this.#name, `The actor's service does not declare ${alarmTitle(name)}: ${fix}.`);
  }

  /** Resolves to null if the key has no owner that responds. */
  async #readDeclared(): Promise<readonly string[] | null> {
    const { declared } = await call("GetActor", { key: this.key });
    return declared ? (declared.names ?? []) : null;
  }

  async #suggestNames(): Promise<void> {
    const declared = await this.#readDeclared().catch((error: unknown) => {
      this.#effect.textContent = `The declared alarms are unknown: ${reasonOf(error)}`;
      return null;
    });
    const names = (declared ?? this.present.map(({ name = "" }) => name)).filter(Boolean);
    this.#names.replaceChildren(...names.map((value) => element("option", { value })));
  }

  #typed(): TypedAlarm {
    return { name: this.#name.value.trim(), time: Date.parse(this.#time.value) };
  }

  #fillTime(ms: number): void {
    this.#time.value = localTimeText(ms);
    this.#showEffect();
  }

  #showEffect(): void {
    const { name, time } = this.#typed();
    const replaced = this.present.find((alarm) => (alarm.name ?? "") === name)?.time;
    const isMoved = replaced !== undefined && Math.abs(Date.parse(replaced) - time) >= 1_000;
    const instead = isMoved ? `, instead of ${fullTime(Date.parse(replaced))}` : "";
    const when = time <= now() ? "at once" : relativeTime(time);
    const effect = isPast(time) ? PAST_TIME : `It fires ${when}${instead}.`;
    this.#effect.textContent = Number.isNaN(time) ? "" : effect;
  }
}

function isPast(time: number): boolean {
  return time < now() - MAX_PAST_MS;
}

function refuse(field: HTMLElement, problem: string): never {
  field.focus();
  throw new CallError(INVALID_ARGUMENT, problem);
}
