import { describe, expect, test } from "bun:test";
import { LONG } from "../../kit/long.ts";
import { failureOf } from "../../kit/wait.ts";
import { type ClientName, chosenRelease } from "../runner-commands.ts";
import { RunnerPool } from "../runner-pool.ts";
import { type Cell, CELLS, cellNamed, FAULT_AT_MS, isInCi, type Timeline } from "./cells.ts";
import type { NodeState } from "./fake-node.ts";
import { playCell, podCountOf } from "./play-cell.ts";

/** Only a runner that hangs takes this long. */
const CELL_MS = 600_000;

const ONE_LOCK = cellNamed("locks, 1 with two addresses, outlast a frozen node");
const ONE_JOB = cellNamed("jobs, 1 with two addresses, outlast a frozen node");

const bothNodes = (state: NodeState): Timeline[] => Array(2).fill([[FAULT_AT_MS, state]]);

/** Each has a change of a cell, and the failure that it must cause. */
const CONTROLS: readonly (readonly [name: string, cell: Cell, problem: string])[] = [
  [
    "a lock's signal fails its cell",
    { ...ONE_LOCK, nodes: bothNodes({ outage: "frozen" }), maxCallsOfClaim: Infinity },
    'notices "pod1-0 is lost"',
  ],
  [
    "a job's signal fails its cell",
    { ...ONE_JOB, nodes: bothNodes({ outage: "frozen" }), maxCallsOfClaim: Infinity },
    'notices "signaled"',
  ],
  [
    "a lease that ends in the store fails its cell",
    { ...ONE_LOCK, nodes: bothNodes({ forgetsRenewals: true }) },
    "has expired in the store",
  ],
  ["too many calls fail their cell", { ...ONE_LOCK, maxCalls: 1 }, "pod1 has 2 in flight"],
  [
    "too many calls for one claim fail their cell",
    { ...ONE_LOCK, maxCallsOfClaim: 1 },
    "pod1-0 is in 2 at once",
  ],
];

/** Declares a test for each cell, and the negative controls. */
export function testFaults(client: ClientName): void {
  const play = (pool: RunnerPool, cell: Cell) =>
    pool.use(podCountOf(cell), (runners) => playCell(runners, cell));
  const expectFailure = (pool: RunnerPool, cell: Cell, problem: string) => async () =>
    expect(String(await failureOf(play(pool, cell)))).toContain(problem);

  describe(client, () => {
    const pool = new RunnerPool(client, chosenRelease());
    for (const cell of LONG ? CELLS : CELLS.filter((each) => isInCi(each, client)))
      test(cell.name, () => play(pool, cell), CELL_MS);
    for (const [name, cell, problem] of CONTROLS)
      test(`control: ${name}`, expectFailure(pool, cell, problem), CELL_MS);
  });
}
