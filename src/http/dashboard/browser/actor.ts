import { actionButton, type PageAction } from "./actions.ts";
import { hasStatePrefix } from "./alarm-counts.ts";
import { cancelAlarmAction, retryAlarmAction, setAlarmAction } from "./alarm-actions.ts";
import { alarmError, alarmLabel, alarmName, alarmTitle, LATE } from "./alarms.ts";
import {
  type ActivityJson,
  type AlarmJson,
  call,
  hasCode,
  NOT_SUPPORTED,
  type RunningStepJson,
  type StepProblemJson,
} from "./api.ts";
import { type Child, element, keyed } from "./dom.ts";
import { keyLateCauseNotes } from "./late-causes.ts";
import { duration } from "./time.ts";

const DEFAULT_HISTORY_MS = 60_000;

/** What an actor has beside its state. */
export interface SeenActor {
  readonly key: string;
  readonly prefix: string;
  /** Milliseconds for which the prefix keeps a replaced state. */
  readonly historyMs: number;
  readonly alarms: readonly AlarmJson[];
  /** The names of the alarms that the owner's service declares. Empty if the key has no owner that responds. */
  readonly declared: readonly string[];
  readonly activities: readonly ActivityJson[];
  readonly running: readonly RunningStepJson[];
  readonly problems: readonly StepProblemJson[];
}

/** Resolves to null for an ordinary key. `last` is the previous result for this key; undefined if there is none. */
export async function readActor(
  key: string,
  last: SeenActor | null | undefined,
): Promise<SeenActor | null> {
  if (last === null && !hasStatePrefix(key)) return null;
  const { prefixes = [], history } = await call("StatePrefixes").catch((error: unknown) => {
    if (hasCode(error, NOT_SUPPORTED)) return { prefixes: [], history: undefined };
    throw error;
  });
  const prefix = prefixes.find((each) => key.startsWith(each));
  if (prefix === undefined) return null;
  // A key sorts before all other keys that begin with it, and a page has all alarms of its last key.
  const { alarms = [] } = await call("Alarms", { prefix: key, limit: 1 });
  const historyMs = history?.msByPrefix?.[prefix] ?? DEFAULT_HISTORY_MS;
  const live = await readAtOwner(key);
  return { key, prefix, historyMs, ...live, alarms: alarms.filter((alarm) => alarm.key === key) };
}

async function readAtOwner(
  key: string,
): Promise<Pick<SeenActor, "declared" | "activities" | "running" | "problems">> {
  try {
    const {
      declared,
      activities = [],
      running = [],
      problems = [],
    } = await call("GetActor", { key });
    return { declared: declared?.names ?? [], activities, running, problems };
  } catch (error) {
    if (hasCode(error, NOT_SUPPORTED))
      return { declared: [], activities: [], running: [], problems: [] };
    throw error;
  }
}

/** The actor's alarms with their buttons. `reloading` makes an action show its result. */
export function alarmSection(
  actor: SeenActor,
  hasState: boolean,
  reloading: (action: PageAction) => PageAction,
): Child[] {
  const { key, alarms } = actor;
  const offer = (text: string, label: string, actionOf: () => PageAction) =>
    hasState ? actionButton(text, label, () => reloading(actionOf())) : null;
  const items = alarms.map((alarm) => {
    const title = alarmTitle(alarm.name);
    const buttons = element(
      "span",
      { class: "tools" },
      alarm.error ? offer("Retry", `Retry ${title}`, () => retryAlarmAction(alarm)) : null,
      offer("Set time", `Set time of ${title}`, () => setAlarmAction(key, alarms, alarm)),
      offer("Cancel", `Cancel ${title}`, () => cancelAlarmAction(alarm)),
    );
    const facts = element("div", {}, alarmName(alarm), alarmLabel({ ...alarm, name: "" }));
    const row = element("div", { class: "title" }, facts, buttons);
    return keyed(JSON.stringify(alarm.name ?? ""), element("li", {}, row, alarmError(alarm)));
  });
  const add = offer("Set an alarm", `Set an alarm of ${key}`, () => setAlarmAction(key, alarms));
  return [
    element("div", { class: "title" }, element("h3", {}, "Alarms"), add),
    items.length === 0
      ? element("p", { class: "note" }, "No alarm is set.")
      : element("ul", { class: "alarms" }, ...items),
    ...(alarms.some(({ phase }) => phase === LATE) ? keyLateCauseNotes(actor.prefix, key) : []),
    hasState ? unsetNote(actor) : null,
  ];
}

function unsetNote({ alarms, declared }: SeenActor): Child {
  const unset = declared.filter((name) => !alarms.some((set) => (set.name ?? "") === name));
  if (unset.length === 0) return null;
  const names = unset.map((name) => name || "(no name)").join(", ");
  return element("p", { class: "note" }, `Declared, but not set: ${names}`);
}

/** How long the history of the actor lasts, with the command for a longer one if the prefix has none. */
export function historyNote({ prefix, historyMs }: SeenActor): Child[] {
  const kept = `A replaced version is kept for ${duration(historyMs / 1e3)}.`;
  if (historyMs > DEFAULT_HISTORY_MS) return [kept];
  // The page cannot load `printedCommand`. Single quotes are enough, since a state prefix has no quote.
  const word = /^[\w.:/-]+$/.test(prefix) ? prefix : `'${prefix}'`;
  const words = prefix.startsWith("-")
    ? `--keep-history 30d -- ${word}`
    : `${word} --keep-history 30d`;
  const command = element("code", {}, `hedgerow states add ${words}`);
  return [`${kept} To keep more, run `, command];
}
