import type { AttachHandlers } from "../../api/attached-node.ts";
import type { LeaderTerm } from "../../api/leader.ts";
import type { MemberInfo, MembersObserver, ObserveOptions } from "../../api/members.ts";
import type { OwnedKey, OwnedObserver } from "../../api/owners.ts";
import { CallGate } from "../../concurrency/call-gate.ts";
import { errorFields, HedgerowError, messageOf } from "../../errors.ts";
import type { AttachResponse, MemberStatus } from "../../gen/hedgerow/v1/hedgerow_pb.ts";
import { xxh64 } from "../../hashing/xxh64.ts";
import { checkKey } from "../../limits.ts";
import type { Logger } from "../../observe/logger.ts";
import { MemberObservers } from "../../portable/member-observers.ts";
import { OwnedObservers } from "../../portable/owned-observers.ts";
import { onAbort } from "../../runtime/abort.ts";
import { Operation, sleep } from "../../runtime/operation.ts";
import type { CallOptions, Runtime } from "../../runtime/runtime.ts";
import { memberFromWire } from "../cluster/from-wire.ts";
import { UnknownMethod } from "../transport/connection.ts";
import { mayRepeat } from "../transport/retry-rules.ts";
import { ClientAttachment } from "./client-attachment.ts";
import type { AttachmentCalls } from "./attachment-calls.ts";
import { DeliveryRunner } from "./delivery-runner.ts";
import { type ClientGrant, LEADERSHIP } from "./client-grant.ts";
import { GrantedTasks } from "./granted-tasks.ts";
import { checkRole, OfferedRoles } from "./offered-roles.ts";
import { OutageLog } from "./outage-log.ts";
import { retryPause } from "./retry-pause.ts";

/** Default milliseconds that `start` waits for the node. */
const WAIT_MS = 60_000;
/** Timeout of one call of `Attach`, in milliseconds. */
const ATTACH_MS = 5_000;
/** Maximum milliseconds that `close` waits for handlers and tasks. */
const CLOSE_WORK_MS = 5_000;
/** Maximum milliseconds for which `close` waits for running handlers before it aborts their signals. */
const DRAIN_MS = 500;

export interface AttachedMemberOptions {
  readonly runtime: Runtime;
  readonly logger: Logger;
  readonly calls: AttachmentCalls;
  readonly handlers: AttachHandlers;
  /** Name of the process in the node's log and status. */
  readonly process: string;
}

/**
 * A process that leads, owns keys and handles messages in its node's place. It has one `ClientAttachment` at a time, and
 * replaces a lost one. Its tasks, observers and queues of keys outlast attachments. It needs only a runtime and
 * `AttachmentCalls`, so it also runs in a simulation.
 */
export class AttachedMember {
  readonly #roles: OfferedRoles;
  readonly #deliveries: DeliveryRunner;
  readonly #tasks: GrantedTasks;
  readonly #ownedObservers: OwnedObservers;
  readonly #memberObservers: MemberObservers<MemberInfo>;
  readonly #outages: OutageLog;
  /** All running handlers and tasks. */
  readonly #work = new CallGate();
  readonly #utf8 = new TextEncoder();
  readonly #closing = new AbortController();
  readonly #closed = new AbortController();
  /** Settles at the first stream's first response, or at a refusal before it. */
  readonly #opened = Promise.withResolvers<void>();
  /** Resolves when the caller of `start` has continued. */
  readonly #ready = Promise.withResolvers<void>();
  /** The newest attachment, even if it is lost; null before the first. */
  #attachment: ClientAttachment | null = null;
  #members: readonly MemberInfo[] = [];
  #hasOpened = false;
  #lastFailure: HedgerowError | null = null;

  constructor(private readonly options: AttachedMemberOptions) {
    const { runtime, logger, handlers } = options;
    const shardOf = (key: string) => this.#shardOf(key);
    this.#roles = new OfferedRoles(handlers, logger, () => this.#attachment?.renewer.renewSoon());
    this.#deliveries = new DeliveryRunner(handlers, this.#work, logger);
    this.#tasks = new GrantedTasks({
      ...{ runtime, logger, shardOf, work: this.#work, shutdown: this.#closed.signal },
      held: (shard) => this.#held(shard),
    });
    this.#ownedObservers = new OwnedObservers(logger, shardOf);
    this.#memberObservers = new MemberObservers<MemberInfo>(
      runtime.clock,
      (error) => this.#logCallback("observer", error),
      ({ state }) => state === "participant",
    );
    this.#outages = new OutageLog(logger);
  }

  /** Attaches, and resolves at the stream's first response. Call `close` even if this fails. */
  async start(wait: CallOptions = {}): Promise<void> {
    const { clock } = this.options.runtime;
    using waiting = new Operation(clock, "attach", wait, WAIT_MS);
    void this.#stayAttached();
    try {
      await waiting.race(this.#opened.promise);
    } catch (error) {
      throw HedgerowError.is(error, "timeout") ? this.#noNodeError(waiting.timeoutMs) : error;
    }
    // Handlers use the variable that gets the result of `attach`.
    void sleep(clock, 0).then(this.#ready.resolve);
  }

  /** The node's response to the newest `Attach`. Available after `start`. */
  get node(): AttachResponse {
    return (this.#attachment as ClientAttachment).node;
  }

  /** Id of the current attachment; null while the process has none. */
  get attachmentId(): string | null {
    return this.#attachment?.signal.aborted === false ? this.node.attachment : null;
  }

  /** The callers of a message that the running code sends; undefined outside of handlers. */
  get callers(): string | undefined {
    return this.#deliveries.callers;
  }

  get leader(): string | null {
    return this.#attachment?.renewer.leader ?? null;
  }

  get isLeader(): boolean {
    this.#roles.warnUnlessOffered("leads");
    return this.#held(LEADERSHIP) !== null;
  }

  owned(key: string): OwnedKey | null {
    checkKey(key);
    checkRole("owned", this.node, "owns");
    this.#roles.warnUnlessOffered("owns");
    const grant = this.#held(this.#shardOf(key));
    return grant?.ownedKey(key, () => grant.signal) ?? null;
  }

  whileLeader(task: (term: LeaderTerm) => unknown): () => void {
    checkRole("whileLeader", this.node, "leads");
    return this.#roles.add("leads", this.#tasks.whileLeader(task));
  }

  whileOwner(key: string, task: (owned: OwnedKey) => unknown): () => void {
    checkKey(key);
    checkRole("whileOwner", this.node, "owns");
    return this.#roles.add("owns", this.#tasks.whileOwner(key, task));
  }

  observeOwned(observer: OwnedObserver): () => void {
    checkRole("observeOwned", this.node, "owns");
    return this.#roles.add("owns", this.#ownedObservers.observe(observer));
  }

  members(): MemberInfo[] {
    return [...this.#members];
  }

  observe(
    observer: MembersObserver,
    { participantsOnly = false }: ObserveOptions = {},
  ): () => void {
    return this.#memberObservers.observe(observer, participantsOnly);
  }

  /** Loses the grant whose fence the database has refused. */
  invalidate(fence: { readonly name: string; readonly token: string }): void {
    this.#attachment?.grants.invalidate(fence);
  }

  /** Gives up all grants, waits for handlers and tasks, and detaches: rules 15 and 16 of "Attaching" in ../DESIGN.md. */
  async close(): Promise<void> {
    if (!this.#closing.signal.aborted) void this.#close(); // its listeners may call `close` again
    if (this.#closed.signal.aborted) return;
    await new Promise<void>((resolve) => onAbort(this.#closed.signal, resolve));
  }

  async #close(): Promise<void> {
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
    await this.#work.drained(clock, CLOSE_WORK_MS);
    await sleep(clock, 0); // the last handler hands in its result
    await attachment?.detach(reason);
    this.#closed.abort(reason);
  }

  async #stayAttached(): Promise<void> {
    const { runtime, calls, process } = this.options;
    const { signal } = this.#closing;
    for (let failures = 0; !signal.aborted; failures++) {
      const began = runtime.clock.now();
      try {
        const node = await calls.attach({ process }, { timeoutMs: ATTACH_MS, signal });
        if (!signal.aborted) await this.#serve(node);
        if (runtime.clock.now() - began > ATTACH_MS) failures = 0;
      } catch (error) {
        this.#onFailure("attach", error);
      }
      this.#outages.awaitStream();
      await retryPause(runtime, failures, signal);
    }
  }

  /** Resolves when the attachment has ended, and its grants are no longer in use. */
  async #serve(node: AttachResponse): Promise<void> {
    const { runtime, calls, logger } = this.options;
    const unsupported = this.#roles.unsupportedError(node);
    if (unsupported !== null) {
      if (this.#hasOpened) logger.error("the node has other flags now", errorFields(unsupported));
      else this.#opened.reject(unsupported);
    }
    const attachment = new ClientAttachment({
      ...{ runtime, calls, node, ready: this.#ready.promise },
      roles: () => this.#roles.offerTo(node),
      handle: (open) => this.#deliveries.run(open, node.maxMessageBytes),
      onGained: (grants) => {
        this.#tasks.begin(grants);
        this.#notifyOwned(grants, []);
      },
      onLost: (grants) => this.#notifyOwned([], grants),
      onMembers: (members) => this.#setMembers(members),
      onStreamOpened: () => {
        if (this.#hasOpened) this.#notifyGap();
        this.#hasOpened = true;
        this.#opened.resolve();
      },
      onGap: () => this.#notifyGap(),
      onSuccess: (method) => this.#outages.succeeded(method),
      onFailure: (method, error) => this.#onFailure(method, error),
    });
    this.#attachment = attachment;
    await new Promise<void>((resolve) => onAbort(attachment.signal, resolve));
    await attachment.grants.close();
  }

  #onFailure(method: keyof AttachmentCalls, thrown: unknown): void {
    const error = namingTheFlag(HedgerowError.from(thrown));
    const isTemporary = mayRepeat(error, "none") || error.code === "claim_lost";
    this.#lastFailure = error;
    if (this.#closing.signal.aborted) {
      this.options.logger.debug("a call has failed while closing", {
        method,
        ...errorFields(error),
      });
    } else if (this.#hasOpened || isTemporary) this.#outages.failed(method, error);
    else this.#opened.reject(error);
  }

  #noNodeError(waitMs: number): HedgerowError {
    const cause = this.#lastFailure ?? undefined;
    const problem = `no node has responded within ${waitMs} ms${cause ? ` (${cause.message})` : ""}`;
    const fix = "start one with --attach, or correct the address";
    return new HedgerowError("unavailable", `attach: ${problem}: ${fix}`, { cause });
  }

  #held(shard: number): ClientGrant | null {
    return this.#attachment?.grants.held(shard) ?? null;
  }

  #shardOf(key: string): number {
    return Number(xxh64(this.#utf8.encode(key)) % BigInt(this.node.shards || 1));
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
    this.options.logger.error("callback failed", { name, error: messageOf(error) });
  }
}

/** An older release knows neither the call nor its flag. */
function namingTheFlag(error: HedgerowError): HedgerowError {
  if (!(error.cause instanceof UnknownMethod)) return error;
  const message = "attach: the node is older than 0.5.0: update it, and start it with --attach";
  return new HedgerowError("not_supported", message, { cause: error });
}
