// The programs of `bench client`. A driver's last argument is a job. It prepares the work and prints `{}`. For each line of
// seconds on stdin it then prints a Sample, as one line of JSON. It exits with 1 if a call fails or the work was not done.
import { basename, join } from "node:path";
import { createInterface } from "node:readline";
import { Readable } from "node:stream";
import { $, type Subprocess } from "bun";
import { installPythonClient } from "../../../test/kit/python.ts";
import type { Release } from "../../../test/kit/released.ts";
import { hedgerowBinary } from "../../harness/binary.ts";
import type { BulkJob } from "../../contenders/bulk-work.ts";
import type { Job, WorkName } from "../../contenders/client-work.ts";
import type { SocketIoJob } from "../../contenders/socket-io.ts";
import type { TopicJob } from "../../contenders/topic-work.ts";
import type { NetworkJob } from "../../contenders/network-job.ts";
import { NotHere, type Running, type Sample } from "../../harness/harness.ts";
import {
  contenderPath,
  killProcess,
  peakMemoryMb,
  removeFolder,
  repository,
  requireProgram,
  track,
} from "../../harness/processes.ts";

/** Builds a driver with the client of the source tree at `root`. Returns its command. */
export type BuildDriver = (root: string) => Promise<readonly string[]>;

type PythonStyle = "threads" | "asyncio";
/** Only the Go driver has the work `to owner`, for `bench attach`. */
type DriverJob = Omit<Job, "work"> & { readonly work: WorkName | "to owner" };

export interface Driver extends Running {
  readonly process: Subprocess;
}

const CONTENDERS = contenderPath(".");
/** Maximum time for a driver's preparation, or beyond the end of a round. */
const DRIVER_DEADLINE_MS = 60_000;

const outputOf = (root: string): string => join(root, "dist/bench");

/** Builds once for each source tree. */
export function cached<T>(build: (root: string) => Promise<T>): (root: string) => Promise<T> {
  const built = new Map<string, Promise<T>>();
  return (root) => {
    const result = built.get(root) ?? build(root);
    built.set(root, result);
    return result;
  };
}

/** Builds today's binary if it is stale. All cases of a run then measure the same one. */
export const buildBinary = cached(hedgerowBinary);

/** Extracts and builds a release, unless an earlier run has. Returns its source tree, with the binary `dist/hedgerow`. */
export async function buildRelease(release: Release): Promise<string> {
  const root = join(outputOf(repository), release.name);
  if (await Bun.file(join(root, "dist/hedgerow")).exists()) return root;
  await removeFolder(root);
  await release.extract(root, "clients", "scripts", "bun.lock");
  await $`${process.execPath} scripts/build.ts > /dev/null`.cwd(root);
  return root;
}

/** Builds etcd 3.6 from its Go module. Returns the program's path. */
export const buildEtcd = cached(async (root: string): Promise<string> => {
  if (Bun.which("go") === null)
    throw new NotHere("etcd 3.6 is built from source: install Go 1.27 or later");
  const program = join(outputOf(root), "etcd");
  const folder = join(CONTENDERS, "etcd-server");
  const { exitCode } = await $`go build -buildvcs=false -o ${program}`.cwd(folder).nothrow();
  if (exitCode !== 0)
    throw new NotHere(`etcd 3.6 does not build: fix the error above, in ${folder}`);
  return program;
});

/** The bundle lies in the source tree, so Node resolves `hedgerow/client` by that tree's package.json. */
export function nodeProgram(file: string): BuildDriver {
  return cached(async (root) => {
    requireProgram("node", "nodejs");
    const { outputs } = await Bun.build({
      entrypoints: [join(CONTENDERS, file)],
      outdir: outputOf(root),
      target: "node",
      packages: "external",
    });
    return ["node", outputs[0]?.path ?? ""];
  });
}

/** `subfolder`: the program's folder within its module. */
export function goProgram(subfolder: string, moduleFolder = "on-go"): BuildDriver {
  return cached(async (root) => {
    requireProgram("go", "golang-go");
    const folder = join(CONTENDERS, moduleFolder);
    const program = join(outputOf(root), basename(join(folder, subfolder)));
    const module = `${program}.mod`;
    await Bun.write(module, Bun.file(join(folder, "go.mod")));
    await Bun.write(`${program}.sum`, Bun.file(join(folder, "go.sum")));
    await $`go mod edit -replace hedgerow=${join(root, "clients/go")} ${module}`;
    await $`go build -buildvcs=false -modfile ${module} -o ${program} ./${subfolder}`.cwd(folder);
    return [program];
  });
}

/** Contenders start together, and two installations would disturb each other. */
const installPython = cached(() => installPythonClient());

export function pythonProgram(file: string, ...words: PythonStyle[]): BuildDriver {
  return cached(async (root) => {
    requireProgram("python3", "python3-venv");
    const sources = `PYTHONPATH=${join(root, "clients/python/src")}`;
    return ["env", sources, await installPython(repository), join(CONTENDERS, file), ...words];
  });
}

export const buildNodeDriver: BuildDriver = nodeProgram("on-node.ts");
export const buildGoDriver: BuildDriver = goProgram(".");

export function pythonDriver(style: PythonStyle): BuildDriver {
  return pythonProgram("on_python.py", style);
}

/** Starts a driver, and waits until it has prepared its work. */
export async function startDriver(
  command: readonly string[],
  job: DriverJob | TopicJob | BulkJob | NetworkJob | SocketIoJob,
): Promise<Driver> {
  const child = Bun.spawn([...command, JSON.stringify(job)], { stdin: "pipe", stderr: "inherit" });
  track(child);
  const lines = createInterface({ input: Readable.from(child.stdout) })[Symbol.asyncIterator]();
  const nextSample = async (seconds: number): Promise<Sample> => {
    const timer = setTimeout(() => child.kill("SIGKILL"), seconds * 1_000 + DRIVER_DEADLINE_MS);
    const { done, value } = await lines.next();
    clearTimeout(timer);
    if (done)
      throw new Error(
        `${job.work} by the client ${job.client} failed or hung: see the driver's error above`,
      );
    return JSON.parse(value);
  };
  await nextSample(0);
  return {
    process: child,
    async measure(seconds) {
      await child.stdin.write(`${seconds}\n`);
      return { ...(await nextSample(seconds)), clientMb: await peakMemoryMb(child) };
    },
    [Symbol.asyncDispose]: () => killProcess(child),
  };
}
