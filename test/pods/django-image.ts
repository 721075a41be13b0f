// The image of examples/django, by its own Dockerfile. Only the base is a stand-in, in which pip reads a folder of wheels.
import { $ } from "bun";
import { cp } from "node:fs/promises";
import { join } from "node:path";
import { root } from "../../scripts/bun.ts";
import { cachedFolder } from "../../scripts/cache.ts";
import { installPythonClient } from "../kit/python.ts";
import { addProgram } from "../process/base-image.ts";
import type { Image } from "./cluster/cluster.ts";
import { copy, type Files, prepareBase } from "./images.ts";

export const EXAMPLE = join(root, "examples/django");
const CLIENT = join(root, "clients/python");
const CLIENT_COPY = "./third_party/hedgerow-python";
const ZONES = "/usr/share/zoneinfo";

/** Downloads what the Dockerfile installs, and the client's build system. */
async function downloadWheels(dockerfile: string): Promise<string> {
  const [, packages = ""] = /^RUN pip install --no-cache-dir (.*)/m.exec(dockerfile) ?? [];
  const files = [join(EXAMPLE, "requirements.txt"), join(CLIENT, "pyproject.toml")];
  const inputs = await Promise.all(files.map((path) => Bun.file(path).text()));
  return cachedFolder("shop-wheels", [packages, ...inputs], async (folder) => {
    const words = [...packages.replace(CLIENT_COPY, CLIENT).split(" "), "flit_core"];
    const pip = [await installPythonClient(), "-m", "pip", "--disable-pip-version-check"];
    await $`${pip} wheel -q --wheel-dir ${folder} ${words}`.cwd(EXAMPLE);
    await $`rm ${folder}/hedgerow-*.whl`;
  });
}

export const SHOP_IMAGE: Image = {
  name: "registry.example/shop:1",
  async prepare(context) {
    const dockerfile = await Bun.file(join(EXAMPLE, "Dockerfile")).text();
    const wheels = await downloadWheels(dockerfile);
    const files: Files[] = [
      async (rootfs) =>
        $`${await installPythonClient()} ${import.meta.dir}/copy_python.py ${rootfs} pip`,
      (rootfs) => addProgram(rootfs, "/bin/sh", "/bin/sh"),
      (rootfs) => cp(ZONES, join(rootfs, ZONES), { recursive: true, verbatimSymlinks: true }),
      (rootfs) => cp(wheels, join(rootfs, "wheels"), { recursive: true }),
    ];
    const base = `${await prepareBase(context, files)}ENV PIP_NO_INDEX=1 PIP_FIND_LINKS=/wheels`;
    const project = join(context, "project");
    await cp(EXAMPLE, project, { recursive: true });
    for (const name of ["pyproject.toml", "README.md", "LICENSE", "src"])
      await copy(`clients/python/${name}`, `${CLIENT_COPY}/${name}`)(project);
    // The context also has the base's files.
    return dockerfile.replace(/^FROM .*/m, base).replace("COPY . .", "COPY project .");
  },
};
