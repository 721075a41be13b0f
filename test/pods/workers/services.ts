// Two services with a worker in each language, deployed by the steps of the deploy guide.
import { join } from "node:path";
import { root } from "../../../scripts/bun.ts";
import type { Image } from "../cluster/cluster.ts";
import type { Namespace, Pod } from "../cluster/namespace.ts";
import { bundle, copy, goProgram, imageOf, PYTHON, program } from "../images.ts";
import { admitService, startClient } from "../manual-steps.ts";
import { CALLER } from "./history.ts";

const SOURCES = "test/pods/workers";
const PREFIXES = { billing: "subscriptions/", shop: "orders/" };
export const COMMANDS = {
  go: ["worker"],
  node: ["node", "/worker.mjs"],
  python: ["python", "/worker.py"],
};

/** Selects the workers' Deployments and pods. */
export const WORKERS = "worker";
export const WORKER_COUNT = Object.keys(PREFIXES).length * Object.keys(COMMANDS).length;

const IMAGE = imageOf("workers", [
  PYTHON,
  copy(`${SOURCES}/worker.py`, "/worker.py"),
  goProgram("worker", `${SOURCES}/worker.go`),
  program("node"),
  bundle(`${SOURCES}/worker.ts`, "/worker.mjs"),
  bundle(`${SOURCES}/caller.ts`, "/caller.mjs"),
]);

/** The billing example's Deployment, with one pod that runs the command. */
export async function deploymentOf(
  service: string,
  name: string,
  image: Image,
  command: string[],
): Promise<object> {
  const example = await Bun.file(join(root, "examples/subscriptions/deployment.yaml")).text();
  const [{ spec, ...deployment }] = Bun.YAML.parse(
    example.replace("billing-token", `${service}-token`),
  ) as [{ spec: { template: { spec: { containers: [object] } } } }];
  const labels = { [WORKERS]: name };
  const pod = spec.template.spec;
  const containers = [{ ...pod.containers[0], image: image.name, command, envFrom: [] }];
  const template = { metadata: { labels }, spec: { ...pod, containers } };
  return {
    ...deployment,
    metadata: { name, labels },
    spec: { replicas: 1, selector: { matchLabels: labels }, template },
  };
}

/** The services join the running nodes one after the other. */
export async function deployServices(namespace: Namespace): Promise<void> {
  await namespace.cluster.load(IMAGE);
  for (const [service, prefix] of Object.entries(PREFIXES)) {
    await admitService(namespace, service, prefix);
    for (const [language, command] of Object.entries(COMMANDS))
      await namespace.apply(
        await deploymentOf(service, `${service}-${language}`, IMAGE, [...command, prefix]),
      );
    await namespace.untilRolledOut(WORKERS);
  }
}

export async function workerPod(namespace: Namespace, name: string): Promise<Pod> {
  const [pod] = await namespace.pods(`${WORKERS}=${name}`);
  if (pod === undefined) throw new Error(`${name} has no pod`);
  return pod;
}

export async function startCaller(namespace: Namespace): Promise<void> {
  await startClient(namespace, CALLER, IMAGE, ["node", "/caller.mjs", ...Object.values(PREFIXES)]);
}

/** Returns when the caller has printed its last line. */
export async function stopCaller(namespace: Namespace): Promise<void> {
  await namespace.kubectl("delete", "pod", CALLER, "--grace-period=120");
}
