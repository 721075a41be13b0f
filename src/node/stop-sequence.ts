import type { AttachServer } from "../attach/attach-server.ts";
import { HedgerowError } from "../errors.ts";
import type { Log } from "../keys/log.ts";
import type { Election } from "../leader/election.ts";
import type { Locks } from "../claims/locks/locks.ts";
import type { Gossip } from "../members/gossip.ts";
import { PeerState } from "../members/member.ts";
import type { MemberGroups } from "../members/member-groups.ts";
import type { SeedJoiner } from "../members/seed-joiner.ts";
import type { Logger } from "../observe/logger.ts";
import type { Owners } from "../owners/owners.ts";
import { WORK_GRACE_MS } from "../owners/shard-claim.ts";
import { endWork } from "../portable/work/end-work.ts";
import type { HeldClaim } from "../portable/claims/held-claim.ts";
import { untilEnded } from "../portable/claims/held-task.ts";
import type { ProgramWaits } from "../portable/work/program-waits.ts";
import type { Clock } from "../runtime/runtime.ts";
import type { Schedules } from "../schedules/schedules.ts";
import type { Semaphores } from "../claims/permits/semaphores.ts";
import type { Spill } from "../spill/spill.ts";
import type { Activities } from "../actors/activities/activities.ts";
import type { KeySteps } from "../actors/steps/key-steps.ts";
import type { Topics } from "../topics/topics.ts";
import type { NodeTasks } from "./node-tasks.ts";

/** Maximum milliseconds that a stop waits for its last messages to other nodes. Losing one costs a hint, or causes a gap in a topic. */
const NOTICES_AT_STOP_MS = 1_000;

/** The parts that a stop ends. Without a store `election` is null, and the stop leaves out all parts that need one. */
export interface StoppedParts {
  readonly clock: Clock;
  readonly logger: Logger;
  /** This node's address. */
  readonly self: string;
  readonly gossip: Gossip;
  readonly groups: MemberGroups;
  readonly joining: SeedJoiner;
  readonly election: Election | null;
  /** null if keys have no owners. */
  readonly owners: Owners | null;
  /** null if keys have no owners. */
  readonly keySteps: KeySteps | null;
  /** null without a log table. */
  readonly activities: Pick<Activities, "refuseCallers"> | null;
  /** null: no process may attach. */
  readonly attachServer: AttachServer | null;
  readonly schedules: Schedules;
  readonly tasks: NodeTasks;
  readonly waits: ProgramWaits;
  readonly locks: Locks;
  readonly semaphores: Semaphores;
  readonly log: Log;
  readonly spill: Spill;
  readonly topics: Topics;
  /** Its abort fails the remaining calls. */
  readonly shutdown: AbortController;
  readonly hasStarted: () => boolean;
  /** Messages to other nodes that are in progress, and that no caller waits for. */
  readonly pendingNotices: () => Promise<void>[];
}

/** While the phase is "ending-work", the program's jobs, tasks and work under claims may still call the node. */
type StopPhase = "not-begun" | "ending-work" | "releasing";

/**
 * Stops the parts of a node in order. `resign` ends the program's work and releases all claims, while calls continue.
 * `stop` then leaves the cluster. Between the two, `Hedgerow` waits for the calls in progress.
 */
export class StopSequence {
  #phase: StopPhase = "not-begun";
  #resigned: Promise<void> | null = null;
  #stopped: Promise<void> | null = null;

  constructor(private readonly parts: StoppedParts) {}

  /** Whether `resign` or `stop` was called. */
  get hasBegun(): boolean {
    return this.#phase !== "not-begun";
  }

  /** Whether `stop` was called. */
  get isLeaving(): boolean {
    return this.#stopped !== null;
  }

  /** Whether the stop still waits for the program's work, or hands over the node's keys. That work may call the node. */
  get isHandingOver(): boolean {
    return this.#phase === "ending-work" || this.parts.owners?.isHandingOver === true;
  }

  /** Releases permits, lease, locks and keys, so other nodes take over while this one shuts down. Idempotent. */
  resign(): Promise<void> {
    this.#resigned ??= this.#resign();
    return this.#resigned;
  }

  /** Resigns, notifies the members of the stop, and fails the remaining calls with `stopped`. Idempotent. */
  stop(): Promise<void> {
    this.#stopped ??= this.#stop();
    return this.#stopped;
  }

  /**
   * Work ends before the release of its claim, or the next holder would begin beside it. Jobs end first, since they may use
   * locks during their grace. Then the leader's tasks end, then the work under locks and permits, and then the releases
   * follow. Awaits only steps that have something to wait for, so an idle node begins all its releases at once.
   */
  async #resign(): Promise<void> {
    const { clock, gossip, election, owners, schedules, tasks, locks, semaphores, log } =
      this.parts;
    if (this.parts.hasStarted() && gossip.state === PeerState.PARTICIPANT) {
      gossip.changeState(PeerState.TERMINATING);
    }
    this.parts.spill.leave();
    this.#phase = election === null ? "releasing" : "ending-work";
    if (election === null) return;

    const jobsEnded = schedules.stop();
    // A node that leaves must not ask the leader to yield to it.
    const monitorStopped = election.stopMonitoring();
    const keysHandedOver = owners?.stop();
    // A leader's tasks continue while it waits for its jobs, since no other node can run them meanwhile.
    if (jobsEnded !== null) await jobsEnded;
    this.parts.activities?.refuseCallers();

    // The leader's work gets the same second as an owner's, before the next leader may begin.
    const leadsUntil = clock.now() + WORK_GRACE_MS;
    const { attachServer } = this.parts;
    const grantEnded = attachServer?.grants.leadership?.stop() ?? null;
    const tasksEnded = tasks.stop();
    if (tasksEnded !== null) await tasksEnded;
    if (grantEnded !== null) await grantEnded;
    // If no other node can lead, an attached owner of keys needs this leader for its last writes.
    if (attachServer !== null && !this.#hasSuccessor) await keysHandedOver;

    const workEnded = this.#endWorkUnderClaims();
    let leaseReleasedEarly: Promise<void> | null = null;
    if (workEnded !== null) {
      await untilEnded(clock, [workEnded], Math.max(0, leadsUntil - clock.now()));
      // Slow work does not delay the next leader. If no other node can lead, the work needs this leader for its writes and permits.
      if (this.#hasSuccessor && this.#hasWorkUnderClaims) leaseReleasedEarly = election.resign();
      await workEnded;
    }

    this.#phase = "releasing";
    // Locks are released in the store, and need no leader.
    const locksReleased = locks.stop();
    // Permits go first, while this node still leads: afterwards there may be no leader to release them to.
    await semaphores.stop();
    // A short term first purges the keys that are due, which only a leader may do.
    if (leaseReleasedEarly === null) await log.expiry?.finishTerm();
    await (leaseReleasedEarly ?? election.resign());
    await Promise.all([locksReleased, monitorStopped, keysHandedOver]);
  }

  /** Whether another member can lead. */
  get #hasSuccessor(): boolean {
    const { groups, self } = this.parts;
    return groups.candidates().some(({ address }) => address !== self);
  }

  get #claimsHeld(): HeldClaim[] {
    return [...this.parts.locks.held, ...this.parts.semaphores.held];
  }

  get #hasWorkUnderClaims(): boolean {
    return this.#claimsHeld.some(({ hasWork }) => hasWork);
  }

  /** Ends the program's work under locks and permits. Returns null if there is none. */
  #endWorkUnderClaims(): Promise<void> | null {
    if (!this.#hasWorkUnderClaims) return null;
    const { locks, semaphores } = this.parts;
    const claims = this.#claimsHeld;
    locks.refuseCallers();
    semaphores.refuseCallers();
    return endWork(this.parts, claims, "the node is stopping");
  }

  /** After `resign`, the deferred steps run from the last to the first. Each runs even if an earlier one fails. */
  async #stop(): Promise<void> {
    const { shutdown, attachServer, gossip, joining, spill, topics } = this.parts;
    await using steps = new AsyncDisposableStack();
    const stopped = new HedgerowError("stopped", "the node is stopping");
    steps.defer(() => shutdown.abort(stopped));
    steps.defer(() => attachServer?.close());
    steps.defer(() => gossip.leave(topics.hasPublished ? {} : { publishedNothing: true }));
    steps.defer(() => joining.stop());
    steps.defer(() => spill.stop());
    steps.defer(() => this.#finishNotices());
    // Other nodes' records have been moving away since the stop began. No release waits for them.
    steps.defer(() => spill.finishLeaving() ?? undefined);
    // No call waits for the commit of an alarm, of a queued call, or of a message whose sender has left. Nor does one
    // wait until the interrupted attempt of a queued call is undone.
    const { keySteps } = this.parts;
    if (keySteps !== null) steps.defer(() => keySteps.stepsEnded());
    await this.resign();
  }

  /** Runs when the node's calls have ended, and while it still learns of a new leader. */
  async #finishNotices(): Promise<void> {
    const { clock, groups, pendingNotices, topics } = this.parts;
    const drained = topics.close();
    if (groups.others().length === 0) return;
    const pending = drained === null ? pendingNotices() : [...pendingNotices(), drained];
    await untilEnded(clock, pending, NOTICES_AT_STOP_MS);
  }
}
