import { FAULT_MS } from "../workers/cut-faults.ts";
import type { WorkerCut } from "../workers/cut-cases.ts";
import type { SimulatedNode } from "../world/cluster.ts";
import { ActivityWorld } from "./activity-world.ts";
import type { CutActivities } from "./cut-activities.ts";
import type { CutFault, CutScene } from "./cut-faults.ts";
import { type Conditions, PREFIX } from "./history.ts";
import type { Order } from "./order-actor.ts";

/** The simulated times at which the worker starts, and the activity. An earlier close of the worker would count as a crash. */
const AT_MS = { worker: 500, start: 4_000 } as const;
/** The lines of the trace that belong to an activity's way. */
const WAY = /DeliverToOwner|RunStep|Activit|store (commit|acquire|release)|step \d|the attempt/;

/** One fault, just before the first point that fits. */
interface Cut {
  readonly fault: CutFault;
  isPoint(line: string, position: number): boolean;
}

/**
 * Runs an activity without a fault, to list the points of its way from its start to `done` or `failed`. Returns one case for
 * each fault and each point. Each case has the same history up to its point.
 */
export function listActivityCuts(
  activities: CutActivities,
  faults: readonly CutFault[],
): WorkerCut[][] {
  const uncut = runActivities(activities, null);
  if (uncut.violations.length > 0) throw new Error(`without a fault: ${uncut.violations}`);
  const last = uncut.points.findIndex((what) => activities.lastPoint?.test(what));
  const points = last < 0 ? uncut.points : uncut.points.slice(0, last + 1);
  return faults.map((fault) =>
    points.map((what, point) => {
      const name = `point ${point} (${what}): ${fault.name}`;
      return {
        name,
        run(keepLines = false) {
          const result = runActivities(
            activities,
            { fault, isPoint: (_, at) => at === point },
            keepLines,
          );
          if (result.points[point] !== what)
            throw new Error(`${name}: the run has left its history`);
          return result;
        },
      };
    }),
  );
}

/** Runs the activities, with at most one fault, until all have ended. */
export function runActivities(
  { order, cancelAfterMs }: CutActivities,
  cut: Cut | null,
  keepLines = false,
) {
  using world = new ActivityWorld(1, { nodes: 4, postgres: true, keepLines });
  const scene = setUp(world);
  const { key, sender } = scene;
  const { scheduler, trace } = world.cluster;
  const points: string[] = [];
  let calmAt = cut === null ? 0 : Infinity;
  const add = trace.add.bind(trace);
  trace.add = (now, line) => {
    add(now, line);
    if (!WAY.test(line)) return;
    points.push(line);
    if (calmAt < Infinity || !cut?.isPoint(line, points.length - 1)) return;
    add(now, `fault: ${cut.fault.name}`);
    const end = cut.fault.inject(scene);
    if (end !== undefined) scheduler.after(cut.fault.lastsMs, end);
    scheduler.after(0, () => world.start([sender.address]));
    calmAt = now + cut.fault.lastsMs;
  };
  world.place(key, order, sender.core);
  if (cancelAfterMs !== undefined)
    scheduler.after(cancelAfterMs, () => world.place(key, { cancel: [0] }, sender.core));
  const isCalm = () =>
    world.now >= calmAt && world.recorder.calls.every(({ endedAt }) => endedAt < Infinity);
  scheduler.runUntilDone(world.now + 10 * FAULT_MS.long, isCalm);
  world.settle();
  const conditions = cut === null ? uncutConditionsOf(order) : { ...cut.fault, hasFaults: true };
  const history = world.recorder.history(conditions);
  return { points, history, violations: world.violations(conditions), lines: trace.lines };
}

function uncutConditionsOf({ start = [] }: Order): Conditions {
  const kills = start.some(({ runs }) => runs.includes("kill"));
  return { hasFaults: kills, mayLoseLocks: false, crashes: kills ? "by activities" : "none" };
}

function setUp(world: ActivityWorld): CutScene {
  const { cluster } = world;
  cluster.scheduler.runUntil(AT_MS.worker);
  const [leader] = cluster.leaders() as [SimulatedNode];
  const [owner, forwarder, sender] = cluster.nodes.filter((node) => node !== leader) as [
    SimulatedNode,
    SimulatedNode,
    SimulatedNode,
  ];
  const worker = world.start([forwarder.address, sender.address]);
  cluster.scheduler.runUntil(AT_MS.start);
  const keys = Array.from({ length: 100 }, (_, number) => PREFIX + number);
  const key = keys.find((each) => owner.core.owners.messages.owned(each) !== null) as string;
  return { world, key, worker, leader, owner, forwarder, sender };
}
