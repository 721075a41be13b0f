// The pages in "What is retried" of src/client/transport/DESIGN.md.
import type { Case, Success } from "../case.ts";

const timestamp = "2030-01-01T00:00:00Z";
const entryOf = (key: string) => ({ key, value: "v", id: key, version: key, timestamp });
const nameOf = (key: string) => ({ key, oldest: timestamp, newest: timestamp });

/** Each read, with the field of its items, and its result for the items k/a to k/c. */
const READS = [
  { call: "list", request: "List", field: "entries", itemOf: entryOf, returns: "k/a k/b k/c" },
  { call: "keys", request: "Keys", field: "keys", itemOf: nameOf, returns: "k/a k/b k/c" },
  { call: "history", request: "Get", field: "entries", itemOf: entryOf, returns: 3 },
] as const;

export const PAGES: readonly Case[] = READS.flatMap(({ call, request, field, itemOf, returns }) => {
  const page = (keys: readonly string[], nextPageToken: string): Success => ({
    message: {
      [field]: keys.map((key) => itemOf(key)),
      ...(call === "list" && { cursor: "c1" }),
      nextPageToken,
    },
  });
  return [
    {
      name: `${call} reads each page, also after an empty one, and repeats only the page that has failed`,
      steps: [
        { call, key: "k/" },
        { request, respond: page(["k/a", "k/b"], "second") },
        { request, with: { pageToken: "second" }, respond: page([], "third") },
        { request, with: { pageToken: "third" }, respond: "connection breaks" },
        { request, with: { pageToken: "third" }, respond: page(["k/c"], "") },
        { returns },
      ],
    },
    {
      name: `${call} fails if a later page is refused`,
      steps: [
        { call, key: "k/" },
        { request, respond: page(["k/a"], "second") },
        { request, respond: { error: "forbidden" } },
        { fails: "forbidden" },
      ],
    },
    {
      name: `each page of ${call} has the client's timeout for itself`,
      client: { timeoutMs: 1_500 },
      steps: [
        { call, key: "k/" },
        { request, as: "first", respond: "nothing" },
        { passMs: 900 },
        { respondTo: "first", respond: page(["k/a", "k/b"], "second") },
        { request, as: "second", respond: "nothing" },
        { passMs: 900 },
        { respondTo: "second", respond: page(["k/c"], "") },
        { returns },
      ],
    },
  ];
});
