// Runs a root file system as Kubernetes runs the image. Imports nothing of src.
import { readFileSync } from "node:fs";
import { chown } from "node:fs/promises";
import { temporaryFolder } from "../kit/at-end.ts";
import { BASE_ENV, NONROOT } from "./base-image.ts";
import { missingTools } from "../kit/root.ts";
import { until } from "../kit/wait.ts";

/**
 * Runs "$@" as process 1 and as the base's user, who cannot get more rights. The root is read-only, except for the data
 * folder. The network is that of the caller. The mounts end with the process.
 */
const RUN = `
root=$1 data=$2
shift 2
mount --bind "$root" "$root" &&
mount --bind "$data" "$root/data" &&
mount -o remount,bind,ro "$root" &&
exec setpriv --no-new-privs unshare --pid --fork \
  --root="$root" --wd=/data --mount-proc=/proc --setuid=${NONROOT} --setgid=${NONROOT} "$@"`;

/** Killed at the end of this process. */
const running = new Set<Container>();
process.on("exit", () => {
  for (const container of running) container.kill();
});

const START_MS = 60_000;
const STOP_MS = 60_000;

/** Reason why no container can run; null if containers can. */
export const MISSING_FOR_CONTAINERS = missingTools("unshare", "setpriv", "mount", "ldd");

/** Makes a folder for a container's data, which is removed when the test is over. */
export async function makeData(): Promise<string> {
  const data = await temporaryFolder();
  await chown(data, NONROOT, NONROOT);
  return data;
}

/** Waits until the node with this HTTP port is ready. */
export async function ready(port: number): Promise<void> {
  await until("the node is ready", async () => {
    const response = await fetch(`http://127.0.0.1:${port}/readyz`).catch(() => null);
    return response?.status === 200;
  });
}

export interface ContainerOptions {
  readonly root: string;
  /** Mounted as /data; belongs to the base's user. */
  readonly data: string;
  /** Added to the base's variables. */
  readonly env?: Readonly<Record<string, string>>;
  /** A command that runs its arguments in another network. */
  readonly within?: readonly string[];
}

export interface Ended {
  readonly code: number;
  readonly stdout: string;
  readonly stderr: string;
}

/** One run of the image's binary, /hedgerow. Disposing kills it. */
export class Container implements AsyncDisposable {
  readonly ended: Promise<Ended>;
  readonly #outer: Bun.Subprocess<"ignore", "pipe", "pipe">;

  constructor(options: ContainerOptions, args: readonly string[]) {
    const { root, data, env, within = [] } = options;
    const script = ["sh", "-c", RUN, "sh", root, data, "/hedgerow", ...args];
    const ownMounts = ["unshare", "--mount", "--propagation", "private"];
    this.#outer = Bun.spawn([...within, ...ownMounts, ...script], {
      env: { ...BASE_ENV, ...env },
      stdin: "ignore",
      stdout: "pipe",
      stderr: "pipe",
    });
    running.add(this);
    this.ended = this.#end();
  }

  /** Runs the binary until it exits by itself. */
  static async run(options: ContainerOptions, ...args: string[]): Promise<Ended> {
    await using container = new Container(options, args);
    const timer = setTimeout(() => container.kill(), START_MS);
    const ended = await container.ended;
    clearTimeout(timer);
    return ended;
  }

  /** Process id on the host of process 1 in the container. */
  async pid(): Promise<number> {
    let found: number | undefined;
    await until(
      "the binary runs",
      () => {
        found = this.#children().find((pid) => textOf(`/proc/${pid}/comm`) === "hedgerow\n");
        return found !== undefined;
      },
      START_MS,
    );
    return found as number;
  }

  /** Sends SIGTERM, as the kubelet does, and kills the binary if it does not end in time. */
  async stop(): Promise<Ended> {
    process.kill(await this.pid(), "SIGTERM");
    const timer = setTimeout(() => this.kill(), STOP_MS);
    const ended = await this.ended;
    clearTimeout(timer);
    return ended;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.kill();
    await this.ended;
  }

  /** Suspends the outer process first, so it starts no more processes. */
  kill(): void {
    if (this.#outer.exitCode !== null || this.#outer.signalCode !== null) return; // another process may have its id
    this.#outer.kill("SIGSTOP");
    for (const pid of this.#children()) process.kill(pid, "SIGKILL");
    this.#outer.kill("SIGKILL");
  }

  #children(): number[] {
    const { pid } = this.#outer;
    const children = textOf(`/proc/${pid}/task/${pid}/children`).split(" ");
    return children.map(Number).filter((child) => child > 0);
  }

  async #end(): Promise<Ended> {
    const [stdout, stderr, code] = await Promise.all([
      new Response(this.#outer.stdout).text(),
      new Response(this.#outer.stderr).text(),
      this.#outer.exited,
    ]);
    running.delete(this);
    return { code, stdout, stderr };
  }
}

/** Text of a file under /proc; empty if its process has ended. */
function textOf(path: string): string {
  try {
    return readFileSync(path, "utf8");
  } catch {
    return "";
  }
}
