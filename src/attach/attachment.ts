import { HedgerowError } from "../errors.ts";
import type { ProcessRoles, TaskFailures } from "../gen/hedgerow/v1/hedgerow_pb.ts";
import type { Clock, Timer } from "../runtime/runtime.ts";
import { Outbox } from "./outbox.ts";
import type { ProcessStateHandlers } from "./state-handlers.ts";

/** The work that a process offers. */
export type Roles = Readonly<Record<Exclude<keyof ProcessRoles, `$${string}`>, boolean>>;

/** Whether the process gets broadcasts or streams to all members. Reports show both as the role `broadcasts`. */
export function getsBroadcasts({ handlesBroadcast, handlesStreamBroadcast }: Roles): boolean {
  return handlesBroadcast || handlesStreamBroadcast;
}

export type AttachmentEnd = "expired" | "detached";

/** Numbers of failures by the kind of task. */
export type TaskFailureCounts = Record<"whileLeader" | "whileOwner" | "whileLocked", number>;

const NO_ROLES: Roles = {
  leads: false,
  owns: false,
  handlesSend: false,
  handlesBroadcast: false,
  handlesKey: false,
  hasLeaderTask: false,
  handlesStream: false,
  handlesStreamBroadcast: false,
};

interface AttachmentOptions {
  readonly id: string;
  readonly process: string;
  readonly stateHandlers: ProcessStateHandlers;
  readonly leaseMs: number;
  readonly clock: Clock;
  /** Called once, when the lease has run out. */
  readonly onExpired: () => void;
}

/** The node's record of one attached process: its lease, its roles, and its outbox. */
export class Attachment {
  readonly id: string;
  /** The name that the process has given itself. */
  readonly process: string;
  readonly stateHandlers: ProcessStateHandlers;
  readonly leaseMs: number;
  readonly outbox: Outbox;
  /** By the node's clock, like all times here. */
  readonly attachedAt: number;
  /** Time of the process's `Detach`; null without one. */
  detachedAt: number | null = null;
  /** Whether the process is known to be older than this attachment, and so is not one that dies at its start. */
  hasRunBefore = false;
  #roles = NO_ROLES;
  #hasHadRole = false;
  #sequence = 0n;
  readonly #taskFailures: TaskFailureCounts = { whileLeader: 0, whileOwner: 0, whileLocked: 0 };
  #renewedAt: number;
  #expiry: Timer | null = null;

  constructor(private readonly options: AttachmentOptions) {
    this.id = options.id;
    this.process = options.process;
    this.stateHandlers = options.stateHandlers;
    this.leaseMs = options.leaseMs;
    this.outbox = new Outbox(options.clock);
    this.attachedAt = options.clock.now();
    this.#renewedAt = this.attachedAt;
    this.#scheduleExpiry();
  }

  /** The roles in the newest renewal. */
  get roles(): Roles {
    return this.#roles;
  }

  /** Whether the process has ever offered to lead or to own keys. A client drops its roles before it detaches. */
  get hasHadRole(): boolean {
    return this.#hasHadRole;
  }

  /** Time of the newest renewal, or of the attachment's start. */
  get renewedAt(): number {
    return this.#renewedAt;
  }

  /** End of the lease. */
  get expiresAt(): number {
    return this.#renewedAt + this.leaseMs;
  }

  /**
   * Whether the process has closed its stream since its last renewal, or a renewal is overdue. This is only a hint: it
   * ends no grant.
   */
  get seemsDead(): boolean {
    const hasClosed = (this.outbox.streamClosedAt ?? -Infinity) > this.#renewedAt;
    return hasClosed || this.options.clock.now() - this.#renewedAt > this.leaseMs / 2;
  }

  /** Extends the lease, and replaces the roles. Throws `conflict` for a request that another one has overtaken. */
  renew(sequence: bigint, roles: ProcessRoles | Roles = NO_ROLES): void {
    if (sequence <= this.#sequence) {
      const problem = `renewal ${sequence} is not after renewal ${this.#sequence}`;
      throw new HedgerowError("conflict", `${problem}: give each renewal a greater sequence`);
    }
    this.#sequence = sequence;
    const { leads, owns, handlesSend, handlesBroadcast, handlesKey } = roles;
    const { handlesStream = false, handlesStreamBroadcast = false } = roles;
    // A process of the plain protocol need not report its tasks. Without a handler, a process leads only for a task.
    const hasLeaderTask = leads && (roles.hasLeaderTask || !(handlesSend || handlesStream));
    this.#roles = {
      leads,
      owns,
      handlesSend,
      handlesBroadcast,
      handlesKey,
      hasLeaderTask,
      handlesStream,
      handlesStreamBroadcast,
    };
    this.#hasHadRole ||= leads || owns;
    this.#renewedAt = this.options.clock.now();
    this.#scheduleExpiry();
  }

  /** Adds to `total` the failures that no earlier renewal has reported. */
  countTaskFailures({ leader, owner, lock }: TaskFailures, total: TaskFailureCounts): void {
    const reported = [
      ["whileLeader", leader],
      ["whileOwner", owner],
      ["whileLocked", lock],
    ] as const;
    for (const [kind, count] of reported) {
      const added = Math.max(0, Number(count) - this.#taskFailures[kind]);
      this.#taskFailures[kind] += added;
      total[kind] += added;
    }
  }

  /** Asks the process to renew at once. Without an open stream, the next stream asks. */
  requestRenewal(): void {
    this.outbox.requestRenewal();
  }

  /** Ends the lease, the stream and the deliveries. `received`: see `Outbox.close`. */
  close(reason: HedgerowError, received?: bigint): void {
    this.#expiry?.cancel();
    this.outbox.close(reason, received);
  }

  #scheduleExpiry(): void {
    const { clock, onExpired } = this.options;
    this.#expiry?.cancel();
    this.#expiry = clock.schedule(this.leaseMs, onExpired);
  }
}
