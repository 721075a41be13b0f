import { create, type MessageInitShape } from "@bufbuild/protobuf";
import { HedgerowError, usageError } from "../../errors.ts";
import {
  OwnedActorService,
  type ReportedStep,
  type ReportStepsResponse,
} from "../../gen/hedgerow/v1/actors_pb.ts";
import {
  type FullWorker,
  type ListRunningStepsResponseSchema,
  type RunningStep,
  type UnreportedNode,
  UnreportedNodeSchema,
} from "../../gen/hedgerow/v1/hedgerow_pb.ts";
import type { Gossip } from "../../members/gossip.ts";
import type { Owners } from "../../owners/owners.ts";
import { isUnknownMethod } from "../../rpc/errors.ts";
import { type PeerRoute, type Peers, serve } from "../../rpc/port.ts";
import type { CallOptions } from "../../runtime/runtime.ts";
import { ageMsOf, type NodeSteps, oldestAndBusiest, type StepSelection } from "./node-steps.ts";
import { findStepProblems } from "./step-problems.ts";

const { reportSteps } = OwnedActorService.method;

/** Milliseconds after which a node that has not reported is silent. */
const ASK_TIMEOUT_MS = 1_000;
/** Maximum keys and prefixes in a request of another node. A scope has one for each of its rights. */
const MAX_SELECTED = 10_000;
/** Maximum former members that are asked whether they are only silent. */
const MAX_LOST = 16;
const LIMIT = { default: 20, max: 1_000 } as const;
/** Milliseconds within which the reports of two nodes may contradict each other, since a step is on its way. */
const SKEW_MS = 250;

interface ClusterStepsOptions {
  readonly self: string;
  readonly peers: Peers;
  readonly gossip: Pick<Gossip, "members" | "lostMembers">;
  /** null if keys have no owners here. */
  readonly owners: Pick<Owners, "ownerOf"> | null;
  readonly own: NodeSteps;
}

/** What a caller may learn. */
export interface StepViewer {
  /** The keys that it may read; null: all. */
  readonly readable: StepSelection | null;
  /** Whether it may see the names of the workers of this key. */
  seesWorkerOf(key: string): boolean;
}

export const SEES_ALL: StepViewer = { readable: null, seesWorkerOf: () => true };

/** The joined reports of some nodes. */
interface FoundSteps {
  readonly steps: RunningStep[];
  readonly count: number;
  readonly fullWorkers: FullWorker[];
  readonly unreported: UnreportedNode[];
}

/**
 * The one view of what runs, at any node. A key's owner knows the step and its queue, and the node of its process knows
 * the handler. This class asks both, and joins their reports. A node that fails is listed, and fails no call.
 */
export class ClusterSteps {
  /** Handlers for requests from other nodes. */
  readonly routes: readonly PeerRoute[] = [
    serve(reportSteps, async (request) => {
      if (request.prefixes.length + request.keys.length <= MAX_SELECTED)
        return this.options.own.report(request);
      throw usageError(
        `reportSteps: over ${MAX_SELECTED} keys and prefixes: ask for a longer prefix`,
      );
    }),
  ];

  constructor(private readonly options: ClusterStepsOptions) {}

  /** Does the work of `ListRunningSteps`. Throws `invalid_argument` for a limit that is too high. */
  async list(
    { prefix, limit: given }: { readonly prefix: string; readonly limit: number },
    viewer: StepViewer,
    call: CallOptions,
  ): Promise<MessageInitShape<typeof ListRunningStepsResponseSchema>> {
    const limit = given || LIMIT.default;
    if (limit > LIMIT.max)
      throw usageError(`listRunningSteps: limit ${limit}: give a number from 1 to ${LIMIT.max}`);
    const selection = selectionOf(prefix, viewer.readable);
    const [found, silent] = await Promise.all([
      this.#find(this.#memberAddresses(), { ...selection, limit }, viewer, call),
      this.#findSilentLost(call),
    ]);
    const view = {
      steps: oldestAndBusiest(found.steps, limit, {
        ageOf: ageMsOf,
        waitingOf: ({ waitingCalls }) => waitingCalls,
      }),
      count: found.count,
      fullWorkers: found.fullWorkers
        .sort((a, b) => ageMsOf(b.oldest) - ageMsOf(a.oldest))
        .slice(0, limit),
      unreported: [...found.unreported, ...silent],
    };
    return { ...view, problems: findStepProblems(view) };
  }

  /** Returns the steps of these keys, oldest first. Asks only their owners, unless workers at any node may run them. */
  async ofKeys(
    keys: string[],
    viewer: StepViewer,
    call: CallOptions,
  ): Promise<Pick<FoundSteps, "steps" | "unreported">> {
    const { owners, own } = this.options;
    if (keys.length === 0) return { steps: [], unreported: [] };
    const addresses = [
      ...keys.flatMap((key) => owners?.ownerOf(key)?.address ?? []),
      ...(owners === null || own.deployment === "worker" ? this.#memberAddresses() : []),
    ];
    const request = { prefixes: [], keys, limit: keys.length };
    const { steps, unreported } = await this.#find(addresses, request, viewer, call);
    return { steps: steps.sort((a, b) => ageMsOf(b) - ageMsOf(a)), unreported };
  }

  #memberAddresses(): string[] {
    return this.options.gossip
      .members()
      .flatMap(({ address, passive }) => (passive ? [] : address));
  }

  async #find(
    addresses: readonly string[],
    request: StepSelection & { readonly limit: number },
    viewer: StepViewer,
    call: CallOptions,
  ): Promise<FoundSteps> {
    const asked = new Set(addresses);
    const results = await Promise.all(Array.from(asked, (each) => this.#ask(each, request, call)));
    const reports = results.filter((result) => "owned" in result);
    const unreported = results.filter((result) => "cause" in result);
    const hasAllHandlers =
      unreported.length === 0 && reports.every(({ hasMoreHandlers }) => !hasMoreHandlers);
    const hasAllWorkers = this.#memberAddresses().every((address) => asked.has(address));
    const steps = joinReports(
      reports,
      ({ deployment }) => hasAllHandlers && (hasAllWorkers || deployment !== "worker"),
    );
    const count = reports.reduce((sum, report) => sum + report.count, 0);
    return {
      steps: steps.map((step) => (viewer.seesWorkerOf(step.key) ? step : { ...step, worker: "" })),
      count: Math.max(count, steps.length),
      fullWorkers: reports
        .flatMap(({ fullWorkers }) => fullWorkers)
        .filter(({ oldest }) => viewer.seesWorkerOf(oldest?.key ?? "")),
      unreported,
    };
  }

  /**
   * Finds the nodes that have dropped out of the member list, but may still run. A paused node does so within seconds,
   * and may have had the only workers of a service. The machine of a crashed node refuses the call instead.
   */
  async #findSilentLost(call: CallOptions): Promise<UnreportedNode[]> {
    const addresses = new Set(this.options.gossip.lostMembers().map(({ address }) => address));
    for (const { address } of this.options.gossip.members()) addresses.delete(address);
    const nothing = { prefixes: [], keys: [], limit: 0 };
    const results = await Promise.all(
      [...addresses].slice(-MAX_LOST).map((address) => this.#ask(address, nothing, call)),
    );
    return results.flatMap((result) =>
      "cause" in result && result.cause === "silent" ? { ...result, isLost: true } : [],
    );
  }

  async #ask(
    address: string,
    request: StepSelection & { readonly limit: number },
    { signal, timeoutMs = Infinity }: CallOptions,
  ): Promise<ReportStepsResponse | UnreportedNode> {
    const { self, peers, own } = this.options;
    if (address === self) return own.report(request);
    try {
      const limits = { signal, timeoutMs: Math.min(ASK_TIMEOUT_MS, timeoutMs / 2) };
      return await peers.unary(address, reportSteps, request, limits);
    } catch (error) {
      if (!HedgerowError.is(error) || error.code === "canceled") throw error;
      const failure = error.code === "timeout" ? "silent" : "unreachable";
      const cause = isUnknownMethod(error) ? "older" : failure;
      return create(UnreportedNodeSchema, { address, cause });
    }
  }
}

/** The keys under `prefix` that are also readable. */
function selectionOf(prefix: string, readable: StepSelection | null): StepSelection {
  if (readable === null || readable.prefixes.some((each) => prefix.startsWith(each)))
    return { prefixes: [prefix], keys: [] };
  const isUnder = (name: string) => name.startsWith(prefix);
  return { prefixes: readable.prefixes.filter(isUnder), keys: readable.keys.filter(isUnder) };
}

/**
 * Adds each handler's process to its owner's step. `isComplete` says whether the reports would have that step's handler,
 * so a step without one waits for a worker. A handler without a step has outlasted its owner, or its owner has not reported.
 */
function joinReports(
  reports: readonly ReportStepsResponse[],
  isComplete: (step: RunningStep) => boolean,
): RunningStep[] {
  const idOf = ({ messageId, step }: ReportedStep) => `${messageId} ${step?.key}`;
  // A retry of a call has the same id, and may wait behind the handler of its first attempt.
  const handlers = Map.groupBy(
    reports.flatMap(({ handlers }) => handlers).sort((a, b) => ageMsOf(b.step) - ageMsOf(a.step)),
    idOf,
  );
  const owned = reports
    .flatMap(({ owned }) => owned)
    .sort((a, b) => ageMsOf(a.step) - ageMsOf(b.step))
    .flatMap((reported): RunningStep[] => {
      const { step } = reported;
      if (step?.stage !== "handler") return step ? [step] : [];
      const handler = handlers.get(idOf(reported))?.pop()?.step;
      if (handler !== undefined) {
        const { stage, worker, stageAge } = handler;
        return [{ ...step, stage, worker, stageAge }];
      }
      const waits =
        isComplete(step) && !step.isAbandoned && ageMsOf({ age: step.stageAge }) > SKEW_MS;
      return [waits ? { ...step, stage: "worker" } : step];
    });
  const ownerless = [...handlers.values()].flat().flatMap(({ step }) => step ?? []);
  return [...owned, ...ownerless.filter((step) => ageMsOf(step) > SKEW_MS)];
}
