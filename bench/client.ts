import { join } from "node:path";
import { $ } from "bun";
import { installPythonClient } from "../test/kit/python.ts";
import { newFile } from "./contenders/node.ts";
import type { Member } from "./failover/cluster.ts";
import { etcdMembers, hedgerowMembers } from "./failover/members.ts";
import type { Benchmark, Case, Contender, Running } from "./harness.ts";
import { THROUGHPUT } from "./pair.ts";
import {
  endProcess,
  removeFolder,
  repository,
  requireProgram,
  scratchFolder,
  startProgram,
  track,
  waitUntil,
} from "./processes.ts";
import { atMostTimes } from "./targets.ts";

type ClientKind = "generated" | "connect" | "etcd";

/** Has a program that takes a ClientKind and a URL, and prints a sample for each line of LoadOptions on stdin. */
interface Language {
  readonly name: string;
  /** Name of etcd's usual client, if the program has it. */
  readonly etcdClient?: string;
  readonly warmUpSeconds: number;
  /** Builds the program, and returns its command. */
  build(): Promise<readonly string[]>;
}

const LIMIT = "generated client";
const OURS = "Hedgerow's client";
const OUTPUT = join(repository, "dist/bench");

const NODE: Language = {
  name: "Node",
  etcdClient: "etcd3",
  warmUpSeconds: 4, // Node compiles for that long
  async build() {
    requireProgram("node", "nodejs");
    const { outputs } = await Bun.build({
      entrypoints: [join(import.meta.dir, "contenders/on-node.ts")],
      outdir: OUTPUT,
      target: "node",
      packages: "external",
    });
    return ["node", outputs[0]?.path ?? ""];
  },
};

const GO: Language = {
  name: "Go",
  etcdClient: "client/v3",
  warmUpSeconds: 1,
  async build() {
    requireProgram("go", "golang-go");
    const program = join(OUTPUT, "on-go");
    await $`go build -buildvcs=false -o ${program}`.cwd(join(import.meta.dir, "contenders/on-go"));
    return [program];
  },
};

function python(style: "threads" | "asyncio"): Language {
  return {
    name: `Python with ${style}`,
    warmUpSeconds: 1,
    async build() {
      requireProgram("python3", "python3-venv");
      return [await installPythonClient(), join(import.meta.dir, "contenders/on_python.py"), style];
    },
  };
}

/** Starts three members. Returns the URL of one that does not lead. */
async function startFollower(kind: ClientKind, stack: AsyncDisposableStack): Promise<string> {
  const folder = await scratchFolder();
  stack.defer(() => removeFolder(folder));
  const members = await (kind === "etcd"
    ? etcdMembers(folder)
    : hedgerowMembers(await newFile(stack)));
  const start = async (member: Member) =>
    stack.adopt(await startProgram(member.command, member), endProcess);
  await Promise.all(members.map(start));
  const leader = async () => (await Promise.all(members.map((member) => member.leader())))[0];
  await waitUntil("a leader", 30_000, async () => (await leader()) !== null);
  return (members[(await leader()) === 0 ? 1 : 0] as Member).url;
}

async function startClient(
  language: Language,
  kind: ClientKind,
  callers: number,
): Promise<Running> {
  const command = await language.build();
  await using stack = new AsyncDisposableStack();
  const url = await startFollower(kind, stack);
  const child = Bun.spawn([...command, kind, url], { stdin: "pipe", stderr: "inherit" });
  track(child);
  stack.adopt(child, endProcess);
  const samples = child.stdout.getReader();
  const running = stack.move();
  return {
    async measure(seconds) {
      await child.stdin.write(`${JSON.stringify({ callers, seconds })}\n`);
      const { value } = await samples.read();
      if (value === undefined) throw new Error(`the client ${kind} of ${language.name} has ended`);
      return JSON.parse(new TextDecoder().decode(value));
    },
    [Symbol.asyncDispose]: () => running.disposeAsync(),
  };
}

function caseOf(language: Language, callers: number): Case {
  const { etcdClient, warmUpSeconds } = language;
  const contender = (name: string, role: Contender["role"], kind: ClientKind): Contender => ({
    name,
    role,
    start: () => startClient(language, kind, callers),
  });
  return {
    title: `${language.name}, ${callers} ${callers === 1 ? "caller" : "callers"}`,
    metrics: [...THROUGHPUT, { key: "cpuUs", title: "client CPU µs", digits: 0 }],
    warmUpSeconds,
    contenders: [
      contender(LIMIT, "limit", "generated"),
      contender(OURS, "ours", "connect"),
      ...(etcdClient === undefined ? [] : [contender(`${etcdClient} with etcd`, "peer", "etcd")]),
    ],
    targets: [atMostTimes(OURS, 1.2, LIMIT, "p50Ms"), atMostTimes(OURS, 1.2, LIMIT, "cpuUs")],
  };
}

export const benchmark: Benchmark = {
  summary: "put of 64 B by each language's client, to a follower of three members",
  cases: [NODE, GO, python("threads"), python("asyncio")].flatMap((language) => [
    caseOf(language, 1),
    caseOf(language, 64),
  ]),
};
