// "Mirrors" of src/client/transport/feed/DESIGN.md.
import type { Case, Ending, Fields, Response, Step } from "../case.ts";
import { pauseAfter } from "./responses.ts";

const timestamp = "2030-01-01T00:00:00Z";

/** A batch with new versions of these keys. By default it completes a snapshot. */
function batch(
  keys: readonly string[],
  cursor: string,
  next: Ending,
  fields: Fields = {},
): Response {
  const entries = keys.map((key) => ({ key, value: "v", id: cursor, version: cursor, timestamp }));
  return { message: { entries, cursor, synced: true, ...fields }, next };
}

/** The next stream, which must continue after `cursor`. */
function streamAfter(cursor: string | null, respond: Response): Step {
  return { request: "WatchPrefix", with: { prefix: "k/", cursor }, respond };
}

/** A mirror that has a first copy, and has then lost its connection. */
const OPENED: readonly Step[] = [
  { call: "mirror", key: "k/" },
  streamAfter(null, batch(["k/a", "k/b"], "c1", "connection breaks")),
  { returns: null },
];

const mirrorHas = (keys: string): Step => ({ call: "mirroredKeys", returns: keys });

const isSynced = (synced: boolean): Step => ({ call: "mirrorIsSynced", returns: synced });

/** The causes for which a node does not serve a stream. */
const UNSERVED: readonly (readonly [cause: string, respond: Response])[] = [
  ["an outage", "connection refused"],
  ["a refusal", { error: "forbidden" }],
  ["a limit of streams", { error: "overloaded" }],
];

/** A mirror with callbacks, which has a first copy. Its stream is named "stream". */
const WITH_CALLBACKS: readonly Step[] = [
  { call: "mirror", key: "k/", callbacks: true },
  { request: "WatchPrefix", as: "stream", respond: batch(["k/a"], "c1", "nothing") },
  { returns: null },
];

const CALLBACKS: readonly Case[] = [
  {
    name: "onChange gets each update when it is applied, but not the first copy",
    steps: [
      WITH_CALLBACKS,
      { respondTo: "stream", respond: batch(["k/b"], "c2", "nothing", { synced: false }) },
      { respondTo: "stream", respond: batch(["k/a"], "c3", "nothing") },
      { notices: "changed: k/a k/b", afterMs: 0 },
      { respondTo: "stream", respond: batch([], "c3", "nothing") },
      { passMs: 1_000 },
    ],
  },
  {
    name: "in the background, onError gets the outage before the first copy, and onChange that copy",
    steps: [
      { whenever: "WatchPrefix", respond: "connection refused" },
      { call: "mirror", key: "k/", background: true, callbacks: true, returns: null },
      { notices: "mirror failed: unavailable" },
      { passMs: 20_000 },
      streamAfter(null, batch(["k/a"], "c1", "nothing")),
      { notices: "changed: k/a", afterMs: 0 },
    ],
  },
  {
    name: "onError gets each code once in an outage, and again in the next outage",
    steps: [
      WITH_CALLBACKS,
      { whenever: "WatchPrefix", respond: "connection refused" },
      { respondTo: "stream", respond: "connection breaks" },
      [{ notices: "mirror failed: unavailable" }, { passMs: 20_000 }],
      { whenever: "WatchPrefix", respond: { error: "forbidden" } },
      [{ notices: "mirror failed: forbidden" }, { passMs: 20_000 }],
      [{ whenever: "WatchPrefix", respond: "connection refused" }, { passMs: 20_000 }],
      { request: "WatchPrefix", respond: batch(["k/a"], "c1", "connection breaks") },
      { notices: "mirror failed: unavailable" },
    ],
  },
  {
    name: "onError gets no failure from before the call has returned",
    steps: [
      { call: "mirror", key: "k/", callbacks: true },
      [streamAfter(null, "connection refused"), streamAfter(null, { error: "overloaded" })],
      streamAfter(null, batch(["k/a"], "c1", "nothing")),
      [{ returns: null }, { passMs: 1_000 }],
    ],
  },
  {
    name: "when the client closes, onError gets stopped once",
    steps: [
      WITH_CALLBACKS,
      { call: "close", returns: null },
      [{ notices: "mirror failed: stopped" }, { passMs: 20_000 }],
    ],
  },
  {
    name: "a closed mirror calls no callback, also when its client closes",
    steps: [
      WITH_CALLBACKS,
      [{ call: "closeMirror", returns: null }, { aborts: "stream" }, { passMs: 20_000 }],
      [{ call: "close", returns: null }, { passMs: 20_000 }],
    ],
  },
];

export const MIRRORS: readonly Case[] = [
  ...CALLBACKS,
  {
    name: "by default a mirror waits 30 s for its first copy",
    steps: [
      { whenever: "WatchPrefix", respond: { error: "overloaded" } },
      { call: "mirror", key: "k/" },
      { fails: ["timeout", "overloaded"], afterMs: 30_000 },
    ],
  },
  {
    name: "after a refusal a mirror watches again, with pauses that double from 100 ms to 5 s",
    steps: [
      OPENED,
      streamAfter("c1", { error: "forbidden" }),
      [1, 2, 3, 4, 5, 6, 7, 8].map((failure): Step => ({
        request: "WatchPrefix",
        afterMs: pauseAfter(failure, 100, 5_000),
        respond: { error: "forbidden" },
      })),
    ],
  },
  ...UNSERVED.map(([cause, respond]): Case => ({
    name: `a mirror in the background returns at once, and is empty and not synced until ${cause} is over`,
    steps: [
      { whenever: "WatchPrefix", respond },
      [
        { call: "mirror", key: "k/", background: true },
        { returns: null, afterMs: 0 },
      ],
      isSynced(false),
      { passMs: 40_000 },
      [mirrorHas(""), isSynced(false)],
      streamAfter(null, batch(["k/a"], "c1", "nothing")),
      [mirrorHas("k/a"), isSynced(true)],
    ],
  })),
  {
    name: "a mirror in the background is not synced while its first stream has no response",
    steps: [
      { call: "mirror", key: "k/", background: true, returns: null },
      streamAfter(null, "nothing"),
      [mirrorHas(""), isSynced(false)],
    ],
  },
  {
    name: "a mirror in the background refuses a prefix above 4,096 bytes, and sends no request",
    steps: [{ call: "mirror", key: "é".repeat(2_049), background: true }, { fails: "too_large" }],
  },
  {
    name: "a mirror that a node refuses with overloaded goes on trying, before and after its first copy",
    steps: [
      { whenever: "WatchPrefix", respond: { error: "overloaded" } },
      { call: "mirror", key: "k/", timeoutMs: 60_000 },
      { passMs: 25_000 },
      streamAfter(null, batch(["k/a"], "c1", "connection breaks")),
      { returns: null },
      { passMs: 25_000 },
      isSynced(false),
      streamAfter("c1", batch(["k/b"], "c2", "nothing")),
      [mirrorHas("k/a k/b"), isSynced(true)],
    ],
  },
  {
    name: "after a broken connection, a mirror continues at its cursor and keeps its entries",
    steps: [OPENED, streamAfter("c1", batch(["k/c"], "c2", "nothing")), mirrorHas("k/a k/b k/c")],
  },
  {
    name: "after an expired cursor, a new snapshot replaces all entries",
    steps: [
      OPENED,
      streamAfter("c1", { error: "expired" }),
      streamAfter(null, batch(["k/b", "k/c"], "c2", "nothing")),
      mirrorHas("k/b k/c"),
    ],
  },
  {
    name: "changes before an expired cursor are not part of the new snapshot",
    steps: [
      OPENED,
      streamAfter("c1", batch(["k/c"], "c2", { error: "expired" }, { synced: false })),
      streamAfter(null, batch(["k/a"], "c3", "nothing")),
      mirrorHas("k/a"),
    ],
  },
  {
    name: "changes are visible only once the watch is synced",
    steps: [
      OPENED,
      streamAfter("c1", batch(["k/c"], "c2", "connection breaks", { synced: false })),
      mirrorHas("k/a k/b"),
      streamAfter("c2", batch([], "c3", "nothing")),
      mirrorHas("k/a k/b k/c"),
    ],
  },
  {
    name: "the part of a batch before a broken connection is dropped",
    steps: [
      OPENED,
      streamAfter(
        "c1",
        batch(["k/c"], "c1", "connection breaks", { synced: false, partial: true }),
      ),
      streamAfter("c1", batch(["k/d"], "c2", "nothing")),
      mirrorHas("k/a k/b k/d"),
    ],
  },
];
