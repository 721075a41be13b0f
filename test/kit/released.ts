import { mkdir, symlink } from "node:fs/promises";
import { join } from "node:path";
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

  /** Returns the text of one of the release's files. */
  text(path: string): string {
    return git("show", `${this.name}:${path}`).toString();
  }

  /** Paths of the release's files in a folder. */
  files(folder: string): string[] {
    return git("ls-tree", "-r", "--name-only", this.name, folder).toString().trim().split("\n");
  }
}

/** Has no PostgreSQL, owners of keys or schedules. Its nodes do not report their version. */
export const RELEASE_3CA1CB9 = new Release("3ca1cb9");
/** Its nodes report the version 0.1.0. */
export const RELEASE_104A0BD9 = new Release("104a0bd9");
/** The last one without deletes, expiry and transactions. Its nodes report the version 0.2.0. */
export const RELEASE_11AD47B6 = new Release("11ad47b6");
/** The first one with log format 2 and the clients for Python and Go. Its nodes also report the version 0.2.0. */
export const RELEASE_57A2479A = new Release("57a2479a");
/** Version 0.3.0. The first one with `CancelWait`, and the last one without batch methods. */
export const RELEASE_C50DFAC6 = new Release("c50dfac6");
/** Version 0.4.0. The last one without attached processes. */
export const RELEASE_83E23D28 = new Release("83e23d28");
export const RELEASES_WITHOUT_DELETES = [RELEASE_3CA1CB9, RELEASE_104A0BD9, RELEASE_11AD47B6];
export const RELEASES_WITHOUT_BATCHES = [
  ...RELEASES_WITHOUT_DELETES,
  RELEASE_57A2479A,
  RELEASE_C50DFAC6,
];
export const RELEASES = [...RELEASES_WITHOUT_BATCHES, RELEASE_83E23D28];
/** For tests that start nodes of each release. The short run has the first release of each stored format, and the newest. */
export const RELEASES_TO_RUN = LONG
  ? RELEASES
  : [RELEASE_3CA1CB9, RELEASE_104A0BD9, RELEASE_57A2479A, RELEASE_83E23D28];

function git(...words: string[]): Buffer {
  const { success, stdout, stderr } = Bun.spawnSync(["git", "-C", ROOT, ...words]);
  if (!success) throw new Error(`${stderr}: clone the repository with its whole history`);
  return stdout;
}
