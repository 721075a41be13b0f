// The cells of the table: each kind of claim, in each number, under each fault, by each route.
import type { ClientName } from "../runner-commands.ts";
import type { NodeState } from "./fake-node.ts";
import type { ClaimKind } from "./lease-store.ts";

/** A node's states, each with the simulated millisecond at which it begins. Before the first, the node is healthy. */
export type Timeline = readonly (readonly [fromMs: number, state: NodeState])[];

export interface Cell {
  readonly name: string;
  readonly kind: ClaimKind;
  /** Number of claims of each pod. */
  readonly count: number;
  /** The timelines of the nodes "a" and "b". */
  readonly nodes: readonly Timeline[];
  /** With "addresses" one pod has the address of each node, and begins at "a". Two pods share a "balancer". */
  readonly route: "addresses" | "balancer";
  /**
   * Maximum calls in flight of one pod that no later success has overtaken. Each call of a batch counts, and a call that
   * renews many claims counts once.
   */
  readonly maxCalls: number;
  /** Maximum calls in flight that name the same claim. */
  readonly maxCallsOfClaim: number;
}

/** By then each claim has been renewed, and has found its way to be renewed. */
export const FAULT_AT_MS = 3_000;
/** A claim that the last change of a timeline has cut off expires before this time. */
export const END_AT_MS = 20_000;

// The limits of src/client/lease/DESIGN.md.
/** A renewal leaves after each 1/32 of the lease, and times out after half of it. The client aborts it a moment later. */
const MAX_CALLS_OF_CLAIM = 17;
const MAX_DUPLICATES = 256;
/** A group may send a request in each quarter of the lease, which times out after half of it. */
const MAX_OTHER_REQUESTS = 2;
/** 300 jobs need two shared calls. At a node that refuses groups each claim needs its own. */
const MAX_GROUPS = 2;

const REFUSING: NodeState = { refusesGroups: true };
const KILLED: NodeState = { outage: "killed" };
const FROZEN: Timeline = [[FAULT_AT_MS, { outage: "frozen" }]];
const SLOW: Timeline = [[FAULT_AT_MS, { delayMs: 1_500 }]];
const SLOW_REFUSING: Timeline = [
  [0, REFUSING],
  [FAULT_AT_MS, { ...REFUSING, delayMs: 1_500 }],
];

/** The node is down for 2 s, and then refuses groups. */
const rolledBackAt = (ms: number): Timeline => [
  [ms, KILLED],
  [ms + 2_000, REFUSING],
];

const FAULTS: Readonly<Record<string, Cell["nodes"]>> = {
  "a frozen node": [FROZEN, []],
  "a killed node": [[[FAULT_AT_MS, KILLED]], []],
  "a stopping node": [
    [
      [FAULT_AT_MS, { isLeaving: true }],
      [FAULT_AT_MS + 1_200, { isLeaving: true, fails: { error: "stopped" } }],
      [FAULT_AT_MS + 5_000, KILLED],
    ],
    [],
  ],
  "a node that refuses groups": [[[0, REFUSING]], []],
  "a rollback": [rolledBackAt(FAULT_AT_MS), rolledBackAt(FAULT_AT_MS + 4_000)],
  "a node without its database": [[[FAULT_AT_MS, { fails: { error: "unavailable" } }]], []],
  "a frozen node among nodes that refuse groups": [[[0, REFUSING], ...FROZEN], [[0, REFUSING]]],
  "slow nodes": [SLOW, SLOW],
  "slow nodes that refuse groups": [SLOW_REFUSING, SLOW_REFUSING],
};

const ROUTES = { addresses: "with two addresses", balancer: "behind a balancer" } as const;

export const CELLS: readonly Cell[] = Object.entries(FAULTS).flatMap(([fault, nodes]) =>
  (["lock", "permit", "job"] as const).flatMap((kind) =>
    [1, 17, 300].flatMap((count) =>
      (["addresses", "balancer"] as const).map((route) => ({
        name: `${kind}s, ${count} ${ROUTES[route]}, outlast ${fault}`,
        ...{ kind, count, nodes, route },
        maxCalls:
          MAX_DUPLICATES + MAX_OTHER_REQUESTS * (hasRefusingNode(nodes) ? count + 1 : MAX_GROUPS),
        maxCallsOfClaim: MAX_CALLS_OF_CLAIM,
      })),
    ),
  ),
);

/** The cheap cells, and those in which pods fall into step. The extended suite has all. */
export function isInCi({ kind, count, nodes, route }: Cell, client: ClientName): boolean {
  if (route === "addresses") return count === 1 || (count === 17 && kind !== "permit");
  if (!nodes.flat().some(([, { outage }]) => outage === "frozen")) return false;
  if (count === 17) return !hasRefusingNode(nodes);
  return count === 300 && kind === "lock" && !client.startsWith("Python"); // its runner is slow
}

function hasRefusingNode(nodes: Cell["nodes"]): boolean {
  return nodes.flat().some(([, { refusesGroups }]) => refusesGroups);
}

export function cellNamed(name: string): Cell {
  const cell = CELLS.find((each) => each.name === name);
  if (cell === undefined) throw new Error(`no cell is named "${name}"`);
  return cell;
}
