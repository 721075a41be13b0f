// The owners of permits, and work under a permit: "Acquiring a lock or permit" and "Counting a lease" of src/client/lease/DESIGN.md.
import type { Case, Step } from "../case.ts";
import { LACKS_GROUPS } from "./claim-kinds.ts";
import { DONE } from "./responses.ts";

const name = "exports";

/** The node grants a permit to this owner at once. */
function granted(owner: string): Step {
  const respond = { message: { owner, lease: "64s" } };
  return { request: "AcquireSemaphore", with: { name, owner }, afterMs: 0, respond };
}

function released(owner: string, afterMs: number): Step {
  return { request: "ReleaseSemaphore", with: { name, owner }, afterMs, respond: DONE };
}

export const PERMIT_OWNERS: readonly Case[] = [
  {
    name: "each permit around work has its own owner, and is released when its work returns",
    steps: [
      { call: "withPermit", name, lingerMs: 1_000, as: "first" },
      [granted("$first"), { notices: "working" }],
      { call: "withPermit", name, lingerMs: 3_000, as: "second" },
      [granted("$second"), { notices: "working" }],
      [released("$first", 1_000), { returns: null, of: "first" }],
      [released("$second", 2_000), { returns: null, of: "second" }],
    ],
  },
  {
    name: "work whose permit is lost fails with claim_lost, even if it returns",
    steps: [
      { call: "withPermit", name, lingerMs: 9_000 },
      [granted("$owner"), { notices: "working" }, LACKS_GROUPS],
      { request: "AcquireSemaphore", with: { owner: "$owner" }, respond: { error: "claim_lost" } },
      { whenever: "ReleaseSemaphore", respond: DONE },
      { fails: "claim_lost", afterMs: 1_000 },
    ],
  },
  {
    name: "the error of a permit that has expired names the last failed renewal",
    steps: [
      { call: "withPermit", name, lingerMs: 70_000 },
      [granted("$owner"), { notices: "working" }, LACKS_GROUPS],
      { whenever: "AcquireSemaphore", respond: { error: "store_failed" } },
      { whenever: "ReleaseSemaphore", respond: DONE },
      { fails: "claim_lost", saying: "the node says store_failed", afterMs: 70_000 },
    ],
  },
  {
    name: "a permit with a named owner needs no other request",
    steps: [
      { whenever: "Status", respond: "nothing" },
      { call: "permit", name, owner: "ada" },
      [granted("ada"), { returns: "ada" }],
    ],
  },
];
