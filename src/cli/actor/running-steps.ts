// Reads and prints the view of running steps, for `actor show`, `status`, `alarms` and `doctor`.
import { create, type MessageInitShape } from "@bufbuild/protobuf";
import { type Duration, durationMs } from "@bufbuild/protobuf/wkt";
import { SILENT_FIX } from "../../actors/admin/step-problems.ts";
import { isBareTimeout } from "../../client/transport/connection.ts";
import { HedgerowError, messageOf } from "../../errors.ts";
import {
  type ListRunningStepsRequestSchema,
  type ListRunningStepsResponse,
  ListRunningStepsResponseSchema,
  type RunningStep,
  type StepProblem,
} from "../../gen/hedgerow/v1/hedgerow_pb.ts";
import { isUnknownMethod } from "../../rpc/errors.ts";
import type { HedgerowClient } from "../client.ts";
import type { CliContext } from "../context.ts";
import { keyText, table } from "../output.ts";

/** Longer than the node waits for its peers. */
const TIMEOUT_MS = 4_000;
/** Milliseconds after which a list of all steps shows one. Younger ones have ended before anyone reads it. */
const NOTABLE_MS = 1_000;

const STAGE_TEXTS: ReadonlyMap<string, string> = new Map([
  ["handler", "running"],
  ["worker", "waits for a worker"],
  ["slot", "waits for a slot"],
  ["memory", "waits for memory"],
  ["database", "waits for the database"],
]);

interface ReadOptions {
  /** The command's timeout in milliseconds, which the call must not outlast. Default: none. */
  readonly maxMs?: number;
  /** Called if the node, which responds from its memory, has not done so in 4 s. The command's other calls may wait on. */
  readonly onSilent?: () => void;
}

/** A failure becomes a problem of the view, so it does not hide the command's other output. */
export async function readRunningSteps(
  client: Pick<HedgerowClient, "listRunningSteps">,
  request: MessageInitShape<typeof ListRunningStepsRequestSchema> = {},
  { maxMs = Infinity, onSilent }: ReadOptions = {},
): Promise<ListRunningStepsResponse> {
  try {
    return await client.listRunningSteps(request, { timeoutMs: Math.min(TIMEOUT_MS, maxMs) });
  } catch (error) {
    if (!HedgerowError.is(error) || error.code === "canceled") throw error;
    if (error.code === "timeout" && maxMs >= TIMEOUT_MS) onSilent?.();
    // A node of 0.11.0 lacks the method, and refuses it to a scope.
    const isOlder = isUnknownMethod(error) || error.code === "forbidden";
    const problem = { problem: "cannot list the running steps", fix: error.message };
    const problems = isOlder ? [] : [{ ...problem, isWarning: true }];
    return create(ListRunningStepsResponseSchema, { problems });
  }
}

/** Gives the advice for a called node that is silent: early as a warning, and again in the command's timeout. */
export class SilentServer {
  #advice: string | null = null;

  constructor(
    private readonly stderr: CliContext["stderr"],
    private readonly servers: readonly string[],
  ) {}

  /** The `onSilent` of `readRunningSteps`. It names the URL, since a balancer hides the node's name. */
  readonly warn = (): void => {
    const problem = `the node at ${this.servers.join(" or ")} is silent`;
    this.#advice = `${problem}: ${SILENT_FIX}; meanwhile, give --server another node`;
    this.stderr.write(`warning: ${this.#advice}\n`);
  };

  /** Throws the error of one of the command's calls. After a warning, a timeout gets the advice. */
  readonly rethrow = (error: unknown): never => {
    if (this.#advice === null || !isBareTimeout(error)) throw error;
    const facts = { why: this.#advice };
    throw new HedgerowError("timeout", `${messageOf(error)}, since ${facts.why}`, { facts });
  };
}

/** Addresses of the nodes that may still run, but do not respond. */
export function silentNodesOf({ problems }: Pick<ListRunningStepsResponse, "problems">): string[] {
  return problems.flatMap(({ kind, node }) => (kind === "silent_node" ? node : []));
}

export function isNotable({ age, longestWait }: RunningStep): boolean {
  return Math.max(msOf(age), msOf(longestWait)) >= NOTABLE_MS;
}

export function stepsTable(steps: readonly RunningStep[]): string {
  const rows = steps.map((step) => [
    keyText(step.key),
    `${step.kind.replace("_", " ")} ${step.name}`,
    step.isAbandoned ? "canceled, still running" : (STAGE_TEXTS.get(step.stage) ?? step.stage),
    `${(msOf(step.age) / 1e3).toFixed(1)}s`,
    step.worker || "-",
    `${step.waitingCalls}`,
  ]);
  return table([["KEY", "STEP", "STAGE", "AGE", "PROCESS", "WAITING CALLS"], ...rows]);
}

export function stepJson(step: RunningStep) {
  const { key, kind, name, id, stage, isAbandoned, worker, owner, deployment, waitingCalls } = step;
  return {
    key,
    kind,
    name: name || null,
    ...(id !== "" && { id }),
    stage,
    isAbandoned,
    ageMs: msOf(step.age),
    worker: worker || null,
    owner: owner || null,
    deployment,
    waitingCalls,
  };
}

export function problemText({ problem, fix }: StepProblem): string {
  return `${problem}: ${fix}`;
}

export function problemJson({ kind, key, node, problem, fix }: StepProblem) {
  return { kind, ...(key !== "" && { key }), ...(node !== "" && { node }), problem, fix };
}

/** Says which nodes' steps are missing, beside the silent ones; null if none are. */
export function missingStepsNote({
  unreported,
}: Pick<ListRunningStepsResponse, "unreported">): string | null {
  const older = unreported.filter(({ cause }) => cause === "older").map(({ address }) => address);
  if (older.length === 0) return null;
  const others = older.length > 1 ? ` and ${older.length - 1} more` : "";
  return `the steps at ${older[0]}${others} are not shown, since 0.11.0 reports none`;
}

function msOf(duration: Duration | undefined): number {
  return duration === undefined ? 0 : durationMs(duration);
}
