import type { MessageInitShape } from "@bufbuild/protobuf";
import { HedgerowError } from "../errors.ts";
import type {
  AttachReportSchema,
  HandlerFailureSchema,
  NodeProcessesSchema,
  ProcessStatusSchema,
} from "../gen/hedgerow/v1/hedgerow_pb.ts";
import { PeerService } from "../gen/hedgerow/v1/peer_pb.ts";
import type { Gossip } from "../members/gossip.ts";
import type { Owners } from "../owners/owners.ts";
import { type PeerRoute, type Peers, serve } from "../rpc/port.ts";

const ASK_TIMEOUT_MS = 1_000;

type AttachReport = MessageInitShape<typeof AttachReportSchema>;
type NodeProcesses = MessageInitShape<typeof NodeProcessesSchema>;

export interface ProcessReporterOptions {
  /** `host:port` of this node's peer listener. */
  readonly address: string;
  readonly peers: Peers;
  readonly gossip: Pick<Gossip, "members">;
  /** null if keys have no owners. */
  readonly owners: Pick<Owners, "shardsByNode"> | null;
  /** Whether keys without an owner are a problem. */
  readonly needsOwners: () => boolean;
  /** This node's attached processes; undefined without `--attach`. */
  readonly processes: () => MessageInitShape<typeof ProcessStatusSchema>[] | undefined;
  /** Whether the process that is active for the leadership has a `whileLeader` task. */
  readonly hasLeaderTask: () => boolean;
  /** undefined if no handler of an attached process has failed. */
  readonly lastHandlerFailure: () => MessageInitShape<typeof HandlerFailureSchema> | undefined;
}

/** Lists the attached processes of this node or of all members, for `status`, `doctor`, `dev` and the dashboard. */
export class ProcessReporter {
  /** Handlers for requests from other nodes. */
  readonly routes: readonly PeerRoute[] = [
    serve(PeerService.method.listProcesses, async () => {
      const node = this.#own();
      return node === undefined ? {} : { node, hasLeaderTask: this.options.hasLeaderTask() };
    }),
  ];
  #asking: Promise<NodeProcesses[]> | null = null;

  constructor(private readonly options: ProcessReporterOptions) {}

  /** Returns undefined if no asked node is known to run with `--attach`. Concurrent callers share the requests. */
  async report(asksOthers: boolean): Promise<AttachReport | undefined> {
    const others = asksOthers ? await this.#askOthers() : [];
    const nodes = [this.#own() ?? [], others].flat();
    if (nodes.every(({ error }) => error)) return undefined;
    const { shards = 0, owners = [] } =
      (this.options.needsOwners() ? this.options.owners?.shardsByNode() : null) ?? {};
    return {
      nodes: nodes.toSorted(({ address: a = "" }, { address: b = "" }) => (a < b ? -1 : 1)),
      shardsWithoutOwner: owners.reduce((rest, owner) => rest - owner.shards.length, shards),
    };
  }

  #own(): NodeProcesses | undefined {
    const processes = this.options.processes();
    const lastHandlerFailure = this.options.lastHandlerFailure();
    return processes && { address: this.options.address, processes, lastHandlerFailure };
  }

  #askOthers(): Promise<NodeProcesses[]> {
    const { gossip, address: self } = this.options;
    const others = gossip.members().filter(({ address, passive }) => address !== self && !passive);
    this.#asking ??= Promise.all(others.map(({ address }) => this.#ask(address))).then((nodes) => {
      this.#asking = null;
      return nodes.filter((node) => node !== undefined);
    });
    return this.#asking;
  }

  /** Returns undefined if the member runs without `--attach`. Never throws. */
  async #ask(address: string): Promise<NodeProcesses | undefined> {
    const { listProcesses } = PeerService.method;
    try {
      const call = { timeoutMs: ASK_TIMEOUT_MS };
      return (await this.options.peers.unary(address, listProcesses, {}, call)).node;
    } catch (error) {
      const { code } = HedgerowError.from(error);
      // Older releases lack the method, and `--attach`. 0.1.0 (3ca1cb9) reports that as `not_found`.
      return code === "not_supported" || code === "not_found"
        ? undefined
        : { address, error: code };
    }
  }
}
