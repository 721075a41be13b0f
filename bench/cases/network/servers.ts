// The servers of one system, behind relays: `unshare --net bun FILE SETUP`. Prints their Addresses, and then takes a line
// of Delays at a time. No server syncs its disk.
import { $ } from "bun";
import { PgBouncer } from "../../../test/kit/postgres/pooler.ts";
import { PostgresServer } from "../../../test/kit/postgres/server.ts";
import type { NetworkWork } from "../../contenders/network-job.ts";
import {
  killProcess,
  removeFolder,
  scratchFolder,
  startProgram,
  waitUntil,
} from "../../harness/processes.ts";
import { afterPause, leaderOf, startMembers } from "../client/client-cluster.ts";
import { startDriver } from "../client/client-drivers.ts";
import type { Member } from "../failover/cluster.ts";
import { etcdMembers, hedgerowMembers } from "../failover/members.ts";
import { Relays } from "./relays.ts";

export type System = "hedgerow" | "hedgerow behind PgBouncer" | "hedgerow for workers" | "etcd";

export interface Setup {
  readonly system: System;
  /** Path of Hedgerow's or etcd's binary. */
  readonly program: string;
  readonly relayCommand: readonly string[];
  readonly driverCommand: readonly string[];
}

/** URLs of relays. */
export interface Addresses {
  readonly followers: readonly [string, string];
  /** Empty for etcd. */
  readonly database: string;
}

const START_MS = 30_000;
const SIDECAR_FLAGS = ["--attach", "--shards", "7", "--state-prefix", "counters/"];
const SHARED_FLAGS = ["--workers", "--state-prefix", "counters/", "--state-prefix", "plain/"];

const setup: Setup = JSON.parse(process.argv[2] ?? "");
process.on("SIGINT", () => {}); // the benchmark's end closes stdin
await using stack = new AsyncDisposableStack();
const relays = stack.use(new Relays(setup.relayCommand));

const portOf = (url: string): number => Number(new URL(url).port);

/** Starts a primary with a synchronous standby, and with the table of bare-statement.ts. */
async function startReplicated(): Promise<PostgresServer> {
  const primary = stack.use(await PostgresServer.start({ shared_buffers: "'256MB'" }));
  await primary.sql("CREATE TABLE bare (key text PRIMARY KEY, value text)");
  const standby = stack.use(await PostgresServer.replica(primary));
  const [port] = await relays.before("C", [primary.port]);
  const source = `host=127.0.0.1 port=${port} user=postgres application_name=delayed`;
  await standby.sql(`ALTER SYSTEM SET primary_conninfo = '${source}'`);
  await primary.sql("ALTER SYSTEM SET synchronous_standby_names = 'delayed'");
  for (const server of [standby, primary]) await server.sql("SELECT pg_reload_conf()");
  const synchronous = "SELECT FROM pg_stat_replication WHERE sync_state = 'sync'";
  const isSynchronous = async () => (await primary.sql(synchronous)).length > 0;
  await waitUntil("a synchronous standby", START_MS, afterPause(isSynchronous));
  return primary;
}

async function startDatabase(): Promise<string> {
  const primary = await startReplicated();
  const { url } =
    setup.system === "hedgerow behind PgBouncer"
      ? stack.use(await PgBouncer.start(primary, { settings: { default_pool_size: "20" } }))
      : primary;
  return `postgres://postgres@127.0.0.1:${await relays.before("D", [portOf(url)])}/postgres`;
}

/** Starts a node. An attached process calls it without a delay, as it calls a sidecar. */
async function startNode(node: Member, work?: NetworkWork): Promise<void> {
  const ready = afterPause(node.ready);
  const isShared = setup.system === "hedgerow for workers";
  const command = [...node.command, ...(isShared ? SHARED_FLAGS : SIDECAR_FLAGS)];
  stack.adopt(await startProgram(command, { ready }), killProcess);
  if (work === undefined || isShared) return;
  const job = { client: "hedgerow", url: node.url, work, callers: 0 } as const;
  stack.use(await startDriver(setup.driverCommand, job));
}

/** Returns the followers. With sidecars, the second owns all actors. */
async function startNodes(store: string): Promise<Member[]> {
  const nodes = await hedgerowMembers({ store, emulator: "" }, setup.program);
  const [leader, first, second] = nodes as [Member, Member, Member];
  await interceptPeers(nodes);
  await startNode(leader, "serve the leader");
  await untilFirstLeads([leader]);
  await Promise.all([startNode(first), startNode(second, "serve the actors")]);
  await untilFirstLeads(nodes);
  return [first, second];
}

function untilFirstLeads(nodes: readonly Member[]): Promise<void> {
  const isSo = async () => (await leaderOf(nodes)) === 0;
  return waitUntil("the first node leads", START_MS, afterPause(isSo));
}

/** Returns the followers. */
async function startEtcd(): Promise<Member[]> {
  const folder = stack.adopt(await scratchFolder(), removeFolder);
  const members = (await etcdMembers(folder, setup.program)).map((member) => ({
    ...member,
    command: [...member.command, "--unsafe-no-fsync"],
  }));
  await interceptPeers(members);
  return members.toSpliced((await startMembers(members, stack)).leader, 1);
}

function interceptPeers(members: readonly Member[]): Promise<void> {
  const ports = members.map(({ peerPort }) => peerPort);
  return relays.intercept("N", ports);
}

await $`ip link set lo up`;
const database = setup.system === "etcd" ? "" : await startDatabase();
const followers = await (setup.system === "etcd" ? startEtcd() : startNodes(database));
const clientPorts = followers.map(({ url }) => portOf(url));
const [first, second] = await relays.before("K", clientPorts);
const addresses: Addresses = {
  followers: [`http://127.0.0.1:${first}`, `http://127.0.0.1:${second}`],
  database,
};
console.log(JSON.stringify(addresses));
for await (const line of console) {
  if (line === "") break; // the end of stdin
  await relays.setDelays(JSON.parse(line));
  console.log("{}");
}
