// Follows operate/deploy.md on a real PostgreSQL, with pods as processes.
import { expect, test } from "bun:test";
import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { attach } from "../../../src/client/node.ts";
import { cli } from "../../kit/cli/cli-kit.ts";
import { freePort } from "../../kit/ports.ts";
import { findPostgres } from "../../kit/postgres/server.ts";
import { until } from "../../kit/wait.ts";
import { writeCertificate } from "../deploy/certificate.ts";
import { writeKustomization } from "../deploy/kustomize.ts";
import { type Container, resourcesOf } from "../deploy/resources.ts";
import { LoopbackNamespace } from "./loopback-namespace.ts";
import { managedPostgres } from "./managed-postgres.ts";
import { blockWith, runCommands } from "./shell.ts";
import { testProgram } from "./test-program.ts";

const PAGE = "docs/operate/deploy.md";
const TIMEOUT_MS = 180_000;
const hasTools = findPostgres() !== null && Bun.which("kubectl") !== null;
const KUSTOMIZATION = blockWith(PAGE, "resources: [../postgres]");
const ROOT_CERT = blockWith(PAGE, "root-cert]");
/** The commands of step 5: the first applies the kustomization, the others wait for the pods and print the status. */
const [APPLY = "", ...CHECKS] = blockWith(PAGE, "apply -k").split("\n");
const CHECK = CHECKS.join("\n");
const MEMBER = / (leader|follower) +participant /g;

/** Runs steps 2 to 4, and then the commands that start the nodes. */
async function deploy(namespace: LoopbackNamespace, start: string): Promise<string> {
  const { admin, examples } = await managedPostgres();
  await admin(blockWith(PAGE, "CREATE ROLE"));
  const url = blockWith(PAGE, "export HEDGEROW_STORE", examples);
  return namespace.run(url + blockWith(PAGE, "secret generic hedgerow-clients") + start);
}

/** Like `deploy`, on a PostgreSQL that needs TLS. Its root certificate is `global-bundle.pem` beside the kustomization. */
async function deployWithTls(
  namespace: LoopbackNamespace,
  start: string,
  kustomization = "",
): Promise<string> {
  const { admin, requireTls } = await managedPostgres();
  await admin(blockWith(PAGE, "CREATE ROLE"));
  const ours = await writeKustomization(namespace.folder, kustomization);
  const examples = await requireTls(join(ours, "global-bundle.pem"));
  return namespace.run(
    `export PGSSLROOTCERT=deploy/ours/global-bundle.pem
    ${blockWith(PAGE, "export HEDGEROW_STORE", examples)}
    ${blockWith(PAGE, "secret generic hedgerow-clients")}
    ${start}`,
  );
}

const WITH_ROOT_CERT = { " | kubectl": " --root-cert deploy/ours/global-bundle.pem | kubectl" };

if (hasTools) {
  testProgram(PAGE, "client", "steps 2 to 7 end with the service's value", async (page) => {
    const namespace = await LoopbackNamespace.create();
    await writeKustomization(namespace.folder, KUSTOMIZATION);
    const status = await deploy(namespace, `${APPLY}\n${CHECK}`);
    expect(status.match(MEMBER)).toHaveLength(3);

    const { env } = Bun.YAML.parse(blockWith(PAGE, "key: service-token")) as Container;
    const variables = namespace.envOf(env);
    const { host } = new URL(variables.HEDGEROW_SERVER ?? "");
    const asService = { host, authorization: `Bearer ${variables.HEDGEROW_TOKEN}` };
    const metrics = (headers: Record<string, string>) =>
      fetch(`http://${namespace.http}/metrics`, { headers });
    expect((await metrics(asService)).status).toBe(200);
    expect((await metrics({ ...asService, host: "hedgerow.my-namespace:9090" })).status).toBe(200);
    expect((await metrics({ host })).status).toBe(401);

    await page.run({ env: { ...variables, HEDGEROW_SERVER: `http://${namespace.http}` } });
    const seen = await namespace.run(blockWith(PAGE, "get greeting"));
    expect(seen).toContain(
      `hello from ${{ python: "Python", go: "Go", js: "Node" }[page.language]}`,
    );
    expect(seen).toContain("3 nodes answer");
  });
}

test.skipIf(!hasTools).each([
  ["deploy/postgres with patches", APPLY, KUSTOMIZATION + ROOT_CERT + blockWith(PAGE, "patches:")],
  ["deploy/attach", APPLY, (KUSTOMIZATION + ROOT_CERT).replaceAll("../postgres", "../attach")],
  [
    "deploy/sharded on ../postgres",
    `sed -i 's,- ../kubernetes,- ../postgres,' deploy/sharded/kustomization.yaml\n${APPLY}`,
    KUSTOMIZATION.replace("../postgres", "../sharded") + ROOT_CERT,
  ],
  [
    "the sidecar's command",
    blockWith("docs/guide/sidecar.md", "--mode sidecar", WITH_ROOT_CERT),
    "",
  ],
  [
    "a URL with sslrootcert in --store",
    blockWith(PAGE, "my-namespace --image", {
      ...WITH_ROOT_CERT,
      "--store-secret hedgerow-store": '--store "$HEDGEROW_STORE&sslrootcert=elsewhere.pem"',
    }),
    "",
  ],
])(
  "the pods of %s verify PostgreSQL with the mounted root certificate",
  async (_, start, kustomization) => {
    const namespace = await LoopbackNamespace.create();
    const status = await deployWithTls(namespace, `${start}\n${CHECK}`, kustomization);
    expect(status.match(MEMBER)).toHaveLength(3);
  },
  TIMEOUT_MS,
);

test.skipIf(!hasTools)(
  "with the root certificate of another authority, a pod does not start",
  async () => {
    const namespace = await LoopbackNamespace.create();
    await writeCertificate(join(namespace.folder, "other.pem"));
    const start = `cp other.pem deploy/ours/global-bundle.pem\n${APPLY}\n${CHECK}`;
    await expect(deployWithTls(namespace, start, KUSTOMIZATION + ROOT_CERT)).rejects.toThrow(
      /the database refuses the pod: .*certificate/s,
    );
  },
  TIMEOUT_MS,
);

if (hasTools) {
  testProgram(PAGE, "service", "starts with the mounted root certificate", async (page) => {
    const namespace = await LoopbackNamespace.create();
    await deployWithTls(namespace, blockWith(PAGE, "--mode library", WITH_ROOT_CERT));
    const port = freePort();
    await page.start({
      edit: (source) => source.replace(":9090", `127.0.0.1:${port}`),
      env: await namespace.nodeEnv("orders"),
    });
    await until("the pod is ready", async () => (await ask(port, "/readyz")) === "200 ok");
  });
}

test.skipIf(!hasTools)(
  "with the manifest for an attached service, a process attaches with its container's token, and gets a key's message",
  async () => {
    const namespace = await LoopbackNamespace.create();
    const rollOut = "kubectl -n my-namespace rollout status deployment/hedgerow";
    await deploy(namespace, blockWith(PAGE, "--mode attach") + rollOut);
    const { HEDGEROW_TOKEN: token } = namespace.serviceEnv();
    await using node = await attach(`http://${namespace.http}`, {
      token,
      onKey: (_, { key }) => key,
    });
    expect(Buffer.from(await node.sendToOwner("a key", "")).toString()).toBe("a key");
  },
  TIMEOUT_MS,
);

const ask = (port: number, path: string, headers: Record<string, string> = {}) =>
  fetch(`http://127.0.0.1:${port}${path}`, { headers }).then(
    async (response) => `${response.status} ${await response.text()}`.trim(),
    () => "",
  );

/** `ports` has the test's port for each of the manifest's. */
async function expectProbesPass(container: Container, ports: Record<number, number>) {
  for (const { httpGet } of [container.readinessProbe, container.livenessProbe]) {
    const { containerPort = 0 } = container.ports.find(({ name }) => name === httpGet.port) ?? {};
    const port = ports[containerPort] ?? 0;
    await until(httpGet.path, async () => (await ask(port, httpGet.path)) === "200 ok");
  }
}

testProgram(
  PAGE,
  "service",
  "answers the probes of its manifest, and clients with its tokens",
  async (page) => {
    const command = blockWith(PAGE, "--mode library", { " | kubectl apply -f -": "" });
    const manifest = await runCommands(command, page.folder, {
      HEDGEROW_STORE: "postgres://db.example/orders",
    });
    const { Deployment, Secret } = resourcesOf(
      manifest
        .split("---\n")
        .filter((text) => !text.includes("\n  url: "))
        .join("---\n"),
    );
    const [container] = Deployment.spec.template.spec.containers;
    const tokens = join(page.folder, "tokens");
    await writeFile(tokens, Secret.stringData.tokens ?? "", { mode: 0o600 });
    const hosts = container.env.find(({ name }) => name === "HEDGEROW_HTTP_HOSTS")?.value ?? "";
    const port = freePort();
    await page.start({
      edit: (source) => source.replace(":9090", `127.0.0.1:${port}`),
      env: {
        HEDGEROW_CLIENT_TOKEN_FILE: tokens,
        HEDGEROW_HTTP_HOSTS: hosts.replaceAll("$(POD_NAMESPACE)", "shop"),
      },
    });
    await expectProbesPass(container, { 9090: port });
    const host = "orders.shop.svc:9090";
    const authorization = `Bearer ${Secret.stringData["metrics-token"]}`;
    expect(await ask(port, "/metrics", { host })).toStartWith("401");
    expect(await ask(port, "/metrics", { host, authorization })).toContain(
      "\nhedgerow_is_leader 1\n",
    );
  },
);

testProgram(PAGE, "service with probes", "answers the probes of its manifest", async (page) => {
  const port = freePort();
  await page.start({ port });
  const { Deployment } = resourcesOf((await cli(["k8s", "manifest", "--mode", "library"])).stdout);
  await expectProbesPass(Deployment.spec.template.spec.containers[0], { 3000: port });
  expect(await ask(port, "/metrics")).toContain("\nhedgerow_is_leader 1\n");
});

testProgram(
  PAGE,
  "service with probes",
  "is live and unready while the database is down",
  async (page) => {
    const port = freePort();
    await page.start({
      port,
      env: { HEDGEROW_STORE: `postgres://postgres@127.0.0.1:${freePort()}/down` },
    });
    await until("the pod is live", async () => (await ask(port, "/livez")) === "200 ok");
    expect(await ask(port, "/readyz")).toBe("503 starting");
  },
);
