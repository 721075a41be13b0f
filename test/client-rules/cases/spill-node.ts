// The node of a spill store, for the cases of several topics.
import type { Fields, Response, Step, Success } from "../case.ts";

export const HANDLE = "hedgerow-spill:1";

export function storeWith(fields: Fields = {}): Success {
  const limits = { expiry: "600s" };
  const store = { name: "s", handle: HANDLE, maxRecordBytes: 2_000_000, limits, ...fields };
  return { message: { store } };
}

/** The program opens the store "s". By default a keep-alive is due after 10 s. */
export function opened(fields: Fields = {}): Step[] {
  return [
    { call: "spill", name: "s" },
    { request: "SpillOpen", with: { name: "s" }, respond: storeWith(fields) },
    { returns: HANDLE },
  ];
}

/** The request that delays the store's expiry after `overloaded`. */
export const KEPT_ALIVE: Step = {
  request: "SpillFind",
  with: { store: HANDLE },
  respond: storeWith(),
};

export const STORED: Success = { message: { writer: "7" } };

/** The program also opens a writer. Its first request has no records, and gets the number 7. */
export function writing(fields: Fields = {}): Step[] {
  return [
    ...opened(fields),
    {
      whenever: "SpillAppend",
      with: { handle: HANDLE, writer: null, records: "" },
      respond: STORED,
    },
    { call: "writer", returns: null },
  ];
}

/** The program appends these words without waiting. */
export function append(script: string): Step {
  return { call: "append", script, returns: null };
}

/** The request with the writer's records from the index `first`. */
export function appended(first: number, records: string, respond: Response = STORED) {
  const fields = { handle: HANDLE, writer: "7", first: first ? String(first) : null, records };
  return { request: "SpillAppend", with: fields, respond } as const;
}

/** The request for the records from the index `from`. Only the first of an iteration has no `to`. */
export function fetched(from: number, to: number | null, respond: Response) {
  const fields = { handle: HANDLE, from: from ? String(from) : null, to: to && String(to) };
  return { request: "SpillFetch", with: fields, respond } as const;
}

export function records(words: string | Fields, to: number): Success {
  return { message: { records: words, to: String(to) } };
}
