// PostgreSQL servers for tests and benchmarks. Imports nothing of src.
import { $, SQL } from "bun";
import {
  appendFileSync,
  chownSync,
  existsSync,
  mkdtempSync,
  readdirSync,
  realpathSync,
  rmSync,
  statSync,
} from "node:fs";
import { machine, tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { cachedFolder } from "../../../scripts/cache.ts";
import { freePort } from "../ports.ts";

/** Folder of Debian's packages, with a folder for each version. */
const VERSIONS = "/usr/lib/postgresql";
const START_MS = 20_000;

/** Fast settings for tests, which do not survive a power failure. */
const SETTINGS = {
  fsync: "off",
  full_page_writes: "off",
  listen_addresses: "'127.0.0.1'",
  max_connections: "200",
  shared_buffers: "'32MB'",
  wal_keep_size: "'256MB'",
  unix_socket_directories: "'.'",
  log_min_messages: "fatal",
};

/** Major version that the tests run on. Default: the newest of Debian's packages. */
export const WANTED_VERSION = process.env.TEST_POSTGRES_VERSION;

/** Folder of PostgreSQL's programs, from Debian's packages or else the PATH; null if PostgreSQL is not installed. */
export function findPostgres(): string | null {
  const versions = existsSync(VERSIONS) ? readdirSync(VERSIONS) : [];
  const newest = versions.toSorted((a, b) => Number(b) - Number(a)).at(0);
  const packaged = join(VERSIONS, WANTED_VERSION ?? newest ?? "none", "bin/postgres");
  const program = existsSync(packaged) ? packaged : Bun.which("postgres");
  return program === null ? null : dirname(realpathSync(program));
}

/** The library of Debian's package libfaketime; null if it is not installed. */
export function findFakeTime(): string | null {
  const library = `/usr/lib/${machine()}-linux-gnu/faketime/libfaketime.so.1`;
  return existsSync(library) ? library : null;
}

/**
 * Runs a command as the user `postgres`, since PostgreSQL refuses root. The command ends with this process, since Bun has
 * no hook for the end of all tests.
 */
export const AS_POSTGRES = [
  ...["setpriv", "--pdeathsig=SIGQUIT"],
  ...(process.getuid?.() === 0
    ? ["--reuid=postgres", "--regid=postgres", "--clear-groups", "--"]
    : ["--"]),
];

const PARENT = process.env.TEST_POSTGRES_FOLDER ?? tmpdir();
const FOLDER = "hedgerow-postgres-";

/** Removes folders of test processes that have ended. Only root can remove those of other users. */
function removeOldFolders(): void {
  const uid = process.getuid?.();
  for (const name of readdirSync(PARENT)) {
    const owner = name.startsWith(FOLDER) ? name.slice(FOLDER.length).split("-")[0] : undefined;
    if (owner === undefined || existsSync(`/proc/${owner}`)) continue;
    const folder = join(PARENT, name);
    if (uid !== 0 && statSync(folder, { throwIfNoEntry: false })?.uid !== uid) continue;
    rmSync(folder, { recursive: true, force: true });
  }
}

export type Settings = Readonly<Record<string, string>>;

const INITDB_FLAGS = ["-U", "postgres", "-A", "trust", "-E", "UTF8", "--no-locale", "-N"];

/** Returns the files of a new database cluster. The servers of all test processes copy them, since initdb takes a second. */
async function newCluster(): Promise<string> {
  const initdb = programOf("initdb");
  const inputs = [initdb, `${statSync(initdb).mtimeMs}`, ...INITDB_FLAGS];
  const cached = await cachedFolder("postgres", inputs, async (to) => {
    // The user `postgres` may have no access to the cache.
    const folder = makeFolder();
    await run(initdb, ["-D", join(folder, "data"), ...INITDB_FLAGS]);
    await $`cp -a ${join(folder, "data")} ${to}`;
    rmSync(folder, { recursive: true });
  });
  return join(cached, "data");
}

/** A server that keeps its port over restarts. */
export class PostgresServer implements AsyncDisposable {
  #child: Bun.Subprocess | null = null;

  private constructor(
    readonly folder: string,
    readonly port: number,
  ) {}

  /** Starts a server on a new database cluster. */
  static async start(settings: Settings = {}): Promise<PostgresServer> {
    const folder = makeFolder();
    await $`cp -a ${await newCluster()} ${join(folder, "data")}`;
    return PostgresServer.#startIn(folder, settings);
  }

  /** Starts a replica of another server. */
  static replica(primary: PostgresServer): Promise<PostgresServer> {
    return PostgresServer.#copy(primary, ["-R"]);
  }

  /** Starts an independent server on a copy of another server's files. */
  static copy(original: PostgresServer): Promise<PostgresServer> {
    return PostgresServer.#copy(original, []);
  }

  static async #copy(from: PostgresServer, flags: readonly string[]): Promise<PostgresServer> {
    const folder = makeFolder();
    const source = `host=127.0.0.1 port=${from.port} user=postgres application_name=replica`;
    const fast = ["-X", "stream", "-c", "fast", "-N"];
    await run(programOf("pg_basebackup"), [
      "-D",
      join(folder, "data"),
      "-d",
      source,
      ...fast,
      ...flags,
    ]);
    return PostgresServer.#startIn(folder, {});
  }

  static async #startIn(folder: string, settings: Settings): Promise<PostgresServer> {
    const server = new PostgresServer(folder, freePort());
    const lines = Object.entries({ ...SETTINGS, ...settings, port: `${server.port}` });
    const file = join(folder, "data/postgresql.conf");
    appendFileSync(file, lines.map(([name, value]) => `${name} = ${value}\n`).join(""));
    await server.restart();
    return server;
  }

  get host(): string {
    return `127.0.0.1:${this.port}`;
  }

  /** Id of the server's first process, which starts the others. */
  get pid(): number {
    if (this.#child === null) throw new Error("PostgreSQL does not run");
    return this.#child.pid;
  }

  get url(): string {
    return `postgres://postgres@${this.host}/postgres`;
  }

  /** Starts the server, and waits until it accepts connections. A clock that lags needs libfaketime. */
  async restart(clockLagSeconds = 0): Promise<void> {
    const withClock =
      clockLagSeconds === 0
        ? []
        : ["env", `LD_PRELOAD=${findFakeTime()}`, `FAKETIME=-${clockLagSeconds}`];
    const binary = programOf("postgres");
    const child = Bun.spawn(
      [...AS_POSTGRES, ...withClock, binary, "-D", join(this.folder, "data")],
      {
        cwd: join(this.folder, "data"),
        stdio: ["ignore", "ignore", Bun.file(join(this.folder, "log"))],
      },
    );
    this.#child = child;
    const ready = programOf("pg_isready");
    for (let tries = 0; tries < START_MS / 20; tries++) {
      const answer = Bun.spawnSync([ready, "-q", "-h", "127.0.0.1", "-p", `${this.port}`]);
      if (answer.exitCode === 0) return;
      if (child.exitCode !== null) break;
      await Bun.sleep(20);
    }
    const log = await Bun.file(join(this.folder, "log")).text();
    throw new Error(`PostgreSQL did not start: ${log.slice(-2_000)}`);
  }

  /** Stops the server. SIGINT ends its sessions in order. SIGQUIT ends it at once, like a crash. */
  async stop(signal: "SIGINT" | "SIGQUIT" = "SIGQUIT"): Promise<void> {
    const child = this.#child;
    if (child === null) return;
    this.#child = null;
    child.kill(signal);
    await child.exited;
  }

  /** Pauses all processes of the server until `resume`. Their connections stay open. */
  pause(): void {
    this.#signalAll("-STOP");
  }

  resume(): void {
    this.#signalAll("-CONT");
  }

  /** Promotes a replica, and waits until it is the primary. */
  async promote(): Promise<void> {
    await this.sql("SELECT pg_promote()");
  }

  /** Runs SQL on a new connection. */
  async sql(text: string, values: readonly unknown[] = []): Promise<Record<string, unknown>[]> {
    const options = { username: "postgres", database: "postgres", max: 1, tls: false };
    const client = new SQL(`postgres://127.0.0.1:${this.port}/postgres`, options);
    try {
      return await client.unsafe(text, [...values]);
    } finally {
      await client.close();
    }
  }

  /** Makes the server's user the owner of a file in the server's folder. */
  own(name: string): void {
    const { uid, gid } = statSync(this.folder);
    chownSync(join(this.folder, name), uid, gid);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.stop();
    rmSync(this.folder, { recursive: true, force: true });
  }

  /** Signals the server's first process before the others, since it starts them. */
  #signalAll(signal: string): void {
    const { pid } = this;
    Bun.spawnSync(["kill", signal, `${pid}`]);
    Bun.spawnSync(["pkill", signal, "-P", `${pid}`]);
  }
}

function makeFolder(): string {
  removeOldFolders();
  const folder = mkdtempSync(join(PARENT, `${FOLDER}${process.pid}-`));
  if (process.getuid?.() !== 0) return folder;
  const id = (flag: string) => Number(Bun.spawnSync(["id", flag, "postgres"]).stdout.toString());
  chownSync(folder, id("-u"), id("-g"));
  return folder;
}

function programOf(name: string): string {
  return join(findPostgres() ?? "", name);
}

async function run(program: string, flags: readonly string[]): Promise<void> {
  const child = Bun.spawn([...AS_POSTGRES, program, ...flags], {
    cwd: "/",
    stdio: ["ignore", "ignore", "pipe"],
  });
  const stderr = await new Response(child.stderr).text();
  if ((await child.exited) !== 0) throw new Error(`${program}: ${stderr}`);
}

let shared: Promise<PostgresServer> | null = null;

/** The server that all tests of this process share. The first call starts it, and it ends with the process. */
export function sharedPostgres(): Promise<PostgresServer> {
  shared ??= PostgresServer.start();
  return shared;
}
