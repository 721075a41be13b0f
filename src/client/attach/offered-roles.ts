import { HedgerowError } from "../../errors.ts";
import type { AttachResponse } from "../../gen/hedgerow/v1/hedgerow_pb.ts";
import type { Logger } from "../../observe/logger.ts";
import { needsSidecarError } from "../../portable/actors/needs-sidecar.ts";
import type { RenewalRoles } from "./attachment-renewer.ts";
import type { MemberHandlers } from "./delivery-runner.ts";

export type RoleName = "leads" | "owns";

const WITHOUT_ROLE: Readonly<Record<RoleName, string>> = {
  leads: "isLeader stays false in a process without work for the leader: add whileLeader or onSend",
  owns: "owned stays null in a process without work for keys: add observeOwned, whileOwner or onKey",
};

const UNSUPPORTED: Readonly<Record<RoleName, string>> = {
  leads: "a node without a store never leads: start it with --store",
  owns: "keys have no owners: start the nodes with --shards, such as 251",
};

/** The handlers that a worker cannot have. */
const SIDECAR_HANDLERS = [
  "onSend",
  "onBroadcast",
  "onKey",
  "onStream",
  "onStreamBroadcast",
] as const;

/** The work that an attached process offers to its node. It offers a role while it has a handler, task or observer for it. */
export class OfferedRoles {
  /** Number of handlers, tasks and observers for each role. */
  readonly #users: Record<RoleName, number>;
  readonly #warned = new Set<RoleName>();
  #isWithdrawn = false;

  constructor(
    private readonly handlers: MemberHandlers,
    private readonly logger: Logger,
    private readonly onChange: () => void,
  ) {
    const { onKey, steps } = handlers;
    this.#users = { leads: leaderHandlersOf(handlers), owns: onKey || steps ? 1 : 0 };
  }

  /** The roles of a renewal. Omits those that the node lacks, as after its restart with other flags. */
  offerTo(node: AttachResponse): RenewalRoles {
    const { onSend, onBroadcast, onStream, onStreamBroadcast, onKey } = this.handlers;
    if (node.isWorker) {
      const owns = !this.#isWithdrawn && this.handlers.steps !== undefined;
      return { leads: false, handlesSend: false, owns, handlesKey: false, handlesBroadcast: false };
    }
    const offers = (role: RoleName) =>
      !this.#isWithdrawn && this.#users[role] > 0 && supports(node, role);
    const [leads, owns] = [offers("leads"), offers("owns")];
    const leaderTasks = this.#users.leads - leaderHandlersOf(this.handlers);
    return {
      leads,
      handlesSend: leads && onSend !== undefined,
      owns,
      handlesKey: owns && onKey !== undefined,
      ...(leads && leaderTasks > 0 && { hasLeaderTask: true }),
      handlesBroadcast: !this.#isWithdrawn && onBroadcast !== undefined,
      ...(leads && onStream && { handlesStream: true }),
      ...(!this.#isWithdrawn && onStreamBroadcast && { handlesStreamBroadcast: true }),
    };
  }

  /** `not_supported` if some work of the process can never run at this node; else null. */
  unsupportedError(node: AttachResponse): HedgerowError | null {
    if (node.isWorker) {
      const work = sidecarHandlerOf(this.handlers) ?? this.#sidecarTask;
      return work === undefined ? null : needsSidecarError(`attach: ${work}`);
    }
    const roles = ["leads", "owns"] as const;
    const role = roles.find((each) => this.#users[each] > 0 && !supports(node, each));
    return role === undefined ? null : unsupportedRoleError("attach", role);
  }

  /** Names the tasks or observers of a process without SIDECAR_HANDLERS; undefined if it has none. */
  get #sidecarTask(): string | undefined {
    if (this.#users.leads > 0) return "whileLeader";
    const hasTask = this.#users.owns > (this.handlers.steps ? 1 : 0);
    return hasTask ? "whileOwner or observeOwned" : undefined;
  }

  /** Offers a role for a task or observer. The returned function calls `end`, and withdraws this offer. */
  add(role: RoleName, end: () => void): () => void {
    let isAdded = true;
    if (++this.#users[role] === 1) this.onChange();
    return () => {
      if (!isAdded) return;
      isAdded = false;
      end();
      if (--this.#users[role] === 0) this.onChange();
    };
  }

  /** Warns once if the program asks for a grant that it can never get. */
  warnUnlessOffered(role: RoleName, warning = WITHOUT_ROLE[role]): void {
    if (this.#users[role] > 0 || this.#warned.has(role)) return;
    this.#warned.add(role);
    this.logger.warn(warning);
  }

  withdrawAll(): void {
    this.#isWithdrawn = true;
    this.onChange();
  }
}

/** `not_supported` if the node lacks the role; else null. `what` names the call. */
export function roleError(
  what: string,
  node: AttachResponse,
  role: RoleName,
): HedgerowError | null {
  if (node.isWorker) return needsSidecarError(what);
  return supports(node, role) ? null : unsupportedRoleError(what, role);
}

/** Names a handler that a worker cannot have; undefined if there is none. */
export function sidecarHandlerOf(handlers: MemberHandlers): string | undefined {
  return SIDECAR_HANDLERS.find((name) => handlers[name] !== undefined);
}

function leaderHandlersOf({ onSend, onStream }: MemberHandlers): number {
  return (onSend ? 1 : 0) + (onStream ? 1 : 0);
}

function supports({ leaderLock, shards }: AttachResponse, role: RoleName): boolean {
  return role === "leads" ? leaderLock !== "" : shards > 0;
}

function unsupportedRoleError(what: string, role: RoleName): HedgerowError {
  return new HedgerowError("not_supported", `${what}: ${UNSUPPORTED[role]}`);
}
