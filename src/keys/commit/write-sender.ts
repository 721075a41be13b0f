import { HedgerowError, type LeaderHint, isOutcomeUnknown } from "../../errors.ts";
import { Deadlines, type Expiring } from "../../concurrency/deadlines.ts";
import type { LeaderAccess } from "../../leader/call-leader.ts";
import { currentParents, type Parents, withParents } from "../../observe/trace-context.ts";
import { MAX_TIMEOUT_MS } from "../../rpc/limits.ts";
import { isPermanentRefusal } from "../../rpc/refusals.ts";
import { onAbort } from "../../runtime/abort.ts";
import type { Operation } from "../../runtime/operation.ts";
import { backoffMs, type Timer } from "../../runtime/runtime.ts";
import { isRepeatable, keysOf, unconfirmedError, type Write } from "../write.ts";
import { CommitClient, REQUEST_LIMITS } from "./commit-calls.ts";
import type { Committer } from "./committer.ts";
import { LeaderProbe } from "./leader-probe.ts";
import { type LogClock, RENEWABLE_MS } from "./log-clock.ts";
import type { Outcome, TimedWrite } from "./write-wire.ts";

/** Milliseconds after which a request with repeatable writes is replaced by the next one. */
const ATTEMPT_TIMEOUT_MS = 3_000;
/** Pauses between a write's attempts, in milliseconds. The second attempt has none. */
const PAUSE_MS = { first: 20, longest: 500 } as const;

export interface WriteSenderOptions extends LeaderAccess {
  readonly logClock: LogClock;
  /** Addresses of all members. */
  readonly members: () => readonly string[];
  /** Commits with the leader's fence while this node leads. */
  readonly fenced: Committer;
  /** Commits without a fence. */
  readonly direct: Committer;
  /** Like `direct`, for the steps of queued calls. In a shared batch, a locked or dropped inbox would fail other writes. */
  readonly forQueuedCalls: Committer;
}

/** A request to the leader that awaits its response. */
interface Request {
  readonly leader: LeaderHint;
  readonly writes: readonly PendingWrite[];
}

/**
 * Sends this node's writes to a `Committer`, and repeats them until they have an outcome.
 *
 * The writes of one tick of the event loop travel to the leader in one request. The leader only batches writes: the
 * database judges and orders each commit. So while `LeaderProbe` finds no leader that responds, this node commits its
 * writes by itself. Their ids make that safe, since the later of two copies finds the rows of the earlier. A `-` row
 * has no id, and waits for a leader, unless a running leader is cut off from this node: that may last. A leader of Go's
 * hedge neither orders nor fences writes, so no write waits for it.
 */
export class WriteSender {
  /** Writes for the next tick, and writes that wait for the end of a pause. */
  #ready: PendingWrite[] = [];
  #paused: PendingWrite[] = [];
  #pause: Timer | null = null;
  readonly #requests = new Set<Request>();
  readonly #deadlines: Deadlines<PendingWrite>;
  readonly #client: CommitClient;
  readonly #probe: LeaderProbe;

  constructor(private readonly options: WriteSenderOptions) {
    const { runtime, directory, logClock, shutdown } = options;
    this.#deadlines = new Deadlines(runtime.clock);
    this.#client = new CommitClient(options, logClock);
    this.#probe = new LeaderProbe({
      ...options,
      isWaiting: () => this.#requests.size > 0,
      onSilence: () => this.#abandonRequests(null),
    });
    directory.onChange(() => {
      if (directory.leader !== null) this.#abandonRequests(directory.leader.token);
      this.#endPause();
    });
    onAbort(shutdown, () => this.#endPause());
  }

  /**
   * Resolves to the write's timestamp. `isDirect`: the write never goes to the leader. No attempt is valid after
   * `lastValidTime`, by the database's clock.
   */
  send(
    write: Write,
    bytes: number,
    operation: Operation,
    isDirect: boolean,
    lastValidTime: number,
  ): Promise<number> {
    return new Promise((resolve, reject) => {
      operation.check();
      const open = new PendingWrite(
        write,
        bytes,
        operation,
        isDirect,
        lastValidTime,
        this.#deadlines,
        resolve,
        reject,
      );
      // The committers batch by themselves.
      if (isDirect || this.options.leadership.heldLease() !== null) this.#dispatch([open]);
      else this.#enqueue(open);
    });
  }

  #enqueue(open: PendingWrite): void {
    if (this.#ready.push(open) > 1) return;
    this.options.runtime.clock.schedule(0, () => this.#dispatch(this.#ready.splice(0)));
  }

  /** Starts the next attempt of each write. */
  #dispatch(writes: readonly PendingWrite[]): void {
    const { runtime, directory, leadership, logClock, self, fenced, direct } = this.options;
    const leads = leadership.heldLease() !== null;
    const isGoLed = !leads && directory.goLeader !== null;
    const leader = leads || isGoLed || directory.leader?.address === self ? null : directory.leader;
    const isCutOff = !leads && directory.isCutOff;
    const validUntil = logClock.validUntil();
    const now = runtime.clock.now();
    const forLeader: PendingWrite[] = [];
    for (const open of writes) {
      if (!open.begin(validUntil, now)) continue;
      const { write } = open;
      if (write.queuedCall !== undefined) this.#commitHere(this.options.forQueuedCalls, open);
      else if (open.isDirect || isGoLed || isCutOff) this.#commitHere(direct, open);
      else if (leads) this.#commitHere(fenced, open);
      else if (!isRepeatable(write) && !this.#hasContact(leader)) this.#awaitLeader(open, leader);
      else if (leader !== null && this.#accepts(leader, write)) forLeader.push(open);
      else this.#commitHere(direct, open);
    }
    if (leader === null) return;
    this.#probe.onWrite();
    for (const group of groupsOf(forLeader)) void this.#commitAt(leader, group);
  }

  #accepts(leader: LeaderHint, write: Write): boolean {
    return this.#probe.isReachable(leader) || !isRepeatable(write);
  }

  /** Whether the leader has replied or is a member. A write that cannot be repeated would be lost in a silent network. */
  #hasContact(leader: LeaderHint | null): boolean {
    if (leader === null) return false;
    const { peers, members } = this.options;
    const { address } = leader;
    return Number.isFinite(peers.lastReplyAt?.(address)) || members().includes(address);
  }

  #awaitLeader(open: PendingWrite, leader: LeaderHint | null): void {
    this.options.onLeaderUnreachable();
    const problem =
      leader === null ? "no leader is known" : `the leader ${leader.address} does not respond`;
    const message = `${open.operation.what}: ${problem}: see \`hedgerow doctor\``;
    this.#retry(open, new HedgerowError(leader === null ? "no_leader" : "unavailable", message));
  }

  #commitHere(committer: Committer, open: PendingWrite): void {
    withParents(open.parents, () => committer.write(open.write, open)).then(
      (timestamp) => open.resolve(timestamp),
      (error: unknown) => this.#retry(open, HedgerowError.from(error)),
    );
  }

  async #commitAt(leader: LeaderHint, writes: readonly PendingWrite[]): Promise<void> {
    const { runtime, directory } = this.options;
    const first = writes[0] as PendingWrite; // no group is empty
    const remainingMs = Math.max(...writes.map(({ deadline }) => deadline)) - runtime.clock.now();
    const timeoutMs = Math.min(
      remainingMs,
      isRepeatable(first.write) ? ATTEMPT_TIMEOUT_MS : MAX_TIMEOUT_MS,
    );
    const request = { leader, writes };
    this.#requests.add(request);
    const outcomes = await withParents(first.isTraced ? first.parents : undefined, () =>
      this.#client.commit(leader, writes, timeoutMs),
    );
    const isAbandoned = !this.#requests.delete(request);
    for (const [i, open] of writes.entries()) {
      const outcome = outcomes[i] as Outcome; // one per write
      if (typeof outcome === "number") open.resolve(outcome);
      else if (!isAbandoned) {
        if (isLeaderFailure(outcome)) this.#probe.onFailure(leader);
        this.#retry(open, outcome);
        directory.learn(outcome.leader);
      }
    }
    if (!outcomes.some((outcome) => HedgerowError.is(outcome, "timeout"))) this.#probe.onResponse();
  }

  /** Repeats the writes of all requests, except those to the leader with the token `kept`. */
  #abandonRequests(kept: number | null): void {
    for (const request of this.#requests) {
      const { leader, writes } = request;
      if (leader.token === kept || !writes.every(({ write }) => isRepeatable(write))) continue;
      this.#requests.delete(request);
      const error = new HedgerowError("outcome_unknown", "the leader did not respond");
      for (const open of writes) this.#retry(open, error);
    }
  }

  #retry(open: PendingWrite, error: HedgerowError): void {
    const { runtime, shutdown } = this.options;
    if (!open.fail(error, runtime.clock.now())) return;
    if (open.failures === 1 || shutdown.aborted) {
      this.#enqueue(open);
      return;
    }
    this.#paused.push(open);
    const pauseMs = () =>
      backoffMs(runtime.random, open.failures - 2, PAUSE_MS.first, PAUSE_MS.longest);
    this.#pause ??= runtime.clock.schedule(pauseMs(), () => this.#endPause());
  }

  #endPause(): void {
    this.#pause?.cancel();
    this.#pause = null;
    for (const open of this.#paused.splice(0)) this.#enqueue(open);
  }
}

/** Whether the error shows that the leader takes no writes now. After a timeout its responses to pings decide that. */
function isLeaderFailure(error: HedgerowError): boolean {
  if (error.key !== undefined) return false;
  return HedgerowError.is(
    error,
    "unavailable",
    "outcome_unknown",
    "not_leader",
    "stopped",
    "other_cluster",
  );
}

/** The writes of one request. */
interface Group {
  /** Position among the requests of one tick, which are sent in this order. */
  readonly position: number;
  readonly writes: PendingWrite[];
  bytes: number;
}

/**
 * Splits writes into requests. A request has either only repeatable writes or none, since the others need a longer
 * timeout. A traced write goes alone, since a request has one trace context. No write joins a request that leaves before
 * an earlier write of one of its keys.
 */
function groupsOf(writes: readonly PendingWrite[]): PendingWrite[][] {
  const groups: PendingWrite[][] = [];
  const newestOfKind = new Map<boolean, Group>();
  /** For each key, the position of the request with its last write. The first request is left out, since no write can overtake it. */
  const positions = new Map<string, number>();
  const mayJoin = (group: Group, { write, bytes }: PendingWrite) =>
    group.writes.length < REQUEST_LIMITS.writes &&
    group.bytes + bytes <= REQUEST_LIMITS.bytes &&
    (group.position === groups.length - 1 ||
      keysOf(write).every((key) => (positions.get(key) ?? 0) <= group.position));
  for (const open of writes) {
    const kind = isRepeatable(open.write);
    let group = open.isTraced ? undefined : newestOfKind.get(kind);
    if (group === undefined || !mayJoin(group, open)) {
      group = { position: groups.length, writes: [], bytes: 0 };
      groups.push(group.writes);
      if (!open.isTraced) newestOfKind.set(kind, group);
    }
    group.writes.push(open);
    group.bytes += open.bytes;
    if (group.position > 0)
      for (const key of keysOf(open.write)) positions.set(key, group.position);
  }
  return groups;
}

/** A write in progress. It tracks whether an attempt had an unknown outcome, which decides its final error. */
class PendingWrite implements TimedWrite, Expiring {
  readonly deadline: number;
  validUntil = 0;
  /** The trace that the write is part of. */
  readonly parents: Parents | undefined = currentParents();
  /** Number of failed attempts. */
  failures = 0;
  #lastError: HedgerowError | null = null;
  #isInFlight = false;
  /** Whether a failed attempt may have taken effect, or still may. */
  #hadUnknownOutcome = false;
  #renewableUntil = 0;
  #isSettled = false;
  readonly #unfollow: (() => void) | undefined;

  constructor(
    readonly write: Write,
    readonly bytes: number,
    readonly operation: Operation,
    readonly isDirect: boolean,
    private readonly lastValidTime: number,
    private readonly deadlines: Deadlines<PendingWrite>,
    private readonly onWritten: (timestamp: number) => void,
    private readonly onError: (error: HedgerowError) => void,
  ) {
    const { deadline, callerSignal } = operation;
    this.deadline = deadline;
    this.#unfollow = callerSignal && onAbort(callerSignal, () => this.expire());
    deadlines.add(this);
  }

  get isTraced(): boolean {
    return this.parents?.some(({ sampledTraceId }) => sampledTraceId !== undefined) === true;
  }

  /** Starts an attempt. Returns false if the write is settled. */
  begin(validUntil: number, now: number): boolean {
    if (!this.#isSettled && this.operation.ended !== null) this.expire();
    if (!this.#hadUnknownOutcome) this.#renewableUntil = now + RENEWABLE_MS;
    if (this.#mayRenew(now)) this.validUntil = Math.min(validUntil, this.lastValidTime);
    this.#isInFlight = true;
    return !this.#isSettled;
  }

  /** Ends an attempt. Returns whether the write needs another. */
  fail(error: HedgerowError, now: number): boolean {
    if (this.#isSettled) return false;
    this.#isInFlight = false;
    this.failures++;
    const isUnknown = isOutcomeUnknown(error);
    if (isUnknown ? isRepeatable(this.write) : this.#isRetryable(error, now)) {
      this.#hadUnknownOutcome ||= isUnknown;
      if (error.code !== "expired") this.#lastError = error;
      return true;
    }
    const isAccurate =
      isUnknown || !this.#hadUnknownOutcome || isPermanentRefusal(error, this.write.conditions);
    this.#reject(isAccurate ? error : unconfirmedError(this.write, error));
    return false;
  }

  resolve(timestamp: number): void {
    this.#end();
    this.onWritten(timestamp);
  }

  /** Ends the write because its operation has ended. */
  expire(): void {
    const { what, ended } = this.operation;
    const reason = ended ?? new HedgerowError("timeout", `${what}: not done in time`);
    const cause = this.#lastError ?? undefined;
    const isOpen = this.#isInFlight || this.#hadUnknownOutcome;
    // Other reasons, such as a lock's `claim_lost`, say that nothing was done.
    const leavesOutcomeOpen = reason.code === "timeout" || reason.code === "canceled";
    if (isOpen && !leavesOutcomeOpen) this.#reject(unconfirmedError(this.write, reason));
    else if (reason.code !== "timeout" || cause === undefined) this.#reject(reason);
    else if (!isOpen) this.#reject(cause);
    else
      this.#reject(new HedgerowError("timeout", `${reason.message} (${cause.message})`, { cause }));
  }

  /** Whether the next attempt may have a later `validUntil`. */
  #mayRenew(now: number): boolean {
    return !this.#hadUnknownOutcome || now < this.#renewableUntil;
  }

  /** Whether to retry after an attempt that had no effect. */
  #isRetryable(error: HedgerowError, now: number): boolean {
    if (error.code === "expired")
      return this.#mayRenew(now) && this.validUntil < this.lastValidTime;
    // Another transaction locks the key.
    if (error.code === "unavailable" && error.key !== undefined) return true;
    if (this.isDirect) return false;
    return error.code === "no_leader" || error.code === "overloaded" || isLeaderFailure(error);
  }

  #reject(error: HedgerowError): void {
    this.#end();
    this.onError(error);
  }

  #end(): void {
    this.#isSettled = true;
    this.deadlines.delete(this);
    this.#unfollow?.();
  }
}
