import { mkdir, symlink } from "node:fs/promises";
import { join } from "node:path";

/** Returns a PATH of one new folder below `parent`, which has only these programs of this machine. */
export async function barePath(parent: string, programs: readonly string[]): Promise<string> {
  const folder = join(parent, "bare-bin");
  await mkdir(folder);
  for (const program of programs) {
    const path = Bun.which(program);
    if (path === null) throw new Error(`${program} is missing: install it`);
    await symlink(path, join(folder, program));
  }
  return folder;
}
