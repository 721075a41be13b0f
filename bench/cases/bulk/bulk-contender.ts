// The contenders of `bench client-spill` and `bench client-stream`.
import { join } from "node:path";
import type { Subprocess } from "bun";
import { LAST_RELEASE } from "../../../test/kit/released.ts";
import type { BulkJob } from "../../contenders/bulk-work.ts";
import type { Contender, Metric, Running, Sample, Target } from "../../harness/harness.ts";
import { processorTimeUs, repository } from "../../harness/processes.ts";
import { atLeastOf } from "../../harness/targets.ts";
import {
  type BuildDriver,
  buildBinary,
  buildRelease,
  cached,
  goProgram,
  nodeProgram,
  pythonProgram,
  startDriver,
} from "../client/client-drivers.ts";

/** The job of a driver, and the other processes that work for it. */
export interface Setup {
  readonly job: BulkJob;
  readonly servers: readonly Subprocess[];
}

/** Starts the servers. The stack kills them. `command` is that of the driver, and `binary` returns that of the nodes. */
export type SetUp = (
  stack: AsyncDisposableStack,
  command: readonly string[],
  binary: () => Promise<string>,
) => Promise<Setup>;

export const GO = goProgram(".", "bulk-on-go");
export const NODE = nodeProgram("bulk-on-node.ts");
export const PYTHON = pythonProgram("bulk_python.py");

export const MB_PER_SECOND: Metric = { key: "mbPerSecond", title: "MB/s", digits: 0 };
/** CPU time for one record or message. Its nanoseconds are the milliseconds for a million. */
export const CPU: Metric = { key: "cpuNs", title: "CPU ns each", digits: 0 };
export const CPU_SHARES: readonly Metric[] = [
  { key: "clientNs", title: "client's", digits: 0 },
  { key: "serversNs", title: "servers'", digits: 0 },
];

/** A source tree with its clients, and the binary of its nodes. */
interface Version {
  readonly root: () => Promise<string>;
  readonly binary: () => Promise<string>;
}

const TODAY: Version = { root: async () => repository, binary: () => buildBinary(repository) };
/** Contenders start together, and must share one build. */
const buildLastRelease = cached(() => buildRelease(LAST_RELEASE));
const RELEASED: Version = {
  root: () => buildLastRelease(repository),
  binary: async () => join(await buildLastRelease(repository), "dist/hedgerow"),
};

const releasedName = (name: string): string => `${name}, ${LAST_RELEASE.name}`;

/** Today's contender, and the same with the last release's client and nodes, which `--with RELEASE` adds. */
export function besideRelease(name: string, build: BuildDriver, setUp: SetUp): Contender[] {
  const released = bulkContender(releasedName(name), "peer", build, setUp, RELEASED);
  return [
    bulkContender(name, "ours", build, setUp),
    { ...released, group: LAST_RELEASE.name, isOptional: true },
  ];
}

/** Each contender of `besideRelease` keeps 0.9 of the release's throughput. */
export function releaseTargets(contenders: readonly Contender[], key?: string): Target[] {
  return contenders
    .filter(({ name }) => contenders.some((other) => other.name === releasedName(name)))
    .map(({ name }) => atLeastOf(name, 0.9, releasedName(name), key));
}

export function bulkContender(
  name: string,
  role: Contender["role"],
  build: BuildDriver,
  setUp: SetUp,
  { root, binary }: Version = TODAY,
): Contender {
  const start = async (): Promise<Running> => {
    await using stack = new AsyncDisposableStack();
    const command = await build(await root());
    const { job, servers } = await setUp(stack, command, binary);
    const driver = stack.use(await startDriver(command, job));
    const readCpuUs = async (): Promise<[client: number, servers: number]> => {
      const [client = 0, ...others] = await Promise.all(
        [driver.process, ...servers].map(processorTimeUs),
      );
      return [client, others.reduce((sum, each) => sum + each, 0)];
    };
    const measure = async (roundSeconds: number): Promise<Sample> => {
      const before = await readCpuUs();
      const { passes = 0, seconds = 0 } = await driver.measure(roundSeconds);
      const after = await readCpuUs();
      const items = passes * job.count;
      const clientNs = ((after[0] - before[0]) * 1e3) / items;
      const serversNs = ((after[1] - before[1]) * 1e3) / items;
      const perSecond = items / seconds;
      const mbPerSecond = (perSecond * job.bytes) / 1e6;
      return { perSecond, mbPerSecond, cpuNs: clientNs + serversNs, clientNs, serversNs };
    };
    const running = stack.move();
    return { measure, [Symbol.asyncDispose]: () => running.disposeAsync() };
  };
  return { name, role, start };
}
