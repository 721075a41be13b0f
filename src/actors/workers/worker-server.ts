import type { MessageInitShape } from "@bufbuild/protobuf";
import { durationFromMs } from "@bufbuild/protobuf/wkt";
import type { AttachNode } from "../../attach/attach-node.ts";
import { type AttachMode, AttachServer } from "../../attach/attach-server.ts";
import type { Attachment } from "../../attach/attachment.ts";
import { MIN_CLOCK_RATE } from "../../attach/grant-ledger.ts";
import type { OutboxResponse } from "../../attach/outbox.ts";
import { HedgerowError, usageError } from "../../errors.ts";
import type * as wire from "../../gen/hedgerow/v1/hedgerow_pb.ts";
import { type ForwardWorkerStream, WorkerService } from "../../gen/hedgerow/v1/workers_pb.ts";
import { DRAIN_MS } from "../../messaging/service-bounds.ts";
import type { Family } from "../../observe/families.ts";
import { withoutForeignParts } from "../../rpc/foreign-parts.ts";
import {
  type PeerRoute,
  type Peers,
  serve,
  serveStream,
  type StreamRoute,
} from "../../rpc/port.ts";
import { anySignal, onAbort } from "../../runtime/abort.ts";
import { sleep } from "../../runtime/operation.ts";
import type { Clock, Runtime } from "../../runtime/runtime.ts";
import { HomeCalls } from "./home-calls.ts";
import { encodeResponses, HomeForwarder, homeLostError, WORKER_STREAM } from "./home-forwarder.ts";
import { MissingWorkers } from "./missing-workers.ts";
import { OwnerLimits } from "./owner-limits.ts";
import { PrefixServices } from "./prefix-services.ts";
import { sidecarWorkError } from "./sidecar-work.ts";
import { SlowStart } from "./slow-start.ts";
import { StepLeaseServer } from "./step-leases.ts";
import type { Worker } from "./worker.ts";
import { type ReachedNode, WorkerDirectory } from "./worker-directory.ts";
import { checkWorkerHandlers } from "./worker-group.ts";
import { WorkerHome } from "./worker-home.ts";
import { workerMetrics } from "./worker-metrics.ts";
import { WorkerPlacement } from "./worker-placement.ts";
import { checkWorkerOf, checkWorkerShare, type WorkerScope } from "./worker-scopes.ts";
import { WorkerSteps } from "./worker-steps.ts";
import { workerTiming } from "./worker-timing.ts";

/** Maximum attachments of a node with `--workers`. Each holds a stream, and renews about once a second. */
export const MAX_WORKERS = 1_024;
/** A worker renews this many times within the time of its grant, so it keeps the grant although two renewals fail. */
const RENEWALS_PER_GRANT = 4;
/** Minimum `renew_after` in milliseconds. Hundreds of workers ask that often while the database is down. */
const MIN_RENEW_AFTER_MS = 400;
/** Milliseconds for which a stopping home waits for the results of handlers, after it has withdrawn their grant. */
const LAST_RESULTS_MS = 1_500;
/** Milliseconds for `claim_lost` to leave on a forwarded stream. Without it the worker needs a second to give its home up. */
const LAST_RESPONSE_MS = 25;

export interface WorkerNode extends AttachNode {
  readonly peers: Peers;
}

/**
 * The node's side of `attach` with `--workers`. The node keeps its shards and its leadership, and each process only runs
 * steps. `WorkerHome` has this node's workers, the `WorkerDirectory` those of all nodes, and `WorkerSteps` chooses among
 * them. `HomeForwarder` passes on the calls of other nodes' workers.
 */
export class WorkerServer extends AttachServer {
  override readonly steps: WorkerSteps;
  readonly home: WorkerHome;
  readonly homes: HomeCalls;
  readonly directory: WorkerDirectory;
  readonly forwarder: HomeForwarder;
  readonly placement: WorkerPlacement;
  readonly routes: readonly PeerRoute[];
  readonly streamRoutes: readonly StreamRoute[];
  /** The attachments before their first renewal whose program awaits `attach`, and so can get a refusal. */
  readonly #awaited = new WeakSet<Attachment>();
  readonly #clock: Clock;
  /** The service of each prefix that has workers; null after a change of the lists. */
  readonly #services: PrefixServices;

  /** Throws `not_supported` if keys have no owners. */
  constructor(node: WorkerNode, runtime: Runtime, mode?: AttachMode) {
    super(node, runtime, mode, MAX_WORKERS);
    this.#clock = runtime.clock;
    const { peers, owners, election } = node;
    const {
      address: self,
      incarnation,
      leaseMs,
      sharding,
      logger,
      maxCalls = Infinity,
    } = node.config;
    const { memory } = owners.messages;
    const timing = workerTiming(leaseMs);
    const sessionHeldForMs = () => owners.shardHolder.sessionHeldForMs;
    const stepLeases = new StepLeaseServer(runtime, timing, sessionHeldForMs);
    const shared = { runtime, clock: runtime.clock, peers, self, leaseMs, timing, stepLeases };
    const members = () => node.members();
    const home = new WorkerHome({
      ...shared,
      sessionHeldForMs,
      memory,
      shards: sharding?.shards ?? 0,
      handlerFailures: this.handlerFailures,
      directory: () => directory,
    });
    const directory: WorkerDirectory = new WorkerDirectory({
      ...shared,
      incarnation,
      members,
      ownGroups: () => home.groups(),
      onOwnerLost: (address) => home.cancelStepsOf(address),
    });
    directory.observe(() => home.admitWaiters());
    this.home = home;
    this.directory = directory;
    this.homes = new HomeCalls({ ...shared, directory, home, keyShards: owners.keyShards });
    const limits = new OwnerLimits(owners, sharding?.shards ?? 1);
    const slowStart = new SlowStart(runtime.clock, directory);
    const services = new PrefixServices(directory);
    this.#services = services;
    this.steps = new WorkerSteps({
      ...shared,
      directory,
      services,
      homes: this.homes,
      limits,
      slowStart,
      owners,
    });
    const missing = new MissingWorkers({ ...shared, directory, owners, slowStart });
    memory.serviceOf = (prefix) => this.serviceOf(prefix);
    memory.maxMessages = maxCalls;
    owners.messages.sender.holdBack = (prefix, operation) => missing.hold(prefix, operation);
    this.forwarder = new HomeForwarder({ ...shared, directory, members });
    this.placement = new WorkerPlacement({
      ...{ self, logger, owners, election, directory },
      renewEveryMs: timing.sessionEveryMs,
      onClaimsEnded: (claims) => this.homes.keepUntilSignaled(claims),
    });
    this.routes = [
      directory.route,
      ...home.routes,
      serve(WorkerService.method.forwardWorkerCall, async ({ renewal, results, detach, scope }) => {
        for (const call of [renewal, results, detach])
          if (call !== undefined) this.checkScope(call.attachment, scope);
        if (results !== undefined) this.finish(results);
        if (detach !== undefined) this.detach(detach);
        return renewal === undefined ? {} : { renewal: this.renew(renewal) };
      }),
    ];
    this.streamRoutes = [
      serveStream(WORKER_STREAM, (opening, _, { signal }) => this.#watchForwarded(opening, signal)),
    ];
  }

  serviceOf(prefix: string): string {
    return this.#services.serviceOf(prefix);
  }

  memberJoined(address: string): void {
    void this.directory.refresh(address);
  }

  override attach(
    request: wire.AttachRequest,
    scope?: WorkerScope,
  ): MessageInitShape<typeof wire.AttachResponseSchema> {
    const handlers = request.stateHandlers?.handlers ?? [];
    checkWorkerHandlers(handlers);
    if (scope !== undefined) checkWorkerShare(scope, [...this.home.all()], MAX_WORKERS);
    this.home.checkCapacity(handlers, scope?.name ?? null);
    const response = super.attach(request);
    const attachment = this.attachments.get(response.attachment ?? "");
    attachment.hasRunBefore = request.wasWorker === true;
    this.home.add(attachment, handlers, scope?.name ?? null);
    if (request.allowsUnserved !== true) this.#awaited.add(attachment);
    return { ...response, isWorker: true };
  }

  /** Call it before each call of an attachment of this node. Throws `claim_lost` if the scope may not use it. */
  checkScope(id: string, scope: WorkerScope | undefined): void {
    if (scope === undefined) return;
    const isLive = this.attachments.has(id);
    checkWorkerOf(scope, isLive ? this.home.workerOf(this.attachments.get(id)) : undefined);
  }

  override renew(
    request: wire.RenewAttachmentRequest,
  ): MessageInitShape<typeof wire.RenewAttachmentResponseSchema> {
    const attachment = this.attachments.get(request.attachment);
    const worker = this.home.workerOf(attachment) as Worker;
    const { takesSteps } = worker;
    const refusal = sidecarWorkError(request.roles, attachment.stateHandlers.prefixes.length > 0);
    if (refusal !== null && this.#awaited.has(attachment)) throw refusal;
    this.#awaited.delete(attachment);
    attachment.renew(request.sequence, { ...attachment.roles, owns: request.roles?.owns === true });
    if (request.taskFailures !== undefined)
      attachment.countTaskFailures(request.taskFailures, this.taskFailures);
    // This node's next step must find the grant within its lease, which is the session. Without a session the node owns
    // no key, as late in a stop, and the steps of other owners must go on.
    const sessionHeldForMs = this.node.owners.shardHolder.sessionHeldForMs || Infinity;
    const forMs = Math.floor(Math.min(worker.maxGrantMs(), MIN_CLOCK_RATE * sessionHeldForMs));
    const shardTokens = worker.renew(request, forMs);
    if (worker.slots.setEarlierHandlers(request.earlierHandlers)) this.home.admitWaiters();
    if (worker.takesSteps !== takesSteps) this.directory.publishSoon();
    const minMs = Math.min(MIN_RENEW_AFTER_MS, attachment.leaseMs / 10);
    const unserved = this.unservedError(attachment.stateHandlers);
    return {
      held: { leaderToken: "", shardTokens },
      shardsLease: durationFromMs(Math.max(0, forMs)),
      leaderLease: durationFromMs(0),
      renewAfter: durationFromMs(Math.floor(Math.max(minMs, forMs / RENEWALS_PER_GRANT))),
      leader: this.node.leader ?? "",
      canceled: attachment.outbox.canceledNumbers(),
      ...(refusal !== null && { unserved: refusal.message }),
      ...(unserved !== null && {
        unserved: worker.scope === null ? unserved.message : withoutForeignParts(unserved),
      }),
    };
  }

  override watch(
    request: wire.WatchAttachmentRequest,
    signal: AbortSignal,
    scope?: WorkerScope,
  ): AsyncIterable<OutboxResponse> {
    const home = this.forwarder.homeOf(request.attachment);
    if (home === null) return this.#watchHere(request, signal, scope, null);
    return this.forwarder.watch(home, request, signal, scope);
  }

  /** A stopping node also passes on the calls of other nodes' workers. */
  override isAttached(id: string): boolean {
    const home = this.forwarder.homeOf(id);
    return home === null ? super.isAttached(id) : this.directory.reached(home) !== undefined;
  }

  override processes(): MessageInitShape<typeof wire.ProcessStatusSchema>[] {
    return Array.from(this.home.all(), ({ attachment, takesSteps }) => ({
      name: attachment.process,
      active: takesSteps ? ["keys"] : [],
      standby: [],
    }));
  }

  override metrics(): Family[] {
    const statePrefixes = this.node.log.statePrefixes.all();
    return [...super.metrics(), ...workerMetrics(this.directory, statePrefixes)];
  }

  /** Sends each worker to another node as soon as its steps have ended. */
  override async release(): Promise<void> {
    const released = super.release();
    const dismissals = Array.from(this.home.all(), (worker) => this.#dismiss(worker));
    this.directory.publishSoon();
    await Promise.all([released, ...dismissals]);
  }

  override close(): void {
    this.directory.stop();
    for (const worker of this.home.all()) worker.phase = "withdrawn";
    this.attachments.close(homeLostError());
    super.close();
  }

  protected override onEnded(attachment: Attachment): void {
    this.home.remove(attachment);
    this.directory.publishSoon();
  }

  /** The stream also ends when the node that passes it on is out of reach, so the worker opens another. */
  async *#watchForwarded(
    { watch, scope, node, passesActivities }: ForwardWorkerStream,
    signal: AbortSignal,
  ): AsyncGenerator<Uint8Array> {
    if (watch === undefined) throw usageError("a worker's stream has no request: give one");
    const streamNode = this.directory.reached(node);
    if (streamNode === undefined) throw unreachedStreamNodeError(node);
    const joint = anySignal(signal, streamNode.lost);
    try {
      yield* encodeResponses(
        this.#watchHere(watch, joint.signal, scope, streamNode, passesActivities),
      );
    } finally {
      joint.leave();
    }
  }

  #watchHere(
    request: wire.WatchAttachmentRequest,
    signal: AbortSignal,
    scope: WorkerScope | undefined,
    streamNode: ReachedNode | null,
    takesActivityEnds = true,
  ): AsyncIterable<OutboxResponse> {
    this.checkScope(request.attachment, scope);
    const responses = super.watch(request, signal);
    const worker = this.home.workerOf(this.attachments.get(request.attachment)) as Worker;
    worker.streamNode = streamNode;
    worker.takesActivityEnds = takesActivityEnds;
    this.directory.publishSoon();
    onAbort(signal, () => this.directory.publishSoon());
    return responses;
  }

  async #dismiss(worker: Worker): Promise<void> {
    const { attachment, open } = worker;
    const isIdle = () => open.steps === 0;
    worker.phase = "draining";
    if (!(await worker.until(isIdle, DRAIN_MS))) {
      worker.phase = "withdrawn";
      attachment.requestRenewal();
      await worker.until(isIdle, LAST_RESULTS_MS);
    }
    this.attachments.dismiss(attachment);
    if (worker.streamNode !== null) await sleep(this.#clock, LAST_RESPONSE_MS);
  }
}

function unreachedStreamNodeError(address: string): HedgerowError {
  const problem = `the worker's node does not reach ${address}`;
  return new HedgerowError("unavailable", `${problem}: try again, perhaps at another node`);
}
