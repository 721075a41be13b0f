import { HedgerowError, type LeaderHint, messageOf } from "../errors.ts";
import { PeerService } from "../gen/hedgerow/v1/peer_pb.ts";
import { besideGo } from "../lease/go-timing.ts";
import { Lease, type LeaseOptions } from "../lease/lease.ts";
import { lockRowName } from "../lease/row-name.ts";
import { leaseTiming, withoutDeadline } from "../lease/timing.ts";
import { hintToWire } from "../rpc/leader-hint.ts";
import type { Address } from "../rpc/port.ts";
import { isAddress } from "../runtime/hosts.ts";
import type { CallOptions } from "../runtime/runtime.ts";
import type { Fence, LockRow, LockStore } from "../store/ports.ts";
import { LAST_MICROS } from "../store/store-rules.ts";
import type { LeaderDirectory } from "./directory.ts";
import { LeaderHandover, type LeaderHandoverOptions } from "./leader-handover.ts";
import { LeaderMonitor } from "./leader-monitor.ts";
import { GoTermDiscovery } from "./go-term-discovery.ts";
import {
  CUT_OFF_FIX,
  cutOffProblem,
  SHARED_ADDRESS_FIX,
  sharedAddressProblem,
} from "./network-problems.ts";
import { PartitionDetector } from "./partition-detector.ts";
import { SharedAddressDetector } from "./shared-address-detector.ts";
import { YieldRequestLog } from "./yield-request-log.ts";
import {
  countedAskers,
  mustYield,
  readYieldRequests,
  type YieldRequest,
} from "./yield-requests.ts";

const ANNOUNCE_TIMEOUT_MS = 500;
/** Maximum token of a hint that a takeover exceeds. A faulty peer must not use up the row's valid tokens. */
const MAX_ADOPTED_TOKEN = LAST_MICROS / 2;
/** Minimum milliseconds between two reads of the lock row for callers that cannot reach the leader. */
const RECHECK_INTERVAL_MS = 200;

export interface ElectionOptions extends Omit<LeaderHandoverOptions, "leadership" | "release"> {
  readonly store: LockStore;
  readonly lockName: string;
  /** Whether this node only tracks the leader. It neither contends nor asks a leader to yield. */
  readonly passive?: boolean | undefined;
  /** Lease to assume for a leader whose row has none, as Go's hedge writes it. Default: `leaseMs`. */
  readonly assumedLeaseMs?: number | undefined;
  /** false only in the tests' control binary: no deadline checks and no fencing. */
  readonly protections: boolean;
  /** Addresses of all members. */
  readonly members: () => readonly Address[];
  /** Addresses of the members that respond and are not passive. */
  readonly reached: () => readonly Address[];
  /** Called after each read of the row while another node leads. `isCertain`: the row itself names that node. */
  readonly onOtherLeader: (address: Address, isCertain: boolean) => void;
  /** Called with the address of a Hedgerow node that the store names, and that may not be a member yet. */
  readonly onNodeFound: (address: Address) => void;
  /** Milliseconds for which this node must leave a free lock to members with an attached process. Default 0. */
  readonly stayOutMs?: (() => number) | undefined;
  /** See `LeaseOptions.endGrant`. */
  readonly endGrant?: LeaseOptions["endGrant"];
  /** See PartitionDetectorOptions. */
  readonly onPartition: () => void;
  /** Called once when this node gains the lease, and once when it loses the lease. */
  readonly onLeaderChange: (leads: boolean) => void;
}

/**
 * Contends for the leadership of the cluster.
 *
 * The `Lease` on the cluster's lock row decides whether this node leads. Each read of the row updates the
 * `LeaderDirectory`, and each change of this node's leadership is announced to the members. `LeaderMonitor` asks a
 * leader that this node cannot reach to yield. `LeaderHandover` moves the leadership at an operator's request. While
 * Go's hedge leads, the nodes find each other through the `GoTermDiscovery`.
 */
export class Election {
  /** Passed as `leadership` to the components that do the leader's work. */
  readonly lease: Lease;
  readonly directory: LeaderDirectory;
  readonly handover: LeaderHandover;
  readonly discovery: GoTermDiscovery;
  readonly partitions: PartitionDetector;
  readonly #monitor: LeaderMonitor;
  readonly #sharedAddress: SharedAddressDetector;
  readonly #requestLog: YieldRequestLog;
  #recheckedAt = Number.NEGATIVE_INFINITY;
  #isAskedToYield = false;
  #hasJoined = false;
  #isBetterLeader: (address: Address) => boolean = () => false;
  #firstAttempt: PromiseWithResolvers<void> | null = null;

  constructor(private readonly options: ElectionOptions) {
    const { store, runtime, logger, self, leaseMs, lockName, protections, directory } = options;
    this.directory = directory;
    const own = leaseTiming(leaseMs, options.assumedLeaseMs);
    const timing = options.peers.speaksHedge === true ? besideGo(own) : own;
    this.lease = new Lease({
      store,
      runtime,
      logger,
      timing: protections ? timing : withoutDeadline(timing),
      rowName: lockRowName(lockName),
      writer: self,
      onChange: (leads, token, why) => this.#onLeaseChange(leads, token, why),
      onRow: (row) => this.#onRow(row),
      onMiss: () => this.#endFirstAttempt(),
      mustYield: (call) => this.#mustYield(call),
      stayOutMs: () => this.#stayOutMs(),
      endGrant: options.endGrant,
      minToken: () => this.#minToken(),
      fenced: protections,
    });
    this.handover = new LeaderHandover({
      ...options,
      leadership: this.lease,
      release: () => this.release("asked to step down"),
    });
    directory.onChange(() => {
      this.#hasJoined ||= this.#isJoined;
      // A node contends at once when it learns that the lease is free.
      if (directory.newest?.released === true) this.lease.checkNow();
    });
    this.discovery = new GoTermDiscovery({
      store,
      runtime,
      logger,
      directory,
      self,
      lockName,
      timing: leaseTiming(leaseMs),
      members: options.members,
      onNodeFound: options.onNodeFound,
    });
    this.partitions = new PartitionDetector({ ...options, isLeader: () => this.isLeader });
    this.#sharedAddress = new SharedAddressDetector(self, runtime.clock, leaseTiming(leaseMs));
    const isSlow = () => (options.peers.lagGraceMs?.() ?? 0) > 0;
    this.#requestLog = new YieldRequestLog(runtime.clock, logger, leaseTiming(leaseMs), isSlow);
    this.#monitor = new LeaderMonitor({
      store,
      runtime,
      logger,
      directory,
      self,
      lockName,
      peers: options.peers,
      onLeaderUnreachable: options.onLeaderUnreachable,
      reached: options.reached,
      onNodeFound: options.onNodeFound,
      discovery: this.discovery,
      sharedAddress: this.#sharedAddress,
      timing: leaseTiming(leaseMs),
    });
  }

  get isLeader(): boolean {
    return this.lease.heldLease() !== null;
  }

  /** Whether another member may lead, and has an attached process for that or runs without `--attach`. */
  get hasSuccessorWithProcess(): boolean {
    const { candidates, self } = this.options;
    return candidates().some(({ address, lacksProcess }) => address !== self && !lacksProcess);
  }

  /** Whether any node reported that it cannot reach this one, as of its last renewal as the leader. */
  get isAskedToYield(): boolean {
    return this.#isAskedToYield;
  }

  /** Whether another running node leads with this node's address. */
  get isAddressShared(): boolean {
    return this.#sharedAddress.isShared;
  }

  /** The known leader. A hint that names this node while it does not lead is from an earlier process at its address. */
  get leader(): LeaderHint | null {
    const { leader } = this.options.directory;
    return leader?.address === this.options.self && !this.isLeader ? null : leader;
  }

  /** Writer of the lock's row while a process of Go's hedge leads that this node cannot call, else null. */
  get goLeader(): string | null {
    return this.options.directory.unreachedGoLeader;
  }

  /** Resolves when the first attempt to lead has ended; null afterwards. A node accepts calls before that. */
  get firstAttempt(): Promise<void> | null {
    return this.#firstAttempt?.promise ?? null;
  }

  start(): void {
    if (this.options.passive !== true) this.#firstAttempt = Promise.withResolvers();
    this.lease.start();
    if (this.options.passive !== true) this.#monitor.start();
  }

  /**
   * Throws `no_leader` if no leader is known, and `unavailable` if the leader is not a member yet. A leader of Go's
   * hedge never becomes a member, and a rolling update replaces it only if the new nodes are ready.
   */
  checkReady(): void {
    if (this.#isJoined) return;
    const { leader } = this;
    if (this.isAddressShared) {
      const problem = sharedAddressProblem(this.options.self);
      throw new HedgerowError("no_leader", `${problem}: ${SHARED_ADDRESS_FIX}`);
    }
    if (leader === null) throw new HedgerowError("no_leader", "no leader is known yet");
    if (this.directory.isCutOff)
      throw new HedgerowError("unavailable", `${cutOffProblem(leader.address)}: ${CUT_OFF_FIX}`);
    throw new HedgerowError("unavailable", `not joined yet: the leader is ${leader.address}`);
  }

  /** Throws as `checkReady`, but only until this node has been joined once. */
  checkFirstJoin(): void {
    if (!this.#hasJoined) this.checkReady();
    this.#hasJoined = true;
  }

  get #isJoined(): boolean {
    const { directory, self, members } = this.options;
    if (directory.goLeader !== null) return true;
    const address = this.leader?.address;
    return address !== undefined && (address === self || members().includes(address));
  }

  /** Called when a member joins, which may be the leader. */
  memberJoined(): void {
    this.#hasJoined ||= this.#isJoined;
  }

  /** Called when the database rejected a write with this fence. If it is this node's term, the term ends. */
  invalidate({ name, token }: Fence): void {
    if (name === lockRowName(this.options.lockName)) this.lease.invalidate(token);
  }

  /**
   * Called when a member misses a probe. Without ages, a takeover counts from the first read of the last heartbeat. If that
   * read waited for a caller's timeout, a frozen leader could outlast all permits.
   */
  onMissedPing(address: Address): void {
    if (this.options.store.lacksAges === true && address === this.leader?.address)
      this.recheckLeader();
  }

  /** Called when a caller could not reach the leader. Reads the lock's row, at most every RECHECK_INTERVAL_MS. */
  recheckLeader(): void {
    const now = this.options.runtime.clock.now();
    if (now - this.#recheckedAt < RECHECK_INTERVAL_MS) return;
    this.#recheckedAt = now;
    this.lease.checkNow();
  }

  /** Learns the leader from a read of the lock's row. */
  learnRow({ writer, token, ageMs, isGoTerm = false }: LockRow): void {
    const { directory, self, leaseMs, assumedLeaseMs = leaseMs } = this.options;
    const isRunning = (ageMs ?? 0) < leaseTiming(assumedLeaseMs).takeoverAgeMs;
    if (!isGoTerm) directory.learnHedgerowTerm(token);
    directory.learnGoTerm(isGoTerm && isRunning ? { writer, token } : null);
    // A row that names this node proves nothing: this node leads only if its own commit was confirmed.
    if (writer === self || !isAddress(writer)) return;
    directory.learn({ address: writer, token, released: ageMs === Infinity });
  }

  /** Makes this node yield to a single asking node for which `isBetter` holds: DESIGN.md. */
  yieldTo(isBetter: (address: Address) => boolean): void {
    this.#isBetterLeader = isBetter;
  }

  /** Stops pinging the leader, and withdraws a request that the leader yields. */
  stopMonitoring(): Promise<void> {
    return this.#monitor.stop();
  }

  /** Stops contending. A leader releases its lease and notifies the members. */
  async resign(): Promise<void> {
    await this.#announceRelease(await this.lease.stop());
  }

  /** Releases the lease, notifies the members, and contends again. */
  async release(why: string): Promise<void> {
    await this.#announceRelease(await this.lease.release(why));
  }

  #stayOutMs(): number {
    const { passive, stayOutMs } = this.options;
    return passive === true ? Infinity : Math.max(this.handover.stayOutMs(), stayOutMs?.() ?? 0);
  }

  /** The token of this node's running term, if that is the newest known one. Otherwise one above the newest. */
  #minToken(): number {
    const { newest } = this.directory;
    if (newest === null || newest.token > MAX_ADOPTED_TOKEN) return 0;
    const isOwnTerm = this.isLeader && newest.address === this.options.self && !newest.released;
    return isOwnTerm ? newest.token : newest.token + 1;
  }

  async #announceRelease(token: number | null): Promise<void> {
    if (token !== null) await this.#announce(token, true);
  }

  /** Whether the nodes that ask this one to yield outnumber the nodes that it reaches, or one would be a better leader. */
  async #mustYield(call: CallOptions): Promise<boolean> {
    const { store, lockName, self, leaseMs, reached } = this.options;
    const asked = { lockName, holder: self };
    const requests = await readYieldRequests(store, asked, leaseTiming(leaseMs), call);
    this.#isAskedToYield = requests.length > 0;
    this.#requestLog.update(this.isLeader ? requests : []);
    if (this.isLeader) this.partitions.onRequests(requests);
    const isBetter = ({ asker, isIsolated }: YieldRequest) =>
      this.#isBetterLeader(asker) &&
      (isIsolated !== true || reached().every((at) => at === self || at === asker));
    return mustYield(self, reached(), countedAskers(requests)) || requests.some(isBetter);
  }

  #onRow(row: LockRow): void {
    this.#monitor.onRow(row);
    this.partitions.onRow(row);
    this.#sharedAddress.onRow(row);
    this.learnRow(row);
    this.#contactRowHolder(row);
    const { leader } = this.options.directory;
    if (leader === null || leader.address === this.options.self) return;
    this.options.onOtherLeader(leader.address, leader.address === row.writer);
  }

  /** Contacts a holder that this node does not accept as the leader, so the holder learns of the greater token. */
  #contactRowHolder({ writer, ageMs, isGoTerm = false }: LockRow): void {
    const { self, directory, onNodeFound } = this.options;
    const isOtherNode = writer !== self && !isGoTerm && isAddress(writer);
    if (isOtherNode && ageMs !== Infinity && writer !== directory.leader?.address)
      onNodeFound(writer);
  }

  #onLeaseChange(leads: boolean, token: number, why: string): void {
    const { logger, self, directory, onLeaderChange } = this.options;
    if (leads) logger.info("leading", { token });
    else logger.info("no longer leading", { token, why });
    if (leads) this.#sharedAddress.onOwnTerm(token);
    else this.#requestLog.update([]);
    const hint = { address: self, token, released: !leads };
    if (leads) directory.learnOwnTerm(hint);
    else directory.learn(hint);
    if (leads) void this.#announce(token, false);
    onLeaderChange(leads);
    this.#endFirstAttempt();
  }

  #endFirstAttempt(): void {
    this.#firstAttempt?.resolve();
    this.#firstAttempt = null;
  }

  /** Announces a leader change to all members. Gossip informs members that miss the announcement. */
  async #announce(token: number, released: boolean): Promise<void> {
    const { self, members, peers, logger } = this.options;
    const leader = hintToWire({ address: self, token, released });
    const others = members().filter((member) => member !== self);
    const call = { timeoutMs: ANNOUNCE_TIMEOUT_MS };
    const missed = (member: Address) => (error: unknown) =>
      logger.debug("announcement missed", { member, error: messageOf(error) });
    await Promise.all(
      others.map((member) =>
        peers
          .unary(member, PeerService.method.announce, leader ? { leader } : {}, call)
          .catch(missed(member)),
      ),
    );
  }
}
