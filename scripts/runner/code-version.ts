// The files of a commit or of the working tree, as git sees them.
import { randomUUID } from "node:crypto";
import { mkdirSync } from "node:fs";
import { join } from "node:path";
import { root } from "../bun.ts";

/** The hash of each file, by its path from the repository's root. */
export type CodeVersion = ReadonlyMap<string, string>;

/** Returns null if the clone has no such commit or tree. */
export async function versionAt(commit: string): Promise<CodeVersion | null> {
  const { exitCode, stdout } = await Bun.$`git ls-tree -r -z --end-of-options ${commit}`
    .cwd(root)
    .nothrow()
    .quiet();
  if (exitCode !== 0) return null;
  const entries = stdout.toString().matchAll(/(\w+)\t([^\0]+)\0/g);
  return new Map(Array.from(entries, ([, hash = "", path = ""]) => [path, hash]));
}

/** The files that git would commit now, without new files in the root, such as the log of a run. */
export async function presentVersion(): Promise<CodeVersion> {
  mkdirSync(join(root, ".tmp"), { recursive: true });
  const index = join(root, ".tmp", `index-${randomUUID()}`);
  const git = new Bun.$.Shell().cwd(root).env({ ...process.env, GIT_INDEX_FILE: index });
  const tree =
    await git`git read-tree HEAD && git add -u && git add -A "*/*" && git write-tree`.text();
  await Bun.file(index).delete();
  return (await versionAt(tree.trim())) as CodeVersion;
}

/** The paths that were added, changed or deleted between two versions. */
export function changedPaths(before: CodeVersion, after: CodeVersion): string[] {
  const paths = new Set([...before.keys(), ...after.keys()]);
  return [...paths].filter((path) => before.get(path) !== after.get(path)).sort();
}
