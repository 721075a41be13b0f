// The leader of three compiled nodes gets SIGKILL or SIGSTOP, while callers put over HTTP at the followers and a watcher
// follows one key. Followers commit their own writes meanwhile, so puts resume before the next election. A leader that is
// suspended in a transaction keeps SQLite's file locked, and puts then wait until the benchmark resumes it. Spanner's emulator
// slows down as it fills: use `--rounds 1` there.
import { join } from "node:path";
import type { NodeStore } from "../../contenders/node.ts";
import type { Benchmark, Case, Contender, Target } from "../../harness/harness.ts";
import { removeFolder, scratchFolder } from "../../harness/processes.ts";
import { alwaysAtMost } from "../../harness/targets.ts";
import { Cluster, type Member, type Signal } from "./cluster.ts";
import { etcdMembers, hedgerowMembers } from "./members.ts";

const OURS = "hedgerow";

/** Starts a database, which ends with `stack`. */
type StartStore = (stack: AsyncDisposableStack) => Promise<NodeStore>;

async function newFolder(stack: AsyncDisposableStack): Promise<string> {
  const folder = await scratchFolder();
  stack.defer(() => removeFolder(folder));
  return folder;
}

function signaled(
  name: string,
  role: Contender["role"],
  signal: Signal,
  members: (stack: AsyncDisposableStack) => Promise<Member[]>,
): Contender {
  return {
    name,
    role,
    async start() {
      await using starting = new AsyncDisposableStack();
      const cluster = starting.use(await Cluster.start(await members(starting)));
      const stack = starting.move();
      return {
        measure: () => cluster.failOver(signal),
        [Symbol.asyncDispose]: () => stack.disposeAsync(),
      };
    },
  };
}

/** Bounds of the longest put and of a watcher's delay, in milliseconds. */
type Bounds = Partial<Record<Signal, { readonly putMs: number; readonly watchMs: number }>>;

function failoverCase(signal: Signal, startStore: StartStore, bounds: Bounds): Case {
  const targets: Target[] = [alwaysAtMost(OURS, 0, "lost")];
  if (signal !== "SIGSTOP") targets.push(alwaysAtMost(OURS, 0, "failed"));
  const bound = bounds[signal];
  if (bound !== undefined) {
    targets.push(
      alwaysAtMost(OURS, bound.putMs, "longestPutMs"),
      alwaysAtMost(OURS, bound.watchMs, "watchLateMs"),
    );
  }
  return {
    title: signal,
    metrics: [
      { key: "longestPutMs", title: "longest put ms", digits: 0 },
      { key: "gapMs", title: "no put ms", digits: 0 },
      { key: "watchLateMs", title: "watcher late ms", digits: 0 },
      { key: "nextLeaderMs", title: "next leader ms", digits: 0 },
      { key: "failed", title: "failed", digits: 0 },
      { key: "lost", title: "lost", digits: 0 },
    ],
    warmUpSeconds: 0,
    contenders: [
      signaled(OURS, "ours", signal, async (stack) => hedgerowMembers(await startStore(stack))),
      signaled("etcd", "peer", signal, async (stack) => etcdMembers(await newFolder(stack))),
    ],
    targets,
  };
}

export const KILL_BOUNDS = { putMs: 300, watchMs: 500 } as const;

export function failoverBenchmark(startStore: StartStore, bounds: Bounds): Benchmark {
  const signals = ["SIGKILL", "SIGSTOP", "SIGTERM"] as const;
  return {
    summary:
      "three processes with default settings, 64 callers on the followers: the leader gets a signal",
    cases: signals.map((signal) => failoverCase(signal, startStore, bounds)),
  };
}

export const benchmark: Benchmark = failoverBenchmark(
  async (stack) => ({
    store: `sqlite:${join(await newFolder(stack), "hedgerow.db")}`,
    emulator: "",
  }),
  { SIGKILL: KILL_BOUNDS },
);
