// Each client's jobs are due together at a node with a quarter of a core. TEST_SCALE=0.1 gives a short form.
import { missingForCpuLimits } from "../kit/cpu-limit.ts";
import { describeUnless } from "../kit/root.ts";
import { scaled } from "../kit/scaled.ts";
import { POSTGRES } from "../process/stores.ts";
import { JOB_DRIVERS } from "./many-jobs/drivers.ts";
import { testLoad } from "./many-jobs/due-together.ts";

POSTGRES.describe("jobs that are due together", () => {
  describeUnless(missingForCpuLimits(), "at a node with a quarter of a core", () => {
    const languages = Object.keys(JOB_DRIVERS);
    const load = { count: scaled(1_000), cores: 0.25 };
    testLoad(languages, { ...load, jobSeconds: 0 });
    testLoad(languages, { ...load, jobSeconds: 20 });
  });
});
