import { HedgerowError, usageError } from "../errors.ts";
import type { Logger } from "../observe/logger.ts";
import type { Runtime } from "../runtime/runtime.ts";
import { Attachment, type AttachmentEnd } from "./attachment.ts";
import { ProcessStateHandlers } from "./state-handlers.ts";

/** Maximum attachments of a node: a worker for each core of a large machine. Each renewal goes through all of them. */
export const MAX_ATTACHMENTS = 256;
/** Maximum bytes of the name of a process, which log lines, errors and the status repeat. */
const MAX_PROCESS_BYTES = 256;
/** An expiry that is later by more milliseconds shows that this node was blocked. Mere load delays a timer less. */
const BLOCKED_MS = 1_000;
/** An id has the node's incarnation, a unique part, and the node's address. */
const ID = /^\d+\.\w+@(\S{1,300})$/;

interface AttachmentsOptions {
  readonly runtime: Runtime;
  readonly logger: Logger;
  /** `host:port` of this node's peer listener. */
  readonly address: string;
  readonly incarnation: number;
  readonly leaseMs: number;
  /** Default: `MAX_ATTACHMENTS`. */
  readonly maxAttachments?: number | undefined;
  /** Called once for each attachment that has expired or detached. */
  readonly onEnd: (attachment: Attachment, how: AttachmentEnd) => void;
}

/** The live attachments of a node, by id. */
export class Attachments {
  readonly leaseMs: number;
  /** Number of attachments that have expired. */
  expired = 0;
  readonly #live = new Map<string, Attachment>();

  constructor(private readonly options: AttachmentsOptions) {
    this.leaseMs = options.leaseMs;
  }

  /** Oldest first. */
  all(): IteratorObject<Attachment> {
    return this.#live.values();
  }

  has(id: string): boolean {
    return this.#live.has(id);
  }

  /** Throws `too_large` for a long name, and `overloaded`. */
  add(process: string, stateHandlers = ProcessStateHandlers.NONE): Attachment {
    const { runtime, logger, address, incarnation, leaseMs } = this.options;
    const { maxAttachments = MAX_ATTACHMENTS } = this.options;
    if (Buffer.byteLength(process) > MAX_PROCESS_BYTES) {
      const problem = `the name of the process has over ${MAX_PROCESS_BYTES} bytes`;
      throw new HedgerowError("too_large", `${problem}: give a shorter one`);
    }
    if (this.#live.size >= maxAttachments) {
      const problem = `${maxAttachments} processes are attached to this node already`;
      throw new HedgerowError("overloaded", `${problem}: attach once per process`);
    }
    const id = `${incarnation}.${runtime.random.id()}@${address}`;
    const { clock } = runtime;
    const onExpired = () => this.#end(attachment, "expired");
    const attachment = new Attachment({ id, process, stateHandlers, leaseMs, clock, onExpired });
    this.#live.set(id, attachment);
    logger.info("process attached", { process });
    return attachment;
  }

  /** Throws `claim_lost` if the attachment has ended, and `wrong_node` if it belongs to another node. */
  get(id: string): Attachment {
    const attachment = this.#find(id);
    if (attachment === undefined) throw attachmentEndedError();
    return attachment;
  }

  /** Ends the attachment, if it is live. Throws `wrong_node`. */
  detach(id: string, received: bigint): void {
    const attachment = this.#find(id);
    if (attachment !== undefined) this.#end(attachment, "detached", received);
  }

  /** Ends the attachment, if it is live. Its process then attaches again, perhaps to another node. */
  dismiss(attachment: Attachment): void {
    if (this.#live.has(attachment.id)) this.#end(attachment, "detached");
  }

  /** Ends all attachments, when the node has stopped. */
  close(reason: HedgerowError): void {
    for (const attachment of this.all()) attachment.close(reason);
    this.#live.clear();
  }

  #find(id: string): Attachment | undefined {
    const attachment = this.#live.get(id);
    if (attachment !== undefined) return attachment;
    const { address } = this.options;
    const node = nodeOfAttachment(id);
    if (node === null) throw usageError("the attachment is malformed: send the id from Attach");
    if (node === address) return undefined;
    const problem = `the process is attached to ${node}, but its call reached ${address}`;
    const fix =
      "attach to the address of one node, not of a load balancer or a Kubernetes Service, or give all nodes --workers";
    throw new HedgerowError("wrong_node", `${problem}: ${fix}`);
  }

  #end(attachment: Attachment, how: AttachmentEnd, received?: bigint): void {
    this.#live.delete(attachment.id);
    if (how === "expired") this.expired++;
    else attachment.detachedAt = this.options.runtime.clock.now();
    this.#logEnd(attachment, how);
    attachment.close(attachmentEndedError(), received);
    this.options.onEnd(attachment, how);
  }

  /** A blocked node reads no renewals, so an expiry is then no fault of the process. */
  #logEnd({ process, expiresAt }: Attachment, how: AttachmentEnd): void {
    const { logger, runtime } = this.options;
    const lateMs = Math.round(runtime.clock.now() - expiresAt);
    if (how === "detached") {
      logger.info("process detached", { process });
    } else if (lateMs > BLOCKED_MS) {
      const message = "an attachment has expired while this node was blocked or suspended";
      logger.warn(message, { process, lateMs });
    } else {
      logger.warn("an attached process stopped renewing: see its log", { process });
    }
  }
}

/** The address of the node that has issued this id; null if the id is malformed. */
export function nodeOfAttachment(id: string): string | null {
  return ID.exec(id)?.[1] ?? null;
}

function attachmentEndedError(): HedgerowError {
  const problem = "the attachment has ended, or the node has restarted";
  return new HedgerowError("claim_lost", `${problem}: attach again`);
}
