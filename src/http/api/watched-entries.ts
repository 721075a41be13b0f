import type { LogEntry } from "../../api/keys.ts";
import type { Entry } from "../../gen/hedgerow/v1/hedgerow_pb.ts";
import { hasSameFields } from "../connect/last-encoded.ts";
import { entryToWire } from "./log-reads.ts";

/** One list is enough, since the watchers that share a read get its entries one after another. */
let last: { readonly entries: readonly LogEntry[]; readonly wire: Entry[] } = {
  entries: [],
  wire: [],
};

/** Converts a watcher's entries. Equal lists in a row get the same array, which is then encoded once. Do not change it. */
export function watchedToWire(entries: readonly LogEntry[]): Entry[] {
  if (!hasSameEntries(entries, last.entries)) last = { entries, wire: entries.map(entryToWire) };
  return last.wire;
}

export function hasSameEntries(a: readonly LogEntry[], b: readonly LogEntry[]): boolean {
  return a.length === b.length && a.every((entry, i) => hasSameFields(entry, b[i] as LogEntry));
}
