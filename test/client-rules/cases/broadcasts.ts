// "What is repeated" of src/client/DESIGN.md, for the one call whose response is a stream.
import type { Case, Success } from "../case.ts";

const REPLY: Success = { message: { node: "10.0.0.1:8080", data: btoa("hi") } };
const BROADCAST = { call: "broadcast" } as const;
const REQUEST = { request: "Broadcast" } as const;
const RESET = "upstream connect error or disconnect/reset before headers. reset reason: reset";

export const BROADCASTS: readonly Case[] = [
  {
    name: "if nothing was done, a broadcast is repeated",
    steps: [
      BROADCAST,
      { ...REQUEST, respond: "connection refused" },
      { ...REQUEST, respond: { error: "overloaded" } },
      { ...REQUEST, respond: { proxyStatus: 503 } },
      { ...REQUEST, respond: REPLY },
      { returns: 1 },
    ],
  },
  {
    name: "after an unknown outcome, a broadcast is not repeated",
    steps: (
      ["connection breaks", { proxyStatus: 502 }, { proxyStatus: 503, page: RESET }] as const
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
];
