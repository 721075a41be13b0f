import { afterAll, beforeAll, test } from "bun:test";
import { conclusively } from "../kit/real-time.ts";
import { describeUnless } from "../kit/root.ts";
import { Cluster, STEP_MS } from "./cluster/cluster.ts";
import { Database } from "./cluster/database.ts";
import { Namespace } from "./cluster/namespace.ts";
import { missingForCluster } from "./cluster/requirements.ts";
import { HEDGEROW_IMAGE, PAUSE_IMAGE } from "./images.ts";
import { prepareStore } from "./manual-steps.ts";

const SCENARIO_MS = 1_200_000;

type Scenario = (
  name: string,
  run: (namespace: Namespace, database: Database) => Promise<void>,
) => void;

/** Declares tests that share a cluster. Each has a new namespace and database, after steps 1 to 4 of the deploy guide. */
export function describeInPods(subject: string, declare: (scenario: Scenario) => void): void {
  describeUnless(missingForCluster(), subject, () => {
    let cluster: Cluster;
    let runs = 0;

    beforeAll(async () => {
      cluster = await Cluster.start();
      console.log(`the logs are in ${cluster.logFolder}`);
      await cluster.load(PAUSE_IMAGE, HEDGEROW_IMAGE);
    }, SCENARIO_MS);
    afterAll(() => cluster?.[Symbol.asyncDispose](), STEP_MS);

    declare((name, run) => {
      const runOnce = async () => {
        const id = `scenario-${++runs}`;
        await using database = await Database.create(cluster, id);
        await using namespace = await Namespace.create(cluster, id);
        await prepareStore(namespace, database);
        await run(namespace, database);
      };
      test(name, () => conclusively(runOnce), SCENARIO_MS);
    });
  });
}
