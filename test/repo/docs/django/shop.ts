// A Django project with a database of its own, in which tests run the commands of docs/guide/django.md.
import { expect } from "bun:test";
import { appendFile, cp, readFile, writeFile } from "node:fs/promises";
import { dirname, join } from "node:path";
import { SQL } from "bun";
import { atEnd, temporaryFolder } from "../../../kit/at-end.ts";
import { PROGRAM, type Process } from "../../../kit/cli/process-kit.ts";
import { type ServedNode, serve, startProcess } from "../../../kit/cli/serve-kit.ts";
import { freePort } from "../../../kit/ports.ts";
import { type PostgresServer, sharedPostgres } from "../../../kit/postgres/server.ts";
import { until } from "../../../kit/wait.ts";
import { blocksOf, ROOT } from "../manual.ts";
import { killGroup } from "../test-program.ts";

export const PAGE = "docs/guide/django.md";
const WAIT_MS = 120_000;
const EXAMPLE = join(ROOT, "examples/django");
/** The files of the example that the project in ./holds needs too. */
const SHARED_FILES = [
  "manage.py",
  "mysite/__init__.py",
  "mysite/asgi.py",
  "mysite/wsgi.py",
  "shop/__init__.py",
  "shop/live.py",
];

/** The guide's example needs Django's tasks. "holds" is a shop with the actor `Hold`, which also runs on Django 5.2. */
export type Project = "example" | "holds";

async function copyProject(project: Project, folder: string): Promise<void> {
  if (project === "example") return await cp(EXAMPLE, folder, { recursive: true });
  await cp(join(import.meta.dir, "holds"), folder, { recursive: true });
  for (const path of SHARED_FILES) await cp(join(EXAMPLE, path), join(folder, path));
}

export const outputOf = ({ stdout, stderr }: Process): string => stdout + stderr;

/** The guide's command under the comment with this name. */
export function commandOf(name: "develop" | "fields" | "worker"): string {
  const block = blocksOf(PAGE).find((each) => each.name === name);
  if (block === undefined) throw new Error(`${PAGE} has no command ${name}`);
  return block.source.trim();
}

/** Waits for a condition. A failure shows the program's output. */
export async function untilShowing<T>(
  program: Process,
  condition: () => T | Promise<T>,
): Promise<NonNullable<T>> {
  try {
    return await until(condition, WAIT_MS);
  } catch (cause) {
    throw new Error(`${cause}, after this output:\n${outputOf(program)}`, { cause });
  }
}

/** Waits until the program has printed the text so many times. Fails at once if the program ends before. */
export async function untilPrinted(program: Process, text: string, times = 1): Promise<void> {
  const hasPrinted = () => outputOf(program).split(text).length > times;
  await untilShowing(program, () => hasPrinted() || program.child.exitCode !== null);
  if (!hasPrinted()) await program.ended();
  expect(hasPrinted(), `${text} is not in:\n${outputOf(program)}`).toBe(true);
}

export class Shop {
  /** The variables of later commands. */
  readonly env: Record<string, string>;
  readonly #sql: SQL;

  private constructor(
    readonly folder: string,
    python: string,
    private readonly postgres: PostgresServer,
    private readonly name: string,
  ) {
    this.env = {
      PATH: `${dirname(python)}:${process.env.PATH}`,
      PYTHONUNBUFFERED: "1",
      PYTHONDONTWRITEBYTECODE: "", // without cached bytecode each process takes seconds to start
      PGHOST: join(postgres.folder, "data"), // a Unix socket
      PGPASSWORD: "p@ss/w ord%+",
      PGPORT: `${postgres.port}`,
      PGUSER: name,
      PGDATABASE: name,
      HEDGEROW_BINARY: join(folder, "hedgerow-command"),
      HEDGEROW_SERVER: `http://127.0.0.1:${freePort()}`,
    };
    this.#sql = new SQL(`postgres://${name}@${postgres.host}/${name}`, { max: 1, tls: false });
    atEnd(() => this.#sql.close());
  }

  /** The shop's role owns its database, and is no superuser. `hasDaphne` needs that package. */
  static async create(
    python: string,
    {
      project = "holds" as Project,
      hasDaphne = false,
      postgres = null as PostgresServer | null,
    } = {},
  ): Promise<Shop> {
    const server = postgres ?? (await sharedPostgres());
    const name = `shop_${crypto.randomUUID().slice(0, 8)}`;
    await server.sql(`CREATE ROLE ${name} LOGIN CREATEDB`);
    await server.sql(`CREATE DATABASE ${name} OWNER ${name}`);
    const shop = new Shop(await temporaryFolder(), python, server, name);
    await copyProject(project, shop.folder);
    const command = `#!/bin/sh\nexec ${PROGRAM.map((word) => `'${word}'`).join(" ")} "$@"\n`;
    await writeFile(join(shop.folder, "hedgerow-command"), command, { mode: 0o755 });
    if (!hasDaphne) await shop.edit("mysite/settings.py", '"daphne",', "");
    return shop;
  }

  async sql(text: string): Promise<Record<string, unknown>[]> {
    return [...(await this.#sql.unsafe(text))];
  }

  append(path: string, text: string): Promise<void> {
    return appendFile(join(this.folder, path), text);
  }

  /** Copies a file of this folder into the app `shop`. */
  addModule(name: string): Promise<void> {
    return cp(join(import.meta.dir, name), join(this.folder, "shop", name));
  }

  /** Replaces text in a file. Throws if the file lacks it. */
  async edit(path: string, old: string, replacement: string): Promise<void> {
    const text = await readFile(join(this.folder, path), "utf8");
    if (!text.includes(old)) throw new Error(`${path} lacks ${old}: adapt the test to the example`);
    await writeFile(join(this.folder, path), text.replace(old, replacement));
  }

  /** Starts a command in a process group of its own, which ends with the test. */
  start(command: string, ...further: string[]): Process {
    const words = [...command.split(" "), ...further];
    const program = startProcess(words, this.folder, this.env, ["setsid", "env"]);
    atEnd(() => killGroup(program));
    return program;
  }

  /** Runs a command to its end, and expects the exit code. Returns its output. */
  async run(command: string | readonly string[], exitCode = 0): Promise<string> {
    const [first = "", ...further] = typeof command === "string" ? [command] : command;
    const program = this.start(first, ...further);
    expect(await program.ended(), outputOf(program)).toBe(exitCode);
    return outputOf(program);
  }

  /** Runs Python in the project. */
  shell(source: string, exitCode = 0): Promise<string> {
    return this.run(["python manage.py shell -v 0 -c", source], exitCode);
  }

  /** Creates the tables, and the show 1. */
  async migrate(seats: number): Promise<void> {
    await this.run("python manage.py migrate");
    await this.sql(`INSERT INTO shop_show VALUES (1, ${seats})`);
  }

  /** Starts a node as in production: under another role, and with a token. */
  async startNode(lease = "60s", prefixes = "holds/"): Promise<ServedNode> {
    this.env.HEDGEROW_TOKEN = "a-token-for-the-shop-0123456789abcdef";
    const store = `postgres://postgres@${this.postgres.host}/${this.name}?schema=hedgerow`;
    const inbox = prefixes.replaceAll("/", `/=${this.name}`);
    const flags = `--workers --state-prefix ${prefixes} --inbox ${inbox} --store ${store} --lease ${lease}`;
    const env = { HEDGEROW_CLIENT_TOKENS: `rw ${this.env.HEDGEROW_TOKEN}` };
    const node = await serve(await temporaryFolder(), flags.split(" "), undefined, env);
    this.env.HEDGEROW_SERVER = node.url;
    return node;
  }

  async startWorker(): Promise<Process> {
    const worker = this.start(commandOf("worker"));
    await untilPrinted(worker, "The worker runs actors holds/");
    return worker;
  }
}

/** Sends SIGTERM to the main process alone, as Kubernetes does. Expects no stack trace, and returns the exit code. */
export async function stop(program: Process): Promise<number | null> {
  program.child.kill("SIGTERM");
  const exitCode = await program.ended();
  expect(outputOf(program)).not.toContain("Traceback");
  return exitCode;
}
