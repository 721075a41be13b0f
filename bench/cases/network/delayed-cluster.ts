import { join } from "node:path";
import { hasPgBouncer } from "../../../test/kit/postgres/pooler.ts";
import { findPostgres } from "../../../test/kit/postgres/server.ts";
import type { Release } from "../../../test/kit/released.ts";
import type { Job } from "../../contenders/client-work.ts";
import type { NetworkJob } from "../../contenders/network-job.ts";
import { NotHere, type Running } from "../../harness/harness.ts";
import { contenderPath, repository, requireProgram } from "../../harness/processes.ts";
import {
  buildBinary,
  buildEtcd,
  buildRelease,
  goProgram,
  startDriver,
} from "../client/client-drivers.ts";
import { JsonLinesProcess } from "./json-lines.ts";
import { type Delays, NO_DELAYS } from "./relays.ts";
import type { Addresses, Setup, System } from "./servers.ts";

/** The makers of a call. The bare statement calls Hedgerow's database. */
export const CALLERS = {
  ours: { role: "ours", system: "hedgerow", client: "hedgerow" },
  "ours behind PgBouncer": {
    role: "ours",
    system: "hedgerow behind PgBouncer",
    client: "hedgerow",
  },
  etcd: { role: "peer", system: "etcd", client: "etcd" },
  "bare statement": { role: "limit", system: "hedgerow", client: "postgres" },
} as const;
export type CallerName = keyof typeof CALLERS;

const buildRelay = goProgram("relay");
const buildDriver = goProgram("network");

function requireTools(system: System): void {
  requireProgram("unshare", "util-linux");
  requireProgram("nsenter", "util-linux");
  requireProgram("ip", "iproute2");
  requireProgram("nft", "nftables");
  if (system !== "etcd" && findPostgres() === null)
    throw new NotHere("PostgreSQL is not installed (Debian: postgresql)");
  if (system === "hedgerow behind PgBouncer" && !hasPgBouncer)
    throw new NotHere("pgbouncer is not installed (Debian: pgbouncer)");
  if (!Bun.spawnSync(["unshare", "--net", "true"]).success)
    throw new NotHere("no network namespace can be created: run the benchmark as root");
}

/** Three members in a network namespace of their own, with a delay on each hop. */
export class DelayedCluster {
  static readonly #started = new Map<string, Promise<DelayedCluster>>();
  #jobs = 0;

  private constructor(
    private readonly servers: JsonLinesProcess,
    readonly addresses: Addresses,
  ) {}

  /** The first call starts the system's cluster, and `keptServers` stops it. With `release`, it has that release's nodes. */
  static of(
    system: System,
    keptServers?: AsyncDisposableStack,
    release?: Release,
  ): Promise<DelayedCluster> {
    if (keptServers === undefined) throw new Error("the servers have no owner: set keepsServers");
    const name = `${system} ${release?.name ?? ""}`;
    const cluster =
      DelayedCluster.#started.get(name) ?? DelayedCluster.#start(system, keptServers, release);
    DelayedCluster.#started.set(name, cluster);
    return cluster;
  }

  static async #start(
    system: System,
    stack: AsyncDisposableStack,
    release?: Release,
  ): Promise<DelayedCluster> {
    requireTools(system);
    const setup: Setup = {
      system,
      relayCommand: await buildRelay(repository),
      driverCommand: system === "hedgerow for workers" ? [] : await buildDriver(repository),
      program: release
        ? join(await buildRelease(release), "dist/hedgerow")
        : await (system === "etcd" ? buildEtcd : buildBinary)(repository),
    };
    const script = join(import.meta.dir, "servers.ts");
    const command = ["unshare", "--net", process.execPath, script, JSON.stringify(setup)];
    const servers = stack.use(new JsonLinesProcess(system, command));
    return new DelayedCluster(servers, (await servers.read()) as Addresses);
  }

  /** The delays apply to all data that is sent from now on. */
  async setDelays(delays: Delays): Promise<void> {
    await this.servers.send(delays);
  }

  /** Returns the command, changed to run in the cluster's network namespace. */
  inNamespace(command: readonly string[]): string[] {
    return ["nsenter", `--net=/proc/${this.servers.pid}/ns/net`, ...command];
  }

  /** Starts the driver of `bench network` at one of the two followers, or at the database. */
  async startCallers(job: Omit<NetworkJob, "url">, follower: 0 | 1 = 0): Promise<Running> {
    const { followers, database } = this.addresses;
    if (job.client === "postgres") {
      const command = [process.execPath, contenderPath("bare-statement.ts")];
      return this.#startDriver(command, { ...job, url: database });
    }
    const urls = { url: followers[follower], otherUrl: followers[1] };
    return this.#startDriver(await buildDriver(repository), { ...job, ...urls });
  }

  /** Starts a language's driver of `bench client` at the first follower. */
  startClient(command: readonly string[], job: Omit<Job, "url">): Promise<Running> {
    return this.#startDriver(command, { ...job, url: this.addresses.followers[0] });
  }

  async #startDriver(command: readonly string[], job: Job | NetworkJob): Promise<Running> {
    await this.setDelays(NO_DELAYS);
    return startDriver(this.inNamespace(command), { ...job, prefix: `job${this.#jobs++}/` });
  }
}
