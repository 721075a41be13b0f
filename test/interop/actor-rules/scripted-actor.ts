// The table's actor in TypeScript. It runs offline, and on the node.
import { actor, type KeyStep, method, Rejected } from "../../../src/client/index.ts";
import type { Attempt } from "./case.ts";

const HOUR_MS = 3_600_000;
const POLICIES = {
  a: {},
  b: {},
  twice: { attempts: 2, firstPauseMs: 40 },
  quick: { firstPauseMs: 40, longestPauseMs: 100 },
  eager: { longestPauseMs: 40 },
  slow: { firstPauseMs: HOUR_MS, longestPauseMs: 5 * HOUR_MS },
  daily: { firstPauseMs: 24 * HOUR_MS },
};

interface State {
  count: number;
  scripts: Record<string, string>;
}

const nameOf = (word: string) => (word === "plain" ? undefined : word);

function follow(state: State, step: KeyStep, script: string): string {
  for (const word of script.split(" ")) {
    const [verb, name = "", ...rest] = word.split(":");
    if (verb === "set") step.setAlarm(Number(rest[0]), nameOf(name));
    if (verb === "past") step.setAlarmAt(new Date(step.time.getTime() - 1), name);
    if (verb === "cancel") step.cancelAlarm(nameOf(name));
    if (verb === "on") state.scripts[name] = rest.join(":").replaceAll(",", " ");
    if (verb === "add") state.count++;
    if (verb === "delete") step.delete();
    if (verb === "huge") return "x".repeat(70_000);
    if (verb === "reject-below" && state.count < Number(name)) throw new Rejected("below");
    const fails =
      verb === "fail" ||
      (verb === "fail-until" && step.attempt < Number(name)) ||
      (verb === "fail-below" && state.count < Number(name));
    if (fails) throw new Error("failing on purpose");
  }
  return `${state.count}`;
}

function listPending(_: State, step: KeyStep): string {
  const words = ["plain", ...Object.keys(POLICIES)].flatMap((name) => {
    const time = name === "plain" ? step.alarmTime : step.alarmTimeOf(name);
    return time === null ? [] : `${name}:${time.getTime() - step.time.getTime()}`;
  });
  return words.sort().join(" ");
}

/** `onAttempt` gets the key, and the attempt with its time since the epoch. */
export function scriptedActor(onAttempt: (key: string, attempt: Attempt) => void) {
  const handlerOf = (name: string) => (state: State, step: KeyStep) => {
    onAttempt(step.key, [name, step.attempt, step.time.getTime()]);
    follow(state, step, state.scripts[name] ?? "");
  };
  const alarms = Object.entries(POLICIES).map(
    ([name, policy]) => [name, { ...policy, run: handlerOf(name) }] as const,
  );
  return actor({
    prefix: "scripted/",
    initial: { count: 0, scripts: {} } as State,
    methods: { follow: method([String], follow), pending: method(listPending) },
    onAlarm: handlerOf("plain"),
    alarms: Object.fromEntries(alarms),
  });
}
