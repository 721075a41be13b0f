import { expect, test } from "bun:test";
import { until } from "../../kit/wait.ts";
import { freePort } from "../../kit/ports.ts";
import { cli } from "../../kit/cli/cli-kit.ts";
import { resourcesOf } from "../deploy/resources.ts";
import { DocumentedPods } from "./pods.ts";

test("the service of DEPLOY.md answers the probes of its manifest", async () => {
  await using pods = new DocumentedPods("DEPLOY.md");
  const port = freePort();
  await pods.start("service", port);
  const { stdout } = await cli(["k8s", "manifest", "--mode", "library"]);
  const [container] = resourcesOf(stdout).Deployment.spec.template.spec.containers;
  const ask = (path: string) =>
    fetch(`http://127.0.0.1:${port}${path}`).then(
      async (response) => `${response.status} ${await response.text()}`,
      () => "",
    );
  await until(
    "readiness",
    async () => (await ask(container.readinessProbe.httpGet.path)) === "200 ok",
  );
  expect(await ask(container.livenessProbe.httpGet.path)).toBe("200 ok");
  expect(await ask("/metrics")).toContain("\nhedgerow_is_leader 1\n");
}, 30_000);
