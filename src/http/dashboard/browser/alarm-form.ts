import { type AlarmJson, CallError, INVALID_ARGUMENT } from "./api.ts";
import { button, element } from "./dom.ts";
import { fullTime, localTimeText, now, relativeTime } from "./time.ts";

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
  readonly #time = element("input", { id: "alarm-time", type: "datetime-local", step: "1" });
  readonly #effect = element("p", { id: "alarm-effect", class: "note", role: "status" });

  /** With `moved`, the form asks only for the new time of that alarm. */
  constructor(
    private readonly present: readonly AlarmJson[],
    moved?: AlarmJson,
  ) {
    const zone = Intl.DateTimeFormat().resolvedOptions().timeZone;
    const names = present.map(({ name }) => (name ? element("option", { value: name }) : null));
    const nameField = element(
      "div",
      {},
      element("label", { for: "alarm-name" }, "Name"),
      this.#name,
      element("datalist", { id: "alarm-names" }, ...names),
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
  }

  /** Throws a `CallError` while the time is incomplete. */
  read(): TypedAlarm {
    const typed = this.#typed();
    if (!Number.isNaN(typed.time)) return typed;
    this.#time.focus();
    throw new CallError(INVALID_ARGUMENT, "The alarm has no time: choose a date and a time.");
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
    this.#effect.textContent = Number.isNaN(time) ? "" : `It fires ${when}${instead}.`;
  }
}
