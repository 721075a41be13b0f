import { mkdir, symlink } from "node:fs/promises";
import { join } from "node:path";

const ROOT = join(import.meta.dir, "../..");

/** A former release, read from the repository's history. Its programs, data and nodes must keep working. */
export class Release {
  constructor(
    readonly name: string,
    private readonly commit: string,
  ) {}

  /** Writes the release's source to an empty folder. Returns the path of its program. */
  async extract(folder: string): Promise<string> {
    await mkdir(folder, { recursive: true });
    const archive = git("archive", this.commit, "src", "proto", "package.json", "tsconfig.json");
    const { success, stderr } = Bun.spawnSync(["tar", "-x", "-C", folder], { stdin: archive });
    if (!success) throw new Error(`tar: ${stderr}`);
    await symlink(join(ROOT, "node_modules"), join(folder, "node_modules"));
    return join(folder, "src/main.ts");
  }

  /** Returns the text of one of the release's files. */
  text(path: string): string {
    return git("show", `${this.commit}:${path}`).toString();
  }

  /** Paths of the release's files in a folder. */
  files(folder: string): string[] {
    return git("ls-tree", "-r", "--name-only", this.commit, folder).toString().trim().split("\n");
  }
}

/** Has no PostgreSQL, owners of keys or schedules. Its nodes do not report their version. */
export const FIRST_RELEASE = new Release("the first release", "3ca1cb9");
/** Its nodes report the version 0.1.0. */
export const LAST_RELEASE = new Release("the last release", "104a0bd9");
/** The last one without deletes, expiry and transactions. Its nodes report the version 0.2.0. */
export const THIRD_RELEASE = new Release("the third release", "11ad47b6");
export const RELEASES = [FIRST_RELEASE, LAST_RELEASE, THIRD_RELEASE];

function git(...words: string[]): Buffer {
  const { success, stdout, stderr } = Bun.spawnSync(["git", "-C", ROOT, ...words]);
  if (!success) throw new Error(`${stderr}: clone the repository with its whole history`);
  return stdout;
}
