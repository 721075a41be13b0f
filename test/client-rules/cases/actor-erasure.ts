// The erasure of an actor is safe to repeat, but no request may outlast its call.
import type { Case, Step } from "../case.ts";
import { OTHER_PATH_PAGES } from "./responses.ts";

const ERASE: Step = { call: "eraseActor", key: "subs/1" };
const REQUEST = { request: "EraseActor", with: { key: "subs/1" } } as const;
const ERASED = { message: { hadState: true, alarms: 2, ids: 3 } };

export const ACTOR_ERASURE: readonly Case[] = [
  {
    name: "all attempts of an erasure have one last valid time",
    steps: [
      ERASE,
      { request: "EraseActor", with: { validUntil: "$time" }, respond: "connection breaks" },
      { request: "EraseActor", with: { validUntil: "$time" }, respond: ERASED },
      { returns: "true 2 3" },
    ],
  },
  {
    name: "after expired, an erasure reads the log's time and begins again",
    steps: [
      ERASE,
      { ...REQUEST, respond: { error: "expired" } },
      {
        request: "Status",
        respond: { message: { node: "node", logTime: "2030-01-01T01:00:00Z" } },
      },
      {
        request: "EraseActor",
        with: { validUntil: { min: "2030-01-01T01:00:44Z", max: "2030-01-01T01:00:45Z" } },
        respond: ERASED,
      },
      { returns: "true 2 3" },
    ],
  },
  {
    name: "after a lost response, an erasure is retried at the next address",
    client: { addresses: 2 },
    steps: [
      ERASE,
      { ...REQUEST, to: "a", respond: "connection breaks" },
      { ...REQUEST, to: "b", respond: ERASED },
      { returns: "true 2 3" },
    ],
  },
  ...([1, 2] as const).map((addresses): Case => ({
    name: `with ${addresses === 1 ? "one address" : "two addresses"}, an erasure waits behind a slow handler in one request`,
    client: { addresses },
    steps: [
      ERASE,
      { ...REQUEST, as: "waiting", respond: "nothing" },
      { passMs: 9_000 },
      { respondTo: "waiting", respond: ERASED },
      { returns: "true 2 3" },
    ],
  })),
  {
    name: "after an erasure has timed out at a silent node, the next one goes to the next address",
    client: { addresses: 2 },
    steps: [
      ERASE,
      { ...REQUEST, to: "a", respond: "nothing" },
      { fails: "timeout" },
      ERASE,
      { ...REQUEST, to: "b", respond: ERASED },
      { returns: "true 2 3" },
    ],
  },
  {
    name: "an interrupted erasure does not report a later refusal, and can be called again",
    steps: [
      ERASE,
      { ...REQUEST, respond: "connection breaks" },
      { ...REQUEST, respond: { error: "not_supported" } },
      { fails: "outcome_unknown" },
      ERASE,
      { ...REQUEST, respond: { message: { ids: 1 } } },
      { returns: "false 0 1" },
    ],
  },
  ...Object.entries(OTHER_PATH_PAGES).map(([page, respond]): Case => ({
    name: `if a proxy responds to ActorService with ${page}, the error names the missing route`,
    steps: [
      { whenever: "EraseActor", respond },
      ERASE,
      {
        fails: ["outcome_unknown", "unavailable", "unauthenticated"],
        saying: "if other calls work, route /hedgerow.v1.ActorService/ to a node too",
      },
    ],
  })),
];
