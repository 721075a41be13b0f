import { HedgerowError, messageOf, usageError } from "../errors.ts";
import {
  GossipService,
  type Member,
  type PingIndirectRequest,
  type PingRequest,
  type PingResponse,
  type SyncRequest,
} from "../gen/hedgerow/v1/gossip_pb.ts";
import type { LeaderDirectory } from "../leader/directory.ts";
import type { Logger } from "../observe/logger.ts";
import { hintFromWire, hintToWire } from "../rpc/leader-hint.ts";
import type { Peers, ServedCall } from "../rpc/port.ts";
import type { Runtime } from "../runtime/runtime.ts";
import type { GossipStats } from "./stats.ts";
import type { LocalHealth } from "./local-health.ts";
import {
  fromWire,
  isAccused,
  isPresent,
  Liveness,
  type MemberRecord,
  supersedes,
  toWire,
} from "./member.ts";
import { type Notice, noticeFromWire, type Notices, noticeToWire } from "./notices.ts";
import type { MemberTable, RecordSource } from "./table.ts";
import {
  type GossipTiming,
  MAX_MEMBERS,
  MAX_NOTICES,
  MAX_PIGGYBACK,
  retransmits,
} from "./timing.ts";

const SYNC_TIMEOUT_MS = 2_000;
/** Minimum milliseconds between comparisons of lists that differ. */
const SYNC_PAUSE_MS = 1_000;
/** Fraction of the requester's timeout after which a helper responds, so its nack arrives in time. */
const NACK_SHARE = 0.8;

/**
 * Maximum time by which a node's incarnation or a notice's stamp may be ahead of this node's wall clock: 100 years.
 * Greater values are rejected. The limit advances with the clock, so any accepted value can later be exceeded. A fixed
 * maximum could not be.
 */
const MAX_AHEAD_MS = 100 * 365 * 86_400_000;

/** Settings that all nodes of a cluster share. */
export interface ClusterIdentity {
  readonly label: string;
  /** Lease of the leader lock; 0 without a store. */
  readonly leaseMs: number;
}

export interface GossipRpcOptions {
  readonly runtime: Runtime;
  readonly logger: Logger;
  readonly peers: Peers;
  readonly directory: LeaderDirectory;
  readonly timing: GossipTiming;
  readonly cluster: ClusterIdentity;
  readonly table: MemberTable;
  readonly notices: Notices;
  readonly health: LocalHealth;
  readonly stats: GossipStats;
  readonly onMerged: () => void;
  /** Called when this node learns that others have held it suspect or dead. */
  readonly onAccused?: (() => void) | undefined;
  /** Called before a node that knows no other member joins through this one. Throws to refuse it. */
  readonly checkJoiner?: ((joiner: MemberRecord) => void) | undefined;
  /** Called when this node's settings differ from the cluster's. The node must stop. */
  readonly onFatal: (error: HedgerowError) => void;
}

/** The messages between members. Each request and each response carries updates. */
export class GossipRpc {
  #comparing = false;
  #comparedAt = Number.NEGATIVE_INFINITY;
  /** Reason of the last refusal to compare lists. */
  #refusal: string | null = null;

  constructor(private readonly options: GossipRpcOptions) {}

  /** Pings a member and exchanges updates. Returns its digest. Throws transport errors, and `other_cluster`. */
  async ping(member: MemberRecord, timeoutMs: number): Promise<number> {
    const { peers, cluster, directory, table, notices, timing, runtime } = this.options;
    const nextNotices = notices.nextUpdates(MAX_NOTICES, retransmits(timing, table.names.size));
    const request = {
      label: cluster.label,
      target: member.name,
      updates: withOwn(table.nextUpdates(MAX_PIGGYBACK), table.find(member.name)).map(toWire),
      leader: hintToWire(directory.newest),
      self: toWire(table.self),
      digest: table.digest,
      notices: nextNotices.map(noticeToWire),
      noticesDigest: notices.digest,
    };
    const { ping } = GossipService.method;
    const reply = await peers.unary(member.address, ping, request, { timeoutMs });
    this.#mergeReply(reply.updates, reply, "update");
    table.noteResponse(runtime.clock.now());
    this.#compareIfDifferent(member, reply);
    return reply.digest;
  }

  /** Asks another member to ping the target. Returns whether the target responded. */
  async askToPing(helper: MemberRecord, target: MemberRecord, timeoutMs: number): Promise<boolean> {
    const { peers, cluster } = this.options;
    const request = {
      label: cluster.label,
      target: target.name,
      address: target.address,
      timeoutMs: Math.ceil(timeoutMs),
    };
    const { pingIndirect } = GossipService.method;
    const reply = await peers.unary(helper.address, pingIndirect, request, { timeoutMs });
    return reply.reached;
  }

  /**
   * Compares lists with the node at `address`. This is how a node joins, and how partitions heal. Throws
   * `wrong_cluster` if the settings differ, and transport errors.
   */
  async sync(address: string, timeoutMs = SYNC_TIMEOUT_MS): Promise<void> {
    const { peers, cluster, directory, table, notices, stats } = this.options;
    stats.events.get_local_state++;
    const reply = await peers.unary(
      address,
      GossipService.method.sync,
      {
        cluster,
        self: toWire(table.self),
        members: table.all().map(toWire),
        leader: hintToWire(directory.newest),
        notices: notices.all().map(noticeToWire),
      },
      { timeoutMs },
    );
    this.#checkCluster(reply.cluster);
    stats.events.merge_remote_state++;
    // A node that is alone gets the whole list. The other nodes know that list, so it is not gossiped.
    this.#mergeReply(reply.members, reply, table.names.size > 1 ? "list" : "welcome");
  }

  /**
   * Like `sync`, but only logs errors, since a false claim about settings must not stop this node. With `mustAgree`,
   * which is set for the leader that the lock's row names, different settings do stop this node.
   */
  syncQuietly(address: string, mustAgree = false): Promise<void> {
    return this.sync(address).catch((error: unknown) => {
      if (mustAgree && HedgerowError.is(error, "wrong_cluster")) this.options.onFatal(error);
      else this.#logFailure(address, error);
    });
  }

  /** Logs a failure. Repeated refusals are logged once, since the node retries continuously. */
  #logFailure(address: string, error: unknown): void {
    const { logger } = this.options;
    const { code, message } = HedgerowError.from(error);
    const fields = { with: address, error: message };
    const refusal = code === "invalid_argument" || code === "wrong_cluster" ? message : null;
    if (refusal === null || refusal === this.#refusal) logger.debug("sync failed", fields);
    else logger.error("refused", fields);
    this.#refusal = refusal ?? this.#refusal;
  }

  /** Compares lists with a member, by digest first. Only logs errors. */
  async compare(member: MemberRecord): Promise<void> {
    const { timing, table, logger } = this.options;
    try {
      const digest = await this.ping(member, timing.probeIntervalMs);
      if (digest !== table.digest) await this.syncQuietly(member.address);
    } catch (error) {
      logger.debug("not compared", { member: member.address, error: messageOf(error) });
    }
  }

  async serveSync(request: SyncRequest) {
    const { cluster, directory, table, notices, stats } = this.options;
    this.#checkCluster(request.cluster);
    const joiner = senderOf(request.self);
    const list = parsed(request.members, fromWire);
    const theirs = parsed(request.notices, noticeFromWire);
    if (list.length <= 1) this.options.checkJoiner?.(joiner);
    const namesake = table.find(joiner.name);
    if (namesake !== undefined && isPresent(namesake) && namesake.address !== joiner.address) {
      stats.events.node_conflict++;
      throw usageError(
        `the name ${joiner.name} is taken by ${namesake.address}: choose another --name, or wait if that node is gone`,
      );
    }
    this.#merge([joiner], request.leader, "update", []);
    this.#merge(list, request.leader, "list", theirs);
    stats.events.merge_remote_state++;
    stats.events.get_local_state++;
    const members = this.#lackingIn(list).map(toWire);
    return {
      cluster,
      members,
      leader: hintToWire(directory.newest),
      notices: notices.lackingIn(theirs).map(noticeToWire),
    };
  }

  async servePing(request: PingRequest) {
    const { cluster, directory, table, notices } = this.options;
    const { self } = table;
    if (request.label !== cluster.label || request.target !== self.name) {
      throw new HedgerowError("other_cluster", `this is ${self.name} of ${cluster.label}`);
    }
    const sender = senderOf(request.self);
    const heard = [sender, ...parsed(request.updates, fromWire)];
    const noticed = parsed(request.notices, noticeFromWire);
    this.#merge(heard, request.leader, "update", noticed);
    const updates = table.responseUpdates(MAX_PIGGYBACK, heard);
    return {
      updates: withOwn(updates, table.find(sender.name)).map(toWire),
      leader: hintToWire(directory.newest),
      digest: table.digest,
      notices: notices.responseUpdates(MAX_NOTICES, noticed).map(noticeToWire),
      noticesDigest: notices.digest,
    };
  }

  async servePingIndirect(request: PingIndirectRequest, call: ServedCall) {
    const { cluster, table, timing, logger, peers } = this.options;
    if (request.label !== cluster.label) throw malformedError();
    const target = table.find(request.target);
    if (target === undefined || target.address !== request.address) throw malformedError();
    const graceMs = peers.lagGraceMs?.() ?? 0;
    const timeoutMs = Math.min(NACK_SHARE * call.timeoutMs, timing.probeIntervalMs + graceMs);
    try {
      await this.ping(target, timeoutMs);
      return { reached: true };
    } catch (error) {
      logger.debug("cannot ping the member for another node", {
        member: target.address,
        error: messageOf(error),
      });
      // A nack would confirm the suspicion.
      if (graceMs > 0 && HedgerowError.is(error, "timeout")) throw error;
      return { reached: false };
    }
  }

  /** Records that `theirs` lacks or has in an older version. Only new nodes get all gone members. */
  #lackingIn(theirs: readonly MemberRecord[]): MemberRecord[] {
    const { table, runtime } = this.options;
    const received = new Map(theirs.map((record) => [record.name, record]));
    const lacking = table.all().filter((record) => {
      const known = received.get(record.name);
      return known === undefined ? isPresent(record) : supersedes(record, known);
    });
    if (theirs.length > 1) return lacking;
    const gone = table.recentlyGone(runtime.clock.now());
    return [...lacking, ...gone.filter(({ name }) => !received.has(name))];
  }

  /** Compares lists or notices that differ although neither side has updates to send. */
  #compareIfDifferent({ name, address }: MemberRecord, reply: PingResponse): void {
    const { table, notices, runtime } = this.options;
    if (reply.updates.length > 0 || table.hasUpdates) return;
    if (reply.digest === table.digest) {
      if (reply.noticesDigest === notices.digest) return;
      if (reply.notices.length > 0 || notices.hasUpdates) return;
    }
    const now = runtime.clock.now();
    if (this.#comparing || now - this.#comparedAt < SYNC_PAUSE_MS || !table.has(name)) return;
    this.#comparing = true;
    this.#comparedAt = now;
    void this.syncQuietly(address).finally(() => {
      this.#comparing = false;
    });
  }

  #mergeReply(
    members: readonly Member[],
    { leader, notices }: Pick<PingResponse, "leader" | "notices">,
    source: RecordSource,
  ): void {
    this.#merge(parsed(members, fromWire), leader, source, parsed(notices, noticeFromWire));
  }

  #merge(
    records: readonly MemberRecord[],
    leader: Parameters<typeof hintFromWire>[0],
    source: RecordSource,
    notices: readonly Notice[],
  ): void {
    const { table, health, stats, directory, runtime, onMerged } = this.options;
    const now = runtime.clock.now();
    const latest = runtime.clock.wallMicros() / 1e3 + MAX_AHEAD_MS;
    for (const record of records) {
      if (record.incarnation > latest) continue;
      const ofSelf = record.name === table.self.name;
      const isUpdate = table.merge(record, now, source);
      if (isUpdate) stats.events.state_change_message++;
      if (!ofSelf || !isUpdate) continue;
      stats.refutations++;
      this.options.notices.repeat();
      // Other nodes got no response from this one in time, so this node may be the slow one.
      if (!isAccused(record)) continue;
      health.worsen(1);
      this.options.onAccused?.();
    }
    for (const notice of notices) {
      if (notice.stamp / 1e3 > latest || !table.has(notice.name)) continue;
      this.options.notices.merge(notice, source !== "welcome");
    }
    directory.learn(hintFromWire(leader));
    onMerged();
  }

  #checkCluster(theirs: { label: string; leaseMs: number } | undefined): void {
    const { label, leaseMs } = this.options.cluster;
    if (theirs === undefined) throw malformedError();
    // This node continues, since a foreign node may have got the address of a previous member.
    if (theirs.label !== label) {
      throw new HedgerowError("other_cluster", `another cluster: ${theirs.label}, not ${label}`);
    }
    if (theirs.leaseMs !== leaseMs) throw otherLeaseError(leaseMs, theirs.leaseMs);
  }
}

/** The error for different leases. They would let one node take over while another still leads. */
export function otherLeaseError(ownMs: number, theirsMs: number): HedgerowError {
  if (ownMs === 0 || theirsMs === 0) {
    const fix = "start all nodes of a cluster with one --store";
    return new HedgerowError("wrong_cluster", `nodes with a store and without one: ${fix}`);
  }
  const leases = `lease is ${ownMs} ms on one node and ${theirsMs} ms on another`;
  return new HedgerowError("wrong_cluster", `${leases}: set the same --lease on all nodes`);
}

/** Parses all records or notices of a message. A single malformed one invalidates the whole message. */
function parsed<Wire, T>(messages: readonly Wire[], parse: (message: Wire) => T): T[] {
  if (messages.length > MAX_MEMBERS) throw malformedError();
  return messages.map((message) => parse(message));
}

/** Adds the receiver's own record if it is suspect or dead, since the receiver refutes it fastest. */
function withOwn(updates: MemberRecord[], record: MemberRecord | undefined): MemberRecord[] {
  if (record === undefined || record.liveness === Liveness.ALIVE) return updates;
  return updates.includes(record) ? updates : [...updates, record];
}

function senderOf(self: Member | undefined): MemberRecord {
  if (self === undefined) throw malformedError();
  return fromWire(self);
}

function malformedError(): HedgerowError {
  return usageError("gossip: the message is malformed");
}
