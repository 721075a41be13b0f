import { readFileSync } from "node:fs";
import { join } from "node:path";
import { until } from "../../kit/wait.ts";
import { type Cluster, STEP_MS } from "./cluster.ts";

const POLL_MS = 500;
/** Selects the pods of Hedgerow's manifests. */
const HEDGEROW_PODS = "app.kubernetes.io/name=hedgerow";

export interface Pod {
  readonly name: string;
  /** Empty until the pod has a network. */
  readonly ip: string;
  readonly isReady: boolean;
  readonly isTerminating: boolean;
}

/** The output of one run of a container. */
export interface ContainerLog {
  readonly pod: string;
  readonly container: string;
  /** Number of the container's earlier runs. */
  readonly restarts: number;
  readonly lines: readonly {
    readonly at: number;
    readonly stream: string;
    readonly text: string;
  }[];
}

interface PodResource {
  metadata: { name: string; deletionTimestamp?: string };
  status: { podIP?: string; conditions?: { type: string; status: string }[] };
}

/** Like `until`, for conditions that are costly to check. */
export function poll<T>(what: string, condition: () => T | Promise<T>): Promise<NonNullable<T>> {
  return until(
    what,
    async () => (await condition()) || Bun.sleep(POLL_MS).then(() => null),
    STEP_MS,
  );
}

/** A Kubernetes namespace that enforces the Pod Security level `restricted`. Disposing ends its pods. */
export class Namespace implements AsyncDisposable {
  private constructor(
    readonly cluster: Cluster,
    readonly name: string,
    /** Working directory of `shell`. */
    readonly folder: string,
  ) {}

  static async create(cluster: Cluster, name: string): Promise<Namespace> {
    const namespace = new Namespace(cluster, name, await cluster.temporaryFolder());
    const labels = { "pod-security.kubernetes.io/enforce": "restricted" };
    await namespace.apply({ apiVersion: "v1", kind: "Namespace", metadata: { name, labels } });
    return namespace;
  }

  kubectl(...words: readonly string[]): Promise<string> {
    return this.cluster.run(["kubectl", "-n", this.name, ...words]);
  }

  /** Runs the binary in a pod of the Deployment `hedgerow`. */
  hedgerow(...words: readonly string[]): Promise<string> {
    return this.kubectl("exec", "deployment/hedgerow", "--", "/hedgerow", ...words);
  }

  /** Runs lines of Bash in which `my-namespace` stands for this namespace, as in the manual. */
  shell(script: string): Promise<string> {
    return this.cluster.shell(script.replaceAll("my-namespace", this.name), this.folder);
  }

  async apply(resource: object): Promise<void> {
    await this.cluster.run(["kubectl", "-n", this.name, "apply", "-f", "-"], {
      stdin: JSON.stringify(resource),
    });
  }

  /** The pods with these labels, by default those with a node. */
  async pods(selector = HEDGEROW_PODS): Promise<Pod[]> {
    const items: PodResource[] = JSON.parse(
      await this.kubectl("get", "pods", "-l", selector, "-o", "json"),
    ).items;
    return items.map(({ metadata, status: { podIP = "", conditions = [] } }) => ({
      name: metadata.name,
      ip: podIP,
      isReady: conditions.some(({ type, status }) => type === "Ready" && status === "True"),
      isTerminating: metadata.deletionTimestamp !== undefined,
    }));
  }

  /** The time at which a terminating pod was deleted, rounded down to a second. */
  async deletionTimeOf(pod: string): Promise<number> {
    const { metadata } = JSON.parse(await this.kubectl("get", "pod", pod, "-o", "json"));
    return Date.parse(metadata.deletionTimestamp) - metadata.deletionGracePeriodSeconds * 1_000;
  }

  /** Sends a signal to the first process of the pod's first container. */
  async signal({ name }: Pod, signal: NodeJS.Signals): Promise<void> {
    const path = "jsonpath={.status.containerStatuses[0].containerID}";
    const id = (await this.kubectl("get", "pod", name, "-o", path)).replace("containerd://", "");
    await this.cluster.run(["ctr", "tasks", "kill", "--signal", signal, id]);
  }

  /** Waits until the Deployments with these labels, by default Hedgerow's, have all their new pods ready, and no others. */
  async untilRolledOut(selector = HEDGEROW_PODS): Promise<void> {
    await this.kubectl("rollout", "status", "deployment", "-l", selector);
    await poll("the old pods have ended", async () =>
      (await this.pods(selector)).every((pod) => !pod.isTerminating),
    );
  }

  async rollOut(selector = HEDGEROW_PODS): Promise<void> {
    await this.kubectl("rollout", "restart", "deployment", "-l", selector);
    await this.untilRolledOut(selector);
  }

  async scale(replicas: number): Promise<void> {
    await this.kubectl("scale", "deployment", "-l", HEDGEROW_PODS, `--replicas=${replicas}`);
    await this.untilRolledOut();
  }

  /** The logs of all containers with this name, also of deleted pods. */
  logs(name = "*"): ContainerLog[] {
    const { logFolder } = this.cluster;
    return [...new Bun.Glob(`all-pods/${this.name}_*/${name}/*.log`).scanSync(logFolder)].map(
      (path) => {
        const [, pod = "", container = "", restarts] =
          /_(.+)_.+\/(.+)\/(\d+)\.log$/.exec(path) ?? [];
        const records = readFileSync(join(logFolder, path), "utf8").matchAll(
          /^(\S+) (\w+) [FP] (.*)\n/gm,
        );
        const lines = Array.from(records, ([, time = "", stream = "", text = ""]) => ({
          at: Date.parse(time),
          stream,
          text,
        }));
        return { pod, container, restarts: Number(restarts), lines };
      },
    );
  }

  podsThatLogged(pattern: RegExp): Set<string> {
    const matching = this.logs().filter(({ lines }) =>
      lines.some(({ text }) => pattern.test(text)),
    );
    return new Set(matching.map(({ pod }) => pod));
  }

  /** The containers that the kubelet has restarted, also in deleted pods. */
  restartedContainers(): string[] {
    return this.logs()
      .filter(({ restarts }) => restarts > 0)
      .map(({ pod, container }) => `${pod}/${container}`);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.shell(`
      kubectl -n my-namespace get pods,events -o wide >/var/log/events-my-namespace.log
      kubectl -n my-namespace delete deployments,replicasets --all
      kubectl -n my-namespace delete pods --all --now`);
  }
}
