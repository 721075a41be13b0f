import { lateCausesOf } from "./alarm-counts.ts";
import type { PrefixAlarmsJson } from "./api.ts";
import { counted, element, keyText } from "./dom.ts";
import { link } from "./route.ts";

type LateCause = PrefixAlarmsJson["lateCauses"][number];

/** Each reason why alarms of this state prefix are late, with one such key. */
export function lateCauseNotes(prefix: string): HTMLElement[] {
  return lateCausesOf(prefix).map(prefixNote);
}

/** Why this key's alarm is late. The leader names one key for each cause, so any other key gets all causes of its prefix. */
export function keyLateCauseNotes(prefix: string, key: string): HTMLElement[] {
  const own = lateCausesOf(prefix).find((cause) => cause.key === key);
  if (own === undefined) return lateCauseNotes(prefix);
  return [element("p", { class: "reason warn" }, reasonText(own))];
}

function prefixNote(cause: LateCause): HTMLElement {
  const { count = 0, key } = cause;
  const examples = ` (${counted(count, "alarm")}, ${count === 1 ? "of" : "for example of"} `;
  const example = link("keys", { key }, keyText(key));
  return element("p", { class: "reason warn" }, reasonText(cause), examples, example, ")");
}

function reasonText({ text, error }: LateCause): string {
  return `Alarms are late, since ${text}.${error ? ` The owner reports: ${error}` : ""}`;
}
