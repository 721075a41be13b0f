import type { MessageInitShape } from "@bufbuild/protobuf";
import { HedgerowError } from "../../errors.ts";
import type {
  AttachReportSchema,
  HandlerFailureSchema,
  ProcessStatusSchema,
} from "../../gen/hedgerow/v1/hedgerow_pb.ts";
import { type HandlerSet, PeerService } from "../../gen/hedgerow/v1/peer_pb.ts";
import type { Gossip } from "../../members/gossip.ts";
import type { Owners } from "../../owners/owners.ts";
import { type PeerRoute, type Peers, serve } from "../../rpc/port.ts";
import type { ProcessHandlers } from "../handlers/handler-comparisons.ts";
import { findHandlerGaps, type HandlerGap } from "../handlers/handler-gaps.ts";
import { findSidecarGaps } from "../handlers/sidecar-gaps.ts";
import { mergeWorkerReports, type WorkerReport } from "./worker-report.ts";

const ASK_TIMEOUT_MS = 1_000;

type AttachReport = MessageInitShape<typeof AttachReportSchema>;
interface NodeProcesses {
  readonly address: string;
  readonly processes?: MessageInitShape<typeof ProcessStatusSchema>[];
  readonly error?: string;
  readonly lastHandlerFailure?: MessageInitShape<typeof HandlerFailureSchema> | undefined;
  readonly workers?: WorkerReport | undefined;
}

/** The parts of a status that concern processes. */
export interface ProcessReport {
  /** Absent if no asked node is known to run with `--attach`. */
  readonly attach?: AttachReport | undefined;
  readonly handlerGaps?: HandlerGap[];
  /** Absent if no asked node is known to run with `--workers`. */
  readonly workers?: WorkerReport | undefined;
}

/** A member's response. A member that is silent has no handler sets. */
interface MemberProcesses {
  readonly address: string;
  /** Absent without `--attach`. */
  readonly node?: NodeProcesses | undefined;
  readonly handlerSets: readonly HandlerSet[];
}

export interface ProcessReporterOptions {
  /** `host:port` of this node's peer listener. */
  readonly address: string;
  readonly peers: Peers;
  readonly gossip: Pick<Gossip, "members">;
  /** null if keys have no owners. */
  readonly owners: Pick<Owners, "shardsByNode" | "participants"> | null;
  /** Whether keys without an owner are a problem. */
  readonly needsOwners: () => boolean;
  /** This node's attached processes; undefined without `--attach`. */
  readonly processes: () => MessageInitShape<typeof ProcessStatusSchema>[] | undefined;
  /** This node's workers; undefined without `--workers`. */
  readonly workers: () => WorkerReport | undefined;
  readonly hasStatePrefixes: () => boolean;
  /** The handlers of these processes, or else this node's own. */
  readonly handlerSets: () => HandlerSet[];
  /** Whether the process that is active for the leadership has a `whileLeader` task. */
  readonly hasLeaderTask: () => boolean;
  /** undefined if no handler of an attached process has failed. */
  readonly lastHandlerFailure: () => MessageInitShape<typeof HandlerFailureSchema> | undefined;
}

/** Lists the members' attached processes and the gaps in their handlers, for `status`, `doctor`, `dev` and the dashboard. */
export class ProcessReporter {
  /** Handlers for requests from other nodes. */
  readonly routes: readonly PeerRoute[] = [
    serve(PeerService.method.listProcesses, async () => {
      const { handlerSets, hasLeaderTask } = this.options;
      const node = this.#own();
      return { handlerSets: handlerSets(), ...(node && { node, hasLeaderTask: hasLeaderTask() }) };
    }),
  ];
  #asking: Promise<MemberProcesses[]> | null = null;

  constructor(private readonly options: ProcessReporterOptions) {}

  /** Compares handlers only if it asks the other members. Concurrent callers share the requests. Never rejects. */
  async report(asksOthers: boolean): Promise<ProcessReport> {
    const { address, handlerSets } = this.options;
    if (!asksOthers) {
      const own = this.#own();
      return { attach: this.#attachReport(own ? [own] : []), workers: own?.workers };
    }
    const others = await this.#askOthers();
    const members = [{ address, node: this.#own(), handlerSets: handlerSets() }, ...others].sort(
      (a, b) => (a.address < b.address ? -1 : 1),
    );
    return {
      attach: this.#attachReport(members.flatMap(({ node }) => node ?? [])),
      handlerGaps: [
        ...this.#sidecarGaps(members),
        ...findHandlerGaps(members.flatMap(comparedHandlersOf)),
      ],
      workers: workerReportOf(members),
    };
  }

  #sidecarGaps(members: readonly MemberProcesses[]): HandlerGap[] {
    const { homes = [], others = [] } = Object.groupBy(members, ({ node }) =>
      node?.workers === undefined ? "others" : "homes",
    );
    if (homes.length === 0) return [];
    const ownersAt = ({ address, handlerSets }: MemberProcesses) =>
      handlerSets.flatMap((set) => (set.roles.includes("keys") ? { ...set, address } : []));
    const participants = this.options.owners?.participants ?? [];
    return findSidecarGaps({
      workers: homes.flatMap(ownersAt),
      sidecars: others.flatMap(ownersAt),
      routers: participants.flatMap(({ address, endpoint }) =>
        endpoint === address ? [] : address,
      ),
    });
  }

  #attachReport(nodes: NodeProcesses[]): AttachReport | undefined {
    if (nodes.every(({ error }) => error)) return undefined;
    const { shards = 0, owners = [] } =
      (this.options.needsOwners() ? this.options.owners?.shardsByNode() : null) ?? {};
    return {
      nodes,
      shardsWithoutOwner: owners.reduce((rest, owner) => rest - owner.shards.length, shards),
      hasStatePrefixes: this.options.hasStatePrefixes(),
    };
  }

  #own(): NodeProcesses | undefined {
    const processes = this.options.processes();
    const lastHandlerFailure = this.options.lastHandlerFailure();
    const workers = this.options.workers();
    return processes && { address: this.options.address, processes, lastHandlerFailure, workers };
  }

  #askOthers(): Promise<MemberProcesses[]> {
    const { gossip, address: self } = this.options;
    const others = gossip.members().filter(({ address, passive }) => address !== self && !passive);
    this.#asking ??= Promise.all(others.map(({ address }) => this.#ask(address))).then((nodes) => {
      this.#asking = null;
      return nodes;
    });
    return this.#asking;
  }

  /** Never throws. */
  async #ask(address: string): Promise<MemberProcesses> {
    const { listProcesses } = PeerService.method;
    try {
      const call = { timeoutMs: ASK_TIMEOUT_MS };
      const { node, handlerSets } = await this.options.peers.unary(
        address,
        listProcesses,
        {},
        call,
      );
      return { address, node, handlerSets };
    } catch (error) {
      const { code } = HedgerowError.from(error);
      return { address, node: { address, error: code }, handlerSets: [] };
    }
  }
}

/** A step goes to a worker that has its handler, so workers may differ. Without roles, only their missing prefixes are gaps. */
function comparedHandlersOf({ address, node, handlerSets }: MemberProcesses): ProcessHandlers[] {
  return handlerSets.map((set) => ({ ...set, address, ...(node?.workers && { roles: [] }) }));
}

function workerReportOf(members: readonly MemberProcesses[]): WorkerReport | undefined {
  const reports = members.flatMap(({ node }) => node?.workers ?? []);
  if (reports.length === 0) return undefined;
  const owners = members.flatMap(comparedHandlersOf).filter(({ roles }) => roles.includes("keys"));
  const served = owners.flatMap(({ states }) => states.map(({ prefix }) => prefix));
  return mergeWorkerReports(reports, new Set(served));
}
