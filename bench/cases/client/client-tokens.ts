// The cases of `bench client` with tokens: a scope of 100 entries beside a full token. `--with 32e72245` adds that release's
// nodes and client with a full token. The nodes do the checks, so Go and Node are enough.
import { join } from "node:path";
import { createClient } from "../../../src/client/index.ts";
import { LAST_RELEASE } from "../../../test/kit/released.ts";
import type { Job } from "../../contenders/client-work.ts";
import type { Case, Contender } from "../../harness/harness.ts";
import { THROUGHPUT } from "../../harness/pair.ts";
import { repository } from "../../harness/processes.ts";
import { atLeastOf } from "../../harness/targets.ts";
import type { Member } from "../failover/cluster.ts";
import { hedgerowMembers } from "../failover/members.ts";
import type { StartStore } from "./client-cluster.ts";
import {
  type BuildDriver,
  buildBinary,
  buildGoDriver,
  buildNodeDriver,
  buildRelease,
} from "./client-drivers.ts";
import { startAtFollower } from "./client-follower.ts";

const FULL = "full token";
const SCOPED = "scope of 100 entries";
const TOKEN = "a-token-for-benchmarks-0123456789";
/** Prefixes of 30 lengths, since a check tries each. The prefix of the drivers' names is the last entry. */
const RIGHTS = Array.from({ length: 99 }, (_, i) => `rw:${"s".repeat(3 + (i % 30))}${i}/*`);
const FULL_LINE = `rw ${TOKEN}`;
const SCOPED_LINE = `scope bench ${TOKEN} ${RIGHTS.join(" ")} rw:name/*`;

const DRIVERS = [
  { language: "Go", build: buildGoDriver, warmUpSeconds: 2 },
  { language: "Node", build: buildNodeDriver, warmUpSeconds: 4 },
] as const;
const LOADS: readonly Pick<Job, "work" | "callers">[] = [
  { work: "put", callers: 1 },
  { work: "put", callers: 64 },
  { work: "get", callers: 64 },
  { work: "used lock", callers: 64 },
];

/** The same members, which require the token of this line. */
function withToken(members: readonly Member[], line: string): Member[] {
  const clients = members.map(({ url }) =>
    createClient({ addresses: url, token: TOKEN, retries: 0 }),
  );
  // A member that is starting refuses the call.
  const statusOf = (at: number) => clients[at]?.status({}).catch(() => undefined);
  return members.map((member, at) => ({
    ...member,
    environment: { ...member.environment, HEDGEROW_CLIENT_TOKENS: line },
    ready: async () => (await statusOf(at)) !== undefined,
    async leader() {
      const statuses = await Promise.all(members.map((_, each) => statusOf(each)));
      const leader = statuses.findIndex((each) => each && each.node === statuses[at]?.leader);
      return leader < 0 ? null : leader;
    },
  }));
}

function contendersOf(
  build: BuildDriver,
  load: (typeof LOADS)[number],
  startStore: StartStore,
): Contender[] {
  const start = async (line: string, root: string, binary: string) =>
    startAtFollower(
      ["env", `BENCH_TOKEN=${TOKEN}`, ...(await build(root))],
      { ...load, watchers: 0, client: "hedgerow" },
      async (stack) => withToken(await hedgerowMembers(await startStore(stack), binary), line),
      undefined,
    );
  const today = (line: string) => async () =>
    start(line, repository, await buildBinary(repository));
  const released = async () => {
    const root = await buildRelease(LAST_RELEASE);
    return await start(FULL_LINE, root, join(root, "dist/hedgerow"));
  };
  return [
    { name: SCOPED, role: "ours", start: today(SCOPED_LINE) },
    { name: FULL, role: "ours", start: today(FULL_LINE) },
    { name: LAST_RELEASE.name, role: "peer", isOptional: true, start: released },
  ];
}

export function tokenCases(startStore: StartStore): Case[] {
  return DRIVERS.flatMap(({ language, build, warmUpSeconds }) =>
    LOADS.map((load) => ({
      title: `with tokens: ${language}, ${load.work} by ${load.callers}`,
      metrics: THROUGHPUT,
      warmUpSeconds,
      startsTogether: true,
      baseline: FULL,
      contenders: contendersOf(build, load, startStore),
      targets: [atLeastOf(SCOPED, 0.953, FULL), atLeastOf(FULL, 0.97, LAST_RELEASE.name)],
    })),
  );
}
