import type { MessageInitShape } from "@bufbuild/protobuf";
import { durationFromMs } from "@bufbuild/protobuf/wkt";
import { HedgerowError } from "../errors.ts";
import type * as wire from "../gen/hedgerow/v1/hedgerow_pb.ts";
import { lockRowName } from "../lease/row-name.ts";
import { MAX_MESSAGE_BYTES } from "../limits.ts";
import { memberToWire } from "../rpc/member-wire.ts";
import type { Runtime } from "../runtime/runtime.ts";
import { ShardRowNames } from "../store/shard-rows.ts";
import type { AttachNode } from "./attach-node.ts";
import type { Roles } from "./attachment.ts";
import { Attachments } from "./attachments.ts";
import { Grants } from "./grants.ts";
import type { OutboxResponse } from "./outbox.ts";

/** Lease of an attachment on a node without a store, in milliseconds. */
const NO_STORE_LEASE_MS = 5_000;

/** An attached process, for the node's status. */
export interface AttachedProcess {
  readonly process: string;
  readonly roles: Roles;
  /** The roles for which it is the node's active process. It stands by for its other roles. */
  readonly active: { readonly leads: boolean; readonly owns: boolean };
}

/**
 * The node's side of `attach`: serves the calls of attached processes.
 *
 * `Attachments` has the processes and their leases. `Grants` passes the leadership and the shards to them.
 */
export class AttachServer {
  readonly grants: Grants;
  readonly #attachments: Attachments;
  #isStopping = false;

  /** All other parts of `node` must exist. */
  constructor(
    private readonly node: AttachNode,
    runtime: Runtime,
  ) {
    const { logger, address, incarnation, leaseMs } = node.config;
    const attachments = new Attachments({
      runtime,
      logger,
      address,
      incarnation,
      leaseMs: node.election === null ? NO_STORE_LEASE_MS : leaseMs,
      onEnd: (attachment, how) => this.grants.end(attachment, how),
    });
    this.#attachments = attachments;
    this.grants = new Grants({ node, runtime, attachments });
    node.observe((members) => {
      const list = members.map(memberToWire);
      for (const { outbox } of attachments.all()) outbox.sendMembers(list);
    });
  }

  attach({ process }: wire.AttachRequest): MessageInitShape<typeof wire.AttachResponseSchema> {
    if (this.#isStopping) throw stoppingError();
    const { address, name, lockName, sharding, limits } = this.node.config;
    const { id, leaseMs } = this.#attachments.add(process);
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
    };
  }

  renew(
    request: wire.RenewAttachmentRequest,
  ): MessageInitShape<typeof wire.RenewAttachmentResponseSchema> {
    const attachment = this.#attachments.get(request.attachment);
    attachment.renew(request.sequence, request.roles);
    return this.grants.renew(attachment, request);
  }

  /** The responses of an attachment's stream, without heartbeats. They end when `signal` aborts. */
  watch(request: wire.WatchAttachmentRequest, signal: AbortSignal): AsyncIterable<OutboxResponse> {
    const { outbox } = this.#attachments.get(request.attachment);
    const responses = outbox.openStream(request, signal);
    outbox.sendMembers(this.node.members().map(memberToWire));
    return responses;
  }

  finish({ attachment, results }: wire.FinishDeliveriesRequest): void {
    this.#attachments.get(attachment).outbox.finish(results);
  }

  detach({ attachment, received }: wire.DetachRequest): void {
    this.#attachments.detach(attachment, received);
  }

  /** The attached processes, oldest first. */
  processes(): AttachedProcess[] {
    return Array.from(this.#attachments.all(), (attachment) => ({
      process: attachment.process,
      roles: attachment.roles,
      active: this.grants.isActive(attachment),
    }));
  }

  /** Refuses new attachments, and resolves when the processes have let go of their grants. */
  async release(): Promise<void> {
    this.#isStopping = true;
    await this.grants.stop();
  }

  /** Ends all attachments, as the last step of the node's stop. */
  close(): void {
    this.#isStopping = true;
    this.#attachments.close(stoppingError());
  }
}

function stoppingError(): HedgerowError {
  return new HedgerowError("stopped", "the node is stopping");
}
