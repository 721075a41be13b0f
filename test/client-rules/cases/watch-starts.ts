// "Starting a key's watch" of src/client/transport/feed/DESIGN.md.
import type { Case, Fields, Response, Step } from "../case.ts";
import { entry, getsChanges, prefixRequest, version, watchingKey } from "./items.ts";
import { ABSENT, WRITTEN } from "./responses.ts";

const WITH_INITIAL: Step = { call: "watch", key: "k", initial: true };
const NO_DATABASE = { error: "unavailable", saying: "the database is down" } as const;

const found = (...entries: Fields[]): Response => ({ message: { entries } });

/** The stream opens after this id, and the watch yields version 3. */
const continuesAfter = (fromId: string): Step[] => [
  { request: "WatchLog", with: { fromId }, respond: version(3) },
  { yields: "v3", of: "k" },
];

const noAppendRow = (n: number): Fields => ({ ...entry("k", n, 1), id: "-", version: `-@${n}` });

/** The key has only a `-` row, whose version the next node refuses. */
const REFUSED_ROW: Step[] = [
  { whenever: "Get", respond: found(noAppendRow(1)) },
  { call: "watch", key: "k", fromNow: true },
  {
    request: "WatchLog",
    with: { fromId: "-@1" },
    respond: { message: { entry: noAppendRow(2) }, next: "connection breaks" },
  },
  { yields: "-" },
  { request: "WatchLog", with: { fromId: "-@2" }, as: "resumed", respond: "opened" },
];
const REFUSAL: Step = { respondTo: "resumed", respond: { error: "invalid_argument" } };

const putOf = (key: string): Step => ({ call: "put", key, as: "put" });
const WRITES: Step[] = [
  { request: "Put", afterMs: 0, respond: WRITTEN },
  { returns: "v1", of: "put" },
];

export const WATCH_STARTS: readonly Case[] = [
  {
    name: "a put waits until an earlier watch of its key has its position, and a put of another key does not",
    steps: [
      { whenever: "WatchLog", respond: "opened" },
      { call: "watch", key: "k", fromNow: true },
      { request: "Get", as: "start", respond: "nothing" },
      [putOf("other"), ...WRITES],
      [putOf("k"), { passMs: 3_000 }],
      [{ respondTo: "start", respond: ABSENT }, ...WRITES],
    ],
  },
  {
    name: "a put waits for the first batch of an earlier watch of its prefix",
    steps: [
      [{ call: "watchPrefix", key: "k/" }, prefixRequest("k/", null, "opened")],
      [putOf("other"), ...WRITES],
      [putOf("k/a"), { passMs: 1_000 }],
      [...getsChanges("k/", 1), ...WRITES],
    ],
  },
  {
    name: "a watch that gets no first batch holds a put for only 2 s",
    steps: [
      [{ call: "watchPrefix", key: "k/" }, prefixRequest("k/", null, "opened")],
      [putOf("k/a"), { request: "Put", afterMs: 2_000, respond: WRITTEN }],
      { returns: "v1", of: "put" },
    ],
  },
  {
    name: "if a stream repeats the version before a noAppend row, the watch drops it",
    steps: [
      { whenever: "Get", respond: found(noAppendRow(2), entry("k", 1, 1)) },
      { call: "watch", key: "k", fromNow: true },
      { request: "WatchLog", with: { fromId: "v1" }, as: "k", respond: version(1) },
      [{ respondTo: "k", respond: version(3) }, { yields: "v3" }],
    ],
  },
  {
    name: "if a key's only noAppend row is lost, a resumed watch expires",
    steps: [REFUSED_ROW, { whenever: "Get", respond: ABSENT }, REFUSAL, { fails: "expired" }],
  },
  {
    name: "if a node refuses the version of a noAppend row, the watch of an existing key continues with its oldest version",
    steps: [
      REFUSED_ROW,
      { whenever: "Get", respond: found(entry("k", 3, 1)) },
      [REFUSAL, ...continuesAfter("")],
    ],
  },
  {
    name: "with initial, a watch yields the current value, and continues after it",
    steps: [
      WITH_INITIAL,
      { request: "Get", respond: found(entry("k", 2, 1)) },
      [{ yields: "v2" }, ...continuesAfter("v2")],
    ],
  },
  {
    name: "with initial, an absent key yields its first version first",
    steps: [WITH_INITIAL, { request: "Get", respond: ABSENT }, continuesAfter("")],
  },
  {
    name: "with initial, a deleted key yields its next version first",
    steps: [
      WITH_INITIAL,
      { request: "Get", respond: found({ ...entry("k", 2, 0), deleted: true }) },
      continuesAfter("v2"),
    ],
  },
  {
    name: "with initial, a value from noAppend comes once",
    steps: [
      { whenever: "Get", respond: found({ ...entry("k", 2, 1), id: "-" }, entry("k", 1, 1)) },
      [WITH_INITIAL, { yields: "-" }],
      {
        request: "WatchLog",
        with: { fromId: "v1" },
        as: "k",
        respond: { message: { entry: { ...entry("k", 2, 1), id: "-" } }, next: "nothing" },
      },
      [{ respondTo: "k", respond: version(3) }, { yields: "v3" }],
    ],
  },
  ...(
    [
      ["is down", NO_DATABASE],
      ["hangs", "nothing"],
    ] as const
  ).map(([fault, respond]): Case => ({
    name: `while the database ${fault}, a watch with initial waits, and logs that once`,
    client: { timeoutMs: 1_000 },
    steps: [
      [{ whenever: "Get", respond }, WITH_INITIAL, { passMs: 4_000 }],
      { call: "logLines", returns: 1 },
      { request: "Get", respond: found(entry("k", 2, 1)) },
      [{ yields: "v2", of: "k" }, ...continuesAfter("v2")],
    ],
  })),
  {
    name: "if no node ever responds, a watch with initial fails",
    client: { timeoutMs: 1_000 },
    steps: [
      { whenever: "Get", respond: "connection refused" },
      { whenever: "Status", respond: "connection refused" },
      [WITH_INITIAL, { fails: "unavailable", afterMs: { min: 300, max: 2_000 } }],
    ],
  },
  {
    name: "while the database is down, a watch from a version waits",
    client: { timeoutMs: 1_000 },
    steps: [
      { whenever: "Get", respond: NO_DATABASE },
      { whenever: "WatchLog", delayMs: 3_000, respond: version(1) },
      [{ call: "watch", key: "k" }, { passMs: 2_000 }],
      [{ whenever: "Get", respond: ABSENT }, { yields: "v1" }],
    ],
  },
  {
    name: "while the database is down, a watch for new versions fails with the node's error",
    client: { timeoutMs: 1_000 },
    steps: [
      { whenever: "Get", respond: NO_DATABASE },
      { call: "watch", key: "k", fromNow: true },
      { fails: "unavailable", saying: NO_DATABASE.saying, afterMs: { min: 0, max: 1_000 } },
    ],
  },
  {
    name: "if the read of a watch for new versions times out, the error names the database",
    client: { timeoutMs: 1_000 },
    steps: [
      { whenever: "Get", respond: "nothing" },
      { call: "watch", key: "k", fromNow: true },
      { fails: "timeout", saying: "check the database" },
    ],
  },
  {
    name: "after overloaded a watch for new versions goes on reading its start",
    client: { timeoutMs: 1_000 },
    steps: [
      { whenever: "Get", respond: { error: "overloaded" } },
      [{ call: "watch", key: "k", fromNow: true }, { passMs: 2_000 }],
      [{ request: "Get", respond: ABSENT }, ...continuesAfter("")],
    ],
  },
  {
    name: "after its last version was erased, a watch outlasts an outage of its read",
    client: { timeoutMs: 1_000 },
    steps: [
      watchingKey(),
      { whenever: "Get", respond: "connection refused" },
      { whenever: "Status", respond: "connection refused" },
      [{ respondTo: "k", respond: { error: "invalid_argument" } }, { passMs: 2_000 }],
      { whenever: "Get", respond: found({ ...entry("k", 2, 1), id: "-" }) },
      continuesAfter(""),
    ],
  },
  {
    name: "if a node without its database ends a key's first stream, the watch continues at the next address",
    client: { addresses: 2 },
    steps: [
      [
        { whenever: "Get", respond: ABSENT },
        { call: "watch", key: "k" },
      ],
      (["a", "b", "a"] as const).flatMap((to): Step[] => [
        { request: "WatchLog", to, as: "k", respond: "opened" },
        { passMs: 9_000 },
        { respondTo: "k", respond: NO_DATABASE },
      ]),
      continuesAfter(""),
    ],
  },
];
