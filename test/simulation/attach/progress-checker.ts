import type { SimulatedCluster, SimulatedNode } from "../world/cluster.ts";
import type { Prng } from "../world/prng.ts";
import { CrashLoop } from "./crash-loop.ts";
import { GRANTS, type Grant, type Grantee, nameOf } from "./grant-checker.ts";
import type { Services } from "./services.ts";

/** Time from the last fault until the service must lead and own all keys. */
export const RECOVERY_MS = 20_000;
/** Maximum time of the last messages. */
const LAST_MESSAGES_MS = 10_000;
/** Time for which healthy processes must hold all grants beside a crash loop. */
const UNDISTURBED_MS = 10_000;
/** Time until they must have done so. After crashes at its own node, a healthy process may wait for a minute. */
const CRASH_LOOP_MS = 70_000;
const POLL_MS = 100;

/** Checks that healthy processes lead, own all keys and handle messages after the faults have healed. */
export class ProgressChecker {
  /** Number of crash loops that were checked. */
  crashLoops = 0;

  constructor(
    private readonly cluster: SimulatedCluster,
    private readonly services: Services,
  ) {}

  /** Checks that a node leads. If the service runs anywhere, it must hold every grant, and reply. */
  checkRecovery(): string[] {
    const { grantees, processes } = this.services;
    const when = `${RECOVERY_MS} ms after the last fault`;
    if (this.cluster.leaders().length === 0) return [`no node leads ${when}`];
    const stuck = processes.filter(({ isRunning }) => !isRunning);
    if (stuck.length > 0)
      return stuck.map(({ name }) => `${name} still attaches or closes ${when}`);
    if (grantees.length === 0) return [];
    const free = freeGrants(grantees);
    if (free.length > 0) return free.map((grant) => `no process holds ${nameOf(grant)} ${when}`);
    return this.#checkReplies(grantees, when);
  }

  /** Starts a crash loop at one node, beside its processes or in their place. The healthy ones must do all work. */
  checkBesideCrashLoop(prng: Prng): string[] {
    const { cluster, services } = this;
    const { scheduler } = cluster;
    const nodes = cluster.nodes.filter(({ core }) => core.attachServer !== null);
    const leader = nodes.find(({ core }) => core.isLeader);
    const node = leader !== undefined && prng.chance(0.7) ? leader : prng.pick(nodes);
    const local = services.processes.filter((process) => process.node === node);
    const mayReplace = local.length < services.grantees.length;
    if (mayReplace && prng.chance(0.7)) for (const process of local) process.crash();
    const healthy = services.grantees;
    if (healthy.length === 0) return [];

    this.crashLoops++;
    using _ = new CrashLoop(scheduler, prng.between(300, 3_000), () => services.start(node));
    const when = `beside a crash loop at ${node.address}`;
    const disturbed = this.#disturbedGrants(healthy);
    if (disturbed.length > 0)
      return disturbed.map((grant) => `no healthy process keeps ${nameOf(grant)} ${when}`);
    return this.#checkReplies(healthy, when);
  }

  /** Passes time until `healthy` have held each grant for UNDISTURBED_MS. Returns the grants for which they never do. */
  #disturbedGrants(healthy: readonly Grantee[]): Grant[] {
    const { scheduler } = this.cluster;
    const end = scheduler.now + CRASH_LOOP_MS;
    const freeAt = new Map(GRANTS.map((grant) => [grant, scheduler.now]));
    for (;;) {
      scheduler.runUntil(scheduler.now + POLL_MS);
      for (const grant of freeGrants(healthy)) freeAt.set(grant, scheduler.now);
      const disturbed = [...freeAt].filter(([, at]) => scheduler.now - at < UNDISTURBED_MS);
      if (disturbed.length === 0 || scheduler.now >= end) return disturbed.map(([grant]) => grant);
    }
  }

  /** Sends a message for each grant whose holder has handlers. */
  #checkReplies(holders: readonly Grantee[], when: string): string[] {
    const { scheduler, nodes } = this.cluster;
    const { processes, messages, counters } = this.services;
    const idle = processes.filter((each) => holders.includes(each) && !each.hasHandlers);
    counters.timeoutMs = LAST_MESSAGES_MS; // a commit from the time of the faults may still delay writes
    const sent = messages.sendToEach((nodes[0] as SimulatedNode).core, freeGrants(idle));
    const haveEnded = () => sent.values().every(({ outcome }) => outcome !== null);
    scheduler.runUntilDone(scheduler.now + LAST_MESSAGES_MS, haveEnded);
    const failed = [...sent].filter(([, { outcome }]) => outcome !== "ok");
    return failed.map(
      ([grant, { outcome }]) => `a message to ${nameOf(grant)} ${when}: ${outcome}`,
    );
  }
}

/** The grants that none of these grantees holds. */
function freeGrants(grantees: readonly Grantee[]): Grant[] {
  return GRANTS.filter((grant) => grantees.every((each) => each.token(grant) === null));
}
