// A proxy's 404 in "What is retried" of src/client/transport/DESIGN.md.
import type { Case, Method, RequestStep, Step } from "../case.ts";
import { CLAIM_KINDS } from "./claim-kinds.ts";
import {
  KEYS_ARE_READ,
  messages,
  prefixRequest,
  subscribed,
  version,
  watching,
  watchingKey,
  yields,
} from "./items.ts";
import { found, NO_ROUTE, STATUS } from "./responses.ts";

const noRouteFor = (...methods: Method[]): Step[] =>
  methods.map((whenever) => ({ whenever, respond: NO_ROUTE }));

/** The node of a stream dies, and the proxy has no route for 15 s. That is longer than the client's timeout. */
const outageOf = (stream: string, ...methods: Method[]): Step[] => [
  ...noRouteFor(...methods),
  { respondTo: stream, respond: "connection breaks" },
  { passMs: 15_000 },
];

const RESUMED: RequestStep = { request: "WatchLog", with: { fromId: "v1" }, respond: version(2) };
const FEED_OPENS: Step = { request: "WatchFeed", respond: "served" };
const NO_FEEDS: Step = { whenever: "WatchFeed", respond: { error: "not_supported" } };

export const DROPPED_ROUTES: readonly Case[] = [
  {
    name: "an established watch outlasts a proxy's 404, and continues in a feed",
    steps: [
      [...watchingKey(), ...outageOf("k", "WatchFeed"), FEED_OPENS],
      [RESUMED, { yields: "v2" }],
    ],
  },
  {
    name: "a confirmed subscription outlasts a proxy's 404, and yields a gap",
    steps: [
      [...subscribed(), ...outageOf("t", "WatchFeed"), FEED_OPENS],
      [{ request: "Subscribe", respond: messages(["1"]) }, ...yields("t", "gap", "1")],
    ],
  },
  {
    name: "a single stream outlasts a proxy's 404",
    steps: [
      [NO_FEEDS, KEYS_ARE_READ, { call: "watch", key: "k" }],
      [{ request: "WatchLog", singly: true, as: "k", respond: version(1) }, { yields: "v1" }],
      [{ whenever: "WatchLog", singly: true, respond: NO_ROUTE }, ...outageOf("k")],
      [{ ...RESUMED, singly: true }, { yields: "v2" }],
    ],
  },
  {
    name: "after a proxy's 404, an established watch continues at the next address",
    client: { addresses: 3 },
    steps: [
      [...watchingKey(), { respondTo: "k", respond: "connection breaks" }],
      { request: "WatchFeed", to: "b", respond: NO_ROUTE },
      { request: "WatchLog", to: "b", singly: true, respond: NO_ROUTE },
      [{ ...RESUMED, to: "c" }, { yields: "v2" }],
    ],
  },
  {
    name: "a watch that waits for its initial value outlasts a proxy's 404, if a node has responded",
    steps: [
      { whenever: "Status", respond: STATUS },
      { call: "watch", key: "k", initial: true },
      { request: "Get", respond: NO_ROUTE },
      [{ request: "Get", respond: found("v", "v1") }, { yields: "v1" }],
      { request: "WatchLog", with: { fromId: "v1" }, respond: "nothing" },
    ],
  },
  {
    name: "a node's own not_found ends an established watch",
    steps: [
      watching("k/"),
      { respondTo: "k/", respond: "connection breaks" },
      prefixRequest("k/", "c1", { error: "not_found" }),
      { fails: "not_found", afterMs: 0 },
    ],
  },
  ...(
    [
      ["a watch of a prefix", { call: "watchPrefix", key: "k/" }, "WatchPrefix"],
      ["subscribe", { call: "subscribe", key: "t" }, "Subscribe"],
    ] as const
  ).map(([what, call, request]): Case => ({
    name: `at a wrong URL, ${what} fails at once`,
    steps: [
      [...noRouteFor("WatchFeed"), call, { request, singly: true, respond: NO_ROUTE }],
      [{ fails: "not_found", afterMs: 0 }, { passMs: 5_000 }],
    ],
  })),
  {
    name: "at a wrong URL, a watch with an initial value fails at once",
    steps: [
      [...noRouteFor("Status", "Get"), { call: "watch", key: "k", initial: true }],
      [{ fails: "not_found", afterMs: 0 }, { passMs: 5_000 }],
    ],
  },
  ...CLAIM_KINDS.flatMap(({ kind, acquire, wanted, granted, returns }): Case[] => [
    {
      name: `once a node has responded, the wait for a ${kind} outlasts a proxy's 404`,
      steps: [
        [...noRouteFor(acquire), { call: kind, name: "orders" }],
        [{ request: acquire, respond: { error: "not_acquired" } }, { passMs: 15_000 }],
        [{ request: acquire, with: wanted, respond: granted }, { returns }],
      ],
    },
    {
      name: `at a wrong URL, the wait for a ${kind} fails at once`,
      steps: [
        [...noRouteFor(acquire), { call: kind, name: "orders" }],
        { fails: "not_found", afterMs: 0 },
      ],
    },
  ]),
];
