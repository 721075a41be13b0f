// Calls on a real network, where sequential round trips decide. Three nodes use a PostgreSQL with a synchronous standby,
// directly or behind PgBouncer, and clients call a follower. A relay delays each kind of hop:
//
// - K: a round trip from the client to its node.
// - N: one between nodes, or between etcd's members.
// - D: one from a node to the database or PgBouncer.
// - C: one from the primary to its standby, for which a commit waits. It also stands for their disks.
//
// No server syncs its disk, so etcd's writes pay nothing in place of C. The callers are in Go, unless a case names a language.
// A load has 64 callers in one client. Random puts come from 16 callers, whose pauses have a mean of 40 ms.
// `--with 32e72245` adds that release's client to them, and `--with 18001a7e6` that release's nodes to the round trips and to the gets without delays.
//
// Needs root, since each cluster has its own network namespace. There nftables redirects the members' connections.
import type { Benchmark } from "../../harness/harness.ts";
import { LOAD_CASES } from "./loads.ts";
import { ROUND_TRIP_CASES, roundTripTable } from "./round-trips.ts";

export const benchmark: Benchmark = {
  summary:
    "round trips of each call, and loads with delays, on PostgreSQL with a synchronous standby",
  cases: [...ROUND_TRIP_CASES, ...LOAD_CASES],
  mayKeepServers: true,
  keepsServers: true,
  overview: roundTripTable,
};
