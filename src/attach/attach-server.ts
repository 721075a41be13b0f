import type { MessageInitShape } from "@bufbuild/protobuf";
import { durationFromMs } from "@bufbuild/protobuf/wkt";
import type { MemberInfo } from "../api/members.ts";
import type { StepRunner } from "../api/step-runner.ts";
import { CallGate } from "../concurrency/call-gate.ts";
import { HedgerowError } from "../errors.ts";
import type * as wire from "../gen/hedgerow/v1/hedgerow_pb.ts";
import type { HandlerSet } from "../gen/hedgerow/v1/peer_pb.ts";
import { missingPrefixesText, NO_SHARDS_FIX } from "../keys/state-prefixes/missing-prefixes.ts";
import { describeStatePrefixes } from "../keys/state-prefixes/prefix-checks.ts";
import { lockRowName } from "../lease/row-name.ts";
import { MAX_MESSAGE_BYTES } from "../limits.ts";
import type { Family } from "../observe/families.ts";
import { trueKeys } from "../runtime/true-keys.ts";
import { memberToWire } from "../rpc/member-wire.ts";
import type { CallOptions, Runtime } from "../runtime/runtime.ts";
import { ShardRowNames } from "../store/shard-rows.ts";
import { attachMetrics } from "./attach-metrics.ts";
import type { AttachNode } from "./attach-node.ts";
import { attachedHandlers } from "./attached-handlers.ts";
import {
  type Attachment,
  type AttachmentEnd,
  getsBroadcasts,
  type TaskFailureCounts,
} from "./attachment.ts";
import { Attachments } from "./attachments.ts";
import { Grants } from "./grants.ts";
import { HandlerFailures } from "./handler-failures.ts";
import { MessageRelay } from "./message-relay.ts";
import type { OutboxResponse } from "./outbox.ts";
import { ProcessWaiters } from "./process-waiters.ts";
import { ProcessStateHandlers } from "./state-handlers.ts";
import { StepRelay } from "./step-relay.ts";
import { StreamRelay } from "./stream-relay.ts";

/** Lease of an attachment on a node without a store, in milliseconds. It equals the default lease of a cluster. */
const NO_STORE_LEASE_MS = 5_000;
/**
 * Milliseconds for which a stopping node waits for the results of deliveries, after its grants have ended. A handler
 * that obeys its signal needs far less, and one that hangs must not hold up the stop.
 */
const LAST_RESULTS_MS = 1_000;
/** A joining member that is older than this many milliseconds has run without this node. A new node joins sooner. */
const NEW_MEMBER_MS = 5_000;

/** How a node treats attached processes. All are false except in development and tests. */
export interface AttachMode {
  /** Whether the node is complete without a process, so reports miss none. */
  readonly isOptional: boolean;
  /** Whether a process adds its state prefixes by attaching, which trims the history of keys under them. */
  readonly addsPrefixes: boolean;
  /** Whether the state prefixes of a process get the SQL functions that queue their calls. */
  readonly addsQueueFunctions?: boolean;
}

/**
 * The node's side of `attach`: serves the calls of attached processes.
 *
 * `Attachments` has the processes and their leases. `Grants` passes the leadership and the shards to them, and the
 * `MessageRelay` the messages, also the steps of the `StepRelay`. The `StreamRelay` passes the streams.
 */
export class AttachServer {
  readonly grants: Grants;
  readonly relay: MessageRelay;
  readonly steps: StepRunner;
  readonly streams: StreamRelay;
  readonly handlerFailures: HandlerFailures;
  /** Failures of the tasks of all processes since the node's start. */
  readonly taskFailures: TaskFailureCounts = { whileLeader: 0, whileOwner: 0, whileLocked: 0 };
  readonly attachments: Attachments;
  readonly #waiters: ProcessWaiters;
  readonly #inProgress = new CallGate();
  #isStopping = false;

  /** All other parts of `node` must exist. */
  constructor(
    protected readonly node: AttachNode,
    private readonly runtime: Runtime,
    readonly mode: AttachMode = { isOptional: false, addsPrefixes: false },
    maxAttachments?: number,
  ) {
    const { logger, address, incarnation, leaseMs } = node.config;
    const attachments = new Attachments({
      runtime,
      logger,
      address,
      incarnation,
      leaseMs: node.election === null ? NO_STORE_LEASE_MS : leaseMs,
      maxAttachments,
      onEnd: (attachment, how) => this.onEnded(attachment, how),
    });
    this.attachments = attachments;
    this.grants = new Grants({ node, runtime, attachments });
    this.handlerFailures = new HandlerFailures(runtime.clock);
    this.#waiters = new ProcessWaiters(runtime.clock, this.grants);
    const parts = {
      node,
      runtime,
      attachments,
      grants: this.grants,
      waiters: this.#waiters,
      handlerFailures: this.handlerFailures,
      inProgress: this.#inProgress,
    };
    this.relay = new MessageRelay(parts);
    this.streams = new StreamRelay(parts);
    this.steps = new StepRelay(this.relay, this.grants);
    node.observe((members) => {
      const list = members.map(memberToWire);
      for (const { outbox } of attachments.all()) outbox.sendMembers(list);
    });
    if (this.#statePrefixes === null) return;
    // A renewal tells a process that its missing prefix was added.
    node.log.statePrefixes.observe(() => {
      for (const attachment of attachments.all()) attachment.requestRenewal();
    });
  }

  /** Call it before `attach`. If the request names unknown state prefixes, reads the cluster's again, or adds them. */
  async learnPrefixes(
    { stateHandlers }: wire.AttachRequest,
    call: CallOptions = {},
  ): Promise<void> {
    const named = stateHandlers?.handlers ?? [];
    const known = this.#statePrefixes;
    if (known === null) return;
    const { statePrefixes } = this.node.log;
    const prefixes = [...new Set(named.map(({ prefix }) => prefix))];
    if (!prefixes.every((prefix) => known.includes(prefix))) {
      if (this.mode.addsPrefixes) await statePrefixes.add(prefixes, { ...call, trimHistory: true });
      else await statePrefixes.refresh(call);
    }
    if (this.mode.addsQueueFunctions) await this.node.inboxAdmin.addFunctions(statePrefixes.all());
  }

  attach(request: wire.AttachRequest): MessageInitShape<typeof wire.AttachResponseSchema> {
    if (this.#isStopping) throw stoppingError();
    const stateHandlers = new ProcessStateHandlers(request.stateHandlers?.handlers ?? []);
    const unserved = this.unservedError(stateHandlers);
    if (unserved !== null && request.allowsUnserved !== true) throw unserved;
    const { address, name, lockName, sharding, limits, logger } = this.node.config;
    const { id, leaseMs } = this.attachments.add(request.process, stateHandlers);
    if (unserved !== null) {
      const fields = { process: request.process, error: unserved.message };
      logger.warn("some actors or keyStates of an attached process are not served", fields);
    }
    const hasStore = this.node.election !== null;
    return {
      attachment: id,
      node: address,
      name,
      lease: durationFromMs(leaseMs),
      leaderLock: hasStore ? lockRowName(lockName) : "",
      shards: sharding?.shards ?? 0,
      shardLockPrefix: sharding === undefined ? "" : new ShardRowNames(lockName).shardPrefix,
      maxMessageBytes: limits?.maxMessageBytes ?? MAX_MESSAGE_BYTES,
      relaysStreams: true,
      ...(request.stateHandlers !== undefined && {
        runsSteps: true,
        checksStateVersions: true,
        runsNamedAlarms: true,
      }),
    };
  }

  /** null if keys have no owners. */
  get #statePrefixes(): readonly string[] | null {
    const { node } = this;
    const hasOwners = node.election !== null && node.config.sharding !== undefined;
    return hasOwners ? node.log.statePrefixes.all() : null;
  }

  /** Why the node cannot serve all of these handlers now; null if it can. */
  protected unservedError(handlers: ProcessStateHandlers): HedgerowError | null {
    const existing = this.#statePrefixes;
    const missing = handlers.missingFrom(existing ?? []);
    if (missing.length === 0) return null;
    if (existing !== null) {
      const message = `attach: ${missingPrefixesText(missing, existing)}`;
      const facts = { foreignParts: [describeStatePrefixes(existing)] };
      return new HedgerowError("not_found", message, { facts });
    }
    const problem = "attach: actors and keyStates need keys with owners";
    return new HedgerowError("not_supported", `${problem}: ${NO_SHARDS_FIX}`);
  }

  renew(
    request: wire.RenewAttachmentRequest,
  ): MessageInitShape<typeof wire.RenewAttachmentResponseSchema> {
    const attachment = this.attachments.get(request.attachment);
    attachment.renew(request.sequence, request.roles);
    if (request.taskFailures !== undefined)
      attachment.countTaskFailures(request.taskFailures, this.taskFailures);
    const { roles } = attachment;
    this.node.userHandlers.announce({
      onSend: roles.handlesSend,
      onBroadcast: roles.handlesBroadcast,
      onKey: roles.handlesKey,
      onStream: roles.handlesStream,
      onStreamBroadcast: roles.handlesStreamBroadcast,
    });
    const response = this.grants.renew(attachment, request);
    const unserved = this.unservedError(attachment.stateHandlers);
    return unserved === null ? response : { ...response, unserved: unserved.message };
  }

  /** Called once for each attachment that has expired or detached. */
  protected onEnded(attachment: Attachment, how: AttachmentEnd): void {
    this.grants.end(attachment, how);
  }

  /** Await it before the response to a renewal. See `UserHandlers.spreading`. */
  get spreadingHandlers(): Promise<unknown> | null {
    return this.node.userHandlers.spreading;
  }

  /** Whether the node needs no process, and has none. Reports then show a node without `--attach`. */
  get isUnused(): boolean {
    return this.mode.isOptional && this.attachments.all().next().done === true;
  }

  /** The responses of an attachment's stream, without heartbeats. They end when `signal` aborts. */
  watch(request: wire.WatchAttachmentRequest, signal: AbortSignal): AsyncIterable<OutboxResponse> {
    const { outbox } = this.attachments.get(request.attachment);
    const responses = outbox.openStream(request, signal);
    outbox.sendMembers(this.node.members().map(memberToWire));
    this.#waiters.wakeAll();
    return responses;
  }

  finish({ attachment, results }: wire.FinishDeliveriesRequest): void {
    this.attachments.get(attachment).outbox.finish(results);
  }

  detach({ attachment, received }: wire.DetachRequest): void {
    this.attachments.detach(attachment, received);
  }

  /** Whether an attachment with this id is live. */
  isAttached(id: string): boolean {
    return this.attachments.has(id);
  }

  onLeaderChange(): void {
    this.#waiters.wakeAll();
  }

  /** A member that has run without this node, as in a partition, has not sent it its broadcasts. */
  onMembersJoined(joined: readonly Pick<MemberInfo, "incarnation">[]): void {
    // An incarnation is the time of the member's start, in milliseconds since the epoch.
    const newSince = this.runtime.clock.wallMicros() / 1e3 - NEW_MEMBER_MS;
    if (joined.some(({ incarnation }) => incarnation < newSince)) this.relay.reportGap();
  }

  /** Names of the attached processes that have a handler for this state prefix. */
  processesWith(prefix: string): string[] {
    const all = this.attachments.all().toArray();
    return all.filter(({ stateHandlers }) => stateHandlers.has(prefix)).map((each) => each.process);
  }

  /** The attached processes, oldest first. */
  processes(): MessageInitShape<typeof wire.ProcessStatusSchema>[] {
    return Array.from(this.attachments.all(), (attachment) => {
      const { leads, owns } = attachment.roles;
      const active = this.grants.isActive(attachment);
      return {
        name: attachment.process,
        active: trueKeys({
          leadership: active.leads,
          keys: active.owns,
          broadcasts: getsBroadcasts(attachment.roles),
        }),
        standby: trueKeys({ leadership: leads && !active.leads, keys: owns && !active.owns }),
      };
    });
  }

  /** The roles and handlers of each attached process. */
  handlerSets(): HandlerSet[] {
    const now = this.runtime.clock.now();
    return Array.from(this.attachments.all(), (each) =>
      attachedHandlers(each, now, this.#statePrefixes),
    );
  }

  /** Names of the handlers that run only on the leader, in the process that is active for the leadership. */
  get leaderHandlers(): string[] {
    const roles = this.grants.leadership?.active?.roles;
    return trueKeys({
      onSend: roles?.handlesSend === true,
      onStream: roles?.handlesStream === true,
    });
  }

  /** Whether that process has a `whileLeader` task. */
  get hasLeaderTask(): boolean {
    return this.grants.leadership?.active?.roles.hasLeaderTask ?? false;
  }

  metrics(): Family[] {
    return attachMetrics({
      roles: Array.from(this.attachments.all(), ({ roles }) => roles),
      expiredAttachments: this.attachments.expired,
      expiredGrants: this.grants.expired,
      handlerFailures: this.handlerFailures.counts,
    });
  }

  /** Refuses new attachments, and resolves when the processes have let go of their grants and messages. */
  async release(): Promise<void> {
    this.#isStopping = true;
    await this.grants.stop();
    await this.#inProgress.drained(this.runtime.clock, LAST_RESULTS_MS);
  }

  /** Ends all attachments, as the last step of the node's stop. */
  close(): void {
    this.#isStopping = true;
    this.attachments.close(stoppingError());
  }
}

function stoppingError(): HedgerowError {
  return new HedgerowError("stopped", "the node is stopping");
}
