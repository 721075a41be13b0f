// "Errors" in src/client/DESIGN.md: a client branches on an error's reason, and never on its text.
import type { Case, Step } from "../case.ts";
import { unknownMethodError } from "./responses.ts";

const LIKE_UNKNOWN_METHOD = "nothing is served at /v1/orders";

export const REASONS: readonly Case[] = [
  {
    name: "a handler's failure stays one, whatever its text",
    steps: [
      { call: "send" },
      { request: "Send", respond: { error: "handler_failed", saying: LIKE_UNKNOWN_METHOD } },
      { fails: "handler_failed", saying: LIKE_UNKNOWN_METHOD, afterMs: 0 },
    ],
  },
  {
    name: "a refusal of attach that names no flag keeps its fix",
    steps: [
      { call: "attach" },
      { request: "Attach", respond: { error: "not_supported", saying: "finish the rollout" } },
      { fails: "not_supported", saying: "finish the rollout", afterMs: 0 },
    ],
  },
  {
    name: "a call that the node lacks is not_supported at once, also with a token that only reads",
    steps: (["not_supported", "forbidden"] as const).map((error): Step[] => [
      { call: "findSpill", name: "s" },
      { request: "SpillFind", respond: { ...unknownMethodError("SpillFind"), error } },
      { fails: "not_supported", saying: "update the node", afterMs: 0 },
    ]),
  },
  {
    name: "a reason of a later release changes neither code nor message, and the text is not read",
    steps: [
      { call: "spill", name: "s" },
      {
        request: "SpillOpen",
        respond: { error: "not_found", saying: LIKE_UNKNOWN_METHOD, reason: "later" },
      },
      { fails: "not_found", saying: LIKE_UNKNOWN_METHOD, afterMs: 0 },
    ],
  },
];
