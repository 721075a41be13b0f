// A real kube-apiserver judges all manifests of deploy and of the manual, in a namespace with Pod Security `restricted`.
import { $ } from "bun";
import { afterAll, beforeAll, describe, expect, test } from "bun:test";
import { readFileSync } from "node:fs";
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { temporaryFolder } from "../kit/at-end.ts";
import { TEST_KUBERNETES } from "../pods/cluster/requirements.ts";
import { writeCertificate } from "../kit/certificate.ts";
import { kustomize, writeKustomization } from "../repo/deploy/kustomize.ts";
import type { Resources } from "../repo/deploy/resources.ts";
import { blocksOf, ROOT } from "../repo/docs/manual.ts";
import { blockWith, runCommands } from "../repo/docs/shell.ts";
import { KubeApiserver } from "./kube-apiserver.ts";

/** The Go module with the definitions of Istio's kinds. */
const ISTIO = "istio.io/api@v1.27.0";
const NAMESPACE = "my-namespace";
const PAGE = "docs/operate/deploy.md";

describe("kube-apiserver", () => {
  let folder: string;
  let server: KubeApiserver;

  beforeAll(async () => {
    folder = await mkdtemp(join(tmpdir(), "hedgerow-apiserver-"));
    server = await KubeApiserver.start(TEST_KUBERNETES, folder);
    const { Dir: istio } = await $`go mod download -json ${ISTIO}`.cwd(folder).json();
    for (const words of [
      ["create", "namespace", NAMESPACE],
      ["label", "namespace", NAMESPACE, "pod-security.kubernetes.io/enforce=restricted"],
      ["create", "-f", join(import.meta.dir, "crds")],
      ["create", "-f", join(istio, "kubernetes/customresourcedefinitions.gen.yaml")],
      ["wait", "crd", "--all", "--for", "condition=established"],
    ])
      expect(await server.kubectl(words)).not.toStartWith("exit code"); // Istio's definitions may get warnings
  }, 600_000);

  afterAll(async () => {
    await server?.[Symbol.asyncDispose]();
    await rm(folder, { recursive: true });
  });

  /** The server's errors and warnings for a manifest. Pod Security refuses only pods, so each Deployment gets one. */
  function problemsOf(manifest: string): Promise<string> {
    const resources = [Bun.YAML.parse(manifest)].flat() as (Resources["Deployment"] & {
      kind: string;
    })[];
    const pods = resources
      .filter(({ kind }) => kind === "Deployment")
      .map(({ metadata: { name }, spec: { template } }) => ({
        apiVersion: "v1",
        kind: "Pod",
        metadata: { ...template.metadata, name },
        spec: template.spec,
      }));
    const all = [manifest, ...pods.map((pod) => JSON.stringify(pod))].join("\n---\n");
    return server.kubectl(["-n", NAMESPACE, "apply", "--dry-run=server", "-f", "-"], all);
  }

  const found = (pattern: string) => [...new Bun.Glob(pattern).scanSync(ROOT)].sort();
  const read = (path: string) => readFileSync(join(ROOT, path), "utf8");

  const FOLDERS = found("deploy/*/kustomization.yaml").map(dirname);

  const COMPONENTS = ["deploy/monitoring", "deploy/mesh"];

  test.each(FOLDERS.filter((path) => !COMPONENTS.includes(path)))(
    "%s is accepted",
    async (path) => {
      expect(await problemsOf(await kustomize(join(ROOT, path)))).toBe("");
    },
  );

  const STEP_5 = blockWith(PAGE, "resources: [../postgres]");
  const WITH_ROOT_CERT = STEP_5 + blockWith(PAGE, "root-cert]");

  test.each([
    ["of step 5", STEP_5],
    ["with patches and a root certificate", WITH_ROOT_CERT + blockWith(PAGE, "patches:")],
    ["of an attached service", WITH_ROOT_CERT.replaceAll("../postgres", "../attach")],
    [
      "for Spanner",
      STEP_5.replace("../postgres", "../kubernetes") +
        blockWith("docs/operate/spanner.md", "patches:"),
    ],
    ["with monitoring", blockWith("docs/operate/monitoring.md", "components:")],
    ["of 0.2.0", read("test/repo/deploy/older-kustomization.yaml")],
    ["of an earlier manual", read("test/repo/deploy/older-postgres-kustomization.yaml")],
  ])("the manual's kustomization %s is accepted", async (_, text) => {
    const ours = await writeKustomization(await temporaryFolder(), text);
    await writeCertificate(join(ours, "root.pem"));
    expect(await problemsOf(await kustomize(ours))).toBe("");
  });

  const APPLY = " | kubectl apply -f -";
  const COMMANDS = found("docs/**/*.md")
    .flatMap((page) => blocksOf(page))
    .filter(({ source }) => source.includes(APPLY))
    .map(({ source }) => source.slice(0, source.indexOf(APPLY)).replace(/\\\n +/g, ""));

  test("the manual has a command for each mode", () => {
    const modes = COMMANDS.map((command) => /--mode (\w+)/.exec(command)?.[1] ?? "binary");
    expect(new Set(modes)).toEqual(new Set(["binary", "attach", "sidecar", "library"]));
  });

  test.each(COMMANDS)("the output of %s is accepted, also with more flags", async (command) => {
    const own = await temporaryFolder();
    await writeCertificate(join(own, "one.pem"));
    // Nearly the maximum size.
    const pem = await Bun.file(join(own, "one.pem")).text();
    await Bun.write(join(own, "root.pem"), pem.repeat(Math.floor((250 * 1024) / pem.length)));
    const env = { HEDGEROW_STORE: "postgres://hedgerow:PASSWORD@db.example/orders" };
    for (const flags of ["", "--new-tokens --service-monitor"])
      expect(await problemsOf(await runCommands(`${command} ${flags}`, own, env))).toBe("");
  });

  test("the manual's headless Service is accepted", async () => {
    expect(await problemsOf(blockWith("docs/operate/kubernetes.md", "clusterIP: None"))).toBe("");
  });

  test.each([
    [
      "an init container that keeps its capabilities",
      "drop: [ALL]",
      "drop: []",
      'violates PodSecurity "restricted',
    ],
    ["a misspelled field", "startupProbe:", "startProbe:", "startProbe"],
    [
      "a variable with a value and a Secret",
      "name: HEDGEROW_STORE\n",
      "$&              value: none\n",
      "may not be specified when `value` is not empty",
    ],
  ])("%s is refused", async (_, text, replacement, problem) => {
    const manifest = read("deploy/attach/hedgerow.yaml");
    expect(await problemsOf(manifest.replace(text, replacement))).toContain(problem);
  });
});
