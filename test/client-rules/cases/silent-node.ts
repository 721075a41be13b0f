// "Calls with an id" of src/client/transport/DESIGN.md: the called node is paused, or its pod has vanished.
import type { Case, Step } from "../case.ts";
import { SEND } from "./responses.ts";

const CALL = { call: "sendToOwner", key: "k", id: "pay-7" } as const;
const REQUEST = { request: "SendToOwnerOnce", with: { id: "pay-7" } } as const;
const SILENT: Step = { ...REQUEST, to: "a", as: "slow", respond: "nothing" };
const HALF = { min: 4_750, max: 5_250 };

export const SILENT_NODE: readonly Case[] = ([1, 2] as const).flatMap((addresses): Case[] => {
  const duplicate = { ...REQUEST, to: addresses === 1 ? "a" : "b", afterMs: HALF } as const;
  const cases: Case[] = [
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
