import { $ } from "bun";
import { afterAll, beforeAll, expect, test } from "bun:test";
import { cp, mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { cli } from "../kit/cli/cli-kit.ts";
import { kustomize, writeKustomization } from "../repo/deploy/kustomize.ts";
import type { Resources } from "../repo/deploy/resources.ts";
import { blockWith } from "../repo/docs/shell.ts";

const deploy = join(import.meta.dir, "../../deploy");
/** The oldest version that docs/operate/deploy.md names. */
const VERSION = "1.30";

const POD_SECURITY_MODULE = `module example.com/podsecurity

go 1.27.0

require k8s.io/pod-security-admission v0.30.1
`;

let folder: string;

beforeAll(async () => {
  folder = await mkdtemp(join(tmpdir(), "hedgerow-manifests-"));
  await cp(join(import.meta.dir, "pod-security/main.go"), join(folder, "main.go"));
  await Bun.write(join(folder, "go.mod"), POD_SECURITY_MODULE);
  await $`go mod tidy && go build -o pod-security .`.cwd(folder).quiet();
}, 900_000);

afterAll(() => rm(folder, { recursive: true }));

/** Errors of Kubernetes' own validation of the manifest; empty if the manifest is valid. */
async function problemsOf(manifest: string): Promise<string> {
  const path = join(folder, "manifest.yaml");
  await Bun.write(path, manifest);
  const { success, stdout, stderr } = Bun.spawnSync(
    ["kubectl-validate", "--version", VERSION, "--local-crds", join(import.meta.dir, "crds"), path],
    { env: { ...process.env, KUBECONFIG: "/dev/null" } }, // needs no cluster
  );
  return success ? "" : `${stdout}${stderr}`;
}

/** What Kubernetes' own policy code finds in the manifest's pods at the level "restricted"; empty if nothing. */
async function forbiddenIn(manifest: string): Promise<string> {
  const resources = Bun.YAML.parse(manifest) as { kind: string; spec: { template: object } }[];
  const deployments = resources.filter(({ kind }) => kind === "Deployment");
  expect(deployments).not.toBeEmpty();
  const results = deployments.map(({ spec }) =>
    $`${join(folder, "pod-security")} < ${Response.json(spec.template)}`.text(),
  );
  return (await Promise.all(results)).join("");
}

const STORE = "spanner:projects/our-project/instances/our-instance/databases/our-database";

test.each([
  ["without flags", []],
  [
    "with all flags",
    ["--store", STORE, "--grpc", "--new-tokens", "--service-monitor", "--namespace", "ours"],
  ],
  ["for a sidecar", ["--mode", "sidecar", "--new-tokens", "--service-monitor"]],
  [
    "for an attached service",
    ["--mode", "attach", "--shards", "251", "--new-tokens", "--grpc", "--service-monitor"],
  ],
  ["for a library", ["--mode", "library", "--store", "postgres://db/a", "--service-monitor"]],
  [
    "with another name",
    ["--name", "others", "--replicas", "5", "--image", "registry.example:5000/a:1.5"],
  ],
])("the output of k8s manifest %s is valid, and its pods are restricted", async (_, flags) => {
  const { code, stdout } = await cli(["k8s", "manifest", ...flags]);
  expect(code).toBe(0);
  expect(await problemsOf(stdout)).toBe("");
  expect(await forbiddenIn(stdout)).toBe("");
});

test.each(["postgres", "kubernetes", "attach", "sidecar", "library", "sharded", "envoy", "istio"])(
  "deploy/%s is valid, and its pods are restricted",
  async (name) => {
    const resources = (await kustomize(join(deploy, name))).split(/^---$/m);
    // Istio's own kinds are defined by Istio, not by Kubernetes.
    const own = resources.filter((text) => !text.includes("\napiVersion: networking.istio.io/"));
    expect(resources.length - own.length).toBe(name === "istio" ? 4 : 0);
    expect(await problemsOf(own.join("---"))).toBe("");
    expect(await forbiddenIn(own.join("---"))).toBe("");
  },
);

test("the kustomization of docs/operate/deploy.md is valid, and its pods are restricted", async () => {
  const page = "docs/operate/deploy.md";
  const example = blockWith(page, "resources: [../postgres]") + blockWith(page, "patches:");
  const resources = await kustomize(await writeKustomization(folder, example));
  expect(await problemsOf(resources)).toBe("");
  expect(await forbiddenIn(resources)).toBe("");
});

test("Envoy accepts the arguments of the gateway's pod, with the files of its ConfigMap", async () => {
  const resources = Bun.YAML.parse(
    await kustomize(join(deploy, "envoy")),
  ) as (Resources["Deployment"] & Pick<Resources["ConfigMap"], "data">)[];
  const named = (name = "") => resources.filter(({ metadata }) => metadata.name === name);
  const pod = named("gateway").find(({ spec }) => spec.template)?.spec.template.spec;
  const { args = [], volumeMounts: [mount] = [] } = pod?.containers[0] ?? {};
  const volume = pod?.volumes.find(({ name }) => name === mount?.name);
  const words = args.map((word) => word.replace(`${mount?.mountPath}/`, `${folder}/`));
  const validate = () => $`envoy ${words} --mode validate`.quiet().nothrow();
  expect((await validate()).exitCode).toBe(1);
  for (const [name, text] of Object.entries(named(volume?.configMap?.name)[0]?.data ?? {}))
    await Bun.write(join(folder, name), text);
  expect((await validate()).exitCode).toBe(0);
});

test("the headless Service of docs/operate/kubernetes.md is valid", async () => {
  expect(await problemsOf(blockWith("docs/operate/kubernetes.md", "clusterIP: None"))).toBe("");
});

test.each(["service-monitor", "prometheus-rule"])(
  "deploy/monitoring/%s.yaml is valid, unless an unknown field is added",
  async (name) => {
    const text = await Bun.file(join(deploy, `monitoring/${name}.yaml`)).text();
    expect(await problemsOf(text)).toBe("");
    expect(await problemsOf(text.replace("\nspec:\n", "\nspec:\n  unknown: 1\n"))).toContain(
      "unknown",
    );
  },
);

test("the validation finds a misspelled field and a wrong type", async () => {
  const manifest = await Bun.file(join(deploy, "kubernetes/hedgerow.yaml")).text();
  const misspelled = manifest.replace("terminationGracePeriodSeconds", "terminationGraceSeconds");
  expect(await problemsOf(misspelled)).toContain("terminationGraceSeconds");
  expect(await problemsOf(manifest.replace(/replicas: \d+/, 'replicas: "3"'))).toContain(
    "replicas",
  );
});

test("the policy finds a container that keeps its capabilities", async () => {
  const manifest = await Bun.file(join(deploy, "kubernetes/hedgerow.yaml")).text();
  expect(await forbiddenIn(manifest.replace("drop: [ALL]", "drop: []"))).toContain("capabilities");
});
