// The subscriptions of topics in src/client/transport/feed/DESIGN.md.
import type { Case, Step } from "../case.ts";
import { messages, subscribed, wake, yields } from "./items.ts";

const CONFIRMATIONS: readonly Case[] = [
  {
    name: "subscribe returns only with the node's first response",
    steps: [
      { call: "subscribe", key: "t" },
      [{ request: "Subscribe", as: "t", respond: "opened" }, { passMs: 1_000 }],
      [{ respondTo: "t", respond: messages() }, ...yields("t", "subscribed")],
    ],
  },
  {
    name: "before its first confirmation a subscription is repeated like a read, and yields no gap",
    client: { addresses: 2 },
    steps: [
      { call: "subscribe", key: "t" },
      { request: "Subscribe", to: "a", respond: "connection breaks" },
      { request: "Subscribe", to: "b", respond: messages(["1"]) },
      yields("t", "subscribed", "1"),
    ],
  },
  {
    name: "before its first confirmation a subscription fails with unauthenticated at once, like a read",
    steps: [
      { call: "subscribe", key: "t" },
      { request: "Subscribe", respond: { error: "unauthenticated" } },
      [{ fails: "unauthenticated", afterMs: 0 }, { passMs: 1_000 }],
    ],
  },
  {
    name: "without a node, subscribe fails within the client's timeout",
    steps: [
      { whenever: "Subscribe", respond: "connection refused" },
      { call: "subscribe", key: "t" },
      { fails: "unavailable", afterMs: { min: 8_000, max: 10_500 } },
      { passMs: 20_000 },
    ],
  },
  {
    name: "without a confirmation, subscribe is retried after half of its time, and fails with timeout",
    client: { timeoutMs: 2_000 },
    steps: [
      { call: "subscribe", key: "t" },
      { request: "Subscribe", respond: "opened" },
      { request: "Subscribe", as: "t", afterMs: { min: 1_000, max: 1_300 }, respond: "opened" },
      { fails: "timeout", afterMs: { min: 900, max: 1_250 } },
      [{ aborts: "t", afterMs: 0 }, { passMs: 20_000 }],
    ],
  },
  {
    name: "the timeout of the wait does not end a confirmed subscription",
    client: { timeoutMs: 1_000 },
    steps: [
      [...subscribed(), { passMs: 5_000 }],
      [{ respondTo: "t", respond: messages(["1"]) }, ...yields("t", "1")],
    ],
  },
  {
    name: "a cancellation ends the wait for the confirmation",
    steps: [
      [
        { call: "subscribe", key: "t" },
        { request: "Subscribe", as: "t", respond: "opened" },
      ],
      [{ cancel: "t" }, { fails: "canceled", afterMs: 0 }],
      [{ aborts: "t", afterMs: 0 }, { passMs: 20_000 }],
    ],
  },
];

const ELEMENTS: readonly Case[] = [
  {
    name: "each message is an element, a gap precedes the messages of its response, and an empty response yields nothing",
    steps: [
      subscribed(),
      [{ respondTo: "t", respond: messages(["1", "", "2"]) }, ...yields("t", "1", "", "2")],
      { respondTo: "t", respond: messages() },
      [{ respondTo: "t", respond: messages(["5"], { gap: true }) }, ...yields("t", "gap", "5")],
      [{ respondTo: "t", respond: messages([], { gap: true }) }, ...yields("t", "gap")],
    ],
  },
  {
    name: "the gap and the messages of the first response are yielded",
    steps: [
      { call: "subscribe", key: "t" },
      { request: "Subscribe", respond: messages(["1"], { gap: true }) },
      yields("t", "subscribed", "gap", "1"),
    ],
  },
  {
    name: "messages that come before the loop begins are kept",
    steps: [
      subscribed({ sleeps: true }),
      ["1", "2"].map((text): Step => ({ respondTo: "t", respond: messages([text]) })),
      [wake("t"), ...yields("t", "1", "2")],
    ],
  },
  {
    name: "when the client closes, a subscription ends with stopped",
    steps: [
      subscribed(),
      { call: "close", returns: null },
      [{ fails: "stopped", of: "t" }, { aborts: "t" }, { passMs: 20_000 }],
    ],
  },
];

const OUTAGES: readonly Case[] = [
  ...[false, true].map((gap): Case => ({
    name: `after an outage a subscription yields one gap, when a node confirms it ${gap ? "with" : "without"} a gap`,
    steps: [
      subscribed(),
      { whenever: "Subscribe", respond: "connection refused" },
      [{ respondTo: "t", respond: "connection breaks" }, { passMs: 25_000 }],
      [{ request: "Subscribe", as: "t", respond: "opened" }, { passMs: 1_000 }],
      [{ respondTo: "t", respond: messages([], { gap }) }, ...yields("t", "gap")],
      [{ respondTo: "t", respond: messages(["1"]) }, ...yields("t", "1")],
    ],
  })),
  {
    name: "each new confirmation yields a gap, also with messages in its response",
    client: { addresses: 2 },
    steps: [
      subscribed(),
      { respondTo: "t", respond: "connection breaks" },
      { request: "Subscribe", to: "b", as: "t", respond: messages(["1"]) },
      yields("t", "gap", "1"),
      { respondTo: "t", respond: { message: {}, next: { error: "stopped" } } },
      [{ request: "Subscribe", to: "a", respond: messages(["2"]) }, ...yields("t", "gap", "2")],
    ],
  },
  {
    name: "after a stream that ends without an error, a subscription continues with a gap",
    steps: [
      [...subscribed(), { respondTo: "t", respond: { message: {}, next: "end" } }],
      [{ request: "Subscribe", respond: messages(["1"]) }, ...yields("t", "gap", "1")],
    ],
  },
  {
    name: "after the client's timeout without a node, all subscriptions share one warning in each outage",
    steps: [
      // Single streams leave out the line of a broken feed.
      { whenever: "WatchFeed", respond: { error: "not_supported" } },
      ...["t", "u"].map((key): Step[] => [
        { call: "subscribe", key, as: key },
        { request: "Subscribe", singly: true, as: key, respond: messages() },
        ...yields(key, "subscribed"),
      ]),
      { whenever: "Subscribe", singly: true, respond: "connection refused" },
      ["t", "u"].map((key): Step => ({ respondTo: key, respond: "connection breaks" })),
      [{ passMs: 9_000 }, { call: "logLines", returns: 1 }], // the fallback
      [{ passMs: 16_000 }, { call: "logLines", returns: 2 }],
      [{ cancel: "u" }, { fails: "canceled", of: "u" }],
      [{ request: "Subscribe", singly: true, as: "t", respond: messages() }, ...yields("t", "gap")],
      { whenever: "Subscribe", singly: true, respond: "connection refused" },
      { respondTo: "t", respond: "connection breaks" },
      [{ passMs: 9_000 }, { call: "logLines", returns: 2 }],
      [{ passMs: 11_000 }, { call: "logLines", returns: 3 }],
    ],
  },
];

/** The last response of a stopping node. */
const STOP: Step = {
  respondTo: "t",
  respond: { message: { resumeToken: "r" }, next: { error: "stopped" } },
};
const RESUMING = {
  request: "Subscribe",
  with: { resumable: true, resumeToken: "r" },
  as: "t",
} as const;

const HAND_OVERS: readonly Case[] = [
  {
    name: "a subscription offers a stopping node's token until a node confirms it, and yields no gap if that has resumed",
    client: { addresses: 3 },
    steps: [
      [...subscribed(), STOP],
      { ...RESUMING, to: "b", respond: "connection breaks" },
      { ...RESUMING, to: "c", respond: messages([], { resumed: true }) },
      [{ respondTo: "t", respond: messages(["1"]) }, ...yields("t", "1")],
    ],
  },
  {
    name: "if the next node ignores the token, a subscription yields a gap",
    steps: [
      [...subscribed(), STOP],
      { ...RESUMING, respond: messages(["1"]) },
      yields("t", "gap", "1"),
    ],
  },
  {
    name: "after a resumed stream breaks, a subscription does not offer the token again, and yields a gap",
    steps: [
      [...subscribed(), STOP],
      [{ ...RESUMING, respond: messages(["1"], { resumed: true }) }, ...yields("t", "1")],
      { respondTo: "t", respond: "connection breaks" },
      { request: "Subscribe", with: { resumeToken: null }, respond: messages() },
      yields("t", "gap"),
    ],
  },
];

export const SUBSCRIPTIONS: readonly Case[] = [
  ...CONFIRMATIONS,
  ...ELEMENTS,
  ...OUTAGES,
  ...HAND_OVERS,
];
