import { readFileSync } from "node:fs";
import { mkdir, rename, rm, symlink } from "node:fs/promises";
import { join } from "node:path";
import { $ } from "bun";
import { dependencies } from "../../package.json";
import { cachedFolder } from "../../scripts/cache.ts";

const ROOT = join(import.meta.dir, "../..");

/** A release, read from the repository's history. */
export class Release {
  /** @param name The release's commit. */
  constructor(readonly name: string) {}

  /** Writes the release's source and the `more` paths to an empty folder. Returns the path of its program. */
  async extract(folder: string, ...more: string[]): Promise<string> {
    await mkdir(folder, { recursive: true });
    const paths = ["src", "proto", "package.json", "tsconfig.json", ...more];
    const archive = git("archive", this.name, ...paths);
    const { success, stderr } = Bun.spawnSync(["tar", "-x", "-C", folder], { stdin: archive });
    if (!success) throw new Error(`tar: ${stderr}`);
    await symlink(join(ROOT, "node_modules"), join(folder, "node_modules"));
    return join(folder, "src/main.ts");
  }

  /** Returns the path of the release's binary, which its own script builds once. It starts four times as fast as the source. */
  binary(): Promise<string> {
    return this.#build("hedgerow", async (source, folder) => {
      await $`${process.execPath} scripts/build.ts`.cwd(source).quiet();
      await rename(join(source, "dist/hedgerow"), join(folder, "hedgerow"));
    });
  }

  /**
   * Returns the path of the release's library as one file with bytecode, which starts twice as fast as the source. It
   * needs `NODE_PATH` to find Spanner's client.
   */
  library(): Promise<string> {
    return this.#build("index.js", async (source, outdir) => {
      const entrypoints = [join(source, "src/index.ts")];
      const external = ["@google-cloud/*", "@grpc/*", "google-*"];
      await Bun.build({ entrypoints, outdir, external, target: "bun", bytecode: true });
    });
  }

  /** Returns the path of a file in the cache. If it is missing, `write` makes it from the source. */
  async #build(
    file: string,
    write: (source: string, folder: string) => Promise<void>,
  ): Promise<string> {
    const inputs = [file, Bun.revision, ...dependencyTexts()];
    const cached = await cachedFolder(`release-${this.name}`, inputs, async (folder) => {
      const source = join(folder, "source");
      await this.extract(source, "scripts");
      await write(source, folder);
      await rm(source, { recursive: true });
    });
    return join(cached, file);
  }

  /** Returns the text of one of the release's files. */
  text(path: string): string {
    return git("show", `${this.name}:${path}`).toString();
  }

  /** Paths of the release's files in a folder. */
  files(folder: string): string[] {
    return git("ls-tree", "-r", "--name-only", this.name, folder).toString().trim().split("\n");
  }
}

/** Version 0.11.0. Its programs, clients and nodes work beside today's. */
export const LAST_RELEASE = new Release("18001a7e6");
/** Version 0.10.0, with which today's nodes share no cluster. */
export const UNSUPPORTED_RELEASE = new Release("30618175");
/** Version 0.6.0. Two negative controls of the extended suite need its defects. */
export const DEFECTIVE_RELEASE = new Release("dd91c41b");

/** The lock file, and the manifests of the installed packages, which may be older. */
function dependencyTexts(): string[] {
  const manifests = Object.keys(dependencies).map((name) => `node_modules/${name}/package.json`);
  return ["bun.lock", ...manifests].map((path) => readFileSync(join(ROOT, path), "utf8"));
}

function git(...words: string[]): Buffer {
  const { success, stdout, stderr } = Bun.spawnSync(["git", "-C", ROOT, ...words]);
  if (!success) throw new Error(`${stderr}: clone the repository with its whole history`);
  return stdout;
}
