// Stands in for Kubernetes: it takes the manual's `kubectl` commands, and runs the pods of a Deployment as processes on loopback.
import { mkdir, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { temporaryFolder } from "../../kit/at-end.ts";
import { type Process, PROGRAM } from "../../kit/cli/process-kit.ts";
import { startProcess } from "../../kit/cli/serve-kit.ts";
import { freePort } from "../../kit/ports.ts";
import { until } from "../../kit/wait.ts";
import { kustomize } from "../deploy/kustomize.ts";
import {
  type Container,
  nodeOf,
  type Pod as PodSpec,
  type Resources,
  startOf,
} from "../deploy/resources.ts";
import { runCommands } from "./shell.ts";

const NAMESPACE = "my-namespace";
const START_MS = 60_000;

interface Resource {
  readonly kind: string;
  readonly metadata: { readonly name: string; readonly namespace?: string };
  readonly data?: Readonly<Record<string, string>>;
  readonly stringData?: Readonly<Record<string, string>>;
}

interface Pod {
  readonly process: Process;
  readonly image: string;
  /** Address of the HTTP listener, which stands for port 9090. */
  readonly http: string;
  readonly env: Readonly<Record<string, string>>;
  /** Replaces the path of a volume by its folder. */
  readonly mounted: (text: string) => string;
}

export class LoopbackNamespace {
  /** Command of each image that pods can pull. */
  readonly images = new Map<string, readonly string[]>([
    ["registry.example/hedgerow:0.7.0", PROGRAM],
  ]);
  readonly #resources = new Map<string, Resource>();
  readonly #pods: Pod[] = [];
  #previousImage = "";
  #volumeCount = 0;

  private constructor(readonly folder: string) {}

  static async create(): Promise<LoopbackNamespace> {
    return new LoopbackNamespace(await temporaryFolder());
  }

  /** Address of a pod's HTTP listener. */
  get http(): string {
    return this.#firstPod().http;
  }

  /** Runs commands whose `kubectl` acts on this namespace. `doctor` outside the pods finds no node on its machine. */
  async run(commands: string): Promise<string> {
    await using api = Bun.serve({
      hostname: "127.0.0.1",
      port: 0,
      idleTimeout: 0,
      fetch: async (request) =>
        this.#kubectl((await request.text()).split("\0").slice(0, -1)).then(
          (stdout) => new Response(stdout),
          (error) => new Response(`${error}\n`, { status: 500 }),
        ),
    });
    const kubectl = `kubectl() {
      if [ "$*" = "apply -f -" ]; then cat > stdin.yaml; fi
      printf '%s\\0' "$@" | curl -s --noproxy '*' --fail-with-body --data-binary @- ${api.url}
    }`;
    return await runCommands(`${kubectl}\n${commands}`, this.folder, {
      HEDGEROW_HTTP_ADDR: `127.0.0.1:${freePort()}`,
      HEDGEROW_PEER_ADDR: `127.0.0.1:${freePort()}`,
    });
  }

  /** The variables that a container gets in this namespace. */
  envOf(env: Container["env"]): Record<string, string> {
    const resolved = env.map(({ name, valueFrom, ...rest }) => {
      const secret = valueFrom?.secretKeyRef;
      if (secret === undefined) return { name, ...rest, ...(valueFrom && { valueFrom }) };
      if ("value" in rest) throw new Error(`${name} has both a value and a Secret`);
      return { name, value: this.#secret(secret.name, secret.key) };
    });
    return startOf(
      { env: resolved },
      { "status.podIP": "127.0.0.1", "metadata.namespace": NAMESPACE },
    ).env;
  }

  /** The variables of the service beside a node that is a native sidecar. */
  serviceEnv(): Record<string, string> {
    return this.envOf(this.#deployment().template.spec.containers[0].env);
  }

  /** The variables of the container in which a Deployment's node runs, with the paths of its mounted files. */
  async nodeEnv(deployment: string): Promise<Record<string, string>> {
    return (await this.#prepareNode(deployment)).env;
  }

  async #kubectl(words: readonly string[]): Promise<string> {
    const line = words.join(" ");
    const last = words.at(-1) ?? "";
    const is = (start: string) => line.startsWith(`-n ${NAMESPACE} ${start}`);
    if (line === "apply -f -") this.#apply(await Bun.file(join(this.folder, "stdin.yaml")).text());
    else if (line.startsWith("apply -k ")) this.#apply(await kustomize(join(this.folder, last)));
    else if (is("create secret "))
      this.#apply(
        await Bun.$`KUBECONFIG=/dev/null kubectl ${words} --dry-run=client -o yaml`.text(),
      );
    else if (is("set image deployment/hedgerow hedgerow="))
      this.#setImage(last.slice("hedgerow=".length));
    else if (is("rollout undo deployment/hedgerow")) this.#setImage(this.#previousImage);
    else if (is("rollout status deployment/hedgerow")) await this.#rollOut();
    else if (is("exec deployment/hedgerow -- /hedgerow ")) return this.#exec(words.slice(6));
    else if (is("get secret "))
      return btoa(
        this.#secret(words[4] ?? "", /^jsonpath=\{\.data\.(.+)\}$/.exec(last)?.[1] ?? ""),
      );
    else if (!is("port-forward deployment/hedgerow 9090"))
      throw new Error(`unknown: kubectl ${line}`);
    return "";
  }

  #apply(yaml: string): void {
    for (const resource of [Bun.YAML.parse(yaml)].flat() as Resource[]) {
      const { kind, metadata } = resource;
      if (metadata.namespace !== NAMESPACE) throw new Error(`${kind} is not in ${NAMESPACE}`);
      this.#resources.set(`${kind}/${metadata.name}`, resource);
    }
  }

  #secret(name: string, key: string): string {
    const { data, stringData } = this.#resources.get(`Secret/${name}`) ?? {};
    const value = stringData?.[key] ?? (data?.[key] && atob(data[key]));
    if (value === undefined) throw new Error(`no Secret ${name} with the key ${key}`);
    return value;
  }

  #deployment(name = "hedgerow"): Resources["Deployment"]["spec"] {
    return (this.#resources.get(`Deployment/${name}`) as unknown as Resources["Deployment"]).spec;
  }

  #setImage(image: string): void {
    const container = nodeOf(this.#deployment().template.spec);
    this.#previousImage = container.image;
    container.image = image;
  }

  /** Starts a new pod before each old one stops, as the manifest's strategy does. */
  async #rollOut(): Promise<void> {
    const { replicas } = this.#deployment();
    for (let started = 0; started < replicas; started++) {
      this.#pods.push(await this.#startPod());
      if (this.#pods.length <= replicas) continue;
      const { process } = this.#firstPod();
      this.#pods.shift();
      process.child.kill("SIGTERM");
      if ((await process.ended()) !== 0) throw new Error(`a pod's stop failed: ${process.stderr}`);
    }
  }

  /** Mounts the volumes of the node's container, and resolves its variables. */
  async #prepareNode(deployment?: string) {
    const pod = this.#deployment(deployment).template.spec;
    const container = nodeOf(pod);
    const folders = new Map<string, string>();
    for (const { name, mountPath } of container.volumeMounts) {
      const volume = pod.volumes.find((volume) => volume.name === name);
      if (volume === undefined) throw new Error(`the pod has no volume ${name}`);
      folders.set(mountPath, await this.#writeVolume(volume));
    }
    const mounted = (text: string) => {
      if (!text.startsWith("/")) return text;
      for (const [path, folder] of folders)
        if (`${text}/`.startsWith(`${path}/`)) return folder + text.slice(path.length);
      throw new Error(`no volume has ${text}`);
    };
    const variables = Object.entries(this.envOf(container.env));
    const env = Object.fromEntries(variables.map(([name, value]) => [name, mounted(value)]));
    return { container, env, mounted };
  }

  /** Makes a folder with the keys of the volume's Secret or ConfigMap as files. */
  async #writeVolume({ secret, configMap }: PodSpec["volumes"][number]): Promise<string> {
    const folder = join(this.folder, `volume-${this.#volumeCount++}`);
    await mkdir(folder);
    const source = secret
      ? `Secret/${secret.secretName}`
      : configMap && `ConfigMap/${configMap.name}`;
    if (source === undefined) return folder;
    const resource = this.#resources.get(source);
    if (resource === undefined) throw new Error(`no ${source}`);
    for (const [key, text] of Object.entries({ ...resource.data, ...resource.stringData })) {
      const content = secret ? this.#secret(secret.secretName, key) : text;
      await writeFile(join(folder, key), content, { mode: secret?.defaultMode });
    }
    return folder;
  }

  async #startPod(): Promise<Pod> {
    const { container, env, mounted } = await this.#prepareNode();
    const { image, readinessProbe } = container;
    const http = `127.0.0.1:${freePort()}`;
    if (env.HEDGEROW_ROUTE) env.HEDGEROW_ROUTE = `127.0.0.1:${freePort()}`;
    const listeners: Record<string, string> = {
      "$(POD_IP):8080": `127.0.0.1:${freePort()}`,
      ":9090": http,
    };
    const args = (container.args ?? []).map((word) => listeners[word] ?? word);
    const process = startProcess(args, this.folder, env, this.#commandOf(image));
    await until(
      "the pod is ready",
      () => {
        if (process.child.exitCode !== null) throw new Error(`the pod ended: ${process.stderr}`);
        if (/waiting for the database.*store_failed.*\n/.test(process.stderr))
          throw new Error(`the database refuses the pod: ${process.stderr}`);
        return fetch(`http://${http}${readinessProbe.httpGet.path}`).then(
          ({ ok }) => ok,
          () => false,
        );
      },
      START_MS,
    );
    return { process, image, http, env, mounted };
  }

  async #exec(words: readonly string[]): Promise<string> {
    const { image, http, env, mounted } = this.#firstPod();
    const defaults = { HEDGEROW_SERVER: `http://${http}`, HEDGEROW_HTTP_ADDR: http };
    const args = words.map(mounted);
    const command = startProcess(
      args,
      this.folder,
      { ...env, ...defaults },
      this.#commandOf(image),
    );
    if ((await command.ended()) !== 0) throw new Error(command.stdout + command.stderr);
    return command.stdout;
  }

  #commandOf(image: string): readonly string[] {
    const command = this.images.get(image);
    if (command === undefined) throw new Error(`no image ${image}`);
    return command;
  }

  #firstPod(): Pod {
    const [pod] = this.#pods;
    if (pod === undefined) throw new Error("no pod runs");
    return pod;
  }
}
