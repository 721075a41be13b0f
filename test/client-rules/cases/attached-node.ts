// The node of an attached process, for the cases of several topics. It has one shard, and renewals are due every 4 s.
import type { Fields, Step, Success } from "../case.ts";

export const ATTACHMENT: Fields = {
  attachment: "first",
  node: "10.0.0.1:8080",
  name: "node",
  lease: "600s",
  leaderLock: "leader",
  shards: 1,
  shardLockPrefix: "shard/",
  maxMessageBytes: 65_536,
};

/** A renewal's response that lists these tokens. By default their leases last for 10 s. */
export function listing(tokens: { leader?: string; shard?: string }, leases: Fields = {}): Success {
  const held = {
    leaderToken: tokens.leader ?? "",
    shardTokens: tokens.shard ? { 0: tokens.shard } : {},
  };
  return { message: { held, leaderLease: "10s", shardsLease: "10s", renewAfter: "4s", ...leases } };
}

/** A node that accepts the process, and grants nothing. */
export const NODE: Step[] = [
  { whenever: "Attach", respond: { message: ATTACHMENT } },
  { whenever: "RenewAttachment", respond: listing({}) },
  {
    whenever: "WatchAttachment",
    respond: {
      message: { members: [{ address: "10.0.0.1:8080", state: "participant" }] },
      next: "nothing",
    },
  },
];

export const RENEWAL = { request: "RenewAttachment" } as const;
