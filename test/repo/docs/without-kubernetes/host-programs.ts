// The programs that run on the hosts of a private network.
import { expect } from "bun:test";
import { copyFile, link, mkdir, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { $ } from "bun";
import { atEnd, temporaryFolder } from "../../../kit/at-end.ts";
import type { Process } from "../../../kit/cli/process-kit.ts";
import { startProcess } from "../../../kit/cli/serve-kit.ts";
import { AS_POSTGRES, findPostgres } from "../../../kit/postgres/server.ts";
import { missingTools } from "../../../kit/root.ts";
import { until } from "../../../kit/wait.ts";
import { makeBase } from "../../../process/base-image.ts";
import { BINARY } from "../../../process/processes.ts";
import { blockWith } from "../shell.ts";
import type { Host, PrivateNetwork } from "./private-network.ts";

export type Variables = Readonly<Record<string, string>>;

export const PAGE = "docs/operate/without-kubernetes.md";
export const TIMEOUT_MS = 420_000;
/** A row of `hedgerow status`. */
export const MEMBER = / (leader|follower) +participant /g;
/** The PATH of a host. It has PostgreSQL's programs, and none of this repository. */
export const HOST_PATH = `${findPostgres()}:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin`;

/** Reason why the tests cannot run; null if they can. */
export function missingFor(...programs: string[]): string | null {
  if (findPostgres() === null) return "there is no PostgreSQL";
  return missingTools("ip", "unshare", "setpriv", "curl", "openssl", ...programs);
}

/** Reads lines such as `NAME=VALUE`. */
export function parseVariables(text: string): Variables {
  const lines = text.matchAll(/^(\w+)=(.*)$/gm);
  return Object.fromEntries(Array.from(lines, ([, name, value]) => [name, value]));
}

/** Starts a command with only these variables. It is killed when the test ends. */
export function startOn(host: Host, command: readonly string[], env: Variables = {}): Process {
  const variables = Object.entries({ PATH: HOST_PATH, ...env }).map((pair) => pair.join("="));
  return startProcess(command, "/", {}, [...host.within, "env", "-i", ...variables]);
}

/** Runs a command, and expects exit code 0. Returns its stdout. */
export async function runOn(
  host: Host,
  command: readonly string[],
  env: Variables = {},
): Promise<string> {
  const program = startOn(host, command, env);
  expect(await program.ended(), `${command.join(" ")}\n${program.stdout}${program.stderr}`).toBe(0);
  return program.stdout;
}

export async function succeedsOn(
  host: Host,
  command: readonly string[],
  env: Variables = {},
): Promise<boolean> {
  return (await startOn(host, command, env).ended()) === 0;
}

/** Makes the root file system of the Dockerfile's image, in which the names of the network's hosts resolve. */
export async function makeImageRoot(network: PrivateNetwork): Promise<string> {
  const root = await temporaryFolder();
  await makeBase(root);
  await mkdir(join(root, "data"));
  await copyFile(BINARY, join(root, "hedgerow"));
  await link(network.hostsFile, join(root, "etc/hosts"));
  return root;
}

/** A server at port 5432, as the image `postgres` makes it: a superuser with a password, and a database of the same name. */
export class HostPostgres {
  #server: Process | null = null;

  private constructor(
    private readonly host: Host,
    private readonly data: string,
    private readonly user: string,
  ) {}

  static async create(host: Host, user: string, password: string): Promise<HostPostgres> {
    const folder = await temporaryFolder();
    const [data, passwordFile] = [join(folder, "data"), join(folder, "password")];
    await writeFile(passwordFile, password);
    await $`chown -R postgres ${folder}`;
    const login = ["-U", user, "--pwfile", passwordFile, "-A", "trust"];
    await runOn(host, [...AS_POSTGRES, "initdb", "-D", data, "-N", "-E", "UTF8", ...login]);
    const rules = "host all all 127.0.0.1/32 trust\nhost all all all scram-sha-256\n";
    await writeFile(join(data, "pg_hba.conf"), rules);
    const postgres = new HostPostgres(host, data, user);
    await postgres.start();
    await postgres.sql("postgres", `CREATE DATABASE ${user}`);
    return postgres;
  }

  /** Starts the server that the page's URLs name, with the role and the schema of the page on deployment. */
  static async createExample(network: PrivateNetwork): Promise<HostPostgres> {
    const host = await network.addHost("db.example");
    const postgres = await HostPostgres.create(host, "my_database", "unused");
    await postgres.sql("my_database", blockWith("docs/operate/deploy.md", "CREATE ROLE"));
    return postgres;
  }

  async start(): Promise<void> {
    const flags = ["-D", this.data, "-h", "*", "-k", "", "-F"];
    this.#server = startOn(this.host, [...AS_POSTGRES, "postgres", ...flags]);
    atEnd(() => this.stop());
    await until("PostgreSQL", () => succeedsOn(this.host, ["pg_isready", "-h", "127.0.0.1"]));
  }

  async stop(): Promise<void> {
    this.#server?.child.kill("SIGINT");
    await this.#server?.ended();
  }

  sql(database: string, statements: string): Promise<string> {
    const login = ["-h", "127.0.0.1", "-U", this.user, database];
    return runOn(this.host, ["psql", "-qc", statements, ...login]);
  }
}

/** The test's PostgreSQL has no certificate. */
export const WITHOUT_TLS = { "sslmode=verify-full": "sslmode=disable" };
