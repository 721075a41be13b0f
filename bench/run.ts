// `bun run bench NAME... [--store sqlite|postgres|spanner] [--case TEXT]... [--with CONTENDER]... [--against CONTENDER] [--rounds 3] [--seconds 2] [--count N] [--warm-up SECONDS] [--keep-servers] [--json] [--picture FILE]`.
// Without a name, lists all benchmarks. A case runs if its title contains each TEXT, or one of its alternatives: `put|get`.
// `--against` measures only Hedgerow and that contender. `--warm-up` shortens each warm-up to at most that time.
import { parseArgs } from "node:util";
import {
  type Benchmark,
  type Case,
  type CaseResult,
  runCase,
  type ScriptedBenchmark,
  type Verdict,
} from "./harness/harness.ts";
import { machine, machineLine, table, verdictLine } from "./harness/report.ts";

type Benchmarks = Readonly<
  Record<string, () => Promise<{ benchmark: Benchmark | ScriptedBenchmark }>>
>;

/** Loaded when needed, since a machine may lack the programs of some benchmarks. */
const BENCHMARKS: Benchmarks = {
  put: () => import("./cases/put.ts"),
  get: () => import("./cases/get.ts"),
  client: () => import("./cases/client/client.ts"),
  network: () => import("./cases/network/network.ts"),
  expiry: () => import("./cases/expiry.ts"),
  send: () => import("./cases/send.ts"),
  broadcast: () => import("./cases/broadcast.ts"),
  stream: () => import("./cases/stream.ts"),
  lock: () => import("./cases/lock.ts"),
  failover: () => import("./cases/failover/failover.ts"),
  owners: () => import("./cases/owners.ts"),
  schedule: () => import("./cases/schedule.ts"),
  "sqlite-log": () => import("./cases/sqlite-log.ts"),
  semaphore: () => import("./cases/semaphore.ts"),
  gossip: () => import("./cases/gossip.ts"),
  scale: () => import("./cases/scale/scale.ts"),
  growth: () => import("./cases/growth/growth.ts"),
  renewals: () => import("./cases/renewals/renewals.ts"),
  tasks: () => import("./cases/tasks/tasks.ts"),
  shard: () => import("./cases/shard.ts"),
  codec: () => import("./cases/codec.ts"),
  "call-counts": () => import("./cases/call-counts.ts"),
  route: () => import("./cases/route.ts"),
  attach: () => import("./cases/attach/attach.ts"),
  spill: () => import("./cases/spill.ts"),
  "client-spill": () => import("./cases/bulk/client-spill.ts"),
  "client-stream": () => import("./cases/bulk/client-stream.ts"),
  start: () => import("./cases/start.ts"),
};

/** For `--store spanner`. These benchmarks start emulators. */
const ON_SPANNER: Benchmarks = {
  put: () => import("./cases/spanner/put.ts"),
  get: () => import("./cases/spanner/get.ts"),
  failover: () => import("./cases/spanner/failover.ts"),
};

/** For `--store postgres`. These benchmarks start servers. */
const ON_POSTGRES: Benchmarks = {
  put: () => import("./cases/postgres/put.ts"),
  get: () => import("./cases/postgres/get.ts"),
  client: () => import("./cases/postgres/client.ts"),
  network: () => import("./cases/network/network.ts"),
  expiry: () => import("./cases/postgres/expiry.ts"),
  failover: () => import("./cases/postgres/failover.ts"),
  transfer: () => import("./cases/postgres/transfer.ts"),
  "socket-io": () => import("./cases/postgres/socket-io.ts"),
  "postgres-log": () => import("./cases/postgres/log.ts"),
  lock: () => import("./cases/postgres/lock.ts"),
  semaphore: () => import("./cases/postgres/semaphore.ts"),
  owners: () => import("./cases/postgres/owners.ts"),
  schedule: () => import("./cases/postgres/schedule.ts"),
  states: () => import("./cases/postgres/states.ts"),
  view: () => import("./cases/postgres/view.ts"),
  actors: () => import("./cases/actors/actors.ts"),
  activities: () => import("./cases/activities/activities.ts"),
  tasks: () => import("./cases/tasks/tasks.ts"),
  inbox: () => import("./cases/inbox/inbox.ts"),
  neighbors: () => import("./cases/postgres/neighbors.ts"),
  growth: () => import("./cases/growth/growth.ts"),
  renewals: () => import("./cases/renewals/renewals.ts"),
};

const STORES: Readonly<Record<string, Benchmarks>> = {
  sqlite: BENCHMARKS,
  postgres: ON_POSTGRES,
  spanner: ON_SPANNER,
};

async function list(): Promise<void> {
  console.log(
    "bun run bench NAME... [--store sqlite|postgres|spanner] [--case TEXT]... [--with CONTENDER]... [--against CONTENDER] [--rounds 3] [--seconds 2] [--count N] [--warm-up SECONDS] [--keep-servers] [--json] [--picture FILE]\n",
  );
  for (const [name, load] of Object.entries(BENCHMARKS)) {
    const others = ["postgres", "spanner"].filter((store) =>
      Object.hasOwn(STORES[store] ?? {}, name),
    );
    const also = others.length === 0 ? "" : ` (also --store ${others.join(", ")})`;
    console.log(`${name.padEnd(13)} ${(await load()).benchmark.summary}${also}`);
  }
}

/** Returns the named benchmarks for this store. Throws for an unknown name, and lists the known ones. */
function chosen(names: readonly string[], store: string): [string, Benchmarks[string]][] {
  const onStore = Object.hasOwn(STORES, store) ? STORES[store] : undefined;
  if (onStore === undefined) throw new Error(`--store ${store}: give sqlite, postgres or spanner`);
  return names.map((name) => {
    const load = Object.hasOwn(onStore, name) ? onStore[name] : undefined;
    if (load !== undefined) return [name, load];
    const there = Object.keys(onStore).join(", ");
    throw new Error(
      Object.hasOwn(BENCHMARKS, name)
        ? `${name} has no --store ${store}: there are ${there}`
        : `no benchmark ${name}: there are ${there}`,
    );
  });
}

/** Returns the titles that match all texts. Throws if there is none. */
function chosenTitles(titles: readonly string[], texts: readonly string[]): string[] {
  const wanted = titles.filter((title) =>
    texts.every((text) => text.split("|").some((part) => title.includes(part))),
  );
  if (wanted.length > 0) return wanted;
  throw new Error(`--case ${texts.join(" --case ")}: there are ${titles.join("; ")}`);
}

/** Returns the cases whose titles match all texts, with only the named ones of their optional contenders. */
function chosenCases(
  { cases }: Benchmark,
  texts: readonly string[],
  added: readonly string[],
  against: string | undefined,
): Case[] {
  if (against !== undefined && added.length > 0)
    throw new Error("--against measures one other contender: omit --with");
  const optional = against === undefined ? added : [against];
  const titles = chosenTitles(
    cases.map(({ title }) => title),
    texts,
  );
  const wanted = cases.filter(({ title }) => titles.includes(title));
  const offered = wanted.flatMap(({ contenders }) =>
    contenders.filter(({ isOptional }, i) => (against === undefined ? isOptional : i > 0)),
  );
  const names = new Set(
    offered.map(({ name, group }) => (against === undefined ? (group ?? name) : name)),
  );
  const unknown = optional.find((name) => !names.has(name));
  if (unknown !== undefined) {
    throw new Error(
      `${unknown === against ? "--against" : "--with"} ${unknown}: there are ${[...names].join(", ") || "no optional contenders"}`,
    );
  }
  if (against !== undefined) return casesAgainst(wanted, against);
  return wanted.map((subject) => ({
    ...subject,
    contenders: subject.contenders.filter(
      ({ name, group, isOptional }) => !isOptional || optional.includes(group ?? name),
    ),
  }));
}

/** Returns the cases that offer the contender, each with only its first contender and that one. */
function casesAgainst(cases: readonly Case[], other: string): Case[] {
  const pairs = cases.map((subject) => ({
    ...subject,
    baseline: other,
    targets: [],
    contenders: subject.contenders.filter(({ name }, i) => i === 0 || name === other),
  }));
  return pairs.filter(({ contenders }) => contenders.length > 1);
}

function positive(text: string, flag: string): number {
  const value = Number(text);
  if (!(value > 0)) throw new Error(`--${flag} ${text}: give a number above 0`);
  return value;
}

/** Throws unless exactly one benchmark is chosen, and that one draws a picture. */
async function requirePicture(benchmarks: readonly [string, Benchmarks[string]][]): Promise<void> {
  const loaded = await Promise.all(benchmarks.map(([, load]) => load()));
  if (loaded.length === 1 && "picture" in (loaded[0]?.benchmark ?? {})) return;
  throw new Error("--picture: only the benchmark client draws one: run it alone");
}

async function main(): Promise<void> {
  const { values: flags, positionals: names } = parseArgs({
    allowPositionals: true,
    options: {
      store: { type: "string", default: "sqlite" },
      case: { type: "string", multiple: true, default: [] },
      with: { type: "string", multiple: true, default: [] },
      rounds: { type: "string", default: "3" },
      seconds: { type: "string", default: "2" },
      count: { type: "string" },
      against: { type: "string" },
      "warm-up": { type: "string", default: "Infinity" },
      "keep-servers": { type: "boolean", default: false },
      json: { type: "boolean", default: false },
      picture: { type: "string" },
    },
  });
  if (names.length === 0) return list();
  const benchmarks = chosen(names, flags.store);
  if (flags.picture !== undefined) await requirePicture(benchmarks);
  const options = {
    rounds: Math.ceil(positive(flags.rounds, "rounds")),
    seconds: positive(flags.seconds, "seconds"),
  };
  const count = flags.count === undefined ? undefined : Math.ceil(positive(flags.count, "count"));
  const maxWarmUpSeconds = positive(flags["warm-up"], "warm-up");
  const print = (text: string) => {
    if (!flags.json) console.log(text);
  };
  print(machineLine(machine(), options));
  const results: { name: string; cases: readonly object[]; targets: readonly Verdict[] }[] = [];
  for (const [name, load] of benchmarks) {
    const { benchmark } = await load();
    if (flags["keep-servers"] && ("run" in benchmark || !benchmark.mayKeepServers))
      throw new Error(`--keep-servers: ${name} needs new servers for each case: omit the flag`);
    if (count !== undefined && !("run" in benchmark && benchmark.takesCount))
      throw new Error(`--count: ${name} has fixed sizes: omit the flag`);
    if ("run" in benchmark) {
      if (flags.with.length > 0 || flags.against !== undefined)
        throw new Error(`${name} has no other contenders: omit --with and --against`);
      const titles = chosenTitles(benchmark.titles, flags.case);
      print(`\n${name}: ${benchmark.summary}; one run of each size`);
      const result = await benchmark.run(titles, print, { ...options, count });
      results.push({ name, ...result });
      for (const target of result.targets) print(`\n${verdictLine(target)}`);
      continue;
    }
    await using keptServers = new AsyncDisposableStack();
    const caseOptions = {
      ...options,
      maxWarmUpSeconds,
      ...((flags["keep-servers"] || benchmark.keepsServers) && { keptServers }),
    };
    print(`\n${name}: ${benchmark.summary}`);
    const cases: CaseResult[] = [];
    for (const subject of chosenCases(benchmark, flags.case, flags.with, flags.against)) {
      const result = await runCase(subject, caseOptions);
      cases.push(result);
      print(`\n${table(result)}`);
    }
    const targets = benchmark.judge?.(cases) ?? [];
    results.push({ name, cases, targets });
    const overview = benchmark.overview?.(cases);
    if (overview) print(`\n${overview}`);
    for (const target of targets) print(`\n${verdictLine(target)}`);
    if (flags.picture !== undefined && benchmark.picture !== undefined) {
      await Bun.write(flags.picture, benchmark.picture(cases));
    }
  }
  if (flags.json) {
    console.log(JSON.stringify({ machine: machine(), ...options, benchmarks: results }, null, 2));
  }
}

// Exits normally, so the benchmark's processes also end.
process.on("SIGINT", () => process.exit(130));
process.on("SIGTERM", () => process.exit(143));
try {
  await main();
} catch (error) {
  console.error(error instanceof Error ? error.message : error);
  process.exitCode = 1;
}
