// "Calls with an id" of src/client/transport/DESIGN.md: the called node is paused, or its pod has vanished.
import type { Case, NodeError, Response, Step } from "../case.ts";
import { SEND } from "./responses.ts";

const CALL = { call: "sendToOwner", key: "k", id: "pay-7" } as const;
const REQUEST = { request: "SendToOwnerOnce", with: { id: "pay-7" } } as const;
const SILENT: Step = { ...REQUEST, to: "a", as: "slow", respond: "nothing" };
const HALF = { min: 4_750, max: 5_250 };
const CAUSE = "the cause: the fix";

/** A node's error shortly before the timeout. Its delay leaves no time for a retry. */
function lateError(error: NodeError["error"], saying = CAUSE): NodeError {
  return { error, saying, retryDelayMs: 1_100 };
}

export const SILENT_NODE: readonly Case[] = ([1, 2] as const).flatMap((addresses): Case[] => {
  const duplicate = { ...REQUEST, to: addresses === 1 ? "a" : "b", afterMs: HALF } as const;
  const bothOpen: Step[] = [
    CALL,
    SILENT,
    { ...duplicate, as: "duplicate", respond: "nothing" },
    { passMs: 4_000 },
  ];
  /** The attempt and its duplicate end in this order. */
  const endings = (first: readonly [string, Response], last: readonly [string, Response]) => [
    ...bothOpen,
    { respondTo: first[0], respond: first[1] },
    { passMs: 400 },
    { respondTo: last[0], respond: last[1] },
  ];
  const refusal = lateError("unavailable", "an earlier cause");
  const cases: Case[] = [
    ...(["unavailable", "overloaded", "no_handler", "timeout"] as const).flatMap(
      (error): Case[] => [
        {
          name: `if a call with an id is refused, the program gets its duplicate's ${error}`,
          steps: [
            ...endings(["slow", refusal], ["duplicate", lateError(error)]),
            { fails: error, saying: CAUSE, afterMs: 0 },
          ],
        },
        {
          name: `if its duplicate is refused, a call with an id ends with its own ${error}`,
          steps: [
            ...endings(["duplicate", refusal], ["slow", lateError(error)]),
            { fails: error, saying: CAUSE, afterMs: 0 },
          ],
        },
      ],
    ),
    {
      name: "if a call with an id is refused, its duplicate may still succeed",
      steps: [...endings(["slow", refusal], ["duplicate", SEND.success]), { returns: "hi" }],
    },
    {
      name: "if a call with an id is refused beside a silent duplicate, it times out",
      steps: [
        ...bothOpen,
        { respondTo: "slow", respond: refusal },
        { fails: "timeout", afterMs: { min: 750, max: 1_750 } },
      ],
    },
    {
      name: "if a call with an id is refused after its duplicate's timeout, the outcome is unknown",
      steps: [
        ...endings(["duplicate", lateError("timeout")], ["slow", lateError("unavailable")]),
        { fails: "outcome_unknown", saying: CAUSE, afterMs: 0 },
      ],
    },
    {
      name: "the timeout of a call with an id keeps the node's text beside a duplicate",
      steps: [
        ...bothOpen,
        { respondTo: "slow", respond: lateError("timeout") },
        { fails: "timeout", saying: CAUSE, afterMs: 0 },
      ],
    },
    {
      name: "if a call with an id and its duplicate are refused in time, it is retried",
      steps: [
        CALL,
        SILENT,
        { ...duplicate, as: "duplicate", respond: "nothing" },
        { respondTo: "slow", respond: { error: "moved" } },
        { passMs: 100 },
        { respondTo: "duplicate", respond: { error: "moved" } },
        { ...REQUEST, to: "a", respond: { error: "no_handler" } },
        { fails: "no_handler", afterMs: 0 },
      ],
    },
    {
      name: "a call with an id is duplicated after half of its time",
      steps: [CALL, SILENT, { ...duplicate, respond: SEND.success }, { returns: "hi", afterMs: 0 }],
    },
    {
      name: "a slow call with an id has its whole time, and only one duplicate",
      steps: [
        CALL,
        SILENT,
        { ...duplicate, respond: "nothing" },
        { passMs: 4_500 },
        { respondTo: "slow", respond: SEND.success },
        { returns: "hi" },
      ],
    },
    {
      name: "if a call with an id fails beside its duplicate, the outcome is unknown",
      steps: [
        CALL,
        SILENT,
        { ...duplicate, respond: "nothing" },
        { respondTo: "slow", respond: { error: "handler_failed" } },
        { fails: "outcome_unknown", afterMs: 0 },
      ],
    },
    {
      name: "a recorded rejection of its duplicate ends a call with an id",
      steps: [
        CALL,
        SILENT,
        {
          ...duplicate,
          respond: { error: "rejected", rejection: { code: "declined", text: "no" } },
        },
        { notices: "rejected with declined and no" },
        { fails: "rejected", afterMs: 0 },
      ],
    },
    {
      name: "a call whose id may expire within its timeout has no duplicate",
      steps: [
        { ...CALL, ttlMs: 10_000 },
        SILENT,
        { passMs: 9_000 },
        { respondTo: "slow", respond: SEND.success },
        { returns: "hi" },
      ],
    },
  ];
  const condition = addresses === 1 ? "at a silent only address" : "at a silent first address";
  return cases.map((each) => ({
    ...each,
    name: `${condition}, ${each.name}`,
    client: { addresses },
  }));
});
