import type { MessageInitShape } from "@bufbuild/protobuf";
import { durationFromMs } from "@bufbuild/protobuf/wkt";
import type {
  RenewAttachmentRequest,
  RenewAttachmentResponseSchema,
} from "../gen/hedgerow/v1/hedgerow_pb.ts";
import type { Runtime } from "../runtime/runtime.ts";
import type { AttachNode } from "./attach-node.ts";
import type { Attachment, AttachmentEnd } from "./attachment.ts";
import type { Attachments } from "./attachments.ts";

interface GrantsOptions {
  readonly node: AttachNode;
  readonly runtime: Runtime;
  readonly attachments: Attachments;
}

/** The leadership or a shard, which a process holds and has listed in `in_use`. */
export interface ListedGrant {
  readonly attachment: Attachment;
  readonly token: string;
}

/** Passes the node's leadership and shards to its attached processes. */
export class Grants {
  readonly #changed = Promise.withResolvers<void>();

  constructor(private readonly options: GrantsOptions) {}

  /** Applies a renewal whose sequence is new, and returns its response. */
  renew(
    attachment: Attachment,
    _request: RenewAttachmentRequest,
  ): MessageInitShape<typeof RenewAttachmentResponseSchema> {
    const renewAfter = durationFromMs(Math.floor(attachment.leaseMs / 3));
    return { held: {}, renewAfter, leader: this.options.node.leader ?? "" };
  }

  /** Called once, when an attachment has ended. Only "detached" confirms the end of its grants. */
  end(_attachment: Attachment, _how: AttachmentEnd): void {}

  /** Ends all grants. Resolves when the processes have confirmed that, or the granted time is over. Idempotent. */
  async stop(): Promise<void> {}

  /** The grant under which messages to the leader are delivered; null if there is none. */
  leaderGrant(): ListedGrant | null {
    return null;
  }

  /** The grant under which messages for a shard's keys are delivered; null if there is none. */
  shardGrant(_shard: number): ListedGrant | null {
    return null;
  }

  /** Resolves at the next change of `leaderGrant` or `shardGrant`. */
  changed(): Promise<void> {
    return this.#changed.promise;
  }

  /** The roles for which the attachment is this node's active process. */
  isActive(_attachment: Attachment): { readonly leads: boolean; readonly owns: boolean } {
    return { leads: false, owns: false };
  }
}
