import { isUp, type SimulatedCluster, type SimulatedNode } from "../world/cluster.ts";
import { usualLength } from "../world/faults.ts";
import type { Prng } from "../world/prng.ts";
import { NO_STORE_FAULTS } from "../world/store.ts";
import { KEYS } from "./handlers.ts";

/** Milliseconds in which a restart loses the calls and responses on their way. */
const BREAK_MS = 10;

interface Target {
  readonly cluster: SimulatedCluster;
  readonly prng: Prng;
  /** The owner of a key. */
  readonly victim: SimulatedNode;
}

/** Each starts a fault, and returns a function that ends it. */
const FAULTS: Readonly<Record<string, (target: Target) => () => void>> = {
  move({ victim: { core, machine } }) {
    // Other faults may prevent either call. The node acts on its choice all the same.
    const participate = (does: boolean) =>
      machine.arrive(() => void core.owners.participate(does).catch(() => {}));
    participate(false);
    return () => participate(true);
  },
  "step-down"({ victim: { core } }) {
    core.handover.stepDown({}).catch(() => {}); // other faults may prevent it
    return () => {};
  },
  /** The owner keeps trying its commits while its keys move. */
  "owner cut off from all"({ cluster, victim }) {
    cluster.partition([victim], false);
    cluster.storeFaults.cutOff = new Set([victim.address]);
    return () => {
      cluster.network.healAll();
      cluster.storeFaults.cutOff = NO_STORE_FAULTS.cutOff;
    };
  },
  /** Leases go on meanwhile. The longest delay outlasts all retries, so the outcome of a commit is unknown. */
  "late commits"({ cluster: { storeFaults }, prng }) {
    const late = prng.pick([["commit"], ["commit answer"], ["commit answer", "look up answer"]]);
    const delayMs = prng.pick([500, 3_000, 12_000]);
    storeFaults.lateMs = (_, what) => (late.includes(what) ? delayMs : 0);
    return () => {
      storeFaults.lateMs = NO_STORE_FAULTS.lateMs;
    };
  },
  "database restart"({ cluster: { storeFaults, scheduler } }) {
    storeFaults.down = true;
    storeFaults.refusal = 1;
    scheduler.after(BREAK_MS, () => {
      storeFaults.down = false;
    });
    return () => {
      storeFaults.refusal = NO_STORE_FAULTS.refusal;
    };
  },
};

export const OWNER_FAULT_KINDS: readonly string[] = Object.keys(FAULTS);

/** Injects the faults that aim at owners and their commits. All end by `untilMs`. Counts them by kind. */
export function injectOwnerFaults(
  cluster: SimulatedCluster,
  untilMs: number,
  keys: readonly string[] = KEYS,
): ReadonlyMap<string, number> {
  const { scheduler, trace, nodes } = cluster;
  const { leaseMs } = cluster.options;
  const prng = cluster.prng.fork();
  const counts = new Map<string, number>();
  const next = () => {
    if (scheduler.now >= untilMs) return;
    const key = prng.pick(keys);
    const victim = nodes.find((node) => isUp(node) && node.core.owners.messages.owned(key));
    if (victim !== undefined) {
      const [name, begin] = prng.pick(Object.entries(FAULTS));
      const lastsMs = Math.min(usualLength(prng) * leaseMs, untilMs - scheduler.now);
      trace.add(scheduler.now, `${name} for ${lastsMs.toFixed(0)} ms, victim ${victim.address}`);
      counts.set(name, (counts.get(name) ?? 0) + 1);
      scheduler.after(lastsMs, begin({ cluster, prng, victim }));
    }
    scheduler.after(prng.between(0.5, 3) * leaseMs, next);
  };
  scheduler.after(prng.between(0.5, 3) * leaseMs, next);
  return counts;
}
