import { expect } from "bun:test";
import type { PostgresServer } from "../../kit/postgres/server.ts";
import type { Node } from "../../process/processes.ts";
import type { BalancedCluster } from "../balanced-cluster.ts";
import type { ProjectProcess, TaskProject } from "./task-project.ts";

export interface TaskScene {
  readonly postgres: PostgresServer;
  readonly nodes: BalancedCluster;
  readonly project: TaskProject;
}

/** Strikes at once, and replaces its victims. */
type TaskFault = (scene: TaskScene) => Promise<unknown>;

async function killWorkers(project: TaskProject, victims: readonly ProjectProcess[]) {
  for (const { child } of victims) child.kill("SIGKILL");
  expect(await Promise.all(victims.map((each) => each.ended()))).toEqual(victims.map(() => null));
  await Promise.all(victims.map(() => project.addWorker()));
}

async function killNodes(nodes: BalancedCluster, victims: readonly Node[]): Promise<void> {
  for (const node of victims) node.signal("SIGKILL");
  await Promise.all(victims.map((node) => node.exited().then(() => nodes.avoid(node))));
  await Promise.all(victims.map((node) => nodes.replace(node)));
}

function restartDatabase(signal: "SIGINT" | "SIGQUIT"): TaskFault {
  return ({ postgres }) => postgres.stop(signal).then(() => postgres.restart());
}

const rollOutWorkers: TaskFault = async ({ project }) => {
  for (const old of project.livingWorkers) {
    const added = project.addWorker();
    old.child.kill("SIGTERM");
    expect(await old.ended(), old.stderr.slice(-2_000)).toBe(0);
    await added;
  }
};

export const TASK_FAULTS: Readonly<Record<string, TaskFault>> = {
  "a worker is killed": ({ project }) => killWorkers(project, project.livingWorkers.slice(0, 1)),
  "the database crashes": restartDatabase("SIGQUIT"),
  "the leader is killed": async ({ nodes }) => killNodes(nodes, [await nodes.cluster.settled()]),
  "the workers roll out": rollOutWorkers,
  "the nodes roll out": ({ nodes }) => nodes.rollOut(),
  async "a follower is killed"({ nodes }) {
    const leader = await nodes.cluster.settled();
    await killNodes(nodes, nodes.cluster.living.filter((node) => node !== leader).slice(0, 1));
  },
  "all workers are killed": ({ project }) => killWorkers(project, project.livingWorkers),
  "the database restarts": restartDatabase("SIGINT"),
  "the nodes and the workers roll out together": (scene) =>
    Promise.all([scene.nodes.rollOut(), rollOutWorkers(scene)]),
  "all nodes are killed": ({ nodes }) => killNodes(nodes, nodes.cluster.living),
};
