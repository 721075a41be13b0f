import { join } from "node:path";
import { $ } from "bun";
import { repository, requireProgram } from "./processes.ts";

/** Installs packages into a virtual environment of this name, unless an earlier run has. Returns the path of its Python. */
export async function installPythonPeer(
  name: string,
  packages: readonly string[],
): Promise<string> {
  requireProgram("python3", "python3-venv");
  const environment = join(repository, "dist/bench", name);
  const python = join(environment, "bin/python");
  if (!(await Bun.file(python).exists())) await $`python3 -m venv ${environment}`;
  await $`${python} -m pip --disable-pip-version-check install -q ${packages}`;
  return python;
}
