// A cluster that was deployed by the last release's guide and manifests follows operate/upgrade.md under load, there and back.
import { expect } from "bun:test";
import { cp } from "node:fs/promises";
import { join } from "node:path";
import { version } from "../../package.json";
import { stepViolations } from "../kit/histories/step-checks.ts";
import { LAST_RELEASE } from "../kit/released.ts";
import { blocksOf } from "../repo/docs/manual.ts";
import { blockWith } from "../repo/docs/shell.ts";
import { type Namespace, poll } from "./cluster/namespace.ts";
import { hedgerowImage } from "./images.ts";
import { startClients, stopClients } from "./load.ts";
import { checkLoad } from "./load-checks.ts";
import { PAGE as DEPLOY, whileForwarded } from "./manual-steps.ts";
import { describeInPods } from "./scenario.ts";
import { callsOf, historyOf } from "./workers/history.ts";
import { deployServices, startCaller, stopCaller } from "./workers/services.ts";

const UPGRADE = "docs/operate/upgrade.md";
const RELEASED_VERSION: string = JSON.parse(LAST_RELEASE.text("package.json")).version;

function releasedBlock(text: string): string {
  const found = blocksOf(DEPLOY, LAST_RELEASE.text(DEPLOY)).find(({ source }) =>
    source.includes(text),
  );
  if (found === undefined) throw new Error(`the released ${DEPLOY} has no block with ${text}`);
  return found.source;
}

/** Steps 3 to 5 of the released guide. They replace the Secrets of today's guide. */
async function deployRelease(
  namespace: Namespace,
  manifest: "postgres" | "workers",
): Promise<void> {
  const binary = await LAST_RELEASE.binary();
  await namespace.cluster.load(hedgerowImage(RELEASED_VERSION, (path) => cp(binary, path)));
  await cp(binary, join(namespace.folder, "released"));
  for (const path of LAST_RELEASE.files("deploy"))
    await Bun.write(join(namespace.folder, path), LAST_RELEASE.text(path));
  const kustomization = releasedBlock("resources: [../postgres]")
    .replace("../postgres", `../${manifest}`)
    .replace("my-namespace", namespace.name);
  await Bun.write(join(namespace.folder, "deploy/ours/kustomization.yaml"), kustomization);
  await namespace.kubectl("delete", "secret", "hedgerow-store", "hedgerow-clients");
  const steps = ["export HEDGEROW_STORE", "secret generic hedgerow-clients", "apply -k"];
  await namespace.shell(`hedgerow() { ./released "$@"; }\n${steps.map(releasedBlock).join("")}`);
}

/** Returns the HTTP statuses of a scrape and of a read of a key, both with Prometheus' token. */
function statusesOfMetricsToken(namespace: Namespace): Promise<string> {
  return whileForwarded(
    namespace,
    `token=$(kubectl -n my-namespace get secret hedgerow-clients -o jsonpath={.data.metrics-token} | base64 -d)
    status() { command curl -s -o /dev/null -w '%{http_code} ' -H "authorization: Bearer $token" "$@"; }
    status localhost:9090/metrics
    status localhost:9090/hedgerow.v1.HedgerowService/Get -H 'content-type: application/json' -d '{"key": "any"}'`,
  );
}

async function updateAndRollBack(namespace: Namespace): Promise<void> {
  expect(await namespace.shell(blockWith(UPGRADE, "--version"))).toStartWith(
    `${RELEASED_VERSION}\n`,
  );
  expect(await statusesOfMetricsToken(namespace)).toBe("200 200 ");
  expect(await namespace.shell(blockWith(UPGRADE, "export HEDGEROW_STORE"))).toMatch(
    /^ok +store /m,
  );
  await namespace.shell(blockWith(UPGRADE, "set image"));
  await namespace.untilRolledOut();
  expect(await namespace.shell(blockWith(UPGRADE, "/hedgerow status"))).toContain(
    `${version} everywhere`,
  );
  await namespace.shell(blockWith(UPGRADE, "call:/metrics"));
  await poll(
    "the token reads only the metrics",
    async () => (await statusesOfMetricsToken(namespace)) === "200 403 ",
  );

  await namespace.shell(blockWith(UPGRADE, "rollout undo"));
  await namespace.untilRolledOut();
  expect(await namespace.hedgerow("--version")).toBe(`${RELEASED_VERSION}\n`);
  expect(await statusesOfMetricsToken(namespace)).toBe("403 403 ");
  expect(namespace.restartedContainers()).toEqual([]);
}

describeInPods("an update from the last release, and a rollback", (scenario) => {
  scenario("clients in three languages fail no call and lose no lock", async (namespace) => {
    await deployRelease(namespace, "postgres");
    await startClients(namespace);
    // The step for clients that send messages which no service handles.
    await namespace.kubectl("set", "env", "deployment/hedgerow", "HEDGEROW_DEMO_REPLIES=true");
    await namespace.untilRolledOut();
    await updateAndRollBack(namespace);
    await stopClients(namespace);
    expect(checkLoad(namespace)).toEqual([]);
  });

  scenario(
    "workers in three languages keep the actors' promises, and fail no call",
    async (namespace) => {
      await deployRelease(namespace, "workers");
      await deployServices(namespace);
      await startCaller(namespace);
      await poll("calls run", () => callsOf(namespace).length > 0);
      await updateAndRollBack(namespace);
      await stopCaller(namespace);
      console.log(`${callsOf(namespace).length} calls`);
      expect(callsOf(namespace).filter(({ error }) => error !== undefined)).toEqual([]);
      expect(stepViolations(historyOf(namespace))).toEqual([]);
    },
  );
});
