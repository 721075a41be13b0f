// Each fault of a worker, a node or the database at each point of an activity's way, from its start to `done` or `failed`.
// Cancellations and deletions are cuts too. The short form gives each fault one point, in one of the tests.
import { setDefaultTimeout, test } from "bun:test";
import { LONG } from "../../kit/long.ts";
import { CUT_ACTIVITIES } from "../activities/cut-activities.ts";
import { CUT_FAULTS } from "../activities/cut-faults.ts";
import { listActivityCuts } from "../activities/run-cuts.ts";
import { STEPPED_TEST_TIMEOUT_MS } from "../timeout.ts";
import { expectCleanCuts } from "../workers/cut-cases.ts";

setDefaultTimeout(STEPPED_TEST_TIMEOUT_MS);

const SUBJECTS = Object.entries(CUT_ACTIVITIES);
/** A prime, so the faults of the short form get different points. */
const STRIDE = 7;

for (const [position, [name, activities]] of SUBJECTS.entries()) {
  test(`${name}: no fault at any point breaks a promise`, () => {
    const cases = listActivityCuts(activities, CUT_FAULTS).flatMap((ofFault, index) => {
      const isChosen = (_: unknown, point: number) =>
        index % SUBJECTS.length === position && point === (STRIDE * index) % ofFault.length;
      return LONG ? ofFault : ofFault.filter(isChosen);
    });
    expectCleanCuts(name, cases);
  });
}
