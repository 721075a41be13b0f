// "What is retried" of src/client/transport/DESIGN.md, for the one call whose response is a stream.
import type { Case, Step, Success } from "../case.ts";
import { NO_NODE_BEHIND_PROXY } from "./responses.ts";

const REPLY: Success = { message: { node: "m1", data: btoa("hi") } };
const BROADCAST = { call: "broadcast" } as const;
const REQUEST = { request: "Broadcast" } as const;
const STREAM = { call: "broadcastStream" } as const;
const FIRST_REPLY: Step = { ...REQUEST, as: "call", respond: { ...REPLY, next: "nothing" } };
const TIMES_OUT: Step = { fails: "timeout", afterMs: { min: 10_000, max: 10_250 } };

export const BROADCASTS: readonly Case[] = [
  {
    name: "if nothing was done, a broadcast is repeated",
    steps: [
      BROADCAST,
      { ...REQUEST, respond: "connection refused" },
      { ...REQUEST, respond: { error: "overloaded" } },
      { ...REQUEST, respond: NO_NODE_BEHIND_PROXY },
      { ...REQUEST, respond: REPLY },
      { returns: 1 },
    ],
  },
  {
    name: "after an unknown outcome, a broadcast is not repeated",
    steps: (
      [
        "connection breaks",
        { proxyStatus: 502 },
        { proxyStatus: 503 },
        { gatewayError: "unavailable" },
      ] as const
    ).map((respond) => [
      BROADCAST,
      { ...REQUEST, respond },
      { fails: "outcome_unknown", afterMs: 0 },
    ]),
  },
  {
    name: "after a node's decision, a broadcast fails with that code",
    steps: [BROADCAST, { ...REQUEST, respond: { error: "too_large" } }, { fails: "too_large" }],
  },
  {
    name: "after a first reply, each failure of a broadcast is outcome_unknown, and is not repeated",
    steps: (["connection breaks", { error: "unavailable" }] as const).map((next) => [
      BROADCAST,
      { ...REQUEST, respond: { ...REPLY, next } },
      { fails: "outcome_unknown", afterMs: 0 },
    ]),
  },
  {
    name: "a member's error has its own code",
    steps: (["broadcastReplies", "broadcastStream"] as const).flatMap((call) =>
      ["handler_failed", "no_handler"].map((errorCode): Step[] => [
        { call },
        { ...REQUEST, respond: { message: { node: "m1", error: "it has failed", errorCode } } },
        { yields: `m1 fails: ${errorCode}` },
        { returns: null },
      ]),
    ),
  },
  {
    name: "broadcastStream yields each reply before the broadcast ends",
    steps: [
      [STREAM, FIRST_REPLY, { yields: "m1: hi", afterMs: 0 }, { passMs: 1_000 }],
      { respondTo: "call", respond: { message: { node: "m2", data: btoa("ho") } } },
      [{ yields: "m2: ho", afterMs: 0 }, { returns: null }],
    ],
  },
  {
    name: "broadcastStream is repeated only if nothing was done",
    steps: [
      STREAM,
      { ...REQUEST, respond: "connection refused" },
      { ...REQUEST, respond: { error: "overloaded" } },
      { ...REQUEST, respond: "connection breaks" },
      { fails: "outcome_unknown", afterMs: 0 },
    ],
  },
  {
    name: "a broadcastStream that is cut yields its replies, and then fails with outcome_unknown",
    steps: (["connection breaks", { error: "unavailable" }] as const).map((next) => [
      STREAM,
      { ...REQUEST, respond: { ...REPLY, next } },
      { yields: "m1: hi" },
      { fails: "outcome_unknown", afterMs: 0 },
    ]),
  },
  {
    name: "after a first reply, the default timeout ends a broadcast with timeout",
    steps: [
      [BROADCAST, FIRST_REPLY, TIMES_OUT],
      [STREAM, FIRST_REPLY, { yields: "m1: hi" }, TIMES_OUT],
    ],
  },
  {
    name: "leaving the loop of broadcastStream ends the call",
    steps: [
      [{ ...STREAM, takes: 1 }, FIRST_REPLY, { yields: "m1: hi" }],
      [{ returns: null }, { aborts: "call", afterMs: 0 }],
    ],
  },
];
