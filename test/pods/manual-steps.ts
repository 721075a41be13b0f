// The steps of the deploy guide, read from the page itself.
import { writeKustomization } from "../repo/deploy/kustomize.ts";
import type { Container } from "../repo/deploy/resources.ts";
import { blockWith } from "../repo/docs/shell.ts";
import type { Image } from "./cluster/cluster.ts";
import { type Database, ROOT_CERTIFICATE } from "./cluster/database.ts";
import { type Namespace, poll } from "./cluster/namespace.ts";
import { bundle, imageOf, program } from "./images.ts";

export const PAGE = "docs/operate/deploy.md";
/** Step 5's kustomization. `images` is its last key, so a test can append an image. */
export const KUSTOMIZATION =
  blockWith(PAGE, "root-cert]") + blockWith(PAGE, "resources: [../postgres]");
/** The same for the load of `startClients`, whose messages no service gets. */
export const WITH_DEMO_REPLIES = `${KUSTOMIZATION}patches:
  - target: { kind: Deployment }
    patch: |-
      - { op: add, path: /spec/template/spec/containers/0/env/-, value: { name: HEDGEROW_DEMO_REPLIES, value: "true" } }
`;
export const PORT_FORWARD = "kubectl -n my-namespace port-forward deployment/hedgerow 9090";
/** Sets HEDGEROW_STORE, and checks it with `doctor`. */
export const EXPORT_STORE = blockWith(PAGE, "export HEDGEROW_STORE");

/** The guide's two programs with the library. */
export const GUIDE_IMAGES = {
  withHttp: libraryImage("service"),
  withProbes: libraryImage("service-with-probes"),
};

function libraryImage(name: string): Image {
  const service = bundle(`examples/deploy/${name}.ts`, "/service.js", "bun");
  return imageOf(
    `guide-${name}`,
    [program("bun", process.execPath), service],
    ["bun", "/service.js"],
  );
}

/** Steps 2 to 4: the role, the schema, `root.pem` and the Secrets. */
export async function prepareStore(namespace: Namespace, database: Database): Promise<void> {
  await database.sql(blockWith(PAGE, "CREATE ROLE"));
  await namespace.shell(`cp ${ROOT_CERTIFICATE} root.pem`);
  await namespace.shell(EXPORT_STORE + blockWith(PAGE, "secret generic hedgerow-clients"));
}

/** Saves `deploy/ours`, with `root.pem`, beside a copy of the shipped manifests. */
export async function saveKustomization(namespace: Namespace, text: string): Promise<void> {
  await writeKustomization(namespace.folder, text.replaceAll("my-namespace", namespace.name));
  await namespace.shell("cp root.pem deploy/ours");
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

/** Like `startClient`, for a program that ends. Returns its output, or throws it if the program fails. */
export async function runClient(
  namespace: Namespace,
  name: string,
  image: Image,
  command: readonly string[],
): Promise<string> {
  await startClient(namespace, name, image, command);
  const exitCode = await poll(`${name} has ended`, () =>
    namespace.kubectl("get", "pod", name, "-o", "jsonpath={..terminated.exitCode}"),
  );
  const output = await namespace.kubectl("logs", name);
  if (exitCode !== "0") throw new Error(`${name}: exit code ${exitCode}\n${output}`);
  return output;
}

/** Step 7: runs commands while port 9090 is forwarded. Their `curl` sends a token. */
export function whileForwarded(namespace: Namespace, commands: string): Promise<string> {
  return namespace.shell(`
    rw=$(kubectl -n my-namespace get secret hedgerow-clients -o jsonpath={.data.service-token} | base64 -d)
    curl() { command curl -sS --fail-with-body -H "authorization: Bearer $rw" "$@"; echo; }
    coproc ${PORT_FORWARD}
    trap 'kill $COPROC_PID' EXIT
    read -r forwarding <&$COPROC
    ${commands}`);
}

/** Applies the output of `k8s manifest` with these flags. */
export async function applyManifest(namespace: Namespace, flags: string): Promise<void> {
  await namespace.shell(
    `hedgerow k8s manifest --namespace my-namespace --store-secret hedgerow-store --root-cert root.pem ${flags} | kubectl apply -f -`,
  );
}

/** The first two steps for a service with actors: its prefix, and its token. Returns when all nodes accept the token. */
export async function admitService(
  namespace: Namespace,
  name: string,
  prefix: string,
): Promise<void> {
  const own = { "subscriptions/": prefix, "name=billing": `name=${name}` };
  const commands = blockWith(PAGE, "states add", own) + blockWith(PAGE, "name=billing", own);
  const token = await namespace.shell(`{ ${commands} } >&2; printf %s "$token"`);
  for (const { ip } of await namespace.pods())
    await poll(`${ip} accepts the token of ${name}`, () =>
      namespace.shell(
        `HEDGEROW_TOKEN=${token} hedgerow members --server http://${ip}:9090 || true`,
      ),
    );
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
