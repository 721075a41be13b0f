// A user's project: the files and commands of one section of the page, under the real framework, with a real node.
import { expect, test } from "bun:test";
import { appendFile, cp, mkdir, mkdtemp, readFile, rm, writeFile } from "node:fs/promises";
import { dirname, join } from "node:path";
import { dependencies } from "../../../../clients/node/package.json";
import { type Hedgerow, HedgerowError, silentLogger } from "../../../../src/index.ts";
import { atEnd, temporaryFolder } from "../../../kit/at-end.ts";
import type { Process } from "../../../kit/cli/process-kit.ts";
import { startProcess } from "../../../kit/cli/serve-kit.ts";
import { freePort } from "../../../kit/ports.ts";
import { STALL_PROOF, start } from "../../../kit/started.ts";
import { until } from "../../../kit/wait.ts";
import { programsOf } from "../examples.ts";
import { type CodeBlock, ROOT } from "../manual.ts";
import { installedPython, killGroup } from "../test-program.ts";
import { installPackages, type PackageSet } from "./install-packages.ts";

/** The first test may install the packages. */
const TIMEOUT_MS = 420_000;
const START_MS = 60_000;
/** Lease of the lock "mailer". It outlasts the test, so a free lock was released, however slow the machine is. */
const LEASE_SECONDS = 600;

export const outputOf = ({ stdout, stderr }: Process): string => stdout + stderr;

/** The file that a block's first line names. */
export function pathOf({ source }: CodeBlock): string {
  const path = /^(?:#|\/\/) ([\w./]+)/.exec(source)?.[1];
  if (path === undefined) throw new Error("a block names no file: begin it with a comment");
  return path;
}

export class Project {
  /** Port for the framework's server. */
  readonly port = freePort();

  constructor(
    readonly folder: string,
    public node: Hedgerow,
    private readonly blocks: readonly CodeBlock[],
    private readonly env: Readonly<Record<string, string>>,
  ) {}

  /** Adds each block to the file that its first line names. */
  async addPageFiles({ leaseSeconds = LEASE_SECONDS } = {}): Promise<void> {
    for (const block of this.blocks.filter(({ language }) => language !== "sh")) {
      const text = block.source
        .replaceAll("http://127.0.0.1:9090", `${this.node.httpUrl}`)
        .replace("listen(3000)", `listen(${this.port}, "127.0.0.1")`)
        .replace(/(while_locked\("mailer", \w+)\)/, `$1, lease=${leaseSeconds})`)
        .replace(/(whileLocked\("mailer".*?^\})\)/ms, `$1, { leaseMs: ${leaseSeconds * 1_000} })`);
      await this.append(pathOf(block), text);
    }
  }

  async append(path: string, text: string): Promise<void> {
    await mkdir(dirname(join(this.folder, path)), { recursive: true });
    await appendFile(join(this.folder, path), text);
  }

  /** Replaces text in a file. Throws if the file lacks it. */
  async edit(path: string, old: string | RegExp, replacement: string): Promise<void> {
    const text = await readFile(join(this.folder, path), "utf8");
    const edited = text.replace(old, replacement);
    if (edited === text) throw new Error(`${path} lacks ${old}: adapt the test to the page`);
    await writeFile(join(this.folder, path), edited);
  }

  /** The page's command that contains `words`, without its comment. */
  commandWith(words: string): string {
    const lines = this.blocks
      .filter(({ language }) => language === "sh")
      .flatMap(({ source }) => source.replace(/ +#.*/g, "").split("\n"));
    const command = lines.find((line) => line.includes(words));
    if (command === undefined) throw new Error(`the page has no command with ${words}`);
    return command;
  }

  /** Starts a command in a process group of its own, which ends with the test. */
  start(command: string): Process {
    const program = startProcess(command.split(" "), this.folder, this.env, ["setsid", "env"]);
    atEnd(() => killGroup(program));
    return program;
  }

  /** Runs a command to its end, and expects exit code 0. Returns its output. */
  async run(command: string): Promise<string> {
    const program = this.start(command);
    expect(await program.ended(), outputOf(program)).toBe(0);
    return outputOf(program);
  }

  /** Waits for a condition. A failure shows the program's output. */
  async until<T>(program: Process, condition: () => T | Promise<T>): Promise<NonNullable<T>> {
    try {
      return await until(condition, START_MS);
    } catch (cause) {
      throw new Error(`${cause}, after this output:\n${outputOf(program)}`, { cause });
    }
  }

  async untilPrinted(program: Process, text: string): Promise<void> {
    await this.until(program, () => outputOf(program).includes(text));
  }

  /** Waits until the server listens, and returns its response. */
  get(server: Process, path: string): Promise<Response> {
    return this.until(server, () =>
      fetch(`http://127.0.0.1:${this.port}${path}`).catch(() => null),
    );
  }

  /** Waits until the lock "mailer" has a holder and this many waiters. Returns the holder's process id. */
  async untilMailerHas(server: Process, waiters: number): Promise<number> {
    const label = await this.until(server, async () => {
      const lock = (await this.node.locks()).locks.find(({ name }) => name === "mailer");
      return lock?.waiting === waiters ? lock.holders[0]?.label : null;
    });
    return Number(label.split("/").at(-1));
  }

  async isMailerLocked(): Promise<boolean> {
    try {
      await (await this.node.lock("mailer").tryAcquire()).release();
      return false;
    } catch (error) {
      if (HedgerowError.is(error, "taken")) return true;
      throw error;
    }
  }

  /** Runs the nightly job now, and expects success. */
  async runReport(server: Process): Promise<void> {
    await this.until(server, async () => (await this.node.schedules()).length === 1);
    const countSuccesses = async () =>
      (await this.node.runs("report")).filter(({ outcome }) => outcome === "ok").length;
    const before = await countSuccesses();
    await this.node.runSchedule("report");
    await this.until(server, async () => (await countSuccesses()) > before);
  }

  /** Expects that one of the workers sends mail, that the job runs once, and that a route calls the cluster. */
  async expectService(server: Process, workers: number): Promise<void> {
    await this.untilMailerHas(server, workers - 1);
    await this.untilPrinted(server, "sending mail");
    await this.runReport(server);
    await this.untilPrinted(server, "report of");
    expect(await (await this.get(server, "/greeting")).json()).toBe("hello");
    expect(outputOf(server).match(/report of/g)).toHaveLength(1);
  }

  /** Sends SIGTERM to the server's main process alone, as Kubernetes does, and waits for its end. */
  async stop(server: Process): Promise<void> {
    server.child.kill("SIGTERM");
    await server.ended();
  }

  /** Stops the server, and expects a free lock and no error in its output. */
  async expectCleanStop(server: Process): Promise<void> {
    await this.stop(server);
    expect(await this.isMailerLocked(), outputOf(server)).toBe(false);
    expect(outputOf(server)).not.toMatch(/Traceback|Error|failed/);
  }
}

/** Installs the client as a copy, since Next.js follows no link out of its root. */
async function copyNodeClient(folder: string): Promise<void> {
  const copy = (from: string, to: string) =>
    cp(join(ROOT, from), join(folder, "node_modules", to), { recursive: true });
  await copy("clients/node", "hedgerow-client");
  for (const name of Object.keys(dependencies)) await copy(`node_modules/${name}`, name);
  await writeFile(join(folder, "package.json"), '{ "private": true }');
}

/** Starts a node with a store of its own. */
async function startNode(): Promise<Hedgerow> {
  const http = `127.0.0.1:${freePort()}`; // a test may start another node there
  const store = `sqlite:${join(await temporaryFolder(), "hedgerow.db")}`;
  return await start({ store, address: "127.0.0.1:0", http, logger: silentLogger, ...STALL_PROOF });
}

async function createProject(blocks: readonly CodeBlock[], set: PackageSet): Promise<Project> {
  const installed = await installPackages(set);
  const folder = await mkdtemp(join(installed, "project-")); // Node finds the packages in the parent
  atEnd(() => rm(folder, { recursive: true, force: true }));
  const node = await startNode();
  await node.put("greeting", "hello");

  if (set !== "python") {
    await copyNodeClient(folder);
    return new Project(folder, node, blocks, {
      PATH: `${join(installed, "node_modules/.bin")}:${process.env.PATH}`,
      NODE_ENV: "", // `bun test` sets it
      NEXT_TELEMETRY_DISABLED: "1",
    });
  }
  const packages = join(installed, "packages");
  return new Project(folder, node, blocks, {
    PATH: `${join(packages, "bin")}:${dirname(await installedPython())}:${process.env.PATH}`,
    PYTHONPATH: packages,
    PYTHONUNBUFFERED: "1",
    PYTHONDONTWRITEBYTECODE: "", // without cached bytecode each worker takes seconds to start
  });
}

/** Returns a function that declares tests of the example with this name, and of its commands. Each test gets an empty project. */
export function projectTests(
  page: string,
  name: string,
  set: PackageSet,
): (title: string, body: (project: Project) => Promise<void>) => void {
  const blocks = programsOf(page).filter((block) => block.name === name);
  if (blocks.length === 0) throw new Error(`${page} has no program ${name}`);
  return (title, body) =>
    test(
      `${page}, "${name}": ${title}`,
      async () => body(await createProject(blocks, set)),
      TIMEOUT_MS,
    );
}
