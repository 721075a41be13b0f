import type { AttachServer } from "../attach/attach-server.ts";
import { ClusterClaims } from "../claims/admin/cluster-claims.ts";
import type { ClientMemory } from "../concurrency/client-memory.ts";
import type { HedgerowError } from "../errors.ts";
import { Log } from "../keys/log.ts";
import { Election } from "../leader/election.ts";
import type { LeaderHandover } from "../leader/leader-handover.ts";
import { LeaderRotation } from "../leader/leader-rotation.ts";
import type { Leadership } from "../lease/lease.ts";
import { otherLocks } from "../lease/other-clusters.ts";
import { leaseTiming, withoutDeadline } from "../lease/timing.ts";
import { Locks } from "../claims/locks/locks.ts";
import { Owners } from "../owners/owners.ts";
import { EphemeralLock } from "../portable/claims/ephemeral-lock.ts";
import type { ProgramWaits } from "../portable/work/program-waits.ts";
import { Schedules } from "../schedules/schedules.ts";
import { Semaphores } from "../claims/permits/semaphores.ts";
import type { KeySteps } from "../actors/steps/key-steps.ts";
import { mayHaveGoReaders } from "../store/format-setting.ts";
import type { Store } from "../store/ports.ts";
import type { Topics } from "../topics/topics.ts";
import type { NodeConfig } from "./config.ts";
import type { PartContext } from "./node-part.ts";
import type { NodeTasks } from "./node-tasks.ts";

/** The parts of a node that need a store. no-store.ts has their stand-ins. */
export interface StoreParts {
  /** null without a store. */
  readonly election: Election | null;
  /** null if keys have no owners. */
  readonly owners: Owners | null;
  readonly leadership: Leadership;
  readonly handover: LeaderHandover;
  readonly rotation: LeaderRotation;
  readonly log: Log;
  readonly locks: Locks;
  readonly semaphores: Semaphores;
  readonly claims: ClusterClaims;
  readonly schedules: Schedules;
}

/** The rest of the node. It is created later, so only callbacks may read it. */
interface SurroundingNode {
  readonly attachServer: AttachServer | null;
  readonly clientMemory: ClientMemory;
  readonly keySteps: KeySteps | null;
  readonly tasks: NodeTasks;
  readonly topics: Topics;
  readonly leader: string | null;
  readonly running: boolean;
}

interface StorePartsOptions extends PartContext {
  readonly store: Store;
  readonly node: SurroundingNode;
  readonly waits: ProgramWaits;
  /** Whether attached processes lead and own keys in this node's place. */
  readonly grantsClaims: boolean;
  readonly onKey: NodeConfig["onKey"];
  readonly onLeaderChange: (leads: boolean) => void;
  readonly onFatal: (error: HedgerowError) => void;
}

export function createStoreParts(options: StorePartsOptions): StoreParts {
  const { config, store, node, access, gossip, groups, grantsClaims, add } = options;
  const { onKey, onLeaderChange, onFatal } = options;
  const { lockName, leaseMs } = config;
  const grantedLeadership = () => node.attachServer?.grants.leadership;

  const election = new Election({
    ...config,
    ...access,
    store: store.lock,
    reached: () => groups.voters(),
    candidates: () => groups.candidates(),
    endLeaderWork: () => grantedLeadership()?.endGrant() ?? node.tasks.endTerm(),
    endGrant: () => grantedLeadership()?.endGrant() ?? null,
    stayOutMs: () => grantedLeadership()?.stayOutMs() ?? 0,
    onOtherLeader: (leader, isCertain) => gossip.rejoin(leader, isCertain),
    onNodeFound: (node) => gossip.rejoin(node, false),
    onLeaderChange,
    onPartition: () => {
      node.topics.onPartition();
      node.attachServer?.relay.reportGap();
    },
  });
  store.shareConnections?.(() => ({
    members: gossip.members().length,
    isLeader: election.isLeader,
  }));
  const { lease: leadership, handover } = election;
  const shared = { ...access, leadership };
  const rotation = new LeaderRotation({
    ...shared,
    lockName,
    settings: store.settings,
    handover,
    candidates: () => groups.candidates(),
  });
  const log: Log = new Log({
    ...shared,
    store: store.log,
    locks: store.lock,
    leaseMs,
    firstAttempt: () => election.firstAttempt,
    ephemeralFence: (what, options) => ephemeralLock.held(what, options),
    settings: store.settings,
    lockName,
    mayHaveGoReaders: mayHaveGoReaders(store),
    onFenced: (fence) => {
      for (const part of [locks, election, owners]) part?.invalidate(fence);
    },
    putTimeoutMs: access.leaderTimeoutMs,
    pollMs: config.gossip.syncIntervalMs,
    hasCutOffMember: () => election.isAskedToYield || groups.hasSuspect(),
    retention: config.retention,
    ttlScheduleBytes: config.ttlScheduleBytes,
    otherLocks: () => otherLocks(store.lock, lockName),
    ownDeclarers: (prefix) => ({
      byNode: config.statePrefixes?.includes(prefix) === true,
      processes: node.attachServer?.processesWith(prefix) ?? [],
    }),
  });
  const locks = new Locks({
    ...shared,
    leaseMs,
    store: store.lock,
    onReleased: (fence) => log.expiry?.lockReleased(fence),
  });
  const ephemeralLock = new EphemeralLock({
    ...access,
    acquire: async (name) => (await locks.lock(name, { leaseMs }).tryAcquire()).withoutWork(),
    isStopping: () => !node.running,
    onLost: config.onEphemeralLost,
  });
  const semaphores = new Semaphores({
    ...shared,
    leaseMs,
    store: store.semaphores,
    locks: store.lock,
    cluster: lockName,
    incarnation: () => gossip.incarnation,
    incarnationsAt: (at) => groups.incarnationsAt(at),
    syncMembers: (at) => gossip.sync(at),
  });
  const claims = new ClusterClaims({
    ...shared,
    store: store.lock,
    lease: election.lease,
    queues: locks.queues,
    semaphoreServer: semaphores.server,
    leader: () => node.leader,
  });
  const timing = leaseTiming(leaseMs);
  const owners =
    config.sharding === undefined
      ? null
      : new Owners({
          ...shared,
          store,
          lockName,
          address: config.address,
          incarnation: config.incarnation,
          shards: config.sharding.shards,
          placement: config.sharding.placement,
          maxCalls: config.maxCalls,
          budgetBytes: () => node.clientMemory.limit,
          onKey,
          stepHandlerOf: (key) => node.keySteps?.handlerOf(key),
          statePrefixes: () => log.statePrefixes.all(),
          onFatal,
          timing: config.protections ? timing : withoutDeadline(timing),
          // With a route or attached processes, the node owns keys only while its application is there.
          endpoint: config.route === undefined && !grantsClaims ? config.address : null,
          reached: () => groups.voters(),
          isPassive: (at) => groups.isPassive(at),
          maxMessageBytes: config.limits?.maxMessageBytes,
        });
  const schedules = new Schedules({
    ...shared,
    name: config.name,
    lockName,
    locks,
    log,
    lockRows: store.lock,
    waits: options.waits,
  });

  const parts = { election, handover, rotation, log, locks, semaphores, claims, owners, schedules };
  for (const part of [...Object.values(parts), election.partitions]) if (part !== null) add(part);
  return { ...parts, leadership };
}
