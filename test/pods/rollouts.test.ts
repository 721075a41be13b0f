import { expect } from "bun:test";
import { cpus } from "node:os";
import type { Namespace } from "./cluster/namespace.ts";
import {
  ATTACHED_PAUSES_MS,
  LANGUAGES,
  LIBRARY_IMAGE,
  SERVICE_IMAGE,
  servicesOf,
  startClients,
  stopClients,
} from "./load.ts";
import { checkLoad, unreachedRunningMembers } from "./load-checks.ts";
import { applyManifest, deployAttached, deployNodes, WITH_DEMO_REPLIES } from "./manual-steps.ts";
import { describeInPods } from "./scenario.ts";

const idleMs = (): number => cpus().reduce((sum, { times }) => sum + times.idle, 0);

/** Prints how long a step takes, and how busy the machine is. Pods without CPU time lose their leases. */
async function timed(what: string, step: () => Promise<void>): Promise<void> {
  const startedAt = performance.now();
  const idleBefore = idleMs();
  await step();
  const ms = performance.now() - startedAt;
  const idleCores = (idleMs() - idleBefore) / ms;
  console.log(`${what}: ${Math.round(ms / 1_000)} s, with ${idleCores.toFixed(1)} idle cores`);
}

async function rollOutAndScaleBesideClients(namespace: Namespace): Promise<void> {
  for (const round of [1, 2, 3]) await timed(`rollout ${round}`, () => namespace.rollOut());
  for (const replicas of [8, 1])
    await timed(`scaling to ${replicas}`, () => namespace.scale(replicas));
  await stopClients(namespace);
  expect(namespace.logs("hedgerow").length).toBeGreaterThanOrEqual(3 * 3 + 8);
}

function expectUndisturbedLoad(namespace: Namespace): void {
  expect([...checkLoad(namespace), ...unreachedRunningMembers(namespace)]).toEqual([]);
}

describeInPods("planned stops", (scenario) => {
  scenario(
    "with nodes in their own Deployment, three rollouts and scaling from 3 to 8 to 1 fail no call and lose no lock",
    async (namespace) => {
      await deployNodes(namespace, WITH_DEMO_REPLIES);
      await startClients(namespace);
      await rollOutAndScaleBesideClients(namespace);
      expectUndisturbedLoad(namespace);
    },
  );

  scenario(
    "with attached services, three rollouts and scaling from 3 to 8 to 1 fail no call and lose no lock",
    async (namespace) => {
      await deployAttached(namespace, SERVICE_IMAGE);
      await startClients(namespace, ATTACHED_PAUSES_MS.client);
      await rollOutAndScaleBesideClients(namespace);
      await namespace.scale(0);
      expectUndisturbedLoad(namespace);
      const owners = servicesOf(namespace).filter(({ events }) =>
        events("handled").some(({ kind }) => kind === "sendToOwner"),
      );
      expect(new Set(owners.map(({ language }) => language))).toEqual(new Set(LANGUAGES));
    },
  );

  scenario("with the library, a rollout fails no call and loses no lock", async (namespace) => {
    await namespace.cluster.load(LIBRARY_IMAGE);
    // deploy/library has this command's output for Spanner.
    await applyManifest(namespace, `--mode library --service-image ${LIBRARY_IMAGE.name}`);
    await namespace.untilRolledOut();
    await timed("rollout", () => namespace.rollOut());
    await namespace.scale(0);
    expectUndisturbedLoad(namespace);
    expect(servicesOf(namespace)).toHaveLength(6);
  });
});
