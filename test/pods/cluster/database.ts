import { join } from "node:path";
import type { Cluster } from "./cluster.ts";

const DATA = "/run/postgresql/data";
/** A hosted server does not share its CPU time with the kubelet. */
const CGROUP = "/sys/fs/cgroup/cpu/database";
const AS_POSTGRES = "setpriv --reuid postgres --regid postgres --clear-groups";

/** The path of the server's root certificate on the cluster's machine. */
export const ROOT_CERTIFICATE = "/run/cluster/cert.pem";

/** PostgreSQL at db.example. As at a hosted service, it needs TLS and a password, and its administrator is no superuser. */
export class Database implements AsyncDisposable {
  #isRunning = false;

  private constructor(
    private readonly cluster: Cluster,
    private readonly logFile: string,
  ) {}

  /** Starts a new server with the empty `my_database`. A cluster has one server at a time. */
  static async create(cluster: Cluster, name: string): Promise<Database> {
    const database = new Database(cluster, `postgres-${name}.log`);
    await cluster.shell(`
      rm -rf ${DATA}
      install -d -o postgres /run/postgresql
      ${AS_POSTGRES} initdb --no-sync -E UTF8 -A trust -U root ${DATA}
      cd ${DATA}
      install -o postgres -m 600 /run/cluster/key.pem server.key
      install -o postgres ${ROOT_CERTIFICATE} server.crt
      echo "hostssl all all all scram-sha-256" >>pg_hba.conf
      echo "listen_addresses = 'db.example'" >>postgresql.conf
      echo "ssl = on" >>postgresql.conf`);
    await database.start();
    await cluster.shell(
      `psql postgres -c "CREATE ROLE admin LOGIN CREATEROLE" -c "CREATE DATABASE my_database OWNER admin"`,
    );
    return database;
  }

  /** Runs statements as the administrator. */
  sql(statements: string): Promise<string> {
    return this.cluster.run(["psql", "my_database", "admin", "-qAtc", statements]);
  }

  async start(): Promise<void> {
    await this.#control("start");
    this.#isRunning = true;
  }

  async stop(): Promise<void> {
    await this.#control("stop");
    this.#isRunning = false;
  }

  log(): Promise<string> {
    return Bun.file(join(this.cluster.logFolder, this.logFile)).text();
  }

  async [Symbol.asyncDispose](): Promise<void> {
    if (this.#isRunning) await this.stop();
  }

  async #control(verb: string): Promise<void> {
    await this.cluster.shell(
      `mkdir -p ${CGROUP}
      echo $$ >${CGROUP}/cgroup.procs
      ${AS_POSTGRES} pg_ctl -s -D ${DATA} ${verb} &>>/var/log/${this.logFile}`,
    );
  }
}
