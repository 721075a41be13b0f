import { readFileSync } from "node:fs";
import { mkdir, rename, rm, symlink } from "node:fs/promises";
import { join } from "node:path";
import { $ } from "bun";
import { dependencies } from "../../package.json";
import { cachedFolder } from "../../scripts/cache.ts";
import { LONG } from "./long.ts";

const ROOT = join(import.meta.dir, "../..");

/** An older release, read from the repository's history. Its programs, data and nodes must keep working. */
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

/** Version 0.1.0, the oldest. Has no PostgreSQL, owners of keys or schedules. Its nodes do not report their version. */
export const RELEASE_3CA1CB9 = new Release("3ca1cb9");
/** Also version 0.1.0, which its nodes report. The last one without deletes, expiry, transactions and links. */
export const RELEASE_104A0BD9 = new Release("104a0bd9");
/**
 * Version 0.2.0. The first one with log format 2 and the clients for Python and Go, and the last one without batch
 * methods, pauses and attached processes.
 */
export const RELEASE_57A2479A = new Release("57a2479a");
/** Version 0.5.0. The first one with batch methods, pauses, attached processes and export files. */
export const RELEASE_91C23CB3 = new Release("91c23cb3");
/** Version 0.6.0. The first one with feeds, topics, states, alarms and intervals. */
export const RELEASE_DD91C41B = new Release("dd91c41b");
/** Version 0.7.0. The first one with typed methods, versions of states, and the clients' streams and spill stores. */
export const RELEASE_32E72245 = new Release("32e72245");
/** Version 0.8.0. The first one with named alarms, calls with an id, records of imports, and scopes. */
export const RELEASE_0BEBC475 = new Release("0bebc475");
/** Version 0.9.0. The first one with kept history, views, erasure of actors, and shared calls for schedules. */
export const RELEASE_FAB46E51 = new Release("fab46e51");
/** Version 0.10.0. The first one with queued calls, renewals in groups, and the adapters for Socket.IO and Channels. */
export const RELEASE_30618175 = new Release("30618175");
/** Version 0.11.0. The first one with workers, resting queued calls, and the app for Django. */
export const RELEASE_18001A7E6 = new Release("18001a7e6");
export const LAST_RELEASE = RELEASE_18001A7E6;
export const RELEASES_WITHOUT_DELETES = [RELEASE_3CA1CB9, RELEASE_104A0BD9];
export const RELEASES_WITHOUT_BATCHES = [...RELEASES_WITHOUT_DELETES, RELEASE_57A2479A];
export const RELEASES_WITHOUT_STATES = [...RELEASES_WITHOUT_BATCHES, RELEASE_91C23CB3];
export const RELEASES_WITHOUT_STATE_VERSIONS = [...RELEASES_WITHOUT_STATES, RELEASE_DD91C41B];
export const RELEASES_WITH_NAMED_ALARMS = [
  RELEASE_0BEBC475,
  RELEASE_FAB46E51,
  RELEASE_30618175,
  RELEASE_18001A7E6,
];
export const RELEASES_WITH_BATCHES = [
  RELEASE_91C23CB3,
  RELEASE_DD91C41B,
  RELEASE_32E72245,
  ...RELEASES_WITH_NAMED_ALARMS,
];
export const RELEASES = [...RELEASES_WITHOUT_BATCHES, ...RELEASES_WITH_BATCHES];
export const RELEASES_WITH_CLIENTS = [RELEASE_57A2479A, ...RELEASES_WITH_BATCHES];
/** The releases whose nodes run beside today's nodes and clients. CI has only the last release. */
export const RELEASES_TO_RUN = LONG ? RELEASES : [LAST_RELEASE];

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
