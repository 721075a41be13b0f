import type { Case, Ending, Fields, Response, Step } from "../case.ts";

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

export const MIRRORS: readonly Case[] = [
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
