// Follows operate/deploy.md in real pods. test/pods has its rollouts and attached services.
import { expect } from "bun:test";
import { cp } from "node:fs/promises";
import { join } from "node:path";
import { type Namespace, type Pod, poll } from "../../pods/cluster/namespace.ts";
import { addProgram } from "../../process/base-image.ts";
import {
  bundle,
  copy,
  type Files,
  goProgram,
  imageOf,
  PYTHON,
  program,
} from "../../pods/images.ts";
import {
  admitService,
  applyManifest,
  deployNodes,
  EXPORT_STORE,
  GUIDE_IMAGES,
  KUSTOMIZATION,
  PAGE,
  PORT_FORWARD,
  runClient,
  saveKustomization,
} from "../../pods/manual-steps.ts";
import { describeInPods } from "../../pods/scenario.ts";
import { installPackages } from "./frameworks/install-packages.ts";
import { ROOT } from "./manual.ts";
import { writeCertificate } from "../../kit/certificate.ts";
import { blockWith } from "./shell.ts";

/** The commands of step 5: the first applies the kustomization, the others wait for the pods and print the status. */
const [APPLY = "", ...CHECKS] = blockWith(PAGE, "apply -k").split("\n");
const MEMBER = / (leader|follower) +participant /g;

const CLIENTS_IMAGE = imageOf("clients", [
  PYTHON,
  copy("examples/deploy/client.py", "/client.py"),
  goProgram("client", "examples/deploy/client/main.go"),
  program("node"),
  bundle("examples/deploy/client.mjs", "/client.mjs"),
]);
const CLIENT_COMMANDS = {
  Python: ["python", "/client.py"],
  Go: ["client"],
  Node: ["node", "/client.mjs"],
};

/** FastAPI, uvicorn and psycopg in /app, with the libraries of their extensions. */
const FRAMEWORKS: Files = async (rootfs) => {
  const packages = join(await installPackages("python"), "packages");
  await cp(packages, join(rootfs, "app"), { recursive: true });
  for (const path of new Bun.Glob("{pydantic_core,psycopg_binary}/*.so").scanSync(packages))
    await addProgram(rootfs, join(packages, path), `/app/${path}`);
};

/** Stands for the example's Dockerfile, whose base cannot be pulled. */
const BILLING_IMAGE = imageOf(
  "billing",
  [PYTHON, FRAMEWORKS, copy("examples/subscriptions", "/app")],
  [
    "python",
    "-c",
    "import os; os.chdir('/app'); import uvicorn; uvicorn.run('main:app', host='0.0.0.0', port=3000)",
  ],
);

/** A service that only passes the readiness probe at this port. */
const listenerAt = (port: number) =>
  imageOf(
    `listener-${port}`,
    [program("node")],
    ["node", "-e", `http.createServer().listen(${port})`],
  );
const [AT_3000, AT_3001] = [listenerAt(3000), listenerAt(3001)];

const serviceImage = ({ name }: { name: string }) =>
  `  - { name: my-service, newName: ${name.split(":")[0]}, newTag: "1" }\n`;

/** The responses of all pods to a request for metrics, each with its status in the last line. */
async function metricsOfPods(namespace: Namespace, port: number, flags = ""): Promise<string[]> {
  const request = ({ ip }: Pod) =>
    namespace.shell(`curl -sS -w '\\n%{http_code}' ${flags} ${ip}:${port}/metrics`);
  return Promise.all((await namespace.pods()).map(request));
}

/** Expects that the pods refuse a request for this host without a token, and that one leads by its metrics. */
async function expectMetricsToNeedToken(
  namespace: Namespace,
  name: string,
  host: string,
): Promise<void> {
  const token = await namespace.kubectl(
    "get",
    "secret",
    `${name}-clients`,
    "-o",
    "jsonpath={.data.metrics-token}",
  );
  const anonymous = `-H 'host: ${host}'`;
  for (const response of await metricsOfPods(namespace, 9090, anonymous))
    expect(response).toEndWith("\n401");
  const responses = await metricsOfPods(
    namespace,
    9090,
    `${anonymous} --oauth2-bearer ${atob(token)}`,
  );
  expect(responses.join()).toContain("\nhedgerow_is_leader 1\n");
}

describeInPods("the deploy guide", (scenario) => {
  scenario(`${PAGE}, "client": steps 2 to 7 end with each service's value`, async (namespace) => {
    expect((await deployNodes(namespace)).match(MEMBER)).toHaveLength(3);
    await expectMetricsToNeedToken(namespace, "hedgerow", "hedgerow.my-namespace:9090");
    for (const [language, command] of Object.entries(CLIENT_COMMANDS)) {
      expect(await runClient(namespace, language.toLowerCase(), CLIENTS_IMAGE, command)).toBe("");
      const seen = await namespace.shell(blockWith(PAGE, "get greeting", { [PORT_FORWARD]: "" }));
      expect(seen).toContain(`hello from ${language}`);
      expect(seen).toContain("3 nodes answer");
    }
  });

  scenario(
    "after the steps for a service with actors, the billing example starts a customer's trial",
    async (namespace, database) => {
      await namespace.cluster.load(BILLING_IMAGE);
      const schema = await Bun.file(join(ROOT, "examples/subscriptions/schema.sql")).text();
      await database.sql(`${schema}; CREATE ROLE billing LOGIN PASSWORD 'PASSWORD';
        GRANT ALL ON customers, subscriptions, invoices TO billing`);
      const url = "postgres://billing:PASSWORD@db.example/my_database";
      await namespace.kubectl(
        "create",
        "secret",
        "generic",
        "billing",
        `--from-literal=DATABASE_URL=${url}`,
      );

      await deployNodes(namespace, KUSTOMIZATION.replace("[../postgres]", "[../workers]"));
      await namespace.shell(blockWith(PAGE, "HEDGEROW_INBOX"));
      await namespace.untilRolledOut();
      await admitService(namespace, "billing", "subscriptions/");
      const deploy = blockWith(PAGE, "deployment/billing", { "examples/": `${ROOT}/examples/` });
      expect(await namespace.shell(deploy)).toContain("subscriptions/");

      await namespace.shell(
        `curl -fsS billing.my-namespace.svc.cluster.local/customers --json '{"id":"ann","email":"ann@example.com"}'`,
      );
      const status = () => database.sql("SELECT status FROM subscriptions");
      expect(await poll("the actor has written its row", status)).toBe("trial\n");
      expect(await namespace.hedgerow("doctor")).not.toMatch(/^(warn|FAIL) +(workers|inbox)/m);
    },
  );

  for (const [source, start, kustomization] of [
    ["deploy/postgres with patches", APPLY, KUSTOMIZATION + blockWith(PAGE, "patches:")],
    [
      "deploy/attach",
      APPLY,
      (KUSTOMIZATION + serviceImage(AT_3000)).replaceAll("../postgres", "../attach"),
    ],
    [
      "deploy/sharded on ../postgres",
      `sed -i 's,- ../kubernetes,- ../postgres,' deploy/sharded/kustomization.yaml\n${APPLY}`,
      KUSTOMIZATION.replace("[../postgres]", "[../sharded]") + serviceImage(AT_3001),
    ],
    [
      "the sidecar's command",
      blockWith("docs/guide/sidecar.md", "--mode sidecar", {
        "my-service:1": AT_3000.name,
      }),
    ],
    [
      "a URL with sslrootcert in --store",
      EXPORT_STORE +
        blockWith(PAGE, "my-namespace --image", {
          "--store-secret hedgerow-store": '--store "$HEDGEROW_STORE&sslrootcert=elsewhere.pem"',
        }),
    ],
  ] as const) {
    scenario(
      `the pods of ${source} verify PostgreSQL with the mounted root certificate`,
      async (namespace) => {
        await namespace.cluster.load(AT_3000, AT_3001);
        if (kustomization !== undefined) await saveKustomization(namespace, kustomization);
        await namespace.shell(start);
        expect((await namespace.shell(CHECKS.join("\n"))).match(MEMBER)).toHaveLength(3);
      },
    );
  }

  scenario(
    "with the root certificate of another authority, pods are unready and say why",
    async (namespace) => {
      await writeCertificate(join(namespace.folder, "other.pem"));
      await saveKustomization(namespace, KUSTOMIZATION);
      await namespace.shell(`cp other.pem deploy/ours/root.pem\n${APPLY}`);
      await poll(
        "each pod logs the cause",
        () => namespace.podsThatLogged(/waiting for the database.*certificate/).size === 3,
      );
      const pods = await poll("each pod has its address", async () => {
        const all = await namespace.pods();
        return all.every(({ ip }) => ip !== "") ? all : null;
      });
      for (const { ip } of pods)
        expect(await namespace.shell(`curl -si ${ip}:9090/readyz`)).toStartWith("HTTP/1.1 503");
    },
  );

  scenario(
    `${PAGE}, "service": gets ready with the mounted root certificate, and serves clients with its tokens`,
    async (namespace) => {
      const image = GUIDE_IMAGES.withHttp;
      await namespace.cluster.load(image);
      await namespace.shell(
        EXPORT_STORE + blockWith(PAGE, "--mode library", { "my-orders:1": image.name }),
      );
      await namespace.untilRolledOut();
      await expectMetricsToNeedToken(namespace, "orders", "orders.my-namespace.svc:9090");
    },
  );

  scenario(`${PAGE}, "service with probes": gets ready, and serves metrics`, async (namespace) => {
    const image = GUIDE_IMAGES.withProbes;
    await namespace.cluster.load(image);
    await applyManifest(namespace, `--mode library --service-image ${image.name}`);
    await namespace.untilRolledOut();
    for (const { ip } of await namespace.pods())
      expect(await namespace.shell(`curl -fsS ${ip}:3000/livez`)).toBe("ok");
    expect((await metricsOfPods(namespace, 3000)).join()).toContain("\nhedgerow_is_leader 1\n");
  });
});
