import type { MessageInitShape } from "@bufbuild/protobuf";
import { HedgerowError, messageOf } from "../../errors.ts";
import type {
  ClusterReportSchema,
  NodeConditionSchema,
  NodeReportSchema,
} from "../../gen/hedgerow/v1/hedgerow_pb.ts";
import { PeerService } from "../../gen/hedgerow/v1/peer_pb.ts";
import type { Gossip } from "../../members/gossip.ts";
import { Liveness, type MemberRecord } from "../../members/member.ts";
import { type PeerRoute, type Peers, serve } from "../../rpc/port.ts";
import type { ProcessLimits } from "../../runtime/process-limits.ts";
import type { Runtime } from "../../runtime/runtime.ts";
import type { NodeConfig } from "../config.ts";
import type { TokenReport } from "./token-report.ts";

/** Timeouts in milliseconds. A node checks its readiness before it responds to `examine`, which takes up to 2 s. */
const EXAMINE_TIMEOUT_MS = 3_000;
const PING_TIMEOUT_MS = 1_000;

type Condition = MessageInitShape<typeof NodeConditionSchema>;
type ClusterReport = MessageInitShape<typeof ClusterReportSchema>;
type Report = MessageInitShape<typeof NodeReportSchema>;

export interface ClusterReporterOptions {
  readonly runtime: Runtime;
  readonly peers: Peers;
  readonly gossip: Gossip;
  readonly config: Pick<NodeConfig, "address" | "sharedSettings" | "passive">;
  readonly node: {
    /** Address of the known leader. */
    readonly leader: string | null;
    /** Names of the program's handlers that run only on the leader. */
    readonly leaderHandlers: readonly string[];
    readonly tokenReport: TokenReport;
    /** Rejects with the reason why this node is not ready. */
    ready(): Promise<void>;
  };
  readonly limits?: (() => ProcessLimits) | undefined;
}

/** Collects the conditions of all nodes for `hedgerow doctor`. */
export class ClusterReporter {
  /** Handlers for requests from other nodes. */
  readonly routes: readonly PeerRoute[] = [
    serve(PeerService.method.examine, async () => ({ condition: await this.#examine() })),
  ];
  #collecting: Promise<ClusterReport> | null = null;

  constructor(private readonly options: ClusterReporterOptions) {}

  /**
   * Concurrent callers share a report, since each report needs a request to every member. Never throws: the report also
   * lists members that do not respond.
   */
  report(): Promise<ClusterReport> {
    this.#collecting ??= this.#collect().finally(() => {
      this.#collecting = null;
    });
    return this.#collecting;
  }

  async #collect(): Promise<ClusterReport> {
    const { gossip, config } = this.options;
    const others = gossip.members().filter(({ address }) => address !== config.address);
    const [own, ...asked] = await Promise.all([
      this.#examine(),
      ...others.map((member) => this.#ask(member)),
    ]);
    const answering = asked.flatMap(({ member, report }) =>
      report.condition === undefined ? [] : [member],
    );
    const nodes = asked.map(async ({ member, report }): Promise<Report> => {
      const { address } = member;
      const isSilent = report.error !== undefined && report.error !== "not_supported";
      const reachedBy = isSilent ? await this.#reaching(member, answering) : [];
      return { ...report, address, reachedBy };
    });
    return { nodes: [{ address: config.address, condition: own }, ...(await Promise.all(nodes))] };
  }

  async #examine(): Promise<Condition> {
    const { runtime, gossip, config, node, limits } = this.options;
    const problem = await node.ready().then(() => "", messageOf);
    const alive = gossip.members().filter(({ liveness }) => liveness === Liveness.ALIVE);
    const { memoryLimitBytes = 0, memoryBytes = 0, ...others } = limits?.() ?? {};
    return {
      release: gossip.gauges.self.release ?? "",
      leader: node.leader ?? "",
      members: alive.map(({ address }) => address),
      problem,
      settings: { ...config.sharedSettings },
      limits: {
        ...others,
        memoryLimitBytes: BigInt(memoryLimitBytes),
        memoryBytes: BigInt(memoryBytes),
      },
      wallMicros: runtime.clock.wallMicros(),
      role: { passive: config.passive ?? false, leaderHandlers: [...node.leaderHandlers] },
      tokenProblem: node.tokenReport.problem ?? "",
      scopes: node.tokenReport.scopeRefusals.size,
    };
  }

  async #ask(member: MemberRecord): Promise<{ member: MemberRecord; report: Report }> {
    const { peers, runtime } = this.options;
    const { clock } = runtime;
    const sentAt = clock.wallMicros();
    try {
      const { condition } = await peers.unary(
        member.address,
        PeerService.method.examine,
        {},
        { timeoutMs: EXAMINE_TIMEOUT_MS },
      );
      const clockAheadMs = aheadMs(condition?.wallMicros ?? sentAt, sentAt, clock.wallMicros());
      return { member, report: { ...(condition && { condition }), clockAheadMs } };
    } catch (error) {
      const { code } = HedgerowError.from(error);
      return { member, report: { error: code } };
    }
  }

  /** Pings the member indirectly, through each helper. Returns the addresses of the helpers that reach it. */
  async #reaching(member: MemberRecord, helpers: readonly MemberRecord[]): Promise<string[]> {
    const { gossip } = this.options;
    const reached = await Promise.all(
      helpers.map((helper) => gossip.askToPing(helper, member, PING_TIMEOUT_MS).catch(() => false)),
    );
    return helpers.filter((_, i) => reached[i]).map(({ address }) => address);
  }
}

/** Milliseconds by which another clock is ahead; 0 if both may agree. All arguments are in microseconds. */
function aheadMs(theirs: number, sentAt: number, receivedAt: number): number {
  return Math.min(0, theirs - sentAt) / 1e3 + Math.max(0, theirs - receivedAt) / 1e3;
}
