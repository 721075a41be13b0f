// A Kubernetes of one machine. It has its own namespaces and cgroups, and no link to any network.
import { closeSync, existsSync, openSync } from "node:fs";
import { mkdir, mkdtemp, rm } from "node:fs/promises";
import { machine } from "node:os";
import { dirname, join } from "node:path";
import { root } from "../../../scripts/bun.ts";
import { Process } from "../../kit/cli/process-kit.ts";
import { findPostgres } from "../../kit/postgres/server.ts";
import { until } from "../../kit/wait.ts";
import { BINARY } from "../../process/processes.ts";
import { CGROUP_CONTROLLERS, TEST_CONTAINER_TOOLS, TEST_KUBERNETES } from "./requirements.ts";

/** Deadline of each command and wait. It only ends what hangs. */
export const STEP_MS = 360_000;
const FOLDERS = join(root, ".tmp/pods");

export interface Image {
  readonly name: string;
  /** Fills the empty folder of the build's context. Returns the Dockerfile. */
  prepare(context: string): Promise<string>;
}

export class Cluster implements AsyncDisposable {
  /** Has the logs of Kubernetes, the databases and all pods. It stays after the cluster's end. */
  readonly logFolder: string;
  readonly #supervisor: Bun.Subprocess<"pipe">;
  readonly #loaded = new Set<Image>();

  private constructor(private readonly folder: string) {
    this.logFolder = join(folder, "log");
    const log = openSync(join(folder, "supervisor.log"), "w");
    // Detached, since the supervisor must clean up even if this process group is killed.
    this.#supervisor = Bun.spawn(
      [join(import.meta.dir, "supervise.sh"), folder, ...CGROUP_CONTROLLERS],
      {
        env: clusterEnvironment(),
        stdio: ["pipe", log, log],
        detached: true,
      },
    );
    closeSync(log);
  }

  static async start(): Promise<Cluster> {
    await mkdir(FOLDERS, { recursive: true });
    await using onFailure = new AsyncDisposableStack();
    const cluster = onFailure.use(new Cluster(await mkdtemp(join(FOLDERS, "cluster-"))));
    await until("Kubernetes is ready", () => cluster.#isReady(), STEP_MS);
    onFailure.move();
    return cluster;
  }

  /** Runs a command on the cluster's machine, and returns its stdout. Throws its output if it fails. */
  async run(command: readonly string[], { stdin = "", cwd = "/" } = {}): Promise<string> {
    const enter = [join(import.meta.dir, "enter.sh"), this.folder, "timeout", `${STEP_MS / 1_000}`];
    const process = new Process(command, cwd, {}, enter);
    process.child.stdin.write(stdin);
    await process.child.stdin.end();
    const code = await process.ended();
    if (code === 0) return process.stdout;
    throw new Error(`${command.join(" ")}: exit code ${code}\n${process.stdout}${process.stderr}`);
  }

  /** Like `run`, for lines of Bash that must all succeed. */
  shell(script: string, cwd = "/"): Promise<string> {
    return this.run(["bash", "--norc", "-eo", "pipefail", "-c", script], { cwd });
  }

  /** Makes an empty folder, which ends with the cluster. */
  temporaryFolder(): Promise<string> {
    return mkdtemp(join(this.folder, "state/tmp/test-"));
  }

  /** Builds the images that the kubelet does not have yet. A `RUN` has the network of the cluster, and so no link. */
  async load(...images: readonly Image[]): Promise<void> {
    for (const image of new Set(images).difference(this.#loaded)) {
      const context = await this.temporaryFolder();
      await Bun.write(join(context, "Dockerfile"), await image.prepare(context));
      await this.shell(
        `buildah --storage-driver overlay build --pull-never --isolation oci --network host \
          --signature-policy /run/cluster/image-policy.json --tag docker-archive:image.tar:${image.name} .
        ctr images import image.tar`,
        context,
      );
      await rm(context, { recursive: true });
      this.#loaded.add(image);
    }
  }

  async [Symbol.asyncDispose](): Promise<void> {
    if (this.#supervisor.exitCode !== null) return;
    await this.#supervisor.stdin.end();
    if ((await this.#supervisor.exited) !== 0) throw await this.#supervisorError();
  }

  async #isReady(): Promise<boolean> {
    if (this.#supervisor.exitCode !== null) throw await this.#supervisorError();
    return existsSync(join(this.folder, "state/tmp/ready"));
  }

  async #supervisorError(): Promise<Error> {
    const log = await Bun.file(join(this.folder, "supervisor.log")).text();
    return new Error(
      `the cluster has failed (${log.trim().split("\n").at(-1)}): see ${this.folder}`,
    );
  }
}

/** All variables inside the cluster. None of the caller's, such as a proxy, gets there. */
function clusterEnvironment(): Record<string, string> {
  const tools = TEST_CONTAINER_TOOLS;
  const libraries = `lib/${machine()}-linux-gnu`;
  const programs = [
    dirname(BINARY),
    TEST_KUBERNETES,
    `${tools}/usr/bin`,
    `${tools}/usr/sbin`,
    findPostgres(),
  ];
  return {
    PATH: `/run/cluster/bin:${programs.join(":")}:/usr/sbin:/usr/bin:/sbin:/bin`,
    LD_LIBRARY_PATH: `${tools}/usr/${libraries}:${tools}/${libraries}`,
    XTABLES_LIBDIR: `${tools}/usr/${libraries}/xtables`,
    CNI_PATH: `${tools}/usr/lib/cni`,
    HOME: "/run/cluster",
    TMPDIR: "/var/tmp",
    KUBECONFIG: "/run/cluster/kubeconfig.yaml",
    CONTAINERS_CONF: "/run/cluster/buildah.toml",
    CONTAINERD_NAMESPACE: "k8s.io",
  };
}
