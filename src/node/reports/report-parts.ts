import type { AttachServer } from "../../attach/attach-server.ts";
import type { StatePrefixes } from "../../keys/state-prefixes/state-prefixes.ts";
import { PeerState } from "../../members/member.ts";
import type { Owners } from "../../owners/owners.ts";
import type { WorkerServer } from "../../actors/workers/worker-server.ts";
import { ClusterReporter, type ClusterReporterOptions } from "./cluster-reporter.ts";
import { HandlerGapWarner } from "../handlers/handler-gap-warner.ts";
import { nodeHandlers } from "../handlers/node-handlers.ts";
import type { PartContext } from "../node-part.ts";
import { ProcessReporter } from "./process-reporter.ts";
import { reportNodeWorkers } from "./worker-report.ts";

/** The parts that describe the cluster for `status`, `doctor` and the dashboard. */
export interface ReportParts {
  readonly reporter: ClusterReporter;
  readonly processReporter: ProcessReporter;
}

interface ReportPartsOptions extends PartContext, Pick<ClusterReporterOptions, "limits"> {
  /** The rest of the node. It is not complete yet, so only callbacks may read it. */
  readonly node: ClusterReporterOptions["node"] & {
    readonly attachServer: AttachServer | null;
    readonly workers: WorkerServer | null;
    readonly statePrefixes: StatePrefixes | null;
  };
  readonly hasStore: boolean;
  /** null if keys have no owners. */
  readonly owners: Owners | null;
}

export function createReportParts(options: ReportPartsOptions): ReportParts {
  const { config, access, gossip, add, node, limits, hasStore, owners } = options;
  const { runtime, peers } = access;
  const { clock } = runtime;
  const reporter = add(new ClusterReporter({ runtime, peers, limits, config, gossip, node }));
  const createdAt = clock.now();
  const statePrefixes = () => node.statePrefixes?.all() ?? [];
  const ownHandlerSet = () =>
    nodeHandlers(config, {
      ageMs: clock.now() - createdAt,
      mayLead: hasStore,
      mayOwn: owners !== null && gossip.state === PeerState.PARTICIPANT,
      hasStates: statePrefixes().length > 0,
    });
  const ownWorkers = ({ home, directory }: WorkerServer) =>
    reportNodeWorkers({
      address: config.address,
      statePrefixes: statePrefixes(),
      workers: [...home.all()].flatMap(({ takesSteps, attachment }) =>
        takesSteps ? attachment : [],
      ),
      unreachedHomes: directory.unreachedHomes,
    });
  const processReporter = add(
    new ProcessReporter({
      address: config.address,
      peers,
      gossip,
      owners,
      needsOwners: () => node.attachServer?.mode.isOptional !== true,
      processes: () => (node.attachServer?.isUnused ? undefined : node.attachServer?.processes()),
      workers: () => (node.workers === null ? undefined : ownWorkers(node.workers)),
      hasStatePrefixes: () => statePrefixes().length > 0,
      handlerSets: () => node.attachServer?.handlerSets() ?? [ownHandlerSet()],
      hasLeaderTask: () => node.attachServer?.hasLeaderTask ?? false,
      lastHandlerFailure: () => node.attachServer?.handlerFailures.reportLast(),
    }),
  );
  const gapWarner = add(
    new HandlerGapWarner({
      ...access,
      clock,
      gossip,
      hasShards: owners !== null,
      isBesideSidecars: () => node.workers?.placement.sidecar !== undefined,
      findGaps: async () => (await processReporter.report(true)).handlerGaps ?? [],
    }),
  );
  owners?.observe(() => gapWarner.onShardsMoved());
  return { reporter, processReporter };
}
