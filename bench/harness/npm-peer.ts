import { cp } from "node:fs/promises";
import { join } from "node:path";
import { $ } from "bun";
import { contenderPath, repository, requireProgram } from "./processes.ts";

/** Copies a folder of contenders, and installs packages there unless an earlier run has. Returns the copy's path. */
export async function installNpmPeer(name: string, packages: readonly string[]): Promise<string> {
  requireProgram("npm", "npm");
  const folder = join(repository, "dist/bench", name);
  await cp(contenderPath(name), folder, { recursive: true });
  const installed = Bun.file(join(folder, `installed-${Bun.hash(packages.join()).toString(36)}`));
  if (await installed.exists()) return folder;
  await $`npm install --prefix ${folder} --no-save --ignore-scripts --no-audit ${packages}`.quiet();
  await installed.write("");
  return folder;
}
