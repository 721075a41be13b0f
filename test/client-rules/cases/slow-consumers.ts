// The limits of unread responses in src/client/transport/feed/DESIGN.md.
import type { Case, Step } from "../case.ts";
import {
  changes,
  getsChanges,
  messages,
  prefixRequest,
  subscribed,
  version,
  wake,
  watching,
  watchingKey,
  yields,
} from "./items.ts";

/** Three responses of this size exceed the 1 MiB of a watch, and two do not. */
const THIRD_BYTES = 400_000;
/** Just below the 1 MiB of a watch. 26 responses exceed the client's 24 MiB, and 25 do not. */
const FULL_BYTES = 1_000_000;
const SLEEPERS = Array.from({ length: 26 }, (_, i) => `s${i}/`);
const ASLEEP = SLEEPERS.flatMap((prefix) => watching(prefix, { sleeps: true }));
/** Five responses with these messages exceed the 4 MiB of a subscription, and four do not. */
const TEXTS = ["1", "2", "3", "4"];
const FULL_MESSAGES = messages(TEXTS.map((text) => text.padEnd(FULL_BYTES / TEXTS.length)));

/** The referee refuses to respond to a removed item. */
const isKept = (...names: string[]): Step => ({ respondTo: names, respond: "nothing" });
const AT_ONCE = { to: "a", afterMs: 0 } as const;

export const SLOW_CONSUMERS: readonly Case[] = [
  {
    name: "a watch with over 1 MiB unread is removed, delays no other, and is added again at its position when it has taken all",
    client: { addresses: 2 },
    steps: [
      [...watchingKey({ sleeps: true }), ...watching("x/")],
      [2, 3, 4].map((n): Step => ({ respondTo: "k", respond: version(n, THIRD_BYTES) })),
      [{ aborts: "k", afterMs: 0 }, ...getsChanges("x/", 2), { passMs: 5_000 }],
      [wake("k"), ...yields("k", "v2", "v3", "v4")],
      { request: "WatchLog", ...AT_ONCE, with: { fromId: "v4" }, respond: version(5) },
      [...yields("k", "v5"), { call: "logLines", returns: 0 }],
    ],
  },
  {
    name: "a watch is removed only after a whole batch",
    client: { addresses: 2 },
    steps: [
      watching("x/", { sleeps: true }),
      [1, 2, 3, 4].map((): Step => ({
        respondTo: "x/",
        respond: changes(1, THIRD_BYTES, { partial: true, synced: false }),
      })),
      [{ respondTo: "x/", respond: changes(2) }, { aborts: "x/", afterMs: 0 }, { passMs: 30_000 }],
      [wake("x/"), ...yields("x/", "c2"), prefixRequest("x/", "c2", "nothing", AT_ONCE)],
    ],
  },
  {
    name: "responses that the consumer has taken do not count",
    steps: [
      watching("x/"),
      [2, 3, 4].flatMap((n): Step[] => [
        { respondTo: "x/", respond: changes(n, THIRD_BYTES) },
        ...yields("x/", `c${n}`),
      ]),
      isKept("x/"),
    ],
  },
  {
    name: "a subscription with over 4 MiB unread is removed, and yields its messages and then a gap",
    client: { addresses: 2 },
    steps: [
      subscribed({ sleeps: true }),
      [1, 2, 3, 4, 5].map((): Step => ({ respondTo: "t", respond: FULL_MESSAGES })),
      [{ aborts: "t", afterMs: 0 }, wake("t")],
      [1, 2, 3, 4, 5].flatMap(() => yields("t", ...TEXTS)),
      [{ request: "Subscribe", ...AT_ONCE, respond: messages(["9"]) }, ...yields("t", "gap", "9")],
    ],
  },
  {
    name: "above 24 MiB in all, the item with the oldest unread response loses it and continues at its position, and a mirror stays synced",
    steps: [
      ASLEEP,
      [
        { call: "mirror", key: "k/" },
        prefixRequest("k/", null, changes(1, 1, { entries: [] })),
        { returns: null },
      ],
      SLEEPERS.slice(1)
        .toReversed()
        .map((prefix): Step => ({ respondTo: prefix, respond: changes(2, FULL_BYTES) })),
      isKept(...SLEEPERS),
      [
        { respondTo: "s0/", respond: changes(2, FULL_BYTES) },
        { aborts: "s25/", afterMs: 0 },
      ],
      { respondTo: "k/", respond: changes(2, FULL_BYTES) },
      [
        { call: "mirroredKeys", returns: "k/a" },
        { call: "mirrorIsSynced", returns: true },
      ],
      [wake("s25/"), prefixRequest("s25/", "c1", changes(2), AT_ONCE), ...yields("s25/", "c2")],
      [wake("s0/"), ...yields("s0/", "c2"), isKept("s0/", "k/")],
    ],
  },
  {
    name: "a response that several items share counts once toward the 24 MiB",
    steps: [ASLEEP, { respondTo: SLEEPERS, respond: changes(2, FULL_BYTES) }, isKept(...SLEEPERS)],
  },
];
