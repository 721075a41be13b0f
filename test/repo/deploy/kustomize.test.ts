import { afterAll, beforeAll, describe, expect, test } from "bun:test";
import { cp, mkdir, mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { resolveFlags } from "../../../src/cli/flag.ts";
import { SERVE_FLAGS } from "../../../src/cli/flags.ts";
import { temporaryFolder } from "../../kit/at-end.ts";
import { cli } from "../../kit/cli/cli-kit.ts";
import { blockWith } from "../docs/shell.ts";
import { writeCertificate } from "../../kit/certificate.ts";
import { kustomize, writeKustomization } from "./kustomize.ts";
import { nodeOf, type Resources, resourcesOf, startOf } from "./resources.ts";

const root = join(import.meta.dir, "../../..");
const PAGE = "docs/operate/deploy.md";

interface Kinds {
  readonly kind: string;
  readonly data?: object;
  readonly spec?: { readonly ingress?: readonly object[] };
}

/** The resource with its network rules as a set, since their order means nothing. */
function withRuleSet(resource: Kinds): object {
  return { ...resource, spec: { ...resource.spec, ingress: new Set(resource.spec?.ingress) } };
}

/** Sorts resources by kind, since kustomize changes their order. */
function sorted(resources: unknown): unknown[] {
  return (resources as { kind: string }[]).sort((a, b) => (a.kind < b.kind ? -1 : 1));
}

const FROM_INGRESS = {
  from: [
    { namespaceSelector: { matchLabels: { "kubernetes.io/metadata.name": "ingress-nginx" } } },
  ],
  ports: [{ port: "http" }],
};

const missing = Bun.which("kubectl") === null ? "there is no kubectl" : null;
if (missing !== null) process.stderr.write(`SKIPPED: kustomize: ${missing}\n`);

describe.skipIf(missing !== null)("kustomize", () => {
  let folder: string;

  beforeAll(async () => {
    folder = await mkdtemp(join(tmpdir(), "hedgerow-kustomize-"));
    await cp(join(root, "deploy/kubernetes"), join(folder, "kubernetes"), { recursive: true });
  });

  afterAll(() => rm(folder, { recursive: true }));

  test("deploy/kubernetes builds the resources that the command prints", async () => {
    const { stdout } = await cli(["k8s", "manifest"]);
    const built = Bun.YAML.parse(await kustomize(join(folder, "kubernetes")));
    expect(sorted(built)).toEqual(sorted(Bun.YAML.parse(stdout)));
  });

  test("deploy/monitoring adds the resources of --service-monitor, the alerts and the dashboard", async () => {
    await cp(join(root, "deploy/monitoring"), join(folder, "monitoring"), { recursive: true });
    await Bun.write(
      join(folder, "monitored/kustomization.yaml"),
      "resources: [../kubernetes]\ncomponents: [../monitoring]\n",
    );
    const built = sorted(Bun.YAML.parse(await kustomize(join(folder, "monitored")))) as Kinds[];
    const { stdout } = await cli(["k8s", "manifest", "--service-monitor"]);
    const added = ["ConfigMap", "PrometheusRule"];
    // The component also admits the port by its number, for the node of deploy/attach.
    const withNumber = stdout.replace(
      /name: prometheus\n +ports:\n( +- port: )http\n/,
      (lines, entry) => `${lines}${entry}9090\n`,
    );
    const printed = sorted(Bun.YAML.parse(withNumber)) as Kinds[];
    expect(built.filter(({ kind }) => !added.includes(kind)).map(withRuleSet)).toEqual(
      printed.map(withRuleSet),
    );
    const [dashboard] = built.filter(({ kind }) => kind === "ConfigMap");
    expect(Object.keys(dashboard?.data ?? {})).toEqual(["hedgerow.json"]);
  });

  test("deploy/workers builds the resources that the command prints with --workers", async () => {
    const flags = ["--workers", "--store-secret", "hedgerow-store"];
    const { stdout } = await cli(["k8s", "manifest", ...flags]);
    const built = Bun.YAML.parse(await kustomize(join(root, "deploy/workers")));
    expect(sorted(built)).toEqual(sorted(Bun.YAML.parse(stdout)));
  });

  test("names that YAML could read as other types stay names", async () => {
    const own = join(folder, "odd-names");
    await mkdir(own);
    for (const [name, namespace] of [
      ["on", "1e3"],
      ["y", "0x1f"],
      ["null", "2020-01-01"],
      ["e1", "1-0"],
    ] as const) {
      const flags = ["--name", name, "--namespace", namespace, "--image", "1.5"];
      const account = ["--gcp-service-account", "nodes@our-project.iam.gserviceaccount.com"];
      const { stdout } = await cli(["k8s", "manifest", ...flags, ...account]);
      await Bun.write(join(own, "all.yaml"), stdout);
      await Bun.write(join(own, "kustomization.yaml"), "resources: [all.yaml]\n");
      const { Deployment, ServiceAccount } = resourcesOf(await kustomize(own));
      expect(ServiceAccount.metadata).toMatchObject({ name, namespace });
      const { metadata, spec } = Deployment.spec.template;
      expect(metadata.labels["app.kubernetes.io/instance"]).toBe(name);
      expect(spec.containers[0].image).toBe("1.5");
    }
  });

  test("the patches in operate/deploy.md set a variable, and admit another namespace", async () => {
    const text = blockWith(PAGE, "resources: [../postgres]") + blockWith(PAGE, "patches:");
    const ours = await writeKustomization(await temporaryFolder(), text);
    const { ServiceAccount, Deployment, NetworkPolicy } = resourcesOf(await kustomize(ours));
    expect(ServiceAccount.metadata.annotations).toBeUndefined();
    const { env } = startOf(nodeOf(Deployment.spec.template.spec), {});
    expect(env.HEDGEROW_LOG_LEVEL).toBe("debug");
    expect<unknown>(NetworkPolicy.spec.ingress.slice(3)).toEqual([
      { ...FROM_INGRESS, ports: [{ port: 9090 }] },
    ]);
  });

  test("a new root certificate in the kustomization changes the pod's template", async () => {
    const text = blockWith(PAGE, "resources: [../postgres]") + blockWith(PAGE, "root-cert]");
    const ours = await writeKustomization(await temporaryFolder(), text);
    const newTemplate = async () => {
      await writeCertificate(join(ours, "root.pem"));
      return resourcesOf(await kustomize(ours)).Deployment.spec.template;
    };
    expect(await newTemplate()).not.toEqual(await newTemplate());
  });

  test.each(["postgres", "attach", "kubernetes", "sidecar", "library", "envoy", "istio"])(
    "in deploy/%s each container has requests, and each node and gateway a startup probe on its own port",
    async (name) => {
      const resources = Bun.YAML.parse(await kustomize(join(root, "deploy", name))) as Kinds[];
      const deployments = resources.filter(
        ({ kind }) => kind === "Deployment",
      ) as unknown as Resources["Deployment"][];
      expect(deployments).not.toBeEmpty();
      for (const pod of deployments.map(({ spec }) => spec.template.spec)) {
        for (const { resources } of [...(pod.initContainers ?? []), ...pod.containers])
          expect(Object.keys(resources.requests)).toEqual(["cpu", "memory"]);
        const { ports, startupProbe } = nodeOf(pod);
        expect(ports.map(({ name }) => name)).toContain(startupProbe.tcpSocket.port);
      }
    },
  );

  test("in deploy/sharded, the pod's readiness does not depend on the database", async () => {
    const resources = Bun.YAML.parse(await kustomize(join(root, "deploy/sharded"))) as Kinds[];
    const deployment = resources.find(({ kind }) => kind === "Deployment") as unknown;
    const { readinessProbe } = nodeOf((deployment as Resources["Deployment"]).spec.template.spec);
    expect(readinessProbe.httpGet).toEqual({ path: "/servingz", port: "http" });
  });

  test("an earlier manual's kustomization still reads the Secret, removes Spanner's account, and admits another namespace", async () => {
    const example = Bun.file(join(import.meta.dir, "older-postgres-kustomization.yaml"));
    await Bun.write(join(folder, "postgres/kustomization.yaml"), example);
    const { ServiceAccount, Deployment, NetworkPolicy } = resourcesOf(
      await kustomize(join(folder, "postgres")),
    );
    expect(nodeOf(Deployment.spec.template.spec).env).toContainEqual({
      name: "HEDGEROW_STORE",
      valueFrom: { secretKeyRef: { name: "hedgerow-store", key: "url" } },
    });
    expect(ServiceAccount.metadata.annotations).toBeUndefined();
    expect<unknown>(NetworkPolicy.spec.ingress.slice(3)).toEqual([FROM_INGRESS]);
  });

  test("the patches in operate/spanner.md set account and store", async () => {
    const patches = blockWith("docs/operate/spanner.md", "patches:");
    await Bun.write(
      join(folder, "spanner/kustomization.yaml"),
      `resources: [../kubernetes]\n${patches}`,
    );
    const built = await kustomize(join(folder, "spanner"));
    expect(built).toContain("gcp-service-account: hedgerow@my-project.iam.gserviceaccount.com");
    expect(built).toContain("value: spanner:projects/my-project/");
    expect(built).not.toContain("PROJECT");
  });

  test("the kustomization of an older release's manual still sets namespace, image, account and store", async () => {
    const example = Bun.file(join(import.meta.dir, "older-kustomization.yaml"));
    await Bun.write(join(folder, "ours/kustomization.yaml"), example);
    const resources = resourcesOf(await kustomize(join(folder, "ours")));
    for (const { metadata } of Object.values(resources)) {
      expect(metadata.namespace).toBe("my-namespace");
    }
    const [container] = resources.Deployment.spec.template.spec.containers;
    expect(container.image).toBe("europe-docker.pkg.dev/my-project/my-images/hedgerow:0.2.0");
    expect(resources.ServiceAccount.metadata.annotations).toEqual({
      "iam.gke.io/gcp-service-account": "hedgerow@my-project.iam.gserviceaccount.com",
    });
    const { args, env } = startOf(container, {
      "status.podIP": "10.8.0.5",
      "metadata.namespace": "my-namespace",
    });
    expect(args).toEqual(["serve", "--peer-addr", "10.8.0.5:8080", "--http-addr", ":9090"]);
    expect(env.HEDGEROW_STORE).toMatch(/^spanner:projects\/my-project\//);
    expect(env.HEDGEROW_HTTP_HOSTS).toContain(",hedgerow.my-namespace.svc,");
    expect(env).toMatchObject({ HEDGEROW_LOCK_NAME: "hedgerow", HEDGEROW_LEASE: "10s" });
    expect(resolveFlags(SERVE_FLAGS, {}, env).lease).toBe(10_000);
    expect<unknown>(resources.NetworkPolicy.spec.ingress.slice(3)).toEqual([FROM_INGRESS]);
  });
});
