// "What is retried" of src/client/transport/DESIGN.md: a call has one deadline, and leaves its node the time to respond.
import type { Call, Case, Method } from "../case.ts";

const CALLS: readonly (readonly [Call, Method, number])[] = [
  [{ call: "send" }, "Send", 10_000],
  [{ call: "sendToOwner", key: "k" }, "SendToOwner", 1_000],
  [{ call: "broadcast" }, "Broadcast", 1_000],
  [{ call: "get", key: "k" }, "Get", 1_000],
];

const LATE_ERRORS: readonly Case[] = CALLS.flatMap(([call, request, timeoutMs]) =>
  (["timeout", "unavailable"] as const).map((error) => ({
    name: `if the node ends a ${call.call} with ${error} just after its timeout, the program gets that error`,
    steps: [
      { ...call, timeoutMs },
      { request, as: "slow", respond: "nothing" },
      [{ passTimeoutOf: "slow" }, { passMs: 20 }],
      { respondTo: "slow", respond: { error, saying: "the true cause" } },
      { fails: error, saying: "the true cause", afterMs: 0 },
    ],
  })),
);

const RETRY_WITH_ID: Case = {
  name: "the retry of a call with an id gets only the rest of the call's timeout",
  client: { addresses: 2 },
  steps: [
    { call: "sendToOwner", key: "k", id: "mine", timeoutMs: 10_000 },
    { request: "SendToOwnerOnce", as: "first", respond: "nothing" },
    { request: "SendToOwnerOnce", respond: "nothing" }, // the duplicate
    { passMs: 1_000 },
    { respondTo: "first", respond: "connection breaks" },
    { request: "SendToOwnerOnce", with: { id: "mine" }, respond: "nothing" },
    { fails: ["timeout", "outcome_unknown"], afterMs: { min: 3_500, max: 5_000 } },
  ],
};

export const DEADLINES: readonly Case[] = [...LATE_ERRORS, RETRY_WITH_ID];
