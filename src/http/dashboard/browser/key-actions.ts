import type { PageAction } from "./actions.ts";
import { CallError, call, change, type EntryJson, INVALID_ARGUMENT } from "./api.ts";
import { differenceBlock } from "./difference.ts";
import { element, keyText } from "./dom.ts";
import { clockTime, duration } from "./time.ts";
import { isJson } from "./values.ts";

const MIN_TTL_SECONDS = 1;

/** The page holds no lock, so its write would make the key permanent. */
export const EPHEMERAL_NOTE = "Only the program that holds an ephemeral key can change its value.";

/** A key as the user saw it. Each write is conditional on this version. */
export interface SeenKey {
  readonly key: string;
  /** null: the key is absent or deleted. */
  readonly entry: EntryJson | null;
}

/** An existing key keeps its time of expiry. `newTtl` is the ttl for a key that is absent or deleted. */
export function saveAction(seen: SeenKey, value: string, newTtl?: string): PageAction {
  const { key, entry } = seen;
  let ttl = newTtl;
  return {
    question: `Save ${keyText(key)}?`,
    details: [
      differenceBlock(entry === null ? null : (entry.value ?? ""), value),
      ...warningsOf(entry, value, newTtl).map((text) =>
        element("p", { class: "reason warn" }, text),
      ),
    ],
    verb: "Save",
    async perform({ id, isRepetition }) {
      if (entry?.ephemeral) throw new CallError(INVALID_ARGUMENT, `Not saved. ${EPHEMERAL_NOTE}`);
      const version = versionOf(seen);
      if (entry !== null && !isRepetition) ttl = await readRemainingTtl(entry);
      // Put also works on tables of the first format, but has no ttl.
      if (ttl === undefined) await change("Put", { id, key, value, ifVersion: version });
      else
        await change("Transact", {
          id,
          conditions: [{ key, version }],
          puts: [{ key, value, ttl }],
        });
      return `Saved ${keyText(key)}.`;
    },
  };
}

/** Writes an earlier value as a new version. A deleted key also gets the earlier ttl. */
export function revertAction(seen: SeenKey, earlier: EntryJson): PageAction {
  const { value = "", timestamp = "", ttl } = earlier;
  const question = `Revert ${keyText(seen.key)} to its value of ${clockTime(Date.parse(timestamp))}?`;
  return { ...saveAction(seen, value, ttl), question, verb: "Revert" };
}

/** The rest of the entry's ttl by the database's clock, since the browser's may be wrong. Undefined without a ttl. */
async function readRemainingTtl({ ttl, timestamp = "" }: EntryJson): Promise<string | undefined> {
  if (ttl === undefined) return undefined;
  const { logTime = timestamp } = await call("Status", { askLogTime: true });
  const ageSeconds = Math.max(0, Date.parse(logTime) - Date.parse(timestamp)) / 1e3;
  return `${Math.max(MIN_TTL_SECONDS, Number.parseFloat(ttl) - ageSeconds).toFixed(3)}s`;
}

export function deleteAction(seen: SeenKey): PageAction {
  const { key } = seen;
  return {
    question: `Delete ${keyText(key)}?`,
    details: [
      element(
        "p",
        {},
        "Programs no longer find the key. You can revert while its history is kept.",
      ),
    ],
    verb: "Delete",
    isDestructive: true,
    async perform({ id }) {
      await change("Delete", { id, key, ifVersion: versionOf(seen) });
      return `Deleted ${keyText(key)}.`;
    },
  };
}

function versionOf({ entry }: SeenKey): string {
  return entry === null ? "" : entry.version || entry.id;
}

function warningsOf(entry: EntryJson | null, value: string, newTtl?: string): string[] {
  if (entry === null)
    return newTtl ? [`The key expires again after ${duration(Number.parseFloat(newTtl))}.`] : [];
  const losesJson = isJson(entry.value ?? "") && !isJson(value);
  return losesJson ? ["The value was JSON, and the new one is not."] : [];
}
