import { errorFields } from "../errors.ts";
import { PeerService } from "../gen/hedgerow/v1/peer_pb.ts";
import type { Address } from "../rpc/port.ts";
import type { SettingStore } from "../store/ports.ts";
import type { LeaderHandover, LeaderHandoverOptions } from "./leader-handover.ts";

/** Minimum milliseconds between two rotations in the whole cluster. */
const ROTATE_EVERY_MS = 5 * 60_000;
/** Milliseconds until the next attempt, after one that has failed or found no successor. */
const RETRY_MS = 15_000;
/** Timeout of a question to a member, in milliseconds. Its check of its readiness takes up to 2 s. */
const ASK_TIMEOUT_MS = 3_000;

/** The other attached processes of this node that have a `whileLeader` task. */
export interface Standbys {
  exist(): boolean;
  /** Makes the next one the active process, and ends this node's term if it has one. */
  activateNext(): Promise<void>;
}

export interface LeaderRotationOptions extends Pick<
  LeaderHandoverOptions,
  "runtime" | "logger" | "peers" | "self" | "leadership" | "candidates"
> {
  readonly settings: SettingStore;
  readonly lockName: string;
  readonly handover: Pick<LeaderHandover, "stepDown">;
}

/** Gives the leadership to another process while a task of the leader keeps failing: DESIGN.md. */
export class LeaderRotation {
  /** Start of this node's newest term. */
  #termSince = 0;
  /** Earliest time of the next attempt; Infinity during one. */
  #attemptAt = 0;

  constructor(private readonly options: LeaderRotationOptions) {}

  onLeaderChange(leads: boolean): void {
    if (leads) this.#termSince = this.options.runtime.clock.now();
  }

  /** Called repeatedly while a task keeps failing in the current term. */
  onTaskKeepsFailing(standbys?: Standbys): void {
    const { leadership, runtime } = this.options;
    const token = leadership.heldLease()?.token;
    if (token === undefined || runtime.clock.now() < this.#attemptAt) return;
    this.#attemptAt = Infinity;
    void this.#rotate(token, standbys)
      .catch((error: unknown) => {
        this.options.logger.warn("cannot hand the leadership over", errorFields(error));
        return RETRY_MS;
      })
      .then((pauseMs) => (this.#attemptAt = runtime.clock.now() + pauseMs));
  }

  /** Resolves to the milliseconds until the next attempt. */
  async #rotate(token: number, standbys: Standbys | undefined): Promise<number> {
    const { settings, lockName, leadership, handover, logger } = this.options;
    const setting = `rotation/${lockName}`;
    const last = await settings.read(setting);
    const dueInMs = Number(last ?? -Infinity) + ROTATE_EVERY_MS - this.#storeTimeMs(token);
    if (dueInMs > 0) {
      const pauseMs = Math.min(dueInMs, ROTATE_EVERY_MS);
      const message =
        "a whileLeader task keeps failing, but the last hand-over was less than five minutes ago";
      logger.warn(`${message}: to hand over now, run hedgerow leader step-down`, {
        inMs: Math.round(pauseMs),
      });
      return pauseMs;
    }
    const to = await this.#findSuccessor();
    if (to === null && standbys?.exist() !== true) return RETRY_MS;
    if (leadership.heldLease()?.token !== token) return 0;
    const now = String(this.#storeTimeMs(token));
    if ((await settings.change(setting, last, now)) !== now) return RETRY_MS;
    const message = "a whileLeader task keeps failing, so another process gets its turn";
    logger.warn(`${message}: see the task's errors`, { successor: to ?? this.options.self });
    try {
      if (to !== null) await handover.stepDown({ to, token: String(token) });
    } finally {
      // Also after a step-down, so the node's next term goes to another process.
      await standbys?.activateNext();
    }
    return ROTATE_EVERY_MS;
  }

  /** Milliseconds since the epoch by the store's clock, at which a term's token was made. No wall clock of a node counts. */
  #storeTimeMs(token: number): number {
    return Math.floor(token / 1e3 + this.options.runtime.clock.now() - this.#termSince);
  }

  /** The next member that offers to lead, round-robin by address; null if none does. */
  async #findSuccessor(): Promise<Address | null> {
    const { candidates, self, logger } = this.options;
    const able = candidates().filter(({ lacksProcess }) => lacksProcess !== true);
    const addresses = able.map(({ address }) => address).toSorted();
    const later = addresses.filter((address) => address > self);
    for (const member of [...later, ...addresses.filter((address) => address < self)]) {
      try {
        if (await this.#offersToLead(member)) return member;
      } catch (error) {
        logger.debug("cannot ask a member for its tasks", { member, ...errorFields(error) });
      }
    }
    return null;
  }

  /** A member without a task would keep the leadership, and never do the work. */
  async #offersToLead(member: Address): Promise<boolean> {
    const { peers } = this.options;
    const { listProcesses, examine } = PeerService.method;
    const call = { timeoutMs: ASK_TIMEOUT_MS };
    const listed = await peers.unary(member, listProcesses, {}, call);
    if (listed.node !== undefined) return listed.hasLeaderTask;
    const { condition } = await peers.unary(member, examine, {}, call);
    return condition?.role?.leaderHandlers.includes("whileLeader") === true;
  }
}
