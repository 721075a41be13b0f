import { mkdir, symlink } from "node:fs/promises";
import { join } from "node:path";
import { $ } from "bun";
import { atEnd } from "../kit/at-end.ts";
import { barePath } from "../kit/bare-path.ts";
import { isAlive, Process, testFolder } from "../kit/cli/process-kit.ts";
import { startProcess } from "../kit/cli/serve-kit.ts";
import { freePortRange } from "../kit/ports.ts";
import { until } from "../kit/wait.ts";
import { programsOf } from "../repo/docs/examples.ts";
import { commit } from "../repo/package/package-kit.ts";
import { type Language, REPOSITORY } from "./languages.ts";

const START_MS = 300_000;

/** A user outside the checkout, with one language on the PATH, and a release or a clone beside the project. */
export class Newcomer {
  readonly #port = freePortRange(6);

  private constructor(
    private readonly project: string,
    private readonly env: Awaited<ReturnType<Language["createProject"]>>,
  ) {}

  static async withRelease(release: string, language: Language): Promise<Newcomer> {
    const home = await testFolder();
    await symlink(release, join(home, "release"));
    return Newcomer.#create(home, language, []);
  }

  /** The clone has the checkout's files, also uncommitted ones. Its build needs Node and npm. */
  static async withClone(language: Language): Promise<Newcomer> {
    const [home, origin] = [await testFolder(), await testFolder()];
    const url = (await commit(origin)).replace("git+", "");
    await $`git clone --quiet ${url} hedgerow`.cwd(home);
    return Newcomer.#create(home, language, [await barePath(origin, ["node", "npm", "npx", "sh"])]);
  }

  static async #create(
    home: string,
    language: Language,
    furtherPaths: readonly string[],
  ): Promise<Newcomer> {
    await mkdir(join(home, "app"));
    const variables = await language.createProject(home);
    const PATH = [variables.PATH, ...furtherPaths].join(":");
    return new Newcomer(join(home, "app"), {
      ...variables,
      PATH,
      TMPDIR: home,
      HEDGEROW_BINARY: "",
    });
  }

  /** Returns a block of the manual, with this user's port, folder of programs and repository. */
  readBlock(page: string, name: string, language: string): string {
    const block = programsOf(page).find((each) => each.name === name && each.language === language);
    if (block === undefined) throw new Error(`${page} has no block "${name}" in ${language}`);
    return block.source
      .replaceAll(":9090", `:${this.#port}`)
      .replaceAll("/usr/local/bin", this.env.PATH)
      .replaceAll("HOST/PATH", REPOSITORY);
  }

  async write(path: string, text: string): Promise<void> {
    await Bun.write(join(this.project, path), text);
  }

  /** Returns the stdout of a shell's line. Throws if it fails. */
  async run(line: string): Promise<string> {
    const shell = startProcess([line], this.project, this.env, ["/bin/sh", "-c"]);
    if ((await shell.ended()) !== 0) throw new Error(`${line}:\n${shell.stdout}${shell.stderr}`);
    return shell.stdout;
  }

  /** Runs a line with `hedgerow dev` until its first node is ready. Its process group gets a Ctrl-C when the test ends. */
  async startDev(line: string): Promise<Process> {
    const ports = `--http-port ${this.#port} --peer-port ${this.#port + 3}`;
    const shell = [Bun.which("setsid") ?? "setsid", "/bin/sh", "-c"];
    const dev = new Process([`${line} ${ports}`], this.project, this.env, shell);
    atEnd(() => {
      if (isAlive(-dev.child.pid)) process.kill(-dev.child.pid, "SIGINT");
      return dev.ended();
    });
    const isReady = async () => {
      if (dev.child.exitCode !== null) throw new Error(`${line}:\n${dev.stdout}${dev.stderr}`);
      return (await fetch(`http://127.0.0.1:${this.#port}/readyz`).catch(() => null))?.ok;
    };
    await until("dev is ready", isReady, START_MS);
    return dev;
  }
}
