import type { LeaderTerm } from "../../api/leader.ts";
import type { MemberInfo, MembersObserver, ObserveOptions } from "../../api/members.ts";
import type { ObserveOwnedOptions, OwnedKey, OwnedObserver } from "../../api/owners.ts";
import { CallGate } from "../../concurrency/call-gate.ts";
import { errorFields, HedgerowError } from "../../errors.ts";
import type { AttachResponse, MemberStatus } from "../../gen/hedgerow/v1/hedgerow_pb.ts";
import { xxh64 } from "../../hashing/xxh64.ts";
import { checkKey } from "../../limits.ts";
import type { Logger } from "../../observe/logger.ts";
import { thrownFields } from "../../observe/thrown-fields.ts";
import type { ActivityWorker } from "../../portable/activities/activity-worker.ts";
import { MemberObservers } from "../../portable/members/member-observers.ts";
import { needsSidecarError, noFenceError } from "../../portable/actors/needs-sidecar.ts";
import { OwnedObservers } from "../../portable/members/owned-observers.ts";
import type { ProgramWaits } from "../../portable/work/program-waits.ts";
import type { ProgramWork } from "../../portable/work/program-work.ts";
import { onAbort } from "../../runtime/abort.ts";
import { sleep } from "../../runtime/operation.ts";
import type { CallOptions, Runtime } from "../../runtime/runtime.ts";
import { memberFromWire } from "../cluster/from-wire.ts";
import { NodeAddresses } from "../transport/node-addresses.ts";
import { AttachLoop } from "./attach-loop.ts";
import { ClientAttachment } from "./client-attachment.ts";
import type { AttachmentCalls } from "./attachment-calls.ts";
import { DeliveryRunner, type MemberHandlers } from "./delivery-runner.ts";
import { type ClientGrant, LEADERSHIP } from "./client-grant.ts";
import { GrantedTasks, type TaskKind } from "./granted-tasks.ts";
import { OfferedRoles, roleError, type RoleName, sidecarHandlerOf } from "./offered-roles.ts";
import { OutageLog } from "./outage-log.ts";
import { ProcessReadiness } from "./process-readiness.ts";
import { WorkerRetries } from "./worker-retries.ts";

/** Maximum milliseconds that `close` waits for handlers and tasks. Docker kills a container after 10 s. */
const CLOSE_WORK_MS = 5_000;
/** Maximum milliseconds that `close` waits for running handlers before it aborts them. So a planned stop fails no quick message. */
const DRAIN_MS = 500;
const WORKER_PROBLEM = "a worker runs only actors and keyStates";

export interface AttachedMemberOptions {
  readonly runtime: Runtime;
  readonly logger: Logger;
  readonly calls: AttachmentCalls;
  readonly handlers: MemberHandlers;
  /** Name of the process in the node's log and status. */
  readonly process: string;
  /** Runs the attempts of activities; undefined if the process has none. */
  readonly activities?: Pick<ActivityWorker, "start" | "close" | "maxCloseMs"> | undefined;
  /** Runs the handlers. Default: no handler awaits `close`. */
  readonly work?: ProgramWork;
  /** The addresses that `calls` use. Default: one, without connections. */
  readonly addresses?: NodeAddresses;
}

/**
 * A process that leads, owns keys and handles messages in its node's place. It has one `ClientAttachment` at a time, and
 * its `AttachLoop` replaces a lost one. Its tasks, observers and queues of keys outlast attachments. It needs only a
 * runtime and `AttachmentCalls`, so it also runs in a simulation.
 */
export class AttachedMember {
  readonly #roles: OfferedRoles;
  readonly #deliveries: DeliveryRunner;
  readonly #tasks: GrantedTasks;
  readonly #ownedObservers: OwnedObservers;
  readonly #memberObservers: MemberObservers<MemberInfo>;
  readonly #outages: OutageLog;
  readonly #readiness: ProcessReadiness;
  readonly #retries: WorkerRetries;
  readonly #loop: AttachLoop;
  /** All running handlers and tasks. */
  readonly #work = new CallGate();
  readonly #utf8 = new TextEncoder();
  readonly #closing = new AbortController();
  readonly #closed = new AbortController();
  /** Resolves when the caller of `start` has continued. */
  readonly #ready = Promise.withResolvers<void>();
  /** The newest attachment, even if it is lost; null before the first. */
  #attachment: ClientAttachment | null = null;
  #members: readonly MemberInfo[] = [];
  #isInBackground = false;
  #isCloseCalled = false;
  /** The roles that `#checkRole` has logged as missing. */
  readonly #loggedRoles = new Set<RoleName>();
  /** Failures of tasks since the newest attachment began. */
  #taskFailures = noFailures();

  constructor(private readonly options: AttachedMemberOptions) {
    const { runtime, logger, calls, handlers, process } = options;
    const shardOf = (key: string) => this.#shardOf(key);
    this.#roles = new OfferedRoles(handlers, logger, () => this.#attachment?.renewer.renewSoon());
    this.#deliveries = new DeliveryRunner(runtime.clock, handlers, this.#work, logger);
    this.#tasks = new GrantedTasks({
      runtime,
      logger,
      shardOf,
      work: this.#work,
      shutdown: this.#closed.signal,
      held: (shard) => this.#held(shard),
      onFailure: (kind) => this.countTaskFailure(kind),
    });
    this.#ownedObservers = new OwnedObservers(logger, shardOf);
    this.#memberObservers = new MemberObservers<MemberInfo>(
      runtime.clock,
      (error) => this.#logCallback("observer", error),
      ({ state }) => state === "participant",
    );
    this.#outages = new OutageLog(logger);
    this.#readiness = new ProcessReadiness(logger);
    this.#retries = new WorkerRetries(runtime.clock, options.addresses ?? new NodeAddresses([""]));
    this.#loop = new AttachLoop({
      runtime,
      logger,
      outages: this.#outages,
      calls,
      process,
      steps: handlers.steps,
      mayBeWorker: handlers.steps !== undefined && sidecarHandlerOf(handlers) === undefined,
      retries: this.#retries,
      closing: this.#closing.signal,
      serve: (node) => this.#serve(node),
    });
  }

  /** Attaches, and resolves at the stream's first response. Call `close` even if this fails. */
  async start(wait: CallOptions = {}): Promise<void> {
    await this.#loop.start(wait);
    this.#allowHandlersSoon();
  }

  /** Like `start`, but does not wait. The process attaches whenever its node is ready. */
  startInBackground(): void {
    this.#isInBackground = true;
    this.#loop.startInBackground();
    this.#allowHandlersSoon();
  }

  /** Waits a tick, since handlers may use the variable that gets the result of `attach`. */
  #allowHandlersSoon(): void {
    void sleep(this.options.runtime.clock, 0).then(this.#ready.resolve);
  }

  /** The node's response to the newest `Attach`; null before the first. */
  get node(): AttachResponse | null {
    return this.#attachment?.node ?? null;
  }

  /** Id of the current attachment; null while the process has none. */
  get attachmentId(): string | null {
    return this.#attachment?.signal.aborted === false ? this.#attachment.node.attachment : null;
  }

  /** The callers of a message that the running code sends; undefined outside of handlers. */
  get callers(): string | undefined {
    return this.#deliveries.callers;
  }

  /** Milliseconds that activities may add to `close`. */
  get graceMs(): number {
    return this.options.activities?.maxCloseMs ?? 0;
  }

  get isReady(): boolean {
    return this.#readiness.isReady;
  }

  get leader(): string | null {
    return this.#attachment?.renewer.leader ?? null;
  }

  get isLeader(): boolean {
    const warning = this.node?.isWorker ? needsSidecarError("isLeader").message : undefined;
    this.#roles.warnUnlessOffered("leads", warning);
    return this.#held(LEADERSHIP) !== null;
  }

  owned(key: string): OwnedKey | null {
    checkKey(key);
    // Also in the background: after null, a step would skip its write and succeed.
    if (this.node?.isWorker) throw noFenceError();
    this.#checkRole("owned", "owns");
    this.#roles.warnUnlessOffered("owns");
    const grant = this.#held(this.#shardOf(key));
    return grant?.ownedKey(key, () => grant.signal) ?? null;
  }

  whileLeader(task: (term: LeaderTerm) => unknown): () => void {
    this.#checkRole("whileLeader", "leads");
    return this.#roles.add("leads", this.#tasks.whileLeader(task));
  }

  whileOwner(key: string, task: (owned: OwnedKey) => unknown): () => void {
    checkKey(key);
    this.#checkRole("whileOwner", "owns");
    return this.#roles.add("owns", this.#tasks.whileOwner(key, task));
  }

  observeOwned(observer: OwnedObserver, { initial = false }: ObserveOwnedOptions = {}): () => void {
    this.#checkRole("observeOwned", "owns");
    const held = initial ? () => this.#attachment?.grants.heldShards() ?? [] : undefined;
    return this.#roles.add("owns", this.#ownedObservers.observe(observer, held));
  }

  members(): MemberInfo[] {
    return [...this.#members];
  }

  observe(
    observer: MembersObserver,
    { participantsOnly = false, initial = false }: ObserveOptions = {},
  ): () => void {
    const present = initial ? this.members() : undefined;
    return this.#memberObservers.observe(observer, participantsOnly, present);
  }

  /** Loses the grant whose fence the database has refused. */
  invalidate(fence: { readonly name: string; readonly token: string }): void {
    this.#attachment?.grants.invalidate(fence);
  }

  /** Counts a failure for the next renewal. */
  countTaskFailure(kind: TaskKind): void {
    this.#taskFailures[kind]++;
  }

  /** Gives up all grants, waits for handlers and tasks, and detaches. See "Detaching" in DESIGN.md. */
  async close(waits?: ProgramWaits): Promise<void> {
    if (!this.#isCloseCalled) void this.#close(waits); // its listeners may call `close` again
    if (this.#closed.signal.aborted) return;
    await new Promise<void>((resolve) => onAbort(this.#closed.signal, resolve));
  }

  async #close(waits: ProgramWaits | undefined): Promise<void> {
    this.#isCloseCalled = true;
    // The process still serves steps, since its activities may call actors.
    if (this.options.activities !== undefined) await this.options.activities.close();
    const reason = new HedgerowError("stopped", "the client is closed");
    const { clock } = this.options.runtime;
    const attachment = this.#attachment;
    this.#closing.abort(reason);
    this.#ready.resolve();
    const drained = this.#deliveries.drain(clock, DRAIN_MS);
    if (drained !== null) await drained;
    this.#roles.withdrawAll();
    void attachment?.grants.close();
    attachment?.cancelDeliveries(reason);
    const onWorkEnded = waits?.endIfStuck();
    await this.#work.drained(clock, CLOSE_WORK_MS);
    onWorkEnded?.();
    await sleep(clock, 0); // the last handler hands in its result
    await attachment?.detach(reason);
    this.#closed.abort(reason);
  }

  /** Resolves when the attachment has ended, and its grants are no longer in use. */
  async #serve(node: AttachResponse): Promise<void> {
    const { runtime, calls, work } = this.options;
    const unsupported = this.#roles.unsupportedError(node);
    if (unsupported !== null) {
      const problem = this.node ? "the node has other flags now" : "the node lacks a flag";
      this.#loop.onUnsupported(node.isWorker ? WORKER_PROBLEM : problem, unsupported);
    }
    this.#taskFailures = noFailures();
    const attachment = new ClientAttachment({
      runtime,
      calls,
      node,
      worker: node.isWorker ? this.#retries : null,
      ready: this.#ready.promise,
      roles: () => this.#roles.offerTo(node),
      taskFailures: () => ({
        ...this.#taskFailures,
        leaderKeepsFailing: this.#tasks.leaderKeepsFailing,
      }),
      handle: (open) => work?.run(() => this.#deliveries.run(open)) ?? this.#deliveries.run(open),
      onGained: (grants) => {
        this.#tasks.begin(grants);
        this.#notifyOwned(grants, []);
      },
      onLost: (grants) => this.#notifyOwned([], grants),
      onExpired: (grants, blockedMs) =>
        node.isWorker
          ? this.#outages.workerExpired(blockedMs)
          : this.#outages.expired(grants, blockedMs),
      onBlocked: (error, blockedMs) => this.#outages.failedByBlock(error, blockedMs),
      onRenewed: (unserved) =>
        this.#readiness.onRenewed(unserved, this.#roles.unsupportedError(node) === null),
      onMembers: (members) => this.#setMembers(members),
      onStreamOpened: () => {
        if (this.#loop.isProgramRunning) this.#notifyGap(); // it has run without a stream
        this.#readiness.onStreamOpened();
        this.#loop.onStreamOpened();
        void this.#ready.promise.then(() => this.options.activities?.start());
      },
      onGap: () => this.#notifyGap(),
      onSuccess: (method) => {
        this.#retries.onSuccess(method);
        this.#outages.succeeded(method);
      },
      onFailure: (method, error) => this.#loop.onFailure(method, error),
    });
    this.#attachment = attachment;
    await new Promise<void>((resolve) => onAbort(attachment.signal, resolve));
    await attachment.grants.close();
  }

  /**
   * Throws if the node lacks the role. In the background that would depend on timing, so the error is logged. Before the
   * first attachment the node's roles are unknown, and `#serve` logs a missing one.
   */
  #checkRole(what: string, role: RoleName): void {
    if (this.node === null || this.#loggedRoles.has(role)) return;
    const error = roleError(what, this.node, role);
    if (error === null) return;
    if (!this.#isInBackground) throw error;
    this.#loggedRoles.add(role);
    const problem = this.node.isWorker ? WORKER_PROBLEM : "the node lacks a flag";
    this.options.logger.error(problem, errorFields(error));
  }

  #held(shard: number): ClientGrant | null {
    return this.#attachment?.grants.held(shard) ?? null;
  }

  #shardOf(key: string): number {
    return Number(xxh64(this.#utf8.encode(key)) % BigInt(this.node?.shards || 1));
  }

  #setMembers(listed: readonly MemberStatus[]): void {
    const members = listed.map(memberFromWire);
    if (JSON.stringify(members) === JSON.stringify(this.#members)) return;
    this.#members = members;
    this.#memberObservers.notify(this.members());
  }

  #notifyOwned(gained: readonly ClientGrant[], lost: readonly ClientGrant[]): void {
    const isShard = ({ shard }: ClientGrant) => shard !== LEADERSHIP;
    if (!gained.some(isShard) && !lost.some(isShard)) return;
    this.#ownedObservers.notify(gained, lost);
  }

  #notifyGap(): void {
    const { onGap } = this.options.handlers;
    if (onGap === undefined || this.#closing.signal.aborted) return;
    void (async () => onGap())().catch((error: unknown) => this.#logCallback("onGap", error));
  }

  #logCallback(name: string, error: unknown): void {
    this.options.logger.error("callback failed", { name, ...thrownFields(error) });
  }
}

function noFailures(): Record<TaskKind, bigint> {
  return { leader: 0n, owner: 0n, lock: 0n };
}
