// Each language's client calls a follower of three new nodes, beside etcd's own client at an etcd that the benchmark builds
// with Go. A run fails if its work was not done, or the leader changes. One call of a case is:
//
// - `put`, `get`: one of 2,560 existing keys. etcd's gets are linearizable.
// - `new key`: a put with `ifVersion: ""` and a ttl, which writes two rows. etcd runs a transaction, with one lease for all
//   keys.
// - `transaction`: two gets in turn, and a transaction on both keys.
// - `new lock`, `used lock`: lock and release of a new name, or of one of 256 used ones. etcd has mutexes of one session in Go,
//   and etcd3's lock on Node.
// - `watch`: a put, until all watchers have it. It waits for the leader's signal and the follower's read. Watchers of one
//   client share that read and its response; in `200 clients` each has its own connection.
// - `seldom`: one call after each pause of 100 ms, without a warm-up.
// - `hand-over`: from a release after 150 ms until a waiting client has the lock. etcd3's lock cannot wait, so Node uses its
//   election.
// - `beside waits`: `new lock`, while each 250 ms another call begins to wait 5 s for a lock.
// - `beside 2 MiB`: `transaction`, while each 250 ms the client puts and gets 2 MiB.
//
// Peak memory is a process's maximum resident size since its start. Node pays most for a request, and so gains most from
// batches. Python's threads switch about three times a call. Python has no peer from etcd, and measures `watch` and `hand-over`
// only with asyncio.
//
// `--with 18001a7e6` adds that release's nodes and client, built from git. `--with generated` adds the generated
// client, which sends no id and no timeout. With `--keep-servers` each version has one cluster for all cases of throughput, and
// each driver its own names. Node runs the built client, so run `bun run generate typescript` after a change.
import { join } from "node:path";
import { LAST_RELEASE } from "../../../test/kit/released.ts";
import type { StartStore } from "./client-cluster.ts";
import {
  type BuildDriver,
  buildBinary,
  buildEtcd,
  buildGoDriver,
  buildNodeDriver,
  buildRelease,
  pythonDriver,
} from "./client-drivers.ts";
import { type ClientFigure, figuresTable } from "./client-figures.ts";
import { type NewMembers, startAtFollower } from "./client-follower.ts";
import { clientPicture } from "./client-picture.ts";
import { tokenCases } from "./client-tokens.ts";
import { topicCases } from "./client-topics.ts";
import type { Job, WorkName } from "../../contenders/client-work.ts";
import { newFile } from "../../contenders/node.ts";
import type { Member } from "../failover/cluster.ts";
import { etcdMembers, hedgerowMembers } from "../failover/members.ts";
import type {
  Benchmark,
  Case,
  CaseResult,
  Contender,
  Metric,
  Running,
  Target,
} from "../../harness/harness.ts";
import { THROUGHPUT } from "../../harness/pair.ts";
import { removeFolder, repository, scratchFolder } from "../../harness/processes.ts";
import { atLeastOf, atMostTimes, meanAtLeastOf } from "../../harness/targets.ts";

type Load = Pick<Job, "work" | "callers" | "watchers">;

interface Language {
  readonly name: string;
  readonly build: BuildDriver;
  readonly warmUpSeconds: number;
  readonly loads: readonly Load[];
  /** Minimum ratios to etcd's rate, by the load's title. Absent if the driver has no client of etcd. */
  readonly ofEtcd?: Readonly<Record<string, number>>;
}

const OURS = "ours";
const OURS_WITH_64 = "ours, 64 callers";
const UNSHARED = "ours, no shared requests";
const ETCD = "etcd";
const RELEASED = LAST_RELEASE.name;
/** Share of the last release's speed that each single case must keep. Their mean has a higher target. */
const KEPT = 0.9;
const GENERATED = "generated";
const CPU: Metric = { key: "cpuUs", title: "client CPU µs", digits: 0 };
const MEMORY: readonly Metric[] = [
  { key: "clientMb", title: "client peak MB", digits: 0, isPeak: true },
  { key: "followerMb", title: "follower peak MB", digits: 0, isPeak: true },
];

const CALLS: readonly WorkName[] = [
  "put",
  "get",
  "new key",
  "transaction",
  "new lock",
  "used lock",
];
/** Small calls beside slow ones. These are compared with the same client without shared requests. */
const MIXED_CALLS: readonly WorkName[] = ["beside waits", "beside 2 MiB"];
const CALL_LOADS: readonly Load[] = [
  ...[...CALLS, ...MIXED_CALLS].flatMap((work) =>
    [1, 64].map((callers) => ({ work, callers, watchers: 0 })),
  ),
  { work: "put", callers: 640, watchers: 0 },
];
const ALL_LOADS: readonly Load[] = [
  ...CALL_LOADS,
  { work: "watch", callers: 1, watchers: 1 },
  { work: "watch", callers: 1, watchers: 200 },
  { work: "hand-over", callers: 1, watchers: 0 },
];

/** One call after each pause of 100 ms, at nodes that have not compiled their code yet. */
const SELDOM_CALLS: readonly WorkName[] = ["seldom put", "seldom get", "seldom lock"];
const LOADS_BESIDE_ETCD: readonly Load[] = [
  ...ALL_LOADS,
  { work: "watch by clients", callers: 1, watchers: 200 },
  ...SELDOM_CALLS.map((work) => ({ work, callers: 1, watchers: 0 })),
];

const WATCHES_OF_ETCD = { "watch, 1 watcher": 0.7, "watch, 200 watchers": 1.1 };
const LANGUAGES: readonly Language[] = [
  {
    name: "Go",
    build: buildGoDriver,
    warmUpSeconds: 2,
    loads: LOADS_BESIDE_ETCD,
    ofEtcd: {
      "put, 1 caller": 1,
      "get, 1 caller": 1,
      "new lock, 1 caller": 1,
      "used lock, 1 caller": 1,
      "put, 64 callers": 1.5,
      "get, 64 callers": 1.5,
      "new key, 64 callers": 1,
      "transaction, 64 callers": 1.2,
      "new lock, 64 callers": 1.3,
      "used lock, 64 callers": 0.9,
      ...WATCHES_OF_ETCD,
    },
  },
  {
    name: "Node",
    build: buildNodeDriver,
    warmUpSeconds: 4, // Node compiles for that long
    loads: LOADS_BESIDE_ETCD,
    ofEtcd: {
      "put, 64 callers": 2,
      "get, 64 callers": 2.5,
      "transaction, 64 callers": 1.8,
      "new lock, 64 callers": 2.5,
      "used lock, 64 callers": 2.5,
      ...WATCHES_OF_ETCD,
    },
  },
  {
    name: "Python with asyncio",
    build: pythonDriver("asyncio"),
    warmUpSeconds: 2,
    loads: ALL_LOADS,
  },
  {
    name: "Python with threads",
    build: pythonDriver("threads"),
    warmUpSeconds: 2,
    loads: CALL_LOADS,
  },
];

/** Whether a pause sets the rate of the work. Only its delay is then measured. */
function isPaced(work: WorkName): boolean {
  return work === "hand-over" || SELDOM_CALLS.includes(work);
}

function titleOf({ work, callers, watchers }: Load): string {
  if (isPaced(work)) return work;
  if (work === "watch by clients") return `watch, ${watchers} clients`;
  const [count, noun] = work === "watch" ? [watchers, "watcher"] : [callers, "caller"];
  return `${work}, ${count} ${noun}${count === 1 ? "" : "s"}`;
}

function caseTitle(language: Language, load: Load): string {
  return `${language.name}, ${titleOf(load)}`;
}

/** Returns Hedgerow's rate in each measured case. Paced work has no rate. */
function figuresOf(results: readonly CaseResult[]): ClientFigure[] {
  const figures: ClientFigure[] = [];
  for (const language of LANGUAGES) {
    for (const load of language.loads) {
      const result = results.find(({ title }) => title === caseTitle(language, load));
      const ours = result?.rows.find(({ name }) => name === OURS);
      const perSecond = ours?.spread.perSecond?.median;
      if (perSecond === undefined) continue;
      figures.push({
        language: language.name,
        work: load.watchers > 0 ? titleOf(load) : load.work,
        callers: load.callers,
        perSecond,
        ofEtcd: result?.baseline === ETCD ? (ours?.ratio ?? null) : null,
      });
    }
  }
  return figures;
}

function targetsOf({ ofEtcd }: Language, load: Load): Target[] {
  const { work, callers } = load;
  if (MIXED_CALLS.includes(work)) return [atLeastOf(OURS, 1, UNSHARED)];
  if (SELDOM_CALLS.includes(work)) return [atMostTimes(OURS, 1 / KEPT, RELEASED, "p50Ms")];
  const targets: Target[] = [];
  const share = ofEtcd?.[titleOf(load)];
  if (share !== undefined) targets.push(atLeastOf(OURS, share, ETCD));
  if (work === "hand-over") return ofEtcd ? [atMostTimes(OURS, 1.5, ETCD, "p50Ms")] : [];
  if (callers <= 64) targets.push(atLeastOf(OURS, KEPT, RELEASED));
  if (callers === 640) targets.push(atLeastOf(OURS, 0.8, OURS_WITH_64));
  if (work === "put" && callers <= 64) {
    targets.push(...["p50Ms", "cpuUs"].map((key) => atMostTimes(OURS, 1.2, GENERATED, key)));
  }
  return targets;
}

function baselineOf({ ofEtcd }: Language, { work }: Load): string {
  if (MIXED_CALLS.includes(work)) return UNSHARED;
  return ofEtcd ? ETCD : RELEASED;
}

function contendersOf(language: Language, load: Load, clusters: Clusters): Contender[] {
  /** Paced work measures nodes that have not compiled their code yet, so it gets new ones. */
  const starter =
    (members: NewMembers, rootOf: () => Promise<string>, changes: Partial<Job> = {}) =>
    async (keptServers?: AsyncDisposableStack): Promise<Running> =>
      startAtFollower(
        await language.build(await rootOf()),
        { ...load, client: "hedgerow", ...changes },
        members,
        isPaced(load.work) ? undefined : keptServers,
      );
  const today = async (): Promise<string> => repository;
  const ours = (changes?: Partial<Job>) => starter(clusters.ours, today, changes);
  const contenders: Contender[] = [{ name: OURS, role: "ours", start: ours() }];
  if (load.callers === 640) {
    contenders.push({ name: OURS_WITH_64, role: "ours", start: ours({ callers: 64 }) });
  }
  if (MIXED_CALLS.includes(load.work)) {
    contenders.push({ name: UNSHARED, role: "peer", start: ours({ client: "unshared" }) });
  } else if (language.ofEtcd) {
    const start = starter(newEtcdMembers, today, { client: "etcd" });
    const built = () => buildEtcd(repository);
    contenders.push({ name: ETCD, role: "peer", start: (kept) => built().then(() => start(kept)) });
  }
  const released = starter(clusters.released, () => buildRelease(LAST_RELEASE));
  contenders.push({ name: RELEASED, role: "peer", isOptional: true, start: released });
  if (load.work === "put") {
    const start = ours({ client: "generated" });
    contenders.push({ name: GENERATED, role: "peer", isOptional: true, start });
  }
  return contenders;
}

async function newEtcdMembers(stack: AsyncDisposableStack): Promise<Member[]> {
  return etcdMembers(stack.adopt(await scratchFolder(), removeFolder), await buildEtcd(repository));
}

interface Clusters {
  readonly ours: NewMembers;
  readonly released: NewMembers;
}

function clustersOn(startStore: StartStore): Clusters {
  const membersOf =
    (build: () => Promise<string>): NewMembers =>
    async (stack) =>
      hedgerowMembers(await startStore(stack), await build());
  return {
    ours: membersOf(() => buildBinary(repository)),
    released: membersOf(async () => join(await buildRelease(LAST_RELEASE), "dist/hedgerow")),
  };
}

export function clientBenchmark(store: string, startStore: StartStore): Benchmark {
  const clusters = clustersOn(startStore);
  const caseOf = (language: Language, load: Load): Case => ({
    title: caseTitle(language, load),
    metrics: [...THROUGHPUT.slice(isPaced(load.work) ? 1 : 0), CPU, ...MEMORY],
    warmUpSeconds: SELDOM_CALLS.includes(load.work) ? 0 : language.warmUpSeconds,
    startsTogether: true,
    baseline: baselineOf(language, load),
    contenders: contendersOf(language, load, clusters),
    targets: targetsOf(language, load),
  });
  return {
    summary: "keys, locks, watches and topics through each language's client, with three members",
    cases: [
      ...LANGUAGES.flatMap((language) => language.loads.map((load) => caseOf(language, load))),
      ...topicCases(startStore),
      ...tokenCases(startStore),
    ],
    mayKeepServers: true,
    judge: (results) => [...meanAtLeastOf(results, OURS, 0.95, RELEASED)],
    overview(results) {
      const figures = figuresOf(results);
      return figures.length === 0 ? null : figuresTable(figures);
    },
    picture: (results) => clientPicture(figuresOf(results), store),
  };
}

export const benchmark: Benchmark = clientBenchmark("SQLite", newFile);
