// Django's tasks with real workers, nodes and PostgreSQL, compared with a table that the same transactions write.
import { expect, test } from "bun:test";
import { PostgresServer } from "../kit/postgres/server.ts";
import { scaled } from "../kit/scaled.ts";
import { Cluster } from "../process/processes.ts";
import { BalancedCluster } from "./balanced-cluster.ts";
import { checkTasks } from "./task-trial/checks.ts";
import { TASK_FAULTS } from "./task-trial/faults.ts";
import { nodeFlags, TaskProject } from "./task-trial/task-project.ts";

const TASKS = scaled(10_000);
const WORKERS = 3;
const FAULTS = Object.entries(TASK_FAULTS);

test(`${TASKS} tasks get one result each through kills and rollouts of workers, nodes and the database, and no rolled-back task runs`, async () => {
  await using postgres = await PostgresServer.start();
  const flags = nodeFlags(postgres);
  await using nodes = await BalancedCluster.start({ lease: "5s", flags });
  await using project = await TaskProject.start(postgres, nodes.url, nodes.cluster.folder);
  await Promise.all(Array.from({ length: WORKERS }, () => project.addWorker()));

  const share = Math.ceil(TASKS / FAULTS.length);
  for (const [name, fault] of FAULTS) {
    await nodes.cluster.settled();
    const [startedAt, runsBefore] = [performance.now(), project.countRuns()];
    const enqueued = project.enqueue(share);
    await project.until("tasks run", () => project.countRuns() > runsBefore + share / 20);
    const struck = Promise.all([fault({ postgres, nodes, project }), enqueued]);
    await Promise.all([struck, project.readNewResults()]);
    await project.until(`tasks run after ${name}`, async () => {
      await project.readNewResults();
      return project.countRuns() > runsBefore + 0.9 * share;
    });
    console.log(`${name}: ${Math.round(performance.now() - startedAt)} ms`);
  }
  const history = await project.finish();

  const { tasks, committed, runs } = history;
  const rolledBack = tasks.length - committed.size;
  console.log(`${committed.size} tasks ran ${runs.length} times, and ${rolledBack} rolled back`);
  expect(checkTasks(history).slice(0, 5)).toEqual([]);
  expect(committed.size).toBeGreaterThanOrEqual(TASKS);
  expect(rolledBack).toBeGreaterThan(0);
}, 1_800_000);

test("negative control: the checker finds a real task that is lost, one that outlives its row, and one that runs twice", async () => {
  await using postgres = await PostgresServer.start();
  const flags = nodeFlags(postgres);
  await using cluster = await Cluster.start({ nodes: 1, lease: "5s", flags });
  const { url } = await cluster.settled();
  await using project = await TaskProject.start(postgres, url, cluster.folder);
  await project.addWorker();
  for (const flaw of ["lost", "apart", "twice"] as const) await project.enqueue(1, flaw);

  expect(checkTasks(await project.finish()).map((line) => line.split(":")[0])).toEqual([
    "is lost",
    "ran after a rollback",
    "ran again without a cause",
  ]);
}, 600_000);
