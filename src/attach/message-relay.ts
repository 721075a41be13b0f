import type { MessageContext } from "../api/messages.ts";
import type { OwnedKey } from "../api/owners.ts";
import type { CallGate } from "../concurrency/call-gate.ts";
import { HedgerowError, Rejected, rejectedError } from "../errors.ts";
import { DeliveryKind } from "../gen/hedgerow/v1/hedgerow_pb.ts";
import { notLeaderError } from "../leader/call-leader.ts";
import { RelayError } from "../messaging/relay-error.ts";
import { SECOND_SERVICE_FIX } from "../messaging/second-service.ts";
import { SERVICE_BOUNDS } from "../messaging/service-bounds.ts";
import { currentTraceHeaders } from "../observe/trace-context.ts";
import { currentCallersField } from "../owners/callers.ts";
import { newerStateError, versionOfState } from "../portable/actors/state-version.ts";
import { sleep } from "../runtime/operation.ts";
import { attemptKindOf, crashError, noStateHandlerError } from "../owners/step-errors.ts";
import type { Attachment } from "./attachment.ts";
import { stopsInOrder } from "./crash-history.ts";
import type { ListedGrant } from "./grants.ts";
import { failureText, type HandlerKind } from "./handler-failures.ts";
import type { DeliveryOutcome, DeliveryReply, OutgoingMessage } from "./outbox.ts";
import { chainFailuresOf, thrownOf, type WireFollower } from "./chain-results.ts";
import { MAX_WAIT_SHARE } from "./process-waiters.ts";
import type { RelayParts } from "./relay-parts.ts";

/** Limits of the broadcasts that one process has not finished. Each process has its own, so a slow one stops no other. */
const MAX_BROADCASTS = { count: SERVICE_BOUNDS.waiting, bytes: SERVICE_BOUNDS.waitingBytes };
const MIB = 1024 * 1024;
/**
 * Limit of one kind of messages that a process has not finished, although their senders have left. Without it, a
 * handler that hangs would let further messages fill the node's memory.
 */
export const MAX_ABANDONED_BYTES = 64 * MIB;
/** Milliseconds for which an attempt's failure waits for the renewal of a closing process, which it may have overtaken. */
export const CLOSING_MS = 100;
const EMPTY = new Uint8Array();
/** The kind of the messages of each call, in metrics. */
const KINDS = { send: "send", sendToOwner: "key", broadcast: "broadcast" } as const;

type WireStep = NonNullable<OutgoingMessage["fields"]["step"]>;

/** How messages of one kind find their process. */
interface Destination {
  /** Name of the sender's call, and of the process's handler, in errors. */
  readonly what: "send" | "sendToOwner";
  readonly handler: string;
  /** Whether the process has the message's handler. */
  handles(attachment: Attachment, message: OutgoingMessage): boolean;
  /** Counts the messages that a process has. A shard's claim counts those of its keys by itself. */
  readonly deliveries?: CallGate | undefined;
  /** The grant to deliver under; null if no process uses one. Throws if this node has lost the claim. */
  grant(message: OutgoingMessage): ListedGrant | null;
  /** The error that makes the sender look for the leader or the owner again. */
  refusedError(): HedgerowError;
}

/** A process's outcome of a message that it has got, or may have got. */
type Handled = Exclude<DeliveryOutcome, { case: "undelivered" | "refused" }>;

/**
 * The node's handlers with `--attach`: they hand each message to the process that must handle it. A handler settles
 * only at the process's result or the end of its attachment, so the key's turn lasts that long. It limits messages
 * to the leader and to owners only once their senders have left, since a handler may wait for another message.
 */
export class MessageRelay {
  readonly #toLeader: Destination;
  readonly #toOwner: Destination;
  readonly #toStateHandler: Destination;
  /** The broadcasts that each process has not finished. */
  readonly #openBroadcasts = new WeakMap<Attachment, { count: number; bytes: number }>();
  /** The process that has each key's alarm or queued call. */
  readonly #attemptProcesses = new Map<string, Attachment>();

  constructor(private readonly options: RelayParts) {
    const { node, grants } = options;
    this.#toLeader = {
      what: "send",
      handler: "onSend",
      handles: ({ roles }) => roles.handlesSend,
      deliveries: grants.leadership?.deliveries,
      grant() {
        if (node.election?.isLeader !== true) throw notLeaderError("send: this node does not lead");
        return grants.leaderGrant();
      },
      refusedError: () => notLeaderError("send: the attached process does not lead"),
    };
    this.#toOwner = {
      what: "sendToOwner",
      handler: "onKey",
      handles: ({ roles }) => roles.handlesKey,
      // The loss of the shard aborts the message's signal.
      grant: ({ fields }) => grants.shardGrant(fields.shard ?? 0),
      refusedError: () =>
        new HedgerowError("moved", "sendToOwner: the attached process does not own the key"),
    };
    this.#toStateHandler = {
      ...this.#toOwner,
      handler: "actors or keyStates for the key's prefix",
      handles({ stateHandlers }, { fields: { step = {} } }) {
        const { prefix = "", isAlarm, alarmName, activityEnd } = step;
        if (activityEnd !== undefined) {
          const { name = "", outcome } = activityEnd;
          return stateHandlers.endsActivity(prefix, name, outcome?.case === "result");
        }
        if (alarmName !== undefined)
          return stateHandlers.namedAlarms(prefix)?.has(alarmName) === true;
        return isAlarm ? stateHandlers.alarmTimeoutMs(prefix) !== null : stateHandlers.has(prefix);
      },
    };
  }

  async onSend(data: Uint8Array, context: MessageContext): Promise<Uint8Array> {
    this.#checkMayHave("onSend", "call an actor, or publish to a topic");
    const message = this.#messageOf(DeliveryKind.SEND, data, context);
    return (await this.#relay(this.#toLeader, message)).value;
  }

  async onKey(data: Uint8Array, context: MessageContext & OwnedKey): Promise<Uint8Array> {
    this.#checkMayHave("onKey", "make the key an actor");
    return (await this.#relay(this.#toOwner, this.#keyMessageOf(data, context))).value;
  }

  /** Like `onKey`, for the process's handler of states. `isAttempt`: the step is that of an alarm or a queued call. */
  deliverStep(
    data: Uint8Array,
    context: MessageContext & OwnedKey,
    step: WireStep,
    isAttempt: boolean,
    {
      followers,
      ...chain
    }: { readonly followers: WireFollower[] } & Pick<OutgoingMessage, "extraMs" | "dropFollowers">,
  ): Promise<DeliveryReply> {
    const message = this.#keyMessageOf(data, context);
    Object.assign(message.fields, { step, followers });
    return this.#relay(this.#toStateHandler, { ...message, ...chain }, isAttempt);
  }

  /** Whether the process that has this key's alarm or queued call has begun to stop in order. */
  isAttemptStopping(key: string): boolean {
    const attachment = this.#attemptProcesses.get(key);
    return attachment !== undefined && stopsInOrder(attachment);
  }

  /** Waits for all processes that handle broadcasts. Fails if one has failed; else replies as the oldest one. */
  async onBroadcast(data: Uint8Array, context: MessageContext): Promise<Uint8Array> {
    const message = this.#messageOf(DeliveryKind.BROADCAST, data, context);
    const sent = this.#broadcastReceivers().map((each) => this.#broadcastTo(each, message));
    const results = await this.options.inProgress.run(() => Promise.allSettled(sent));
    let first: Uint8Array | null = null;
    for (const result of results) {
      if (result.status === "rejected") throw new RelayError(HedgerowError.from(result.reason));
      first ??= result.value;
    }
    return first ?? EMPTY;
  }

  /** Tells the processes that they may have missed a broadcast. */
  reportGap(): void {
    for (const { outbox } of this.#broadcastReceivers()) outbox.reportGap();
  }

  /**
   * Throws a `RelayError` with `no_handler` on a node with `--workers`, since no worker has this handler. If a sidecar of
   * the cluster has it, the message waits, since the leadership or the key may pass to that sidecar.
   */
  #checkMayHave(handler: "onSend" | "onKey", fix: string): void {
    const { workers, userHandlers, config } = this.options.node;
    if (workers === null || userHandlers.isServed(handler)) return;
    const { what } = handler === "onSend" ? this.#toLeader : this.#toOwner;
    const problem = `${config.address} has --workers, and a worker runs only actors`;
    const message = `${what}: ${problem}: ${fix}, or use sidecars with ${handler}`;
    throw new RelayError(new HedgerowError("no_handler", message));
  }

  #keyMessageOf(data: Uint8Array, context: MessageContext & OwnedKey): OutgoingMessage {
    const message = this.#messageOf(DeliveryKind.KEY, data, context);
    const { key } = context;
    const shard = this.options.node.owners.keyShards.shardOf(key);
    Object.assign(message.fields, { key, shard, callers: currentCallersField() });
    return message;
  }

  #messageOf(kind: DeliveryKind, data: Uint8Array, context: MessageContext): OutgoingMessage {
    const { clock, random } = this.options.runtime;
    const { id, attempt, from, signal, timeoutMs } = context;
    return {
      // Go's hedge sends neither id nor attempt.
      fields: {
        kind,
        data,
        id: id || random.id(),
        attempt: attempt || 1,
        from,
        ...currentTraceHeaders(),
      },
      deadline: clock.now() + timeoutMs,
      signal,
      outlivesSender: kind === DeliveryKind.BROADCAST,
    };
  }

  /** Delivers a message when a process can take it, and again if the process certainly never got it. Throws `RelayError`. */
  async #relay(
    to: Destination,
    message: OutgoingMessage,
    isAttempt = false,
  ): Promise<DeliveryReply> {
    const { clock } = this.options.runtime;
    const { deadline, signal } = message;
    const timeoutMs = deadline - clock.now();
    const waitsUntil = deadline - (1 - MAX_WAIT_SHARE) * timeoutMs;
    const leave = this.options.inProgress.enter();
    try {
      for (;;) {
        signal.throwIfAborted();
        const grant = this.#reachableGrant(to, message);
        if (grant === null) {
          message.fields.followers?.splice(0);
          message.dropFollowers?.();
          await this.#waitForChange(to, message, waitsUntil);
          continue;
        }
        this.#checkAbandoned(to, message, grant.attachment);
        checkStepFits(message, grant.attachment);
        const deliver = () =>
          isAttempt
            ? this.#deliverAttempt(message, grant)
            : grant.attachment.outbox.deliver(message, grant.token);
        const outcome = await (to.deliveries?.run(deliver) ?? deliver());
        if (outcome.case === "refused") throw to.refusedError();
        // A process cancels its steps when it gives up its keys. They have changed nothing, so they may run again.
        const isCanceledStep =
          to === this.#toStateHandler && outcome.case === "failure" && !grant.attachment.roles.owns;
        if (isCanceledStep) throw to.refusedError();
        if (outcome.case !== "undelivered")
          return this.#replyOf(to.what, message, grant.attachment, outcome);
      }
    } catch (error) {
      throw new RelayError(HedgerowError.from(error));
    } finally {
      leave();
    }
  }

  /**
   * An attempt that a planned stop has ended counts as refused. Throws `overloaded` if the process lacks a thread, and
   * `outcome_unknown` for a failure with which the process dies.
   */
  async #deliverAttempt(
    message: OutgoingMessage,
    { attachment, token }: ListedGrant,
  ): Promise<DeliveryOutcome> {
    const { key = "", step } = message.fields;
    const kind = attemptKindOf(step?.isAlarm === true, step?.activityEnd !== undefined);
    this.#attemptProcesses.set(key, attachment);
    let outcome: DeliveryOutcome;
    try {
      outcome = await attachment.outbox.deliver(message, token);
      const mayBeClosing = outcome.case === "failure" && !outcome.hasExited;
      if (mayBeClosing && attachment.roles.owns && !message.signal.aborted)
        await sleep(this.options.runtime.clock, CLOSING_MS);
    } finally {
      this.#attemptProcesses.delete(key);
    }
    const failure = outcome.case === "failure" ? outcome.value : null;
    const hasExited = outcome.case === "failure" && outcome.hasExited;
    if (outcome.case === "refused" && attachment.roles.owns) {
      const problem = `the process ${JSON.stringify(attachment.process)} has not called the ${kind}'s handler`;
      throw new HedgerowError("overloaded", `${problem}: end the handlers that block it`);
    }
    const isUnfinished = outcome.case === "lost" || (failure !== null && !hasExited);
    if (isUnfinished && stopsInOrder(attachment)) return { case: "refused", value: true };
    // The end of `asyncio.run` cancels the renewals too, so the process detaches with its roles.
    const hasDied = attachment.detachedAt !== null && attachment.roles.owns;
    if (failure === null || !(hasExited || hasDied)) return outcome;
    const error = failureText(failure);
    this.#addFailure("key", message, attachment, error);
    throw crashError(error, kind);
  }

  /** The grant of a process that has an open stream; null if there is none. Throws `no_handler`. */
  #reachableGrant(to: Destination, message: OutgoingMessage): ListedGrant | null {
    const grant = to.grant(message);
    if (grant === null) return null;
    const { process, outbox } = grant.attachment;
    if (to.handles(grant.attachment, message)) return outbox.hasStream ? grant : null;
    const { address } = this.options.node.config;
    const name = `the process ${JSON.stringify(process)} on ${address}`;
    const { step } = message.fields;
    if (step !== undefined && step.isAlarm !== true)
      throw noStateHandlerError(name, step.prefix ?? "", grant.attachment.stateHandlers.prefixes);
    const fix = `attach it with ${to.handler}, or ${SECOND_SERVICE_FIX}`;
    throw new HedgerowError("no_handler", `${to.what}: ${name} has no message handler: ${fix}`);
  }

  /** Throws `overloaded`. The node keeps each message until its result, which a hanging handler never gives. */
  #checkAbandoned(to: Destination, message: OutgoingMessage, attachment: Attachment): void {
    const bytes = attachment.outbox.abandonedBytes(message.fields.kind);
    if (bytes < MAX_ABANDONED_BYTES) return;
    const process = `the process ${JSON.stringify(attachment.process)} on ${this.options.node.config.address}`;
    const problem = `${process} still handles ${Math.floor(bytes / MIB)} MiB of messages whose senders have left`;
    const fix = `end its ${to.handler} when the signal aborts`;
    throw new HedgerowError("overloaded", `${to.what}: ${problem}: ${fix}`);
  }

  /** Resolves at a change that may give the message a process. Throws `unavailable` at the time `until`. */
  async #waitForChange(to: Destination, message: OutgoingMessage, until: number): Promise<void> {
    const { node, runtime } = this.options;
    const now = runtime.clock.now();
    if (now >= until) {
      const problem = `no attached process on ${node.config.address} takes the message`;
      const fix = `start its service, and attach it with ${to.handler}`;
      // The delay keeps the sender from another attempt, which could end in a timeout.
      throw new HedgerowError("unavailable", `${to.what}: ${problem}: ${fix}`, {
        retryDelayMs: Math.max(1, message.deadline - now),
      });
    }
    await this.options.waiters.wait(until - now, message.signal);
  }

  #broadcastReceivers(): Attachment[] {
    const all = this.options.attachments.all();
    return all.filter(({ roles }) => roles.handlesBroadcast).toArray();
  }

  /** The process's reply; null if the process has missed the broadcast, and is told so. */
  async #broadcastTo(attachment: Attachment, message: OutgoingMessage): Promise<Uint8Array | null> {
    const { outbox, process } = attachment;
    const { length } = message.fields.data;
    const open = this.#openBroadcasts.get(attachment) ?? { count: 0, bytes: 0 };
    this.#openBroadcasts.set(attachment, open);
    if (open.count >= MAX_BROADCASTS.count || open.bytes >= MAX_BROADCASTS.bytes) {
      outbox.reportGap();
      const problem = `the process ${JSON.stringify(process)} has ${open.count} unfinished broadcasts`;
      throw new HedgerowError("overloaded", `broadcast: ${problem}: try again later`);
    }
    open.count++;
    open.bytes += length;
    let outcome = await outbox.deliver(message);
    // A new stream has replaced the one that should have carried the broadcast.
    while (outcome.case === "undelivered" && outbox.hasStream) {
      outcome = await outbox.deliver(message);
    }
    open.count--;
    open.bytes -= length;
    if (outcome.case !== "undelivered" && outcome.case !== "refused")
      return this.#replyOf("broadcast", message, attachment, outcome).value;
    outbox.reportGap();
    return null;
  }

  #addFailure(
    kind: HandlerKind,
    { fields: { key, step } }: OutgoingMessage,
    { process }: Attachment,
    error: string,
  ): void {
    const alarm = step?.isAlarm === true ? (step.alarmName ?? "") : undefined;
    this.options.handlerFailures.add({ kind, process, error, key, isStep: step && true, alarm });
  }

  /** Throws `rejected`, `handler_failed` and `outcome_unknown`. */
  #replyOf(
    what: keyof typeof KINDS,
    message: OutgoingMessage,
    attachment: Attachment,
    outcome: Handled,
  ): DeliveryReply {
    if (outcome.case === "reply") {
      for (const error of chainFailuresOf(outcome.chain ?? []))
        this.#addFailure(KINDS[what], message, attachment, error);
      return outcome;
    }
    if (outcome.case !== "lost") {
      const thrown = outcome.case === "rejection" ? thrownOf(outcome.value) : outcome.value;
      const canReject = what !== "broadcast" && message.fields.step?.isAlarm !== true;
      if (thrown instanceof Rejected && canReject) throw rejectedError(thrown);
      const error = failureText(thrown);
      // A handler that obeys its signal reports a failure, too.
      if (!message.signal.aborted) this.#addFailure(KINDS[what], message, attachment, error);
      throw new HedgerowError("handler_failed", error);
    }
    const problem = `the attached process on ${this.options.node.config.address} ended without a reply`;
    throw new HedgerowError(
      "outcome_unknown",
      `${what}: ${problem}: check whether the message took effect`,
    );
  }
}

/**
 * A step that has waited goes to a process that was unknown at its load. Throws `no_handler` for a newer state. Throws
 * `moved` if the step lacks the key's named alarms, so it begins again.
 */
function checkStepFits(
  { fields: { key = "", step } }: OutgoingMessage,
  { stateHandlers }: Attachment,
): void {
  if (step === undefined) return;
  const stored = versionOfState(step.state);
  const version = stateHandlers.versionOf(step.prefix ?? "") ?? 1;
  if (stored > version) throw newerStateError(key, stored, version);
  if (step.namedAlarms === undefined && stateHandlers.needsNamedAlarms(step.prefix ?? ""))
    throw new HedgerowError("moved", "sendToOwner: another process has got the key: try again");
}
