// The observers in "Gaining and losing grants" of src/client/attach/DESIGN.md.
import type { Case, Step } from "../case.ts";
import { listing, NODE, RENEWAL } from "./attached-node.ts";

const ATTACHED: readonly Step[] = [...NODE, { call: "attach", returns: null }, { passMs: 100 }];
const OWNING: Step = { whenever: "RenewAttachment", respond: listing({ shard: "7" }) };

export const OBSERVERS: readonly Case[] = [
  {
    name: "an observer of members begins with the present members, and gets them once",
    steps: [
      ATTACHED,
      { call: "observe", returns: null },
      { notices: "members: 10.0.0.1:8080", afterMs: 0 },
      { passMs: 10_000 },
    ],
  },
  {
    name: "in the background, an observer of members is not called before the first list",
    steps: [
      { whenever: "Attach", respond: "connection refused" },
      { call: "attach", background: true, returns: null },
      { call: "observe", returns: null },
      { passMs: 3_000 },
      NODE,
      { notices: "members: 10.0.0.1:8080" },
      { passMs: 10_000 },
    ],
  },
  {
    name: "an observer of keys begins with the keys that the process owns, and then gets their loss",
    steps: [
      [...ATTACHED, OWNING],
      { call: "whileOwner", key: "k", returns: null },
      { notices: "owning under 7" },
      { call: "observeOwned", key: "k", returns: null },
      { notices: "gained k", afterMs: 0 },
      { passMs: 1_000 },
      { whenever: "RenewAttachment", respond: listing({}) },
      { notices: "no longer owning" },
      { notices: "lost k", afterMs: 0 },
    ],
  },
  {
    name: "an observer of keys is not called while the process owns nothing",
    steps: [
      ATTACHED,
      { call: "observeOwned", key: "k", returns: null },
      { passMs: 5_000 },
      OWNING,
      { notices: "gained k" },
      { passMs: 10_000 },
    ],
  },
  {
    name: "the task of a gained key begins when the observers have returned",
    steps: [
      ATTACHED,
      { call: "observeOwned", key: "k", lingerMs: 300, returns: null },
      { call: "whileOwner", key: "k", returns: null },
      [{ passMs: 100 }, OWNING],
      { ...RENEWAL, respond: listing({ shard: "7" }) },
      { notices: "gained k" },
      { notices: "owning under 7", afterMs: 0 },
    ],
  },
];
