// Thousands of jobs are due together, in each client. TEST_SCALE=0.1 gives a short form.
import { missingForCpuLimits } from "../kit/cpu-limit.ts";
import { describeUnless } from "../kit/root.ts";
import { scaled } from "../kit/scaled.ts";
import { POSTGRES } from "../process/stores.ts";
import { JOB_DRIVERS } from "./many-jobs/drivers.ts";
import { LIBRARY, testLoad } from "./many-jobs/due-together.ts";

POSTGRES.describe("jobs that are due together", () => {
  testLoad([...Object.keys(JOB_DRIVERS), LIBRARY], { count: scaled(5_000), jobSeconds: 0 });

  describeUnless(missingForCpuLimits(), "at a node with a quarter of a core", () => {
    testLoad(["Node"], { count: scaled(3_000), jobSeconds: 20, cores: 0.25 });
  });
});
