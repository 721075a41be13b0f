import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { atEnd } from "../../kit/at-end.ts";

const ROOT = join(import.meta.dir, "../../..");
/** Limit of a command, which may install or compile on a busy machine. */
const COMMAND_MS = 300_000;
/** Limit of a test that runs such commands. */
export const TIMEOUT_MS = 2 * COMMAND_MS;

/** The most that an installation of hedgerow-client may have, with itself. Its README promises this. */
export const CLIENT_LIMITS = { packages: 5, bytes: 10e6 } as const;

/** Packs the full package into a folder. Returns the path of the file. */
export function pack(folder: string): Promise<string> {
  return packFolder(ROOT, folder);
}

/** Packs hedgerow-client into a folder. Returns the path of the file. */
export function packClient(folder: string): Promise<string> {
  return packFolder(join(ROOT, "clients/node"), folder);
}

async function packFolder(source: string, folder: string): Promise<string> {
  const command = [process.execPath, "pm", "pack", "--quiet", "--destination", folder];
  const { success, stderr } = Bun.spawnSync(command, { cwd: source });
  if (!success) throw new Error(`bun pm pack: ${stderr}`);
  const { name, version } = await Bun.file(join(source, "package.json")).json();
  return join(folder, `${name}-${version}.tgz`);
}

/** Commits the current files of the package to a new repository. Returns the repository's URL. */
export async function commit(folder: string): Promise<string> {
  const repository = join(folder, "hedgerow.git");
  const git = (...words: string[]) => {
    const identity = ["-c", "user.name=test", "-c", "user.email=test@example.com"];
    const command = [
      "git",
      `--git-dir=${repository}`,
      `--work-tree=${ROOT}`,
      ...identity,
      ...words,
    ];
    const { success, stderr } = Bun.spawnSync(command, { cwd: ROOT });
    if (!success) throw new Error(`git ${words.join(" ")}: ${stderr}`);
  };
  git("init", "--quiet");
  git("add", "--all");
  git("commit", "--quiet", "--message", "all");
  return `git+file://${repository}`;
}

export interface Outcome {
  readonly code: number;
  /** stdout, then stderr. */
  readonly said: string;
}

/** A user's project in a new folder, which is removed when the test ends. */
export class Project {
  private constructor(readonly folder: string) {}

  static async create(): Promise<Project> {
    const folder = await mkdtemp(join(tmpdir(), "hedgerow-package-"));
    atEnd(() => rm(folder, { recursive: true, force: true }));
    const project = new Project(folder);
    await project.write("package.json", JSON.stringify({ name: "app", type: "module" }));
    return project;
  }

  async write(path: string, text: string): Promise<void> {
    await Bun.write(join(this.folder, path), text);
  }

  /** Runs a command in the folder. */
  async try(command: readonly string[], env: Record<string, string> = {}): Promise<Outcome> {
    const child = Bun.spawn([...command], {
      cwd: this.folder,
      env: { ...process.env, ...env },
      stdin: "ignore",
      stdout: "pipe",
      stderr: "pipe",
      timeout: COMMAND_MS,
    });
    const texts = [new Response(child.stdout).text(), new Response(child.stderr).text()];
    return { code: await child.exited, said: (await Promise.all(texts)).join("") };
  }

  /** Returns the output of a command. Throws if the command fails. */
  async run(...command: string[]): Promise<string> {
    const { code, said } = await this.try(command);
    if (code !== 0) throw new Error(`${command.join(" ")}: ${code}\n${said}`);
    return said;
  }
}
