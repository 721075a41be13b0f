// Judges the running steps. The node writes these texts, so `doctor`, `status`, the dashboard and clients all give the same advice.
import type { MessageInitShape } from "@bufbuild/protobuf";
import { type Duration, durationMs } from "@bufbuild/protobuf/wkt";
import type {
  FullWorker,
  ListRunningStepsResponse,
  RunningStep,
  StepProblemSchema,
  UnreportedNode,
} from "../../gen/hedgerow/v1/hedgerow_pb.ts";
import { describeStepHandler } from "../../portable/actors/step-names.ts";
import type { Deployment } from "./node-steps.ts";

/** Milliseconds after which a handler hangs, if its signal has aborted. Most handlers end at their signals. */
const HUNG_MS = 2_000;
/** Milliseconds after which a handler is slow, if a call waits for it. */
const SLOW_MS = 5_000;
/** Milliseconds after which a wait for a worker, a slot or the database is a problem. */
const WAIT_MS = 2_000;
/** Milliseconds for which the same handlers must fill a worker. A healthy burst fills it for a moment. */
const FULL_MS = 1_000;
/** A queue is long if it has `calls` calls, or if `slowCalls` wait and the first has waited for `waitMs`. */
const LONG_QUEUE = { calls: 100, slowCalls: 3, waitMs: 1_000 } as const;

type Problem = MessageInitShape<typeof StepProblemSchema>;
type View = Pick<ListRunningStepsResponse, "steps" | "fullWorkers" | "unreported">;

export const SILENT_FIX =
  'if its process is paused, resume it, as with "kill -CONT"; otherwise end it, as with "kill -9", and start it again, or repair its network';
const END_HUNG_FIX = 'end the handlers that hang, which "hedgerow status" lists';
const HUNG_FIX = "and give the handler's own calls a timeout";

/** How each deployment gets more handlers. */
const CAPACITY_FIXES: Readonly<Record<Deployment, string>> = {
  worker:
    "start more workers, or give them more threads with max_handler_threads or Django's THREADS",
  sidecar: "give the service more threads with max_handler_threads, or run more pods",
  callback: "raise --callback-concurrency, or run more pods",
  library: "run more nodes",
};

/** How each deployment runs more alarms and queued calls at once. */
const SLOT_FIXES: Readonly<Record<Deployment, string>> = {
  worker: "start more workers",
  sidecar: "run more pods",
  callback: "raise --callback-concurrency, or run more pods",
  library: "run more nodes",
};

/** Returns the problems with their fixes, causes before their effects. Steps with one cause share a problem. */
export function findStepProblems({ steps, fullWorkers, unreported }: View): Problem[] {
  const byKind = Map.groupBy(steps, troubleOf);
  const problemsOf = (kind: keyof typeof RULES): Problem[] => {
    const { groupOf, explain, isWarning } = RULES[kind];
    return [...Map.groupBy(byKind.get(kind) ?? [], groupOf).values()].map((alike) => {
      const step = alike[0] as RunningStep;
      const [problem, fix] = explain(step);
      const others = alike.length > 1 ? ` (and ${alike.length - 1} more like it)` : "";
      return { kind, key: step.key, problem: problem + others, fix, isWarning };
    });
  };
  const hasWaiting = steps.some((step) => step.stage === "worker");
  return [
    ...unreported.flatMap(nodeProblems),
    ...problemsOf("database"),
    ...problemsOf("hung"),
    ...fullWorkers.filter(({ fullFor }) => hasWaiting || msOf(fullFor) >= FULL_MS).map(fullProblem),
    ...problemsOf("slow"),
    ...problemsOf("waiting"),
    ...problemsOf("long_queue"),
  ];
}

function troubleOf(step: RunningStep): keyof typeof RULES | null {
  const { kind, stage, isAbandoned, waitingCalls, longestWait } = step;
  const stageMs = msOf(step.stageAge);
  if (stage === "handler" && isAbandoned && stageMs >= HUNG_MS) return "hung";
  // An alarm may take its whole timeout, unless a caller pays for that.
  const isAwaited = kind === "call" || waitingCalls > 0;
  if (stage === "handler" && isAwaited && stageMs >= SLOW_MS) return "slow";
  if (stage === "database" && stageMs >= WAIT_MS) return "database";
  if (stage !== "handler" && stageMs >= WAIT_MS) return "waiting";
  const { calls, slowCalls, waitMs } = LONG_QUEUE;
  const isLong =
    waitingCalls >= calls || (waitingCalls >= slowCalls && msOf(longestWait) >= waitMs);
  return isLong ? "long_queue" : null;
}

interface Rule {
  readonly isWarning: boolean;
  /** Steps with equal texts have one cause. */
  groupOf(step: RunningStep): string;
  explain(step: RunningStep): [problem: string, fix: string];
}

const RULES = {
  hung: {
    isWarning: false,
    groupOf: ({ worker, kind, name }) => `${kind} ${name} ${worker}`,
    explain: (step) => {
      const why = step.kind === "call" ? "its caller has left" : "its attempt has ended";
      return [
        `${describeRun(step)}, although ${why}${describeWaiting(step)}`,
        `if it does not end, restart ${processOf(step)}, ${HUNG_FIX}`,
      ];
    },
  },
  slow: {
    isWarning: true,
    groupOf: ({ worker, kind, name }) => `${kind} ${name} ${worker}`,
    explain: (step) => [
      describeRun(step) + describeWaiting(step),
      `find out what it waits for; if it does not end, restart ${processOf(step)}`,
    ],
  },
  database: {
    isWarning: false,
    groupOf: ({ owner }) => owner,
    explain: (step) => [
      `${describeStep(step)} has waited for the database for ${secondsOf(step.stageAge)} at ${step.owner}${describeWaiting(step)}`,
      "check the database's load and locks, and that node's link to it",
    ],
  },
  waiting: {
    isWarning: true,
    groupOf: ({ stage, kind, name }) => `${stage} ${kind} ${name}`,
    explain: (step) => {
      const deployment = step.deployment as Deployment;
      const waited = `${describeStep(step)} has waited for ${secondsOf(step.stageAge)}`;
      if (step.stage === "memory")
        return [
          `${waited} for memory at ${step.owner}${describeWaiting(step)}`,
          `${END_HUNG_FIX}, or raise the nodes' memory limit`,
        ];
      if (step.stage === "worker")
        return [
          `${waited} for a free worker${describeWaiting(step)}`,
          `${END_HUNG_FIX}, or ${CAPACITY_FIXES[deployment]}`,
        ];
      return [
        `${waited}, since too many other steps run${describeWaiting(step)}`,
        `${END_HUNG_FIX}, raise a lowered limit of concurrent alarms, or ${SLOT_FIXES[deployment]}`,
      ];
    },
  },
  long_queue: {
    isWarning: true,
    groupOf: ({ key }) => key,
    explain: ({ key, kind, name, waitingCalls, longestWait }) => [
      `${waitingCalls} calls wait for ${JSON.stringify(key)}, the first since ${secondsOf(longestWait)}, behind ${describeStepHandler({ kind, name })}`,
      "an actor runs one call at a time, so more workers do not help; call it less often, spread its work over more keys, or make its methods faster",
    ],
  },
} satisfies Record<string, Rule> as Record<
  "hung" | "slow" | "database" | "waiting" | "long_queue",
  Rule
>;

function nodeProblems({ address, cause, isLost }: UnreportedNode): Problem[] {
  if (cause !== "silent") return [];
  const known = { kind: "silent_node", node: address };
  if (!isLost) return [{ ...known, problem: `the node ${address} is silent`, fix: SILENT_FIX }];
  const problem = `the node ${address} is silent, and the cluster goes on without it`;
  const fix = `${SILENT_FIX}; if its machine is gone, this warning ends within an hour`;
  return [{ ...known, problem, fix, isWarning: true }];
}

function fullProblem({ capacity, abandoned, oldest }: FullWorker): Problem {
  const step = oldest as RunningStep;
  const example = `such as ${describeStep(step)} for ${secondsOf(step.age)}`;
  const hung = abandoned === 0 ? "" : `, and ${abandoned} of them have outlasted their timeouts`;
  const problem = `${processOf(step)} is full, since it runs only ${capacity} handlers at once, ${example}${hung}`;
  // More capacity would only fill with further handlers that hang.
  const isStuck = 2 * abandoned >= capacity;
  const fix = isStuck
    ? `restart it, ${HUNG_FIX}`
    : `make the handlers faster, or ${CAPACITY_FIXES[step.deployment as Deployment]}`;
  return { kind: "full_worker", key: step.key, problem, fix, isWarning: !isStuck };
}

function describeRun(step: RunningStep): string {
  return `${describeStep(step)} has run for ${secondsOf(step.stageAge)} in ${processOf(step)}`;
}

function describeStep(step: RunningStep): string {
  return `${describeStepHandler(step)} of ${JSON.stringify(step.key)}`;
}

function describeWaiting({ waitingCalls: count }: RunningStep): string {
  if (count === 0) return "";
  return `, and ${count === 1 ? "1 call waits" : `${count} calls wait`} behind it`;
}

function processOf({ deployment, worker, owner }: RunningStep): string {
  if (deployment === "worker") return worker === "" ? "its worker" : `the worker ${worker}`;
  const beside = owner === "" ? "" : ` beside the node ${owner}`;
  if (deployment === "callback") return `the service${worker && ` at ${worker}`}${beside}`;
  return worker === "" ? `the service${beside}` : `the process ${worker}`;
}

function secondsOf(duration: Duration | undefined): string {
  const ms = msOf(duration);
  return ms < 1_000 ? `${ms} ms` : `${Math.floor(ms / 1e3)} s`;
}

function msOf(duration: Duration | undefined): number {
  return duration === undefined ? 0 : durationMs(duration);
}
