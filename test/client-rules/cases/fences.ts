import type { Call, Case } from "../case.ts";
import { AT_MOST_ONCE, found, WRITES_WITH_ID } from "./responses.ts";

const fence = { name: "orders", token: "7" };
const WRITES = [...WRITES_WITH_ID, ...AT_MOST_ONCE].filter(({ request }) =>
  ["Put", "Delete", "Purge", "Transact"].includes(request),
);

export const FENCES: readonly Case[] = [
  ...WRITES.map(({ what, call, request }): Case => ({
    name: `${what} sends its fence in each attempt`,
    steps: [
      { ...call, fence } as Call,
      { request, with: { fence }, respond: { error: "no_leader" } },
      { request, with: { fence }, respond: { error: "fenced" } },
      { fails: "fenced" },
    ],
  })),
  {
    name: "an update sends its fence with the write",
    steps: [
      { call: "update", key: "k", fence },
      { request: "Get", respond: found("v") },
      { request: "Put", with: { fence }, respond: { error: "fenced" } },
      { fails: "fenced" },
    ],
  },
];
