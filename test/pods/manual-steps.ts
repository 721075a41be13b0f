// The steps of the deploy guide, read from the page itself.
import { writeKustomization } from "../repo/deploy/kustomize.ts";
import type { Container } from "../repo/deploy/resources.ts";
import { blockWith } from "../repo/docs/shell.ts";
import type { Image } from "./cluster/cluster.ts";
import type { Database } from "./cluster/database.ts";
import type { Namespace } from "./cluster/namespace.ts";

export const PAGE = "docs/operate/deploy.md";
export const KUSTOMIZATION = blockWith(PAGE, "resources: [../postgres]");
/** Sets HEDGEROW_STORE, and checks it with `doctor`. */
export const EXPORT_STORE = blockWith(PAGE, "export HEDGEROW_STORE");

/** Steps 2 to 4: the role, the schema and the Secrets. */
export async function prepareStore(namespace: Namespace, database: Database): Promise<void> {
  await database.sql(blockWith(PAGE, "CREATE ROLE"));
  await namespace.shell(EXPORT_STORE + blockWith(PAGE, "secret generic hedgerow-clients"));
}

/** Saves `deploy/ours` beside a copy of the shipped manifests. */
export async function saveKustomization(namespace: Namespace, text: string): Promise<void> {
  await writeKustomization(namespace.folder, text.replaceAll("my-namespace", namespace.name));
}

/** Step 5: three nodes in their own Deployment. Returns the commands' output. */
export async function deployNodes(
  namespace: Namespace,
  kustomization = KUSTOMIZATION,
): Promise<string> {
  await saveKustomization(namespace, kustomization);
  return namespace.shell(blockWith(PAGE, "apply -k"));
}

/** Step 6: starts a pod with the Service's address and a token. It has the label `client`, and a container `service`. */
export async function startClient(
  namespace: Namespace,
  name: string,
  image: Image,
  command: readonly string[],
): Promise<void> {
  await namespace.cluster.load(image);
  const container = {
    name: "service",
    image: image.name,
    command,
    env: (Bun.YAML.parse(blockWith(PAGE, "key: service-token")) as Container).env,
    // On a busy machine a pod without a request stands still for seconds.
    resources: { requests: { cpu: "100m" } },
    securityContext: {
      runAsNonRoot: true,
      allowPrivilegeEscalation: false,
      capabilities: { drop: ["ALL"] },
      seccompProfile: { type: "RuntimeDefault" },
    },
  };
  await namespace.apply({
    apiVersion: "v1",
    kind: "Pod",
    metadata: { name, labels: { client: name } },
    spec: { containers: [container], restartPolicy: "Never" },
  });
}

/** Three pods with a node beside the service. `flags` are further flags of `k8s manifest`. */
export async function deployAttached(
  namespace: Namespace,
  service: Image,
  flags = "",
): Promise<void> {
  await namespace.cluster.load(service);
  await namespace.shell(
    blockWith(PAGE, "--mode attach", { "my-service:1": `${service.name} ${flags}` }),
  );
  await namespace.untilRolledOut();
}
