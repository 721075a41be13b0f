import type { Game } from "../scenarios/step-story.ts";
import { LEASE_MS } from "../scenarios/world.ts";
import type { WorkerCut } from "./cut-cases.ts";
import { type CutFault, FAULT_MS } from "./cut-faults.ts";
import { type CutLayout, type CutStep, WorkerCutStory } from "./cut-story.ts";
import { LeftoverChecker } from "./leftover-checker.ts";
import { shardTokensOf } from "./shard-tokens.ts";
import { SHARDS } from "./worker-story.ts";

/** Milliseconds within which the step must be done. A lost request costs an attempt its timeout of 30 s. */
const DONE_WITHIN_MS = 45_000;
/** The lines of the trace that belong to a step's way, before and after its handler has ended. */
const WAY_OUT =
  /DeliverToOwner$|RingAlarms$|TakeQueuedKeys reply|next calls|a call|commit|RunStep$|WatchAttachment response|the handler/;
const WAY_BACK = /FinishDeliveries|ForwardWorkerCall|RunStep reply|commit|DeliverToOwner reply/;
/** The errors after which a step may have been stored. */
const UNKNOWN_CODES: readonly string[] = ["timeout", "outcome_unknown"];

const VIOLATIONS_OF = {
  message: messageViolations,
  alarm: alarmViolations,
  "queued call": queuedViolations,
} as const;

/** One fault just before one point of the step's way. */
interface Cut {
  readonly fault: CutFault;
  readonly point: number;
}

/**
 * Runs a step without a fault, to list the points of its way. Returns one case for each fault and each point. Each case has
 * the same history up to its point. With `isWayOutOnly`, the points after the handler's work are left out.
 */
export function listWorkerCuts(
  layout: CutLayout,
  step: CutStep,
  faults: readonly CutFault[],
  isWayOutOnly = false,
): WorkerCut[][] {
  const uncut = run(layout, step, null, false);
  if (uncut.violations.length > 0) throw new Error(`without a fault: ${uncut.violations}`);
  const points = uncut.points.slice(
    0,
    isWayOutOnly ? uncut.points.indexOf("the handler ends") : undefined,
  );
  return faults.map((fault) =>
    points.map((what, point) => {
      const name = `point ${point} (${what}): ${fault.name}`;
      return {
        name,
        run(keepLines = false) {
          const result = run(layout, step, { fault, point }, keepLines);
          if (result.points[point] !== what)
            throw new Error(`${name}: the run has left its history`);
          return result;
        },
      };
    }),
  );
}

function run(layout: CutLayout, step: CutStep, cut: Cut | null, keepLines: boolean) {
  const leftovers = new LeftoverChecker();
  const story = new WorkerCutStory(layout, step, leftovers, keepLines);
  const { cluster, key, worker } = story;
  const { scheduler, trace } = cluster;
  const tokens = shardTokensOf(cluster, SHARDS);
  const points: string[] = [];
  let calmAt = cut === null ? 0 : Infinity;
  followWay(story, (what) => {
    if (points.push(what) - 1 !== cut?.point) return;
    trace.add(story.now, `fault: ${cut.fault.name}`);
    worker.route.home = worker.route.via = undefined;
    scheduler.after(cut.fault.lastsMs, cut.fault.inject(story));
    story.startRivals(FAULT_MS.long);
    calmAt = story.now + FAULT_MS.long + 1_000;
  });
  let isStored = false;
  cluster.database.observe({
    erased() {},
    inserted: (rows) => (isStored ||= rows.some((row) => row.key === key)),
  });
  story.begin();
  const isDone = () =>
    story.now >= calmAt &&
    {
      message: story.result !== null,
      alarm: isStored,
      "queued call": cluster.inbox.waiting.length === 0,
    }[step.kind];
  const hasEnded = scheduler.runUntilDone(story.now + DONE_WITHIN_MS, isDone);
  story.pass(10); // the last responses arrive
  const lastError = cut && story.outcome(story.call("look", DONE_WITHIN_MS)).error;
  const hasMoved = cut?.fault.hits === "worker" && shardTokensOf(cluster, SHARDS) !== tokens;
  const violations = [
    ...(hasEnded ? [] : [`the step is not done after ${DONE_WITHIN_MS} ms`]),
    ...(lastError ? [`after the fault a call ended with ${lastError.message}`] : []),
    ...(hasMoved ? ["a fault of a worker has moved a shard or the leadership"] : []),
    ...VIOLATIONS_OF[step.kind](story, cut?.fault),
    ...story.overlaps.violations,
    ...story.wrong,
  ];
  // An attachment that its worker has given up keeps its steps until it expires.
  if (leftovers.checkIdleWorkers(cluster).length > 0) {
    story.pass(LEASE_MS);
    violations.push(...leftovers.checkIdleWorkers(cluster));
  }
  return { points, violations, lines: trace.lines };
}

function messageViolations(story: WorkerCutStory, fault: CutFault | undefined): string[] {
  const { result, key } = story;
  const { moves = 0 } = story.read<Game>(key) ?? {};
  const allowed = result === "replied" ? [1] : UNKNOWN_CODES.includes(result ?? "") ? [0, 1] : [0];
  const mustSucceed = fault === undefined || fault.isPlanned || fault.hits === "path";
  return [
    ...(allowed.includes(moves) ? [] : [`45 ${moves} effects after ${result}`]),
    ...(mustSucceed && result !== "replied" ? [`36 failed call: ${result}`] : []),
  ];
}

function alarmViolations(story: WorkerCutStory, fault: CutFault | undefined): string[] {
  const { key } = story;
  const { rings = 0 } = story.read<Game>(key) ?? {};
  return [
    ...(rings === 1 && story.alarmOf(key) === null ? [] : [`46 stored ${rings} times`]),
    ...chargeViolations(story, fault, 48),
  ];
}

function queuedViolations(story: WorkerCutStory, fault: CutFault | undefined): string[] {
  const { moves = 0 } = story.read<Game>(story.key) ?? {};
  return [
    ...(moves === 1 ? [] : [`51 stored ${moves} times`]),
    ...chargeViolations(story, fault, 51),
  ];
}

function chargeViolations(
  { attempts }: WorkerCutStory,
  fault: CutFault | undefined,
  promise: number,
): string[] {
  const isCharged = fault?.isPlanned && attempts.some((attempt) => attempt > 1);
  return isCharged ? [`${promise} charged: attempts ${attempts.join()}`] : [];
}

/** Calls `onPoint` just before each point of the step's way. */
function followWay({ cluster: { trace } }: WorkerCutStory, onPoint: (what: string) => void): void {
  const add = trace.add.bind(trace);
  let way = WAY_OUT;
  trace.add = (now, line) => {
    add(now, line);
    if (line.startsWith("fault: ") || !way.test(line)) return;
    if (line === "the handler begins") way = /the handler/;
    if (line === "the handler ends") way = WAY_BACK;
    onPoint(line);
  };
}
