// Stands in for Docker Compose: it runs the services that `docker-compose config` prints, as processes on a private network.
import { expect } from "bun:test";
import { cp, readFile, stat } from "node:fs/promises";
import { basename, join } from "node:path";
import { $ } from "bun";
import { atEnd } from "../../../kit/at-end.ts";
import { until } from "../../../kit/wait.ts";
import { Container, makeData } from "../../../process/container.ts";
import { ROOT } from "../manual.ts";
import {
  HOST_PATH,
  HostPostgres,
  makeImageRoot,
  runOn,
  startOn,
  succeedsOn,
  type Variables,
} from "./host-programs.ts";
import { type Host, PrivateNetwork, publicFolder } from "./private-network.ts";

export interface ServiceSpec {
  readonly image?: string;
  readonly build?: { readonly context: string; readonly dockerfile?: string };
  readonly command?: readonly string[];
  readonly environment: Variables;
  readonly depends_on?: Readonly<Record<string, unknown>>;
  readonly healthcheck: { readonly test: readonly string[] };
  readonly ports?: readonly string[];
  readonly networks?: { readonly default: { readonly aliases: readonly string[] } };
}

interface Running {
  /** Runs a command in the container. Returns its stdout; null if it fails. */
  exec(command: readonly string[]): Promise<string | null>;
  /** Sends the stop signal, and expects a clean end. Returns the log. */
  stop(): Promise<string>;
}

export class ComposeProject {
  readonly #hosts = new Map<string, Host>();
  /** In the order of their start. */
  readonly #running = new Map<string, Running>();
  /** The database of the volume, and the built images. They outlast `down`. */
  #postgres: HostPostgres | null = null;
  #nodeImage: string | null = null;
  #serviceImage: ServiceImage | null = null;

  private constructor(
    private readonly services: Readonly<Record<string, ServiceSpec>>,
    private readonly network: PrivateNetwork,
    /** The machine of Docker's user. */
    private readonly machine: Host,
  ) {}

  static async create(services: Readonly<Record<string, ServiceSpec>>): Promise<ComposeProject> {
    const network = await PrivateNetwork.create();
    const project = new ComposeProject(services, network, await network.addHost("machine"));
    for (const [name, { networks }] of Object.entries(services))
      project.#hosts.set(name, await network.addHost(name, networks?.default));
    return project;
  }

  /** Starts the services that do not run, each after those that it depends on, and waits for their health checks. */
  async up(names: readonly string[] = Object.keys(this.services)): Promise<void> {
    for (const name of names) {
      const spec = entryOf(new Map(Object.entries(this.services)), name);
      await this.up(Object.keys(spec.depends_on ?? {}));
      if (this.#running.has(name)) continue;
      const running = await this.#start(spec, entryOf(this.#hosts, name));
      this.#running.set(name, running);
      await until(`${name} is healthy`, () => this.isHealthy(name)).catch(async (cause) => {
        throw new Error(await running.stop(), { cause });
      });
    }
  }

  async isHealthy(name: string): Promise<boolean> {
    const [form, ...command] = this.services[name]?.healthcheck.test ?? [];
    expect(form, "a check without a shell").toBe("CMD");
    return (await this.exec(name, command)) !== null;
  }

  exec(name: string, command: readonly string[]): Promise<string | null> {
    return entryOf(this.#running, name).exec(command);
  }

  /** Returns the service's log. */
  stop(name: string): Promise<string> {
    const running = entryOf(this.#running, name);
    this.#running.delete(name);
    return running.stop();
  }

  /** Stops all services in reverse order. Returns their logs. */
  async down(): Promise<string> {
    let logs = "";
    for (const name of [...this.#running.keys()].reverse()) logs += await this.stop(name);
    return logs;
  }

  /** Runs curl on the user's machine, where the published ports lead to their containers. */
  curl(...words: string[]): Promise<string> {
    const forwards = Object.entries(this.services).flatMap(([name, { ports = [] }]) =>
      ports.map((port) => port.replace(/:(\d+)\/tcp$/, `:${name}:$1`)),
    );
    const flags = forwards.flatMap((forward) => ["--connect-to", forward]);
    return runOn(this.machine, ["curl", "-sS", ...flags, ...words]);
  }

  #start(spec: ServiceSpec, host: Host): Promise<Running> {
    if (spec.image?.startsWith("postgres:")) return this.#startPostgres(spec, host);
    const dockerfile = spec.build?.dockerfile;
    if (dockerfile === undefined) return this.#startNode(spec, host);
    return this.#startService(spec, host, dockerfile);
  }

  async #startPostgres({ environment }: ServiceSpec, host: Host): Promise<Running> {
    const { POSTGRES_USER: user = "", POSTGRES_PASSWORD: password = "" } = environment;
    await this.#postgres?.start();
    this.#postgres ??= await HostPostgres.create(host, user, password);
    const postgres = this.#postgres;
    return {
      exec: async (command) => ((await succeedsOn(host, command)) ? "" : null),
      stop: () => postgres.stop().then(() => ""),
    };
  }

  async #startNode(spec: ServiceSpec, { within }: Host): Promise<Running> {
    this.#nodeImage ??= await makeImageRoot(this.network);
    const options = {
      root: this.#nodeImage,
      data: await makeData(),
      env: spec.environment,
      within,
    };
    const container = new Container(options, spec.command ?? []);
    atEnd(() => container[Symbol.asyncDispose]());
    return {
      async exec([program, ...args]) {
        expect(program, "the image's only program").toBe("/hedgerow");
        const { code, stdout } = await Container.run(options, ...args);
        return code === 0 ? stdout : null;
      },
      async stop() {
        const { code, stderr } = await container.stop();
        expect(code, stderr).toBe(0);
        return stderr;
      },
    };
  }

  async #startService(spec: ServiceSpec, host: Host, dockerfile: string): Promise<Running> {
    this.#serviceImage ??= await buildServiceImage(dockerfile);
    const { folder, path, user, command } = this.#serviceImage;
    const env = { PATH: path, ...spec.environment };
    const [uid, gid] = user.split(":");
    const asProcessOne = ["unshare", "--pid", "--kill-child", "--mount-proc", `--wd=${folder}`];
    const asUser = ["setpriv", `--reuid=${uid}`, `--regid=${gid}`, "--clear-groups"];
    // A change of the user clears the signal that ends the program with its parent.
    const outer = startOn(host, [...asProcessOne, ...asUser, "--pdeathsig=KILL", ...command], env);
    return {
      exec: async (command) => ((await succeedsOn(host, command, env)) ? "" : null),
      async stop() {
        const { pid } = outer.child;
        expect(outer.child.exitCode, outer.stderr).toBeNull();
        const processOne = await readFile(`/proc/${pid}/task/${pid}/children`, "utf8");
        process.kill(Number.parseInt(processOne, 10), "SIGTERM");
        expect(await outer.ended(), outer.stderr).toBe(143); // the close cuts `serve_forever` short
        return outer.stdout + outer.stderr;
      },
    };
  }
}

function entryOf<T>(services: ReadonlyMap<string, T>, name: string): T {
  const entry = services.get(name);
  if (entry === undefined) throw new Error(`no service ${name}`);
  return entry;
}

interface ServiceImage {
  /** The working folder. */
  readonly folder: string;
  /** The variable PATH. */
  readonly path: string;
  /** `UID:GID` */
  readonly user: string;
  readonly command: readonly string[];
}

/** Returns a Python that the service's user may run. One outside /usr may lie in root's home, and is copied. */
async function publicPython(): Promise<string> {
  const prefix = (await $`python3 -c ${"import sys; print(sys.base_prefix)"}`.text()).trim();
  if (prefix.startsWith("/usr")) return join(prefix, "bin/python3");
  const copy = await publicFolder();
  await $`sh -c ${'cp -a "$0"/bin "$0"/lib "$1"'} ${prefix} ${copy}`;
  return join(copy, "bin/python3");
}

/** Follows a Dockerfile whose base is Python. A virtual environment stands for the base. */
async function buildServiceImage(dockerfile: string): Promise<ServiceImage> {
  const [folder, base] = [await publicFolder(), await publicFolder()];
  await $`${await publicPython()} -m venv ${base}`;
  const path = `${join(base, "bin")}:${HOST_PATH}`;
  const text = await readFile(join(ROOT, dockerfile), "utf8");
  const argumentsOf = (instruction: string) =>
    Array.from(text.matchAll(new RegExp(`^${instruction} (.+)$`, "gm")), ([, rest = ""]) => rest);
  const ignoreRules = (await readFile(join(ROOT, `${dockerfile}.dockerignore`), "utf8")).split(
    "\n",
  );
  for (const line of argumentsOf("COPY")) {
    const sources = line.split(" ");
    const target = join(folder, sources.pop() ?? "");
    expect(ignoreRules).toContainValues(sources.map((source) => `!${source}`));
    for (const source of sources) await copyInto(target, join(ROOT, source));
  }
  for (const line of argumentsOf("RUN"))
    await $`sh -c ${line}`
      .cwd(folder)
      .env({ ...process.env, PATH: path, PYTHONPATH: "" })
      .quiet();
  const [user = ""] = argumentsOf("USER");
  return { folder, path, user, command: JSON.parse(argumentsOf("CMD").join()) };
}

/** Copies a file, or the content of a folder, as `COPY` does. */
async function copyInto(target: string, source: string): Promise<void> {
  const isFolder = (await stat(source)).isDirectory();
  await cp(source, isFolder ? target : join(target, basename(source)), { recursive: true });
}
