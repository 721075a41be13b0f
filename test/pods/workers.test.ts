import { expect } from "bun:test";
import { DEFAULT_SHARDS } from "../../src/owners/sharding.ts";
import { ShardRowNames } from "../../src/store/shard-rows.ts";
import { stepViolations } from "../kit/histories/step-checks.ts";
import { DEFECTS } from "../process/faults/failure.ts";
import type { Database } from "./cluster/database.ts";
import { type Namespace, type Pod, poll } from "./cluster/namespace.ts";
import { applyManifest } from "./manual-steps.ts";
import { HEDGEROW_IMAGE } from "./images.ts";
import { describeInPods } from "./scenario.ts";
import { type Call, callsOf, historyOf } from "./workers/history.ts";
import {
  deployServices,
  startCaller,
  stopCaller,
  WORKER_COUNT,
  WORKERS,
  workerPod,
} from "./workers/services.ts";

/** Beyond the lease of 5 s, and below the limit of the liveness probe. */
const PAUSE_MS = 8_000;
/** No shard has moved for so long if the placement has settled. */
const SETTLED_MS = 3_000;

/** A rollout or fault, until each worker replies again. */
interface Phase {
  readonly name: string;
  readonly startedAt: number;
  readonly endedAt: number;
}

/** The fencing token and the holder of each held shard. A shard that moves gets a new token. */
async function heldShards(database: Database): Promise<string[]> {
  const names = new ShardRowNames("hedgerow");
  const all = Array.from({ length: DEFAULT_SHARDS }, (_, shard) => `'${names.shard(shard)}'`);
  const rows = await database.sql(
    `SELECT token, writer FROM hedgerow.locktable WHERE name IN (${all}) AND writer <> '' ORDER BY name`,
  );
  return rows.trim().split("\n");
}

function settledShards(database: Database): Promise<string[]> {
  return poll("three nodes hold all shards", async () => {
    const shards = await heldShards(database);
    await Bun.sleep(SETTLED_MS);
    const holders = new Set(shards.map((row) => row.split("|")[1]));
    const isWhole = shards.length === DEFAULT_SHARDS && holders.size === 3;
    return isWhole && Bun.deepEquals(shards, await heldShards(database)) ? shards : null;
  });
}

/** Waits until all pods are ready, and each worker has replied to a new call. */
async function untilAllServe(namespace: Namespace): Promise<void> {
  const since = Date.now();
  await poll("each worker gets steps", async () => {
    const [nodes, workers] = [await namespace.pods(), await namespace.pods(WORKERS)];
    const replies = callsOf(namespace).filter(({ sentAt }) => sentAt > since);
    const serves = ({ name }: Pod) => replies.some(({ text }) => text?.startsWith(`${name}#`));
    const areReady = [...nodes, ...workers].every(({ isReady }) => isReady);
    return areReady && workers.filter(serves).length === WORKER_COUNT;
  });
}

async function runPhase(
  namespace: Namespace,
  name: string,
  disturb: () => Promise<void>,
): Promise<Phase> {
  const startedAt = Date.now();
  await disturb();
  await untilAllServe(namespace);
  return { name, startedAt, endedAt: Date.now() };
}

/** Returns when the kubelet has restarted the container. */
async function kill(namespace: Namespace, pod: Pod): Promise<void> {
  await namespace.signal(pod, "SIGKILL");
  await poll(`${pod.name} runs again`, () =>
    namespace.restartedContainers().some((container) => container.startsWith(`${pod.name}/`)),
  );
}

async function pause(namespace: Namespace, pod: Pod): Promise<void> {
  await namespace.signal(pod, "SIGSTOP");
  await Bun.sleep(PAUSE_MS);
  await namespace.signal(pod, "SIGCONT");
}

async function nodePod(namespace: Namespace, role: "leader" | "follower"): Promise<Pod> {
  return await poll(`a node is a ${role}`, async () => {
    const status = await namespace.hedgerow("status");
    const hasRole = ({ ip }: Pod) => new RegExp(`^${ip}:8080 .* ${role} `, "m").test(status);
    return (await namespace.pods()).find(hasRole);
  });
}

function callsIn(namespace: Namespace, { startedAt, endedAt }: Phase): Call[] {
  return callsOf(namespace).filter(({ sentAt }) => startedAt <= sentAt && sentAt < endedAt);
}

const hasFailed = ({ error }: Call): boolean => error !== undefined;

function printFigures(namespace: Namespace, phases: readonly Phase[]): void {
  const rows = phases.map((phase) => {
    const calls = callsIn(namespace, phase);
    const figures = {
      seconds: Math.round((phase.endedAt - phase.startedAt) / 1_000),
      calls: calls.length,
      failed: calls.filter(hasFailed).length,
      "max ms": Math.max(...calls.map(({ sentAt, endedAt }) => endedAt - sentAt)),
    };
    return [phase.name, figures];
  });
  console.table(Object.fromEntries(rows));
}

describeInPods("workers of shared nodes", (scenario) => {
  scenario(
    "two services keep the actors' promises under rollouts, kills and pauses, no rollout fails a call, and no worker moves a shard",
    async (namespace, database) => {
      await applyManifest(namespace, `--workers --image ${HEDGEROW_IMAGE.name}`);
      await namespace.untilRolledOut();
      await deployServices(namespace);
      const shards = await settledShards(database);
      await startCaller(namespace);
      await untilAllServe(namespace);
      const run = runPhase.bind(null, namespace);

      // The rollouts come before the faults, whose late effects could fail a call.
      const workerRollout = await run("a rollout of the workers", () => namespace.rollOut(WORKERS));
      const shardsAfterRollout = await heldShards(database);
      const nodeRollout = await run("a rollout of the nodes", () => namespace.rollOut());
      const movedShards = await settledShards(database);
      const restartedInRollouts = namespace.restartedContainers();

      const workerFaults = [
        await run("a worker is killed", async () =>
          kill(namespace, await workerPod(namespace, "billing-python")),
        ),
        await run("a worker pauses", async () =>
          pause(namespace, await workerPod(namespace, "shop-node")),
        ),
      ];
      const shardsAfterFaults = await heldShards(database);
      const nodeFaults = [
        await run("a follower pauses", async () =>
          pause(namespace, await nodePod(namespace, "follower")),
        ),
        await run("the leader is killed", async () =>
          kill(namespace, await nodePod(namespace, "leader")),
        ),
      ];
      await stopCaller(namespace);
      printFigures(namespace, [workerRollout, nodeRollout, ...workerFaults, ...nodeFaults]);

      const history = historyOf(namespace);
      expect(stepViolations(history)).toEqual([]);
      expect(history.runs.filter(({ message }) => message === undefined)).not.toBeEmpty();
      expect(callsOf(namespace).filter(({ code = "" }) => DEFECTS.has(code))).toEqual([]);
      for (const rollout of [workerRollout, nodeRollout])
        expect(callsIn(namespace, rollout).filter(hasFailed)).toEqual([]);
      expect(restartedInRollouts).toEqual([]);
      expect(namespace.restartedContainers()).toHaveLength(2);
      expect(shardsAfterRollout).toEqual(shards);
      expect(shardsAfterFaults).toEqual(movedShards);

      // Negative controls: the checks see a lost commit, and shards that have moved.
      const lost = history.commits.findIndex(({ writer }) => writer !== undefined);
      const commits = history.commits.toSpliced(lost, 1);
      expect(stepViolations({ ...history, commits })).not.toBeEmpty();
      expect(movedShards).not.toEqual(shards);
    },
  );
});
