import { version } from "../../../package.json";
import type { PeerStateName } from "../../api/members.ts";
import type { ClientMemory } from "../../concurrency/client-memory.ts";
import type { LeaderHint } from "../../errors.ts";
import type { Election } from "../../leader/election.ts";
import type { Lease } from "../../lease/lease.ts";
import { NO_EXPIRY } from "../../keys/expiry/expiry.ts";
import type { Log } from "../../keys/log.ts";
import type { Locks } from "../../claims/locks/locks.ts";
import type { Gossip } from "../../members/gossip.ts";
import type { Observers } from "../../members/observers.ts";
import type { CallCount } from "../../observe/call-counts.ts";
import { by, type Family, metrics, outcomes } from "../../observe/families.ts";
import type { ShardStats } from "../../owners/shard-holder.ts";
import { trafficMetrics } from "../../peers/metrics.ts";
import type { Semaphores } from "../../claims/permits/semaphores.ts";
import type { Spill } from "../../spill/spill.ts";
import type { Topics } from "../../topics/topics.ts";
import type { NodeTasks } from "../node-tasks.ts";
import type { BatchSizes } from "./batch-sizes.ts";
import type { NodeCounts } from "./counts.ts";
import type { FeedCounts } from "../feed-directory.ts";
import { memberInfo } from "../member-info.ts";
import type { NodeRoute } from "../node-route.ts";
import type { TokenReport } from "../reports/token-report.ts";

// Loaded when metrics are first read. Until then the parts only count in plain numbers.

export { scheduleMetrics } from "../../schedules/schedule-metrics.ts";

/** Sources of the metrics of a node with a store. */
export interface MeasuredStore {
  readonly lease: Lease;
  readonly leader: LeaderHint | null;
  readonly election: Pick<Election, "directory" | "isAddressShared">;
  readonly log: Log;
  readonly locks: Locks;
  readonly semaphores: Semaphores;
  /** Empty if keys have no owners. */
  readonly shards: Partial<ShardStats>;
  /** Items of feeds that the log does not count, since they share a watch. */
  readonly sharedWatches: number;
}

/** Sources of the metrics of every node. */
export interface MeasuredNode {
  readonly gossip: Gossip;
  readonly observers: Observers;
  readonly spill: Spill;
  readonly topics: Topics;
  readonly clientMemory: ClientMemory;
  readonly feeds: FeedCounts;
  readonly tokens: TokenReport;
  readonly label: string;
}

export function memberSideMetrics(measured: MeasuredNode): Family[] {
  const { gossip, observers, spill, topics, feeds, label } = measured;
  const build = { labels: { version, bun: Bun.version }, value: 1 };
  const { memory, disk, size, host } = spill;
  const used = by("medium", { memory: memory.used, disk: disk.used });
  const limit = by("medium", { memory: memory.limit, disk: disk.limit });
  return [
    ...metrics`
      gauge hedgerow_build_info ${build} 1; its labels have the versions of Hedgerow and Bun.`,
    ...memberMetrics(gossip, observers, label),
    ...metrics`
      gauge hedgerow_spill_stores ${size} Open spill stores that this node created.
      gauge hedgerow_spill_used_bytes ${used}
        Bytes that spill stores use on this node, those of other nodes included.
      gauge hedgerow_spill_limit_bytes ${limit} Maximum bytes that spill stores can use on this node.
      counter hedgerow_spill_refusals_total ${host.capacity.refusals}
        Batches of other nodes' records that this node refused because it had no space.`,
    ...topicMetrics(topics),
    ...metrics`
      gauge hedgerow_feeds ${feeds.open} Open feeds: streams that carry a client's watches, mirrors and subscriptions.
      gauge hedgerow_feed_items ${feeds.items} Watches, mirrors and subscriptions in these feeds.
      counter hedgerow_feed_refusals_total ${feeds.refusals}
        Feed items that this node refused, since their client or the node had too many.`,
    ...clientMemoryMetrics(measured.clientMemory),
    ...tokenMetrics(measured.tokens),
  ];
}

function tokenMetrics({ problem, scopeRefusals }: TokenReport): Family[] {
  return metrics`
    gauge hedgerow_client_tokens_invalid ${Number(problem !== null)}
      1 while the token file is invalid.
    counter hedgerow_scope_refusals_total ${by("scope", Object.fromEntries(scopeRefusals))}
      Calls, streams and feed items that this node refused or ended as outside a scope.`;
}

function clientMemoryMetrics({ used, limit, refusals }: ClientMemory): Family[] {
  return metrics`
    gauge hedgerow_client_memory_used_bytes ${by("use", used)}
      Estimated bytes that this node holds for clients. Streams and requests count only under a memory limit.
    gauge hedgerow_client_memory_limit_bytes ${limit === Infinity ? 0 : limit}
      The budget for these bytes; 0 without a container's memory limit.
    counter hedgerow_client_memory_refusals_total ${refusals}
      Calls, streams and watches that this node refused or ended, since that budget was used up.`;
}

function topicMetrics({ stats, unreachableMembers }: Topics): Family[] {
  return metrics`
    counter hedgerow_topic_published_total ${stats.published} Messages that were published through this node.
    counter hedgerow_topic_delivered_total ${stats.delivered}
      Messages for subscriptions at this node, counted for each subscription.
    gauge hedgerow_topic_subscriptions ${stats.subscriptions}
      Subscriptions at this node; those of one client to one topic count once.
    counter hedgerow_topic_gaps_total ${by("cause", stats.gaps)}
      Gaps for subscriptions at this node, counted for each of them.
    gauge hedgerow_topic_unreachable_members ${unreachableMembers}
      Members whose messages do not reach this node now; 0 without subscriptions.`;
}

/** Membership metrics: ckit's names with the prefix `hedgerow_`, and additional ones. */
export function memberMetrics(gossip: Gossip, observers: Observers, label: string): Family[] {
  const { stats, gauges } = gossip;
  const { self } = gauges;
  const members = gossip.members().map(memberInfo);
  const countIn = (state: PeerStateName) =>
    members.filter((member) => member.state === state).length;
  const peers = by("state", {
    viewer: countIn("viewer"),
    participant: countIn("participant"),
    terminating: countIn("terminating"),
  });
  const alive = members.filter(({ suspect }) => !suspect).length;
  const { state } = memberInfo(self);
  const info = { labels: { cluster_name: label, node: self.name, state }, value: 1 };
  return metrics`
    gauge hedgerow_cluster_node_info ${info} 1; its labels have this node's cluster, name and state.
    gauge hedgerow_cluster_node_peers ${peers}
      Members that this node knows, itself included, by state.
    gauge hedgerow_cluster_node_gossip_alive_peers ${alive} Members that this node does not list as suspect, itself included.
    gauge hedgerow_cluster_node_gossip_suspect_peers ${members.length - alive}
      Members that did not answer, and are removed unless they answer soon.
    gauge hedgerow_cluster_node_gossip_gone_peers ${gauges.goneSize}
      Former members that this node remembers, to ignore old messages about them.
    gauge hedgerow_cluster_node_incarnation ${self.incarnation}
      Id of this run of the node: at least its start time, in milliseconds since the epoch.
    gauge hedgerow_cluster_node_lamport_time ${self.version}
      Logical time since the start: grows with each announcement by this node about itself.
    gauge hedgerow_cluster_node_update_observers ${observers.size} Observers of membership changes.
    gauge hedgerow_cluster_node_updating ${Number(observers.busy)} 1 while an observer handles a change.
    histogram hedgerow_cluster_node_update_duration_seconds ${observers.durations}
      How long observers took to handle a change.
    counter hedgerow_cluster_node_gossip_received_events_total ${by("event", stats.events)}
      Gossip events from other members, by kind.
    counter hedgerow_cluster_node_gossip_probes_total ${by("outcome", stats.probes)}
      This node's probes of members: spared (a recent reply sufficed), answered, late (or answered through others), unanswered.
    counter hedgerow_cluster_node_gossip_suspicions_total ${stats.suspicions}
      Members that this node suspected because they did not answer.
    counter hedgerow_cluster_node_gossip_deaths_total ${stats.deaths}
      Members that this node declared dead because they did not refute a suspicion in time.
    counter hedgerow_cluster_node_gossip_refutations_total ${stats.refutations}
      False announcements about this node that it refuted.
    gauge hedgerow_cluster_node_gossip_pending_news ${gauges.queuedUpdates}
      Members whose latest change this node still gossips.
    gauge hedgerow_cluster_node_gossip_health_score ${gauges.healthScore}
      How unreliable this node considers its own probes; 0 is healthy.
    counter hedgerow_cluster_node_stalls_total ${stats.stalls.count}
      How often a blocked event loop or paused process delayed timers by over gossip.probeTimeoutMs.
    counter hedgerow_cluster_node_stalled_seconds_total ${stats.stalls.ms / 1e3} Total duration of these stalls.`;
}

export function storeMetrics(measured: MeasuredStore): Family[] {
  const { lease, leader, election, log, locks, semaphores, shards, sharedWatches } = measured;
  const isLeader = lease.heldLease() !== null;
  const [lock, permit] = [locks.stats, semaphores.stats];
  const { gains, losses, renewals, failures, iterations } = lease.stats;
  const { expiredKeys, erasedKeys, deletedVersions, backlogSeconds } =
    log.expiry?.stats ?? NO_EXPIRY;
  const tableBytes = isLeader ? log.size?.sample() : log.size?.forget();
  const renewedAt = lease.renewedAtMicros;
  const { held = 0, gained = 0, lost = 0, sessionsLost = 0 } = shards;
  return metrics`
    gauge hedgerow_is_leader ${Number(isLeader)} 1 if this node leads, else 0.
    gauge hedgerow_leader_known ${Number(leader !== null)} 1 if this node knows a leader.
    gauge hedgerow_leader_unreachable ${Number(election.directory.isCutOff)}
      1 while the leader renews its lease, but this node cannot reach it.
    gauge hedgerow_address_shared ${Number(election.isAddressShared)}
      1 while another node leads with this node's peer address.
    gauge hedgerow_leader_token_timestamp_seconds ${leader === null ? [] : leader.token / 1e6}
      Fencing token of the known leader: when it took over, seconds since the epoch. Absent without one.
    gauge hedgerow_lease_remaining_seconds ${isLeader ? lease.heldForMs / 1e3 : 0}
      How long this node still leads without another renewal; 0 while it does not lead.
    gauge hedgerow_lease_renewed_timestamp_seconds ${renewedAt === null ? [] : renewedAt / 1e6}
      When this node last renewed its lease, seconds since the epoch. Absent while it does not lead.
    counter hedgerow_lease_transitions_total ${by("to", { gained: gains, lost: losses })}
      How often this node became leader (gained) and ceased to be leader (lost).
    counter hedgerow_lease_renewals_total ${renewals} Successful renewals of the leader's lease by this node.
    counter hedgerow_lease_failures_total ${failures} Failed attempts to read, take or renew the leader's lease.
    counter hedgerow_lease_rounds_total ${iterations} Rounds of the loop that reads and renews the leader's lease.
    gauge hedgerow_claims_held ${by("kind", { lock: lock.held, permit: permit.held })}
      Locks and permits of this node, and those that clients got or renewed here, until their next renewal is due.
    gauge hedgerow_claims_awaited ${by("kind", { lock: lock.waiting, permit: permit.waiting })}
      Callers that wait at this node for a lock or permit.
    gauge hedgerow_watches ${log.stats.watching + sharedWatches} Open watches of keys and prefixes at this node.
    gauge hedgerow_log_waiting_puts ${log.stats.waiting}
      Writes that wait for this node to commit them: as the leader, as direct writes, or while no leader responds.
    counter hedgerow_log_expired_keys_total ${by("cause", expiredKeys)}
      Keys that this node purged as the leader, since their ttl had passed or their lock had ended (ephemeral).
    counter hedgerow_log_erased_keys_total ${erasedKeys}
      Deleted keys whose last rows this node erased as the leader.
    counter hedgerow_log_deleted_versions_total ${deletedVersions}
      Versions that this node deleted as the leader, after a purge, under a state prefix, or by keepVersions and keepAge.
    gauge hedgerow_log_backlog_seconds ${by("work", backlogSeconds)}
      How long the leader's oldest unfinished expiry, erasure or cleaning (of old versions) has been due; 0 on other nodes.
    gauge hedgerow_log_table_bytes ${tableBytes ?? []}
      Size of the keys' table with all versions and indexes, read once a minute. Only the leader.
    gauge hedgerow_shards_held ${held} Shards whose keys this node owns.
    counter hedgerow_shard_transitions_total ${by("to", { gained, lost })}
      How often this node got a shard (gained) and gave one up (lost).
    counter hedgerow_shard_sessions_lost_total ${sessionsLost}
      How often this node lost all its shards at once: their shared lease ended or was renewed too late.`;
}

export function taskMetrics(failures: Readonly<NodeTasks["failures"]>): Family[] {
  const failed = by("kind", {
    leader: failures.whileLeader,
    owner: failures.whileOwner,
    lock: failures.whileLocked,
  });
  return metrics`
    counter hedgerow_task_failures_total ${failed} How often tasks of whileLeader, whileOwner and whileLocked threw, also in attached processes.`;
}

/**
 * Metrics of users' calls and of calls to the store and other nodes. `callsInProgress` is a number of calls.
 */
export function edgeMetrics(
  { calls, store, traffic }: NodeCounts,
  callsInProgress: number,
): Family[] {
  const results = (counts: Iterable<readonly [string, CallCount]>) =>
    [...counts].flatMap(([call, count]) => outcomes({ call }, count));
  const durations = (counts: Iterable<readonly [string, CallCount]>) =>
    Array.from(counts, ([call, count]) => ({ labels: { call }, value: count.durations }));
  return [
    ...metrics`
      counter hedgerow_calls_total ${results(calls)}
        Calls of clients and of the library at this node, by result.
      histogram hedgerow_call_duration_seconds ${durations(calls)}
        How long these calls took, failed ones included.
      gauge hedgerow_calls_in_flight ${callsInProgress}
        Calls in progress on this node, also from other nodes; those of membership are not counted.
      counter hedgerow_store_calls_total ${results(store)} Calls to the database, by result.
      histogram hedgerow_store_call_duration_seconds ${durations(store)} How long calls to the database took.`,
    ...trafficMetrics(traffic),
  ];
}

export function batchMetrics(sizes: BatchSizes): Family[] {
  const samples = Object.entries(sizes).map(([kind, value]) => ({ labels: { kind }, value }));
  return metrics`
    histogram hedgerow_batch_size ${samples} Calls in each batch from a client: reads, writes (also actors' calls) or claims.`;
}

export function routeMetrics(route: NodeRoute | undefined): Family[] {
  return metrics`
    counter hedgerow_route_requests_total ${by("key", route?.keyCounts ?? { present: 0, absent: 0 })}
      Requests of clients at this node's router, with a key (present) and without (absent).
    gauge hedgerow_route_service_up ${route === undefined ? [] : Number(route.isServiceUp)}
      1 while the service behind the route is healthy, else 0. Absent without a route.`;
}
