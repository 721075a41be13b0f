import type { Address } from "../rpc/port.ts";

// The messages about nodes that share a store but no network, for errors, the log, `/readyz` and `doctor`.

export const CUT_OFF_FIX =
  "open the peer port between the nodes, and give each a --peer-addr (option address) that the others reach";

export const SLOW_NODE_FIX = "give it more CPU, or move long work off its event loop";

export const SHARED_ADDRESS_FIX =
  "give each node its own --peer-addr (option address) that the others reach; containers on several hosts need the host's network or an overlay network";

export function cutOffProblem(leader: Address): string {
  return `the leader ${leader} renews its lease, but this node cannot reach it`;
}

export function sharedAddressProblem(address: Address): string {
  return `two nodes have the address ${address}, and one of them leads`;
}
