import { NO_LINK_FAULTS } from "../attach/node-link.ts";
import { FAULT_MS } from "../workers/cut-faults.ts";
import { NODE_FAULTS } from "../workers/node-faults.ts";
import type { SimulatedNode } from "../world/cluster.ts";
import { NO_STORE_FAULTS, type StoreFaults } from "../world/store.ts";
import type { ActivityWorker } from "./activity-worker.ts";
import type { ActivityWorld } from "./activity-world.ts";
import { type Conditions, LOCK_LEASE_MS, TAKEOVER_MS } from "./history.ts";
import type { Order } from "./order-actor.ts";

/** The parts of a run that a fault may hit. */
export interface CutScene {
  readonly world: ActivityWorld;
  readonly key: string;
  readonly worker: ActivityWorker;
  readonly leader: SimulatedNode;
  readonly owner: SimulatedNode;
  /** Gets the worker's calls until it has a fault. */
  readonly forwarder: SimulatedNode;
  /** Sends the calls, and has no fault. */
  readonly sender: SimulatedNode;
}

export interface CutFault extends Pick<Conditions, "mayLoseLocks" | "crashes"> {
  readonly name: string;
  readonly lastsMs: number;
  /** Starts the fault. May return a function that ends it. */
  inject(scene: CutScene): (() => void) | undefined;
}

const HARMLESS = { mayLoseLocks: false, crashes: "none", lastsMs: FAULT_MS.long } as const;
const OUTAGE = { ...HARMLESS, mayLoseLocks: true, lastsMs: 1.5 * LOCK_LEASE_MS } as const;
const CRASH = { ...OUTAGE, crashes: "any", lastsMs: TAKEOVER_MS } as const;

function cutLink(way: "requests" | "responses"): CutFault["inject"] {
  return ({ worker: { link } }) => {
    link[way] = { ...NO_LINK_FAULTS, loss: 1 };
    return () => (link[way] = NO_LINK_FAULTS);
  };
}

function ofDatabase(fault: Partial<StoreFaults>): CutFault["inject"] {
  return ({ world: { cluster } }) => {
    Object.assign(cluster.storeFaults, fault);
    return () =>
      fault.down ? cluster.heal() : Object.assign(cluster.storeFaults, NO_STORE_FAULTS);
  };
}

function ofCaller(order: Order): CutFault["inject"] {
  return ({ world, key, sender }) => void world.place(key, order, sender.core);
}

function faultsOfNode(role: "leader" | "owner" | "forwarder"): CutFault[] {
  return Object.entries(NODE_FAULTS).flatMap(([what, begin]) => {
    if (what === "gives up its keys" && role !== "owner") return [];
    const fault: CutFault = {
      ...HARMLESS,
      name: `the ${role} ${what}`,
      inject: (scene) => begin(scene.world.cluster, scene[role]),
    };
    const restart = { name: `${fault.name}, and restarts at once`, lastsMs: FAULT_MS.short };
    return what === "is killed" ? [fault, { ...fault, ...restart }] : [fault];
  });
}

export const CUT_FAULTS: readonly CutFault[] = [
  { ...CRASH, name: "the worker is killed", inject: ({ worker }) => void worker.crash() },
  {
    ...CRASH,
    name: "the worker is killed, and its connections stay open",
    inject: ({ worker }) => void worker.machine.kill(),
  },
  { ...HARMLESS, name: "the worker closes", inject: ({ worker }) => void worker.close() },
  {
    ...CRASH,
    name: "the worker pauses",
    inject({ worker: { machine } }) {
      machine.pause();
      return () => machine.resume();
    },
  },
  { ...CRASH, name: "the worker loses its requests", inject: cutLink("requests") },
  { ...CRASH, name: "the worker loses its responses", inject: cutLink("responses") },
  {
    ...HARMLESS,
    name: "the worker's connections break",
    inject: ({ worker }) => void worker.link.breakStream(),
  },
  ...faultsOfNode("leader"),
  ...faultsOfNode("owner"),
  ...faultsOfNode("forwarder"),
  { ...OUTAGE, name: "the database is silent", inject: ofDatabase({ down: true }) },
  { ...OUTAGE, name: "the database refuses all calls", inject: ofDatabase({ refusal: 1 }) },
  {
    ...HARMLESS,
    name: "the database briefly refuses all calls",
    lastsMs: FAULT_MS.short,
    inject: ofDatabase({ refusal: 1 }),
  },
  {
    ...OUTAGE,
    name: "the database loses some responses",
    lastsMs: FAULT_MS.short,
    inject: ofDatabase({ lostReply: 1 }),
  },
  { ...HARMLESS, name: "a call cancels the activity", inject: ofCaller({ cancel: [0] }) },
  { ...HARMLESS, name: "a call deletes the actor", inject: ofCaller({ end: "delete" }) },
  {
    ...HARMLESS,
    name: "an operator erases the actor",
    inject({ world, key, sender }) {
      world.recorder.removals.push({ key, at: world.now });
      void world.tolerate(sender.core.actors.erase(key, { timeoutMs: 5_000 }));
      return undefined;
    },
  },
  {
    ...HARMLESS,
    name: "an operator deletes the state, and a call creates it again",
    inject({ world, key, sender }) {
      world.recorder.removals.push({ key, at: world.now });
      const removed = sender.core.log.writer.remove("delete", key, { directWrite: true });
      const start = [{ name: "sync", workMs: 100, runs: ["return"] }] as const;
      void world.tolerate(removed).then(() => world.place(key, { start }, sender.core));
      return undefined;
    },
  },
];
