import { messageOf } from "../errors.ts";
import { SHARED_ADDRESS_FIX } from "../leader/network-problems.ts";
import { GossipService } from "../gen/hedgerow/v1/gossip_pb.ts";
import { type Address, type PeerRoute, serve } from "../rpc/port.ts";
import type { Timer } from "../runtime/runtime.ts";
import { pick } from "./peer-selection.ts";
import { GossipRpc, type GossipRpcOptions } from "./gossip-rpc.ts";
import { GossipStats } from "./stats.ts";
import { LocalHealth, StallDetector } from "./local-health.ts";
import { Notices } from "./notices.ts";
import { type LeaveFields, Liveness, type MemberRecord, type PeerState } from "./member.ts";
import { Prober } from "./prober.ts";
import type { TableChange } from "./change-collector.ts";
import { type LivenessSince, MemberTable } from "./table.ts";
import { syncIntervalMs } from "./timing.ts";

/** Timeout of a leave message, in milliseconds. */
const LEAVE_TIMEOUT_MS = 500;
/** Number of members that get the leave message directly. They pass it on. */
const LEAVE_FANOUT = 8;
/** Maximum milliseconds between checks for dead suspects. Confirmations can make a death due earlier. */
const DEATH_WATCH_MS = 100;
/** Maximum concurrent probe rounds. One without a response may last as long as the interval. */
const MAX_ROUNDS = 2;
/** Fraction of rounds in which one node of the cluster tries to reach a dead member. */
const LOST_SHARE = 0.5;
/** Rises of this node's incarnation that prove a second process at its address. A predecessor causes at most one. */
const SHARED_ADDRESS_RISES = 3;

interface GossipOptions extends Omit<
  GossipRpcOptions,
  "table" | "notices" | "health" | "stats" | "onMerged"
> {
  readonly self: MemberRecord;
  readonly onChange: (change: TableChange) => void;
  /** Called when the member at this address has not responded to a direct probe in time. */
  readonly onMissedPing?: ((address: Address) => void) | undefined;
  /** Called when the member at this address has published a new notice; see `publish`. */
  readonly onNotice?: ((address: Address, body: Uint8Array, stamp: number) => void) | undefined;
}

/**
 * The gossip loops: they probe members, send updates, declare suspects dead, and compare lists.
 *
 * `MemberTable` and `Notices` are the state, without I/O. `GossipRpc` carries their updates in each request and
 * response. The `Prober` checks one member per round, and suspects a silent one. `LocalHealth` and `StallDetector`
 * delay suspicions while this node itself is slow. This class owns the timers, and reports the table's changes through
 * `onChange`.
 */
export class Gossip {
  readonly stats = new GossipStats();
  /** Handlers for requests from other nodes. */
  readonly routes: readonly PeerRoute[];
  readonly #table: MemberTable;
  readonly #notices: Notices;
  readonly #health: LocalHealth;
  readonly #rpc: GossipRpc;
  readonly #prober: Prober;
  readonly #stalls: StallDetector;
  readonly #timers: { probe?: Timer; sync?: Timer; updates?: Timer; deaths?: Timer } = {};
  /** Callers that wait until this node's newest record has been sent. */
  readonly #announceWaiters: (() => void)[] = [];
  #rounds = 0;
  /** Number of pings with updates that await their responses. */
  #updatePings = 0;
  #lastIncarnation: number;
  #incarnationRises = 0;
  #running = false;

  constructor(private readonly options: GossipOptions) {
    const { self, timing, runtime, logger, peers, directory, cluster, onFatal } = options;
    this.#table = new MemberTable(self, timing, runtime.clock.now());
    this.#lastIncarnation = self.incarnation;
    this.#notices = new Notices(self.name, () => runtime.clock.wallMicros());
    this.#health = new LocalHealth(timing.maxHealthScore);
    const { stats } = this;
    this.#rpc = new GossipRpc({
      runtime,
      logger,
      peers,
      directory,
      timing,
      cluster,
      table: this.#table,
      notices: this.#notices,
      health: this.#health,
      stats,
      onMerged: () => this.#onTableChange(),
      onAccused: options.onAccused,
      checkJoiner: options.checkJoiner,
      onFatal,
    });
    const { sync, ping, pingIndirect } = GossipService.method;
    this.routes = [
      serve(sync, (request) => stats.served(this.#rpc.serveSync(request))),
      serve(ping, (request) => stats.served(this.#rpc.servePing(request))),
      serve(pingIndirect, (...asked) => stats.served(this.#rpc.servePingIndirect(...asked))),
    ];
    this.#prober = new Prober({
      runtime,
      logger,
      peers,
      timing,
      table: this.#table,
      health: this.#health,
      stats,
      rpc: this.#rpc,
      onMissedPing: options.onMissedPing,
      onSuspicion: () => this.#onTableChange(),
    });
    this.#stalls = new StallDetector(runtime.clock, timing.probeTimeoutMs, (ms) => {
      stats.stalls.count++;
      stats.stalls.ms += ms;
      this.#health.worsen(1);
      this.#table.extendSuspicions(ms);
    });
    directory.onChange(() => this.#pingNewLeader());
  }

  members(): readonly MemberRecord[] {
    return this.#table.present();
  }

  /** The members that were declared dead within the last hour, the longest dead first. */
  lostMembers(): MemberRecord[] {
    return this.#table.lost(this.options.runtime.clock.now());
  }

  hasMemberLeft(address: string): boolean {
    return this.#table.hasLeft(address);
  }

  /** See `MemberTable.livenessAt`. */
  livenessAt(address: string): LivenessSince | null {
    return this.#table.livenessAt(address);
  }

  /** Whether the process has left, and no message of a topic was ever published through it. */
  leftWithoutPublishing({ name, incarnation }: MemberRecord): boolean {
    const record = this.#table.find(name);
    return record?.incarnation === incarnation && record.publishedNothing === true;
  }

  /** This node's incarnation. It rises if an earlier process at this address had a greater one. */
  get incarnation(): number {
    return this.#table.self.incarnation;
  }

  get state(): PeerState {
    return this.#table.self.state;
  }

  /** Current gauges for the metrics, in addition to the counters of `stats`. */
  get gauges() {
    const { self, queuedUpdates, goneSize } = this.#table;
    return { self, queuedUpdates, goneSize, healthScore: this.#health.score };
  }

  start(): void {
    this.#running = true;
    const { timing, runtime } = this.options;
    this.#scheduleProbe(timing.probeIntervalMs * runtime.random.next());
    this.#scheduleSync();
    this.#onTableChange();
  }

  /** Changes this node's own state. Throws `invalid_argument` for an invalid transition. */
  changeState(state: PeerState): void {
    this.#table.changeState(state, this.#now());
    this.#onTableChange();
  }

  /** Announces whether an attached process offers to lead at this node. */
  setHasProcess(hasProcess: boolean): void {
    this.#table.setHasProcess(hasProcess, this.#now());
    this.#onTableChange();
  }

  /** Adds bits to this node's `handlers`, and announces new ones. */
  addHandlers(bits: number): void {
    if (this.#table.addHandlers(bits, this.#now())) this.#onTableChange();
  }

  /**
   * Publishes `body` to all members, within about a second. The new notice replaces the previous one. May send
   * additional messages. Maximum 64 bytes, otherwise throws `too_large`.
   */
  publish(body: Uint8Array): void {
    this.#notices.publish(body);
    this.#onTableChange();
  }

  /** Returns a stamp that is greater than those of all earlier notices, and less than those of later ones. */
  stamp(): number {
    return this.#notices.stamp();
  }

  /** Resolves when this node's newest record has been sent, or when there is no other member. */
  announced(): Promise<void> {
    return new Promise((resolve) => {
      this.#announceWaiters.push(resolve);
      this.#resolveAnnounced();
    });
  }

  /**
   * Ends the loops and sends a leave message to some members. This is also necessary before `start`, since nodes that
   * this one has contacted list it already. Changes after `leave` are not reported. Idempotent, never throws.
   */
  async leave(fields: LeaveFields = {}): Promise<void> {
    if (this.#hasLeft) return;
    this.#running = false;
    for (const timer of Object.values(this.#timers)) timer.cancel();
    const announced = this.#pickOthers(LEAVE_FANOUT);
    this.#table.leave(this.#now(), fields);
    this.#resolveAnnounced();
    await Promise.all(announced.map((member) => this.#pingQuietly(member, LEAVE_TIMEOUT_MS)));
  }

  sync(address: string, timeoutMs?: number): Promise<void> {
    return this.#rpc.sync(address, timeoutMs);
  }

  /** Joins through `address` unless it is a member. For `mustAgree` and errors see GossipRpc.syncQuietly. */
  rejoin(address: string, mustAgree: boolean): void {
    if (!this.#running || this.members().some((member) => member.address === address)) return;
    void this.#rpc.syncQuietly(address, mustAgree);
  }

  askToPing(helper: MemberRecord, target: MemberRecord, timeoutMs: number): Promise<boolean> {
    return this.#rpc.askToPing(helper, target, timeoutMs);
  }

  /**
   * Pings a new leader once. A restarted leader finds only itself in the lock's row, and waits for a ping. No probe may
   * come, since its responses to other calls count as proof of life.
   */
  #pingNewLeader(): void {
    const { directory, timing } = this.options;
    const address = directory.leader?.address;
    if (!this.#running || address === this.#table.self.address) return;
    const leader = this.members().find((member) => member.address === address);
    if (leader !== undefined) void this.#pingQuietly(leader, timing.probeIntervalMs);
  }

  /** Called after anything that may have changed the table. */
  #onTableChange(): void {
    this.#report();
    this.#passNotices();
    this.#checkIncarnation();
    if (!this.#running) return;
    if (this.#timers.updates === undefined) {
      this.#scheduleUpdates(
        this.options.timing.gossipIntervalMs * this.options.runtime.random.next(),
      );
    }
    if (this.#timers.deaths === undefined) this.#scheduleDeaths();
    this.#resolveAnnounced();
  }

  /** Logs once that two processes with this node's name and address keep replacing each other's record. */
  #checkIncarnation(): void {
    const { incarnation, address } = this.#table.self;
    if (incarnation === this.#lastIncarnation) return;
    this.#lastIncarnation = incarnation;
    if (++this.#incarnationRises !== SHARED_ADDRESS_RISES) return;
    const problem = `another node keeps announcing this node's address ${address}`;
    this.options.logger.error(`${problem}: ${SHARED_ADDRESS_FIX}`);
  }

  get #hasLeft(): boolean {
    return this.#table.self.liveness === Liveness.LEFT;
  }

  #report(): void {
    if (this.#hasLeft) return;
    const change = this.#table.takeChange();
    if (change === null) return;
    const { joined, left, vacated, onlyLiveness } = change;
    const { events } = this.stats;
    events.node_join += joined.length;
    events.node_leave += left.length;
    if (joined.length + left.length === 0 && !onlyLiveness) events.node_update++;
    for (const address of vacated) this.options.peers.forget(address);
    for (const { name } of left) if (!this.#table.has(name)) this.#notices.forget(name);
    this.options.onChange(change);
  }

  /** Reports new notices. Runs after the change of the list, which may concern the previous process at the address. */
  #passNotices(): void {
    for (const { name, body, stamp } of this.#notices.takeFresh()) {
      const member = this.#table.find(name);
      if (member !== undefined) this.options.onNotice?.(member.address, body, stamp);
    }
  }

  /** Schedules the next probe. All nodes use the same intervals of the wall clock, so each interval is used once. */
  #scheduleProbe(phaseMs: number): void {
    const { timing, runtime } = this.options;
    const { probeIntervalMs } = timing;
    const intoMs = (runtime.clock.wallMicros() / 1e3 - phaseMs) % probeIntervalMs;
    const waitMs = probeIntervalMs - intoMs;
    // A timer that fired slightly early must not fire again for the same interval.
    const soon = waitMs < probeIntervalMs / 4;
    this.#timers.probe = this.#stalls.schedule(soon ? waitMs + probeIntervalMs : waitMs, () => {
      this.#scheduleProbe(phaseMs);
      if (this.#rounds < MAX_ROUNDS) void this.#round();
    });
  }

  async #round(): Promise<void> {
    this.#rounds++;
    try {
      const { random } = this.options.runtime;
      const tries = random.next() < LOST_SHARE / this.#table.names.size;
      await Promise.all([this.#prober.probe(), tries && this.#prober.pingDeadMember()]);
    } catch (error) {
      this.options.logger.error("probe failed", { error: messageOf(error) });
    } finally {
      this.#rounds--;
    }
  }

  #scheduleSync(): void {
    const { timing, runtime } = this.options;
    const everyMs = syncIntervalMs(timing, this.#table.names.size);
    // Random, so nodes that started together do not compare lists at the same moment.
    this.#timers.sync = this.#stalls.schedule(everyMs * (0.5 + runtime.random.next()), () => {
      this.#scheduleSync();
      const [member] = this.#pickOthers(1);
      if (member !== undefined) void this.#rpc.compare(member);
    });
  }

  #scheduleUpdates(ms: number): void {
    delete this.#timers.updates;
    const hasUpdates = this.#table.hasUpdates || this.#notices.hasUpdates;
    if (!hasUpdates || this.#table.names.size < 2) return;
    this.#timers.updates = this.#stalls.schedule(ms, () => {
      this.#sendUpdates();
      this.#scheduleUpdates(this.options.timing.gossipIntervalMs);
      this.#resolveAnnounced();
    });
  }

  #sendUpdates(): void {
    const { timing, peers } = this.options;
    const graceMs = peers.lagGraceMs?.() ?? 0;
    const timeoutMs = timing.probeTimeoutMs * this.#health.factor + graceMs;
    // Notices go to one member at a time, since there may be a constant stream of them.
    const fanout = this.#table.hasUpdates ? timing.gossipFanout : 1;
    // A slow node has one round pending. A node that was cut off must not wait for its lost pings before it refutes.
    const count = graceMs > 0 ? Math.max(0, fanout - this.#updatePings) : fanout;
    for (const member of this.#pickOthers(count)) {
      this.#updatePings++;
      void this.#pingQuietly(member, timeoutMs).then(() => this.#updatePings--);
    }
  }

  #scheduleDeaths(): void {
    delete this.#timers.deaths;
    const next = this.#table.nextDeath();
    if (next === null) return;
    // At least 1 ms, so a timer that fires slightly early does not fire repeatedly.
    const waitMs = Math.min(DEATH_WATCH_MS, Math.max(1, next - this.#now()));
    this.#timers.deaths = this.#stalls.schedule(waitMs, () => {
      this.stats.deaths += this.#table.expire(this.#now());
      this.#table.repeatSuspicions(this.#now());
      this.#scheduleDeaths();
      this.#onTableChange();
    });
  }

  /** Returns up to `count` other members, in random order. */
  #pickOthers(count: number): MemberRecord[] {
    const { names, self } = this.#table;
    const { random } = this.options.runtime;
    const picked = pick(names, count, random, (name) => name !== self.name);
    return picked.map((name) => this.#table.find(name) as MemberRecord);
  }

  async #pingQuietly(member: MemberRecord, timeoutMs: number): Promise<void> {
    try {
      await this.#rpc.ping(member, timeoutMs);
    } catch (error) {
      this.options.logger.debug("cannot send updates", {
        member: member.address,
        error: messageOf(error),
      });
    }
  }

  #resolveAnnounced(): void {
    const { names, self } = this.#table;
    if (this.#running && names.size > 1 && this.#table.isUpdate(self.name)) return;
    for (const resolve of this.#announceWaiters.splice(0)) resolve();
  }

  #now(): number {
    return this.options.runtime.clock.now();
  }
}
