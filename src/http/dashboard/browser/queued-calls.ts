import { actionButton, type PageAction } from "./actions.ts";
import {
  call,
  change,
  HANDLER_WAIT_MS,
  hasCode,
  NOT_SUPPORTED,
  type QueuedCallJson,
  reasonOf,
} from "./api.ts";
import { type Child, counted, element, keyed, keyText, multiline } from "./dom.ts";
import { fullTime } from "./time.ts";

/** Calls that a view lists. The command line lists all. */
export const MAX_LISTED = 20;
const SHOWN_CHARACTERS = 300;
const TONES: Readonly<Record<string, string>> = { waiting: "good", failed: "bad", stopped: "bad" };

/** The first queued calls of one key. */
export interface SeenCalls {
  readonly key: string;
  readonly calls: readonly QueuedCallJson[];
  readonly hasMore: boolean;
  /** Why the calls could not be read; empty if they could. */
  readonly problem: string;
}

/** A failure becomes the result's `problem`, so it does not hide the key's state and alarms. */
export async function readKeyCalls(key: string): Promise<SeenCalls> {
  try {
    const { calls = [], next = "" } = await call("ListQueuedCalls", { key, limit: MAX_LISTED });
    return { key, calls, hasMore: next !== "", problem: "" };
  } catch (error) {
    const problem = hasCode(error, NOT_SUPPORTED) ? "" : reasonOf(error);
    return { key, calls: [], hasMore: false, problem };
  }
}

/** The key's calls with their buttons; nothing if it has none. `reloading` makes an action show its result. */
export function callSection(
  { key, calls, hasMore, problem }: SeenCalls,
  reloading: (action: PageAction) => PageAction,
): Child[] {
  if (problem !== "")
    return [element("p", { class: "reason warn" }, `Cannot read the queued calls: ${problem}`)];
  if (calls.length === 0) return [];
  const offer = (text: string, object: string, actionOf: () => PageAction) =>
    actionButton(text, `${text} ${object}`, () => reloading(actionOf()));
  const items = calls.map((queued) => {
    const title = `the call ${queued.id}`;
    const retry = queued.error ? offer("Retry", title, () => retryAction(queued)) : null;
    const discard = offer("Discard", title, () => discardAction(key, queued));
    return callItem(queued, callLabel(queued), element("span", { class: "tools" }, retry, discard));
  });
  const discardAll = offer("Discard all", `calls of ${keyText(key)}`, () =>
    discardAction(key, null),
  );
  return [
    element("div", { class: "title" }, element("h3", {}, "Queued calls"), discardAll),
    element("ul", { class: "alarms" }, ...items),
    hasMore
      ? element("p", { class: "note" }, 'There are more: "hedgerow inbox calls" lists all.')
      : null,
  ];
}

/** A call's message and error, below a line with `title`. */
export function callItem(
  { id, message = "", error }: QueuedCallJson,
  ...title: Child[]
): HTMLLIElement {
  const shown =
    message.length > SHOWN_CHARACTERS ? `${message.slice(0, SHOWN_CHARACTERS)}…` : message;
  const item = element(
    "li",
    {},
    element("div", { class: "title" }, ...title),
    element("code", { title: `id ${id}` }, shown),
    error ? element("p", { class: "reason bad alarm-error" }, multiline(error)) : null,
  );
  return keyed(id, item);
}

export function callLabel({ phase, queued = "", attempts = 0 }: QueuedCallJson): HTMLElement {
  const tried = attempts === 0 ? "" : ` · ${counted(attempts, "attempt")}`;
  return element(
    "span",
    {},
    phaseLabel(phase),
    ` · queued ${fullTime(Date.parse(queued))}${tried}`,
  );
}

export function phaseLabel(phase: string, text = phase): HTMLElement {
  return element("span", { class: `state ${TONES[phase] ?? "warn"}` }, text);
}

function callDetails(queued: QueuedCallJson): HTMLElement {
  return element("ul", { class: "alarms" }, callItem(queued, callLabel(queued)));
}

function retryAction(queued: QueuedCallJson): PageAction {
  const { key, id, phase } = queued;
  const effect =
    phase === "rejected"
      ? "The call gets a new id, and runs after the actor's waiting calls."
      : "The call runs at once, with new attempts.";
  return {
    question: `Retry this call of ${keyText(key)}?`,
    details: [element("p", {}, `${effect} Repair the cause first.`), callDetails(queued)],
    verb: "Retry",
    async perform({ isRepetition }) {
      const { retried } = await change("RetryQueuedCalls", { key, id }, HANDLER_WAIT_MS);
      if (retried) return `Retrying the call of ${keyText(key)}.`;
      return isRepetition
        ? "The call no longer awaits a retry, probably because of the earlier attempt."
        : "Nothing was retried: the call no longer awaits a retry.";
    },
  };
}

/** `queued` is null for all calls of the key. */
function discardAction(key: string, queued: QueuedCallJson | null): PageAction {
  const effect =
    "A discarded call never runs, although the service has committed its own rows. This cannot be undone.";
  const unseen = "This includes the calls that this page does not show.";
  let pages: readonly (readonly string[])[] = [];
  return {
    question: `Discard ${queued ? "this call" : "all calls"} of ${keyText(key)}?`,
    details: [
      element("p", {}, effect),
      queued ? callDetails(queued) : element("p", { class: "reason warn" }, unseen),
    ],
    verb: "Discard",
    isDestructive: true,
    async perform({ isRepetition }) {
      // With `all`, a repetition would also discard the calls that were queued since the first attempt.
      if (queued === null && !isRepetition) pages = await readCallIds(key);
      const requests = queued
        ? [{ key, id: queued.id }]
        : pages.map((ids) => ({ prefix: key, chosen: { ids } }));
      let count = 0;
      for (const request of requests)
        count += (await change("DiscardQueuedCalls", request, HANDLER_WAIT_MS)).discarded ?? 0;
      if (count > 0) return `Discarded ${counted(count, "call")} of ${keyText(key)}.`;
      return isRepetition
        ? "Nothing is left to discard, probably because of the earlier attempt."
        : "Nothing was discarded: the call may have taken effect meanwhile.";
    },
  };
}

/** The ids of all queued calls of a key, in pages. */
async function readCallIds(key: string): Promise<string[][]> {
  const pages: string[][] = [];
  let after = "";
  do {
    const { calls = [], next = "" } = await call("ListQueuedCalls", { key, after });
    if (calls.length > 0) pages.push(calls.map(({ id }) => id));
    after = next;
  } while (after !== "");
  return pages;
}
