import { messageOf } from "../errors.ts";
import { PeerService } from "../gen/hedgerow/v1/peer_pb.ts";
import { sleep } from "../runtime/operation.ts";
import type { LockRow } from "../store/ports.ts";
import type { LeaderAccess } from "./call-leader.ts";
import type { GoTermDiscovery } from "./go-term-discovery.ts";
import {
  CUT_OFF_FIX,
  cutOffProblem,
  SHARED_ADDRESS_FIX,
  sharedAddressProblem,
  SLOW_NODE_FIX,
} from "./network-problems.ts";
import type { SharedAddressDetector } from "./shared-address-detector.ts";
import { YieldRequester, type YieldRequesterOptions } from "./yield-requester.ts";

/** Consecutive pings that a leader must miss before it is asked to yield. There is one ping per third of a lease. */
const MISSED_PINGS = 3;
/** The same for pings during which this node itself was slow. */
const MISSED_PINGS_WHILE_SLOW = 6;
/** Missed pings after which even a slow node blames the network. */
const MISSED_PINGS_TO_BLAME = 30;

export interface LeaderMonitorOptions
  extends YieldRequesterOptions, Pick<LeaderAccess, "directory" | "peers" | "onLeaderUnreachable"> {
  readonly discovery: GoTermDiscovery;
  readonly sharedAddress: SharedAddressDetector;
}

/** A leader that does not respond to this node. */
interface SilentLeader {
  readonly address: string;
  /** Time of the first ping without a response. */
  readonly since: number;
  missed: number;
  missedWhileSlow: number;
}

/** The lock's row when last read. Its times are by this node's clock. */
interface SeenRow extends Pick<LockRow, "writer" | "heartbeatId"> {
  readonly readAt: number;
  /** Time of the heartbeat. Without ages, the time of the last read that did not show it. */
  readonly renewedAt: number;
}

/**
 * Pings the leader. If the leader does not respond but still renews its lease, it is cut off from this node. The
 * monitor then asks the leader, through the store, to yield, until this node reaches a leader. It also reports a leader
 * that has this node's address. While Go's hedge leads, the monitor runs the `GoTermDiscovery` instead.
 */
export class LeaderMonitor {
  #silent: SilentLeader | null = null;
  #seen: SeenRow | null = null;
  /** Token of the leader at the last successful ping. */
  #checkedToken: number | null = null;
  readonly #stopped = new AbortController();
  #running: Promise<void> | null = null;
  readonly #requester: YieldRequester;

  constructor(private readonly options: LeaderMonitorOptions) {
    this.#requester = new YieldRequester(options);
  }

  start(): void {
    this.#running ??= this.#run();
  }

  async stop(): Promise<void> {
    this.#stopped.abort();
    await this.#running;
    await Promise.all([this.#withdraw(), this.options.discovery.stop()]);
  }

  /** Called with each row of the lock that was read. */
  onRow({ writer, heartbeatId, ageMs }: LockRow): void {
    const readAt = this.#now();
    let renewedAt = readAt - (ageMs ?? Number.POSITIVE_INFINITY);
    if (this.options.store.lacksAges === true) {
      // The age counts from the heartbeat's first read, which may follow the leader's crash.
      const last = this.#seen;
      const earliest = last?.heartbeatId === heartbeatId ? last.renewedAt : last?.readAt;
      renewedAt = Math.min(renewedAt, earliest ?? Number.NEGATIVE_INFINITY);
    }
    this.#seen = { writer, heartbeatId, readAt, renewedAt };
  }

  async #run(): Promise<void> {
    const { runtime, timing } = this.options;
    const { signal } = this.#stopped;
    while (!signal.aborted) {
      const startedAt = this.#now();
      await this.#check();
      const restMs = Math.max(0, startedAt + timing.renewEveryMs - this.#now());
      await sleep(runtime.clock, restMs, signal).catch(() => {}); // the loop checks the signal
    }
  }

  async #check(): Promise<void> {
    const { self, directory, discovery, sharedAddress, onLeaderUnreachable } = this.options;
    const { goLeader, newest } = directory;
    if (goLeader !== null) {
      await this.#withdraw();
      return discovery.step(goLeader);
    }
    void discovery.stop();
    if (sharedAddress.isShared) return this.#reportSharedAddress();
    if (sharedAddress.isUndecided) onLeaderUnreachable();
    const leader = newest?.address ?? self; // whether or not it still leads
    if (this.#silent?.address !== leader) await this.#withdraw();
    const since = this.#now();
    if (newest === null || leader === self) return this.#withdraw();
    if (await this.#reaches(leader)) {
      // A reply from before the term may be from a previous process at that address.
      if (newest.token === this.#checkedToken) directory.learnHedgerowTerm(newest.token);
      this.#checkedToken = newest.token;
      return this.#withdraw();
    }
    this.#silent ??= { address: leader, since, missed: 0, missedWhileSlow: 0 };
    this.#countMiss(this.#silent);
    if (this.#isCutOff(this.#silent)) await this.#askToYield(this.#silent);
    onLeaderUnreachable(); // reads the lock's row, which shows whether the leader still renews its lease
  }

  #countMiss(silent: SilentLeader): void {
    if (this.#graceMs() === 0) silent.missed++;
    else if (++silent.missedWhileSlow === MISSED_PINGS) {
      const problem = `this process is slow, and gets no response from the leader ${silent.address} in time`;
      this.options.logger.warn(`${problem}: ${SLOW_NODE_FIX}`);
    }
  }

  async #reaches(leader: string): Promise<boolean> {
    const { peers, timing, logger } = this.options;
    const lastReplyAt = peers.lastReplyAt?.(leader) ?? Number.NEGATIVE_INFINITY;
    if (this.#now() - lastReplyAt < timing.renewEveryMs) return true;
    const call = { timeoutMs: timing.renewEveryMs + this.#graceMs(), signal: this.#stopped.signal };
    try {
      await peers.unary(leader, PeerService.method.announce, {}, call);
      return true;
    } catch (error) {
      logger.debug("cannot reach the leader", { leader, error: messageOf(error) });
      return false;
    }
  }

  /** Whether the leader has renewed its lease since it stopped responding. If so, it is alive and reaches the store. */
  #isCutOff({ address, since, missed, missedWhileSlow }: SilentLeader): boolean {
    const seen = this.#seen;
    const isAlive = seen?.writer === address && seen.renewedAt > since;
    const isSilent = missed >= MISSED_PINGS || missedWhileSlow >= MISSED_PINGS_WHILE_SLOW;
    return isSilent && isAlive && !this.#stopped.signal.aborted;
  }

  async #askToYield({ address: leader, missed, missedWhileSlow }: SilentLeader): Promise<void> {
    const { logger, directory } = this.options;
    const blamesNetwork = missed >= MISSED_PINGS || missedWhileSlow >= MISSED_PINGS_TO_BLAME;
    if (blamesNetwork && directory.cutOffAddress !== leader) {
      logger.warn(`${cutOffProblem(leader)}: ${CUT_OFF_FIX}`, { leader });
      directory.cutOffAddress = leader;
    }
    await this.#requester.ask(leader);
  }

  /** The request tells the leader and `doctor`, since neither can see a second node at the address. */
  async #reportSharedAddress(): Promise<void> {
    const { logger, self } = this.options;
    if (this.#requester.holder === self) return;
    await this.#withdraw();
    logger.error(`${sharedAddressProblem(self)}: ${SHARED_ADDRESS_FIX}`);
    await this.#requester.ask(self);
  }

  async #withdraw(): Promise<void> {
    this.#silent = null;
    this.options.directory.cutOffAddress = null;
    await this.#requester.withdraw();
  }

  #graceMs(): number {
    return this.options.peers.lagGraceMs?.() ?? 0;
  }

  #now(): number {
    return this.options.runtime.clock.now();
  }
}
