import type { HandlerGapJson } from "./api.ts";
import type { Concern } from "./attention.ts";
import { element } from "./dom.ts";

const NAMES: Readonly<Record<string, string>> = {
  keys: "Handlers of keys",
  leadership: "Handlers of the leader",
  broadcasts: "Handlers of broadcasts",
};

const STATES: Readonly<Record<string, string>> = {
  prefix: "no prefix",
  services: "two services",
  rollout: "rollout",
};

/** A gap during a rollout is shown as a warning, and is not counted as a problem. */
export function gapConcern({ role, cause, problem, fix }: HandlerGapJson): Concern {
  const isRollout = cause === "rollout";
  const tone = !isRollout && role === "keys" ? "bad" : "warn";
  return {
    id: problem,
    name: NAMES[role] ?? role,
    isIntended: isRollout,
    state: element("span", { class: `state ${tone}` }, STATES[cause] ?? "differ"),
    text: `${problem}: ${fix}.`,
  };
}
