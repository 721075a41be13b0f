import { NO_LINK_FAULTS } from "../attach/node-link.ts";
import { LEASE_MS } from "../scenarios/world.ts";
import type { CutLayout, WorkerCutStory } from "./cut-story.ts";
import { NODE_FAULTS } from "./node-faults.ts";

/** Milliseconds of a long fault, in which keys move and attachments expire, and of a short one, in which neither happens. */
export const FAULT_MS = { long: 2 * LEASE_MS, short: 50 } as const;

export interface CutFault {
  readonly name: string;
  readonly lastsMs: number;
  /** "worker": no shard may move. "path": the message must succeed, since neither its owner nor its worker has a fault. */
  readonly hits: "worker" | "path" | "owner";
  /** Whether the message must succeed, and no attempt may count. */
  readonly isPlanned?: boolean;
  /** Starts the fault, and returns the function that ends it. */
  inject(story: WorkerCutStory): () => void;
}

const NOTHING = () => {};

function ofWorker(
  name: string,
  inject: (story: WorkerCutStory) => (() => void) | undefined,
): CutFault {
  return {
    name: `the worker ${name}`,
    lastsMs: FAULT_MS.long,
    hits: "worker",
    inject: (story) => inject(story) ?? NOTHING,
  };
}

function cutLink(way: "requests" | "responses") {
  return ({ worker: { link } }: WorkerCutStory) => {
    link[way] = { ...NO_LINK_FAULTS, loss: 1 };
    return () => {
      link[way] = NO_LINK_FAULTS;
    };
  };
}

const WORKER_FAULTS: readonly CutFault[] = [
  ofWorker("is killed", ({ worker }) => void worker.crash()),
  ofWorker("is killed, and its stream stays open", ({ worker }) => void worker.machine.kill()),
  { ...ofWorker("closes", ({ worker }) => void worker.close()), isPlanned: true },
  ofWorker("pauses", ({ worker: { machine } }) => {
    machine.pause();
    return () => machine.resume();
  }),
  ofWorker("loses its requests", cutLink("requests")),
  ofWorker("loses its responses", cutLink("responses")),
  ofWorker("loses its stream", ({ worker }) => void worker.link.breakStream()),
];

function faultsOfNode(role: "owner" | "home" | "forwarder"): CutFault[] {
  return Object.entries(NODE_FAULTS).flatMap(([what, begin]) => {
    const isMove = what === "gives up its keys";
    if (isMove && role !== "owner") return [];
    const fault: CutFault = {
      name: `the ${role} ${what}`,
      lastsMs: FAULT_MS.long,
      hits: role === "owner" ? role : "path",
      isPlanned: isMove || what === "stops",
      inject: (story) => begin(story.cluster, story[role]),
    };
    const restart = { name: `${fault.name}, and restarts at once`, lastsMs: FAULT_MS.short };
    return what === "is killed" ? [fault, { ...fault, ...restart }] : [fault];
  });
}

/** The ways in which a worker misses a cancellation on its stream. */
const DEAFENINGS: Readonly<Record<string, CutFault["inject"]>> = {
  "the worker loses its responses": cutLink("responses"),
  "a proxy holds back all streams"({ worker }) {
    worker.link.stallStreams(FAULT_MS.long);
    return NOTHING;
  },
};

/** The key leaves its owner just when the worker cannot hear of that. */
const DOUBLE_FAULTS = (["pauses", "stops", "gives up its keys"] as const).flatMap((what) =>
  Object.entries(DEAFENINGS).map(([how, deafen]): CutFault => ({
    name: `${how}, while the key's node ${what}`,
    lastsMs: FAULT_MS.long,
    hits: "owner",
    inject(story) {
      const ends = [deafen(story), NODE_FAULTS[what](story.cluster, story.owner)];
      return () => {
        for (const end of ends) end();
      };
    },
  })),
);

function cutBetween(from: "owner" | "home", to: "owner" | "home", lastsMs: number): CutFault {
  return {
    name: `the ${from} loses its packets to the ${to} for ${lastsMs} ms`,
    lastsMs,
    hits: "owner",
    inject({ cluster: { network }, ...story }) {
      network.cut(story[from].address, story[to].address);
      return () => network.healAll();
    },
  };
}

/** A node with two roles gets each fault once. */
export function cutFaultsOf({ owner, home }: CutLayout): CutFault[] {
  const faults = [
    ...WORKER_FAULTS,
    ...faultsOfNode("owner"),
    ...faultsOfNode("forwarder"),
    ...DOUBLE_FAULTS,
  ];
  if (home === owner) return faults;
  const cuts = Object.values(FAULT_MS).flatMap((ms) => [
    cutBetween("owner", "home", ms),
    cutBetween("home", "owner", ms),
  ]);
  return [...faults, ...faultsOfNode("home"), ...cuts];
}
