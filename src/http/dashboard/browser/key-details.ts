import {
  type ActionAttempt,
  actionButton,
  confirmAction,
  mayAct,
  type PageAction,
} from "./actions.ts";
import { deleteActorAction, eraseActorAction, revertActorAction } from "./actor-actions.ts";
import { activitySection } from "./actor-activities.ts";
import { alarmSection, historyNote, readActor, type SeenActor } from "./actor.ts";
import {
  CallError,
  CONFLICT,
  call,
  type EntryJson,
  hasCode,
  isPageForgotten,
  NOT_SUPPORTED,
  reasonOf,
} from "./api.ts";
import { differenceBlock } from "./difference.ts";
import { button, byId, counted, element, facts, keyed, keyText, show, showText } from "./dom.ts";
import { editedState, revertedState, withLineEnds } from "./edited-value.ts";
import {
  deleteAction,
  EPHEMERAL_NOTE,
  revertAction,
  type SeenKey,
  saveAction,
} from "./key-actions.ts";
import { reloadKeyTree } from "./key-tree.ts";
import { Poller } from "./poller.ts";
import { callSection, readKeyCalls, type SeenCalls } from "./queued-calls.ts";
import { link, parameter } from "./route.ts";
import { runningSection } from "./running-steps.ts";
import { stateWarnings, storedStateWarnings } from "./state-warnings.ts";
import { fullTime } from "./time.ts";
import { formatValue, valueBlock } from "./values.ts";

const EVERY_MS = 3_000;
/** Versions that each click adds. */
const PAGE = 10;

/** The newest versions of a key, and one more for the difference of the last. */
interface Versions {
  readonly key: string;
  readonly entries: readonly EntryJson[];
  readonly isComplete: boolean;
}

interface Draft {
  text: string;
  /** The value with which the edit began. A state keeps that value's version, even if a step has migrated it since. */
  readonly original: string;
  /** The version that the text replaces. */
  base: SeenKey;
  /** After a conflict: the other writer's change. */
  conflict: HTMLElement | null;
}

let selected = "";
let pages = 1;
let versions: Versions | null = null;
let owner = "";
/** Why the last read has failed; empty if it has not. */
let problem = "";
/** null: the key is no actor. undefined: that is not known yet, so the page offers no action. */
let actor: SeenActor | null | undefined;
/** null until the first read. */
let queued: SeenCalls | null = null;
/** Unsaved texts by key. They outlast conflicts and visits to other keys. */
const drafts = new Map<string, Draft>();

/** Follows the selected key. Reads the history only when the newest version has changed. */
export const keyPoller = new Poller(async () => {
  const key = selected;
  if (key === "") return EVERY_MS;
  try {
    if (versions === null || (await hasChanged(versions))) await readVersions(key);
    owner = await readOwner(key);
    const read = await readActor(key, key === selected ? actor : null);
    // An ordinary key has calls only after a mistyped prefix, so one empty read is enough.
    const isUnqueued = read === null && queued?.key === key && queued.calls.length === 0;
    const calls = isUnqueued ? queued : await readKeyCalls(key);
    if (key === selected) {
      actor = read;
      queued = calls;
      problem = "";
    }
  } catch (error) {
    if (key === selected) problem = reasonOf(error);
  }
  draw();
  return EVERY_MS;
});

export function openKey(): void {
  const key = parameter("key");
  if (key !== selected) [selected, pages, versions, owner, actor] = [key, 1, null, "", undefined];
  byId("keys-view").classList.toggle("selected", key !== "");
  byId<HTMLAnchorElement>("all-keys").href = link("keys", { prefix: parameter("prefix") }).href;
  byId<HTMLTextAreaElement>("draft").value = drafts.get(key)?.text ?? "";
  problem = "";
  draw();
  keyPoller.refresh();
}

async function hasChanged({ key, entries: [shown] }: Versions): Promise<boolean> {
  const { entries: [newest] = [] } = await call("Get", { key, limit: 1 });
  return newest?.timestamp !== shown?.timestamp;
}

async function readVersions(key: string): Promise<Versions> {
  const limit = pages * PAGE + 1;
  const entries: EntryJson[] = [];
  let pageToken = "";
  // A response has at most 1 MiB, so large values get fewer versions.
  for (let calls = 0; calls <= pages && (calls === 0 || pageToken !== ""); calls++) {
    const page = await call("Get", { key, limit, pageToken });
    entries.push(...(page.entries ?? []));
    pageToken = page.nextPageToken ?? "";
  }
  const read = { key, entries, isComplete: pageToken === "" && entries.length < limit };
  if (key === selected) versions = read;
  return read;
}

/** Empty without shards. */
async function readOwner(key: string): Promise<string> {
  try {
    const { owner, shard = 0 } = await call("Owner", { key });
    return `${owner || "none"}, shard ${shard}`;
  } catch (error) {
    return hasCode(error, NOT_SUPPORTED) ? "" : reasonOf(error);
  }
}

function seenOf({ key, entries: [newest] }: Versions): SeenKey {
  return { key, entry: newest === undefined || newest.deleted ? null : newest };
}

/** The versions that are drawn. Formatting is slow for large values, so it is repeated only after a change. */
let drawn: { versions: Versions | null; hasActions: boolean; hasCalls: boolean } | null = null;

function draw(): void {
  const draft = drafts.get(selected);
  const seen = versions && seenOf(versions);
  const hasActions = mayAct() && actor !== undefined;
  show("key", ...breadcrumbs(selected));
  showText("key-error", problem);
  byId("actor-badge").hidden = !actor;
  const warnings =
    actor && seen?.entry ? storedStateWarnings(selected, seen.entry, versions?.entries[1]) : [];
  show("state-warnings", ...warnings.map(warningNote));
  show("key-facts", seen?.entry ? factsOf(seen.entry) : null);
  show("key-actions", ...(seen === null || draft || !hasActions ? [] : buttonsOf(seen)));
  show("actor-steps", ...(actor ? runningSection(actor.running, actor.problems) : []));
  show("actor-calls", ...(queued?.key === selected ? callSection(queued, reloading) : []));
  show("actor-alarms", ...(actor ? alarmSection(actor, Boolean(seen?.entry), reloading) : []));
  show("actor-activities", ...activitySection(actor?.activities ?? [], reloading));
  show("history-note", ...(actor ? historyNote(actor) : []));
  const conflict = draft?.conflict ?? null;
  if (byId("conflict").firstChild !== conflict) byId("conflict").replaceChildren(conflict ?? "");
  byId("editor").hidden = draft === undefined;
  byId("value").hidden = draft !== undefined || (versions === null && problem !== "");
  byId("history").hidden = !versions?.entries.length;
  byId("more-versions").hidden = versions?.isComplete ?? true;
  const hasCalls = queued?.key === selected && queued.calls.length > 0;
  if (
    drawn?.versions === versions &&
    drawn.hasActions === hasActions &&
    drawn.hasCalls === hasCalls
  )
    return;
  drawn = { versions, hasActions, hasCalls };
  const unknown = hasCalls ? "This key has no state yet." : "There is no such key.";
  const absent = versions?.entries.length ? "This key is deleted." : unknown;
  const note = element("p", { class: "note" }, seen === null ? "Loading…" : absent);
  show("value", seen?.entry ? valueBlock(seen.entry.value ?? "") : note);
  show("versions", ...(versions === null ? [] : versionItems(versions, hasActions)));
}

function warningNote(text: string): HTMLElement {
  return element("p", { class: "reason warn" }, text);
}

/** The key, with a link to each of its folders. */
function breadcrumbs(key: string) {
  const parts = key.split(/(?<=\/)/);
  return parts.map((part, i) => {
    const prefix = parts.slice(0, i + 1).join("");
    return i === parts.length - 1 ? keyText(part) : link("keys", { prefix }, keyText(part));
  });
}

function factsOf({ timestamp = "", ttl, ephemeral, value = "" }: EntryJson): HTMLElement {
  const written = Date.parse(timestamp);
  const expiry = ttl && fullTime(written + Number.parseFloat(ttl) * 1e3);
  return facts({
    Written: fullTime(written),
    Expires: expiry || (ephemeral ? "with its lock or node" : "never"),
    Size: counted(new Blob([value]).size, "byte"),
    Owner: owner,
  });
}

function buttonsOf(seen: SeenKey) {
  const { key, entry } = seen;
  const shown = actor;
  const remove = actionButton("Delete", `Delete ${keyText(key)}`, () =>
    reloading(shown ? deleteActorAction(deleteAction(seen), shown) : deleteAction(seen)),
  );
  // A deleted actor still has its history and the ids of its calls.
  const erase = shown
    ? actionButton("Erase", `Erase ${keyText(key)}`, () => reloading(eraseActorAction(shown)))
    : null;
  const edit = entry?.ephemeral
    ? element("small", {}, EPHEMERAL_NOTE)
    : button(entry ? "Edit" : "Create", () => startDraft(seen));
  return [edit, entry && remove, erase];
}

function versionItems(shown: Versions, hasActions: boolean): HTMLLIElement[] {
  const { entries, isComplete } = shown;
  const seen = seenOf(shown);
  return (isComplete ? entries : entries.slice(0, -1)).map((entry, i) => {
    const { value = "", timestamp = "", leader = "", id, deleted } = entry;
    const previous = entries[i + 1];
    const before = previous === undefined || previous.deleted ? null : (previous.value ?? "");
    const time = new Date(timestamp).toLocaleString(undefined, {
      dateStyle: "medium",
      timeStyle: "medium",
      hourCycle: "h23",
    });
    const revert = actionButton("Revert to this", `Revert to this version of ${time}`, () => {
      if (!actor) return reloading(revertAction(seen, entry));
      const state = revertedState(value, seen.entry?.value ?? "");
      return reloading(revertActorAction(revertAction(seen, { ...entry, value: state }), actor));
    });
    const offer = deleted || !hasActions || (seen.entry ?? entry).ephemeral ? null : revert;
    const item = element(
      "li",
      {},
      element(
        "div",
        { class: "title" },
        element(
          "span",
          {},
          element("time", {}, time),
          element("small", { title: `id ${id}` }, ` through ${leader}`),
        ),
        i === 0 ? element("span", { class: "badge" }, "newest") : offer,
      ),
      deleted ? element("p", { class: "state bad" }, "deleted") : differenceBlock(before, value),
    );
    return keyed(`${timestamp} ${id}`, item);
  });
}

/** Shows the key's new state after the action, also after a conflict. */
function reloading(action: PageAction): PageAction {
  const key = selected;
  const existed = versions !== null && seenOf(versions).entry !== null;
  const perform = async (attempt: ActionAttempt) => {
    try {
      const notice = await action.perform(attempt);
      if (!existed || action.isDestructive) reloadKeyTree();
      return notice;
    } catch (error) {
      if (!hasCode(error, CONFLICT)) throw error;
      throw new CallError(
        CONFLICT,
        `${key} has changed meanwhile: cancel, and look at its new version.`,
      );
    } finally {
      keyPoller.refresh();
    }
  };
  return { ...action, perform };
}

function startDraft(base: SeenKey): void {
  const original = base.entry?.value ?? "";
  input.value = original;
  drafts.set(base.key, { text: input.value, original, base, conflict: null });
  draw();
  byId("draft").focus();
}

/** Prepares the editor for a key that is absent. The editor appears when the key is opened. */
export function draftNewKey(key: string): void {
  const base = { key, entry: null };
  if (!drafts.has(key)) drafts.set(key, { text: "", original: "", base, conflict: null });
  if (key === selected) openKey();
}

function endDraft(key: string): void {
  drafts.delete(key);
  draw();
}

function saveDraft(draft: Draft): void {
  const { key, entry } = draft.base;
  const stored = entry?.value ?? "";
  const text = actor ? editedState(draft.text, draft.original) : withLineEnds(draft.text, stored);
  const action = reloading(saveAction(draft.base, text));
  const perform = async (attempt: ActionAttempt) => {
    try {
      const notice = await action.perform(attempt);
      endDraft(key);
      return notice;
    } catch (error) {
      if (!hasCode(error, CONFLICT)) throw error;
      const newest = seenOf(await readVersions(key));
      // The other writer may be an earlier dialog, whose response was lost.
      if (newest.entry !== null && (newest.entry.value ?? "") === text) {
        endDraft(key);
        return `${keyText(key)} has this value already.`;
      }
      if (attempt.isRepetition) throw error;
      draft.base = newest;
      draft.conflict = conflictNote(entry, draft.base.entry);
      draw();
      return `Not saved: ${key} has changed meanwhile.`;
    }
  };
  const warnings = actor ? stateWarnings(text, entry?.value) : [];
  confirmAction({ ...action, details: [...action.details, ...warnings.map(warningNote)], perform });
}

function conflictNote(before: EntryJson | null, after: EntryJson | null): HTMLElement {
  const change = after === null ? "deleted" : "changed";
  const text = `Not saved: another writer has ${change} the key. Your text is kept. Save again to replace that change.`;
  const difference = after && differenceBlock(before && (before.value ?? ""), after.value ?? "");
  return element("div", {}, element("p", { class: "reason warn" }, text), difference);
}

const input = byId<HTMLTextAreaElement>("draft");
const keepText = () => {
  const draft = drafts.get(selected);
  if (draft !== undefined) draft.text = input.value;
};
input.oninput = keepText;
byId("format").onclick = () => {
  input.value = formatValue(input.value);
  keepText();
};
byId("discard").onclick = () => {
  endDraft(selected);
  byId("key").focus();
};
byId("editor").onsubmit = (event) => {
  event.preventDefault();
  const draft = drafts.get(selected);
  if (draft !== undefined) saveDraft(draft);
};
byId("more-versions").onclick = () => {
  pages++;
  readVersions(selected).then(draw, (error) => showText("key-error", reasonOf(error)));
};
addEventListener("beforeunload", (event) => {
  if (drafts.size > 0 && !isPageForgotten()) event.preventDefault();
});
