import { PendingNotices } from "../concurrency/pending-notices.ts";
import { HedgerowError, messageOf } from "../errors.ts";
import { ClaimService } from "../gen/hedgerow/v1/claims_pb.ts";
import type { Logger } from "../observe/logger.ts";
import { type Address, type PeerRoute, type Peers, serve } from "../rpc/port.ts";
import type { Runtime } from "../runtime/runtime.ts";
import { AbsenceMeter, type Declaration } from "./absence-meter.ts";
import { CHECK_RUN_MS, HostedRuns } from "./hosted-runs.ts";

// A wake-up is a message that makes a node read a schedule from the database again.

const { findDeclaration, followRun, measureAbsence, wakeSchedule } = ClaimService.method;

const WAKE_TIMEOUT_MS = 2_000;
/**
 * Timeout of the call that asks an attempt's host whether the attempt still runs. If the host has crashed, the asking
 * node tries the schedule's lock only after this many milliseconds.
 */
const FOLLOW_TIMEOUT_MS = 750;
/**
 * Timeouts for asking one member about a declaration (`each`), and for a whole call of `absentMs` (`all`), in which
 * members may be asked twice in a row. They are short, since a node waits for the result before it begins a run.
 */
const ABSENCE_TIMEOUT_MS = { each: 750, all: 2_000 };

interface WakeUp {
  readonly name: string;
  readonly deleted: boolean;
}

export interface SchedulePeersOptions {
  readonly runtime: Runtime;
  readonly shutdown: AbortSignal;
  readonly logger: Logger;
  readonly peers: Peers;
  readonly self: Address;
  readonly lockName: string;
  /** Addresses of all members, sorted. */
  readonly members: () => readonly Address[];
}

/** The messages about schedules between this node and all members, including itself. */
export class SchedulePeers {
  readonly routes: readonly PeerRoute[] = [
    serve(wakeSchedule, async (wakeUp) => ({ declared: this.onWakeUp(wakeUp) })),
    serve(followRun, async ({ name, token, follower }) => ({
      waitMs: this.isMember(follower) ? this.hosted.follow(name, token, follower) : 0,
    })),
    serve(findDeclaration, async (declaration) => ({ ageMs: this.ownAgeMs(declaration) })),
    serve(measureAbsence, async ({ name, cron, timeZone }) => ({
      absentMs: await this.#absences.absentMs({ name, cron, timeZone }),
    })),
  ];
  readonly hosted: HostedRuns;
  readonly #absences: AbsenceMeter;
  /** The wake-ups in progress. */
  readonly notices = new PendingNotices();

  /**
   * `onWakeUp` returns whether this node's program or one of its clients declares the schedule. `ownAgeMs` returns
   * the milliseconds since one of them last declared the expression, or undefined if none has.
   */
  constructor(
    private readonly options: SchedulePeersOptions,
    private readonly onWakeUp: (wakeUp: WakeUp) => boolean,
    private readonly ownAgeMs: (declaration: Declaration) => number | undefined,
  ) {
    const { self, runtime, shutdown, members } = options;
    this.#absences = new AbsenceMeter({
      clock: runtime.clock,
      members,
      ageAt: (member, declaration) => this.#ageAt(member, declaration),
    });
    this.hosted = new HostedRuns(self, runtime.clock, shutdown, (name, followers) => {
      const present = followers.filter((follower) => this.isMember(follower));
      this.#wakeEach(present, { name, deleted: false });
    });
  }

  get self(): Address {
    return this.options.self;
  }

  /** The name of the leader's lock, which tells this cluster from others on the same tables. */
  get cluster(): string {
    return this.options.lockName;
  }

  isMember(address: Address): boolean {
    return this.options.members().includes(address);
  }

  /** Milliseconds for which no process has declared this expression and zone; 0 if that is unknown. */
  async absentMs(declaration: Declaration, signal: AbortSignal): Promise<number> {
    const { peers, self, members } = this.options;
    const [meter = self] = members();
    if (meter === self) return await this.#absences.absentMs(declaration);
    const call = { timeoutMs: ABSENCE_TIMEOUT_MS.all, signal };
    return await peers.unary(meter, measureAbsence, declaration, call).then(
      ({ absentMs }) => absentMs,
      (error: unknown) => this.#assumeDeclared(meter, error),
    );
  }

  /**
   * Returns this node's position, from 0, in the order in which the members try to start a due run of the schedule.
   * The order depends on the name, so the schedules spread over the nodes.
   */
  rankOf(name: string): number {
    const members = this.options.members();
    return (Bun.hash.xxHash32(name) + members.indexOf(this.options.self)) % members.length;
  }

  /** Sends a wake-up to all members. A node that misses it reads the schedule when that is next due. */
  wakeAll(name: string, { deleted = false } = {}): void {
    this.#wakeEach(this.options.members(), { name, deleted });
  }

  /**
   * Asks an attempt's host whether it still renews the schedule's lock. If it does, returns the milliseconds until the
   * caller should ask again. Otherwise returns 0, and the caller must try the lock itself.
   */
  async followRun(
    host: Address,
    name: string,
    token: string,
    signal: AbortSignal,
  ): Promise<number> {
    const { peers, self, logger } = this.options;
    if (host === self) return this.hosted.follow(name, token, self);
    const call = { timeoutMs: FOLLOW_TIMEOUT_MS, signal };
    try {
      const { waitMs } = await peers.unary(host, followRun, { name, token, follower: self }, call);
      return Math.min(waitMs, CHECK_RUN_MS.other);
    } catch (error) {
      logger.debug("cannot follow an attempt", { schedule: name, host, error: messageOf(error) });
      return 0;
    }
  }

  /** Addresses of the members whose programs or clients declare a schedule. Throws `unavailable` unless all respond. */
  async declarers(name: string, signal: AbortSignal): Promise<Address[]> {
    const members = [...new Set(this.options.members())];
    const declares = (member: Address) =>
      this.#wake(member, { name, deleted: false }, signal).catch((cause: unknown) => {
        signal.throwIfAborted();
        const problem = `cannot ask ${member} whether it declares schedule ${JSON.stringify(name)}`;
        const fix = "try again when that node responds or has left the cluster";
        throw new HedgerowError("unavailable", `${problem}: ${fix}`, { cause });
      });
    const responses = await Promise.all(members.map(declares));
    return members.filter((_, i) => responses[i]);
  }

  async #ageAt(member: Address, declaration: Declaration): Promise<number | undefined> {
    const { peers, self, shutdown } = this.options;
    const call = { timeoutMs: ABSENCE_TIMEOUT_MS.each, signal: shutdown };
    try {
      if (member === self) return this.ownAgeMs(declaration);
      return (await peers.unary(member, findDeclaration, declaration, call)).ageMs;
    } catch (error) {
      return this.#assumeDeclared(member, error);
    }
  }

  /**
   * Returns the age 0, which means "declared now": a member that does not respond may have a process with the
   * expression.
   */
  #assumeDeclared(member: Address, error: unknown): 0 {
    this.options.logger.debug("cannot ask for a declaration", { member, error: messageOf(error) });
    return 0;
  }

  #wakeEach(members: readonly Address[], wakeUp: WakeUp): void {
    for (const member of members) {
      const woken = this.#wake(member, wakeUp).catch((error) =>
        this.options.logger.debug("wake-up missed", { member, error: messageOf(error) }),
      );
      void this.notices.add(woken);
    }
  }

  async #wake(member: Address, wakeUp: WakeUp, signal?: AbortSignal): Promise<boolean> {
    const { peers, self } = this.options;
    if (member === self) return this.onWakeUp(wakeUp);
    const call = { timeoutMs: WAKE_TIMEOUT_MS, signal };
    return (await peers.unary(member, wakeSchedule, wakeUp, call)).declared;
  }
}
