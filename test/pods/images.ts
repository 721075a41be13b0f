// The images of the scenarios. The cluster can pull none, so their bases are made of this machine's files.
import { $ } from "bun";
import { cp, mkdir } from "node:fs/promises";
import { join } from "node:path";
import { version } from "../../package.json";
import { root } from "../../scripts/bun.ts";
import { buildGoProgram } from "../interop/go-kit.ts";
import { installPythonClient } from "../kit/python.ts";
import { addProgram, BASE_ENV, makeBase, NONROOT } from "../process/base-image.ts";
import { BINARY } from "../process/processes.ts";
import type { Image } from "./cluster/cluster.ts";
import { TEST_CONTAINER_TOOLS } from "./cluster/requirements.ts";

/** Puts files into an image's root file system. */
export type Files = (rootfs: string) => Promise<unknown>;

/** Writes the stand-in for distroless with further files. Returns the lines that replace its `FROM`. */
export async function prepareBase(context: string, files: readonly Files[] = []): Promise<string> {
  const rootfs = join(context, "rootfs");
  await mkdir(rootfs);
  for (const add of [makeBase, ...files]) await add(rootfs);
  const variables = Object.entries(BASE_ENV).map((variable) => variable.join("="));
  return `FROM scratch\nCOPY rootfs /\nENV ${variables.join(" ")}\n`;
}

export function imageOf(
  name: string,
  files: readonly Files[],
  command: readonly string[] = [],
): Image {
  return {
    name: `registry.example/${name}:1`,
    prepare: async (context) =>
      `${await prepareBase(context, files)}USER ${NONROOT}\nCMD ${JSON.stringify(command)}`,
  };
}

/** A program of this machine with its libraries, as a command in the image's PATH. */
export function program(name: string, path = Bun.which(name) ?? name): Files {
  return (rootfs) => addProgram(rootfs, path, `/usr/bin/${name}`);
}

/** A file or folder of the repository. */
export function copy(path: string, target: string): Files {
  return (rootfs) => cp(join(root, path), join(rootfs, target), { recursive: true });
}

/** A program of the repository for Node or Bun, in one file with its imports. */
export function bundle(path: string, target: string, runtime: "node" | "bun" = "node"): Files {
  return (rootfs) =>
    $`${process.execPath} build ${path} --target ${runtime} --external "@google-cloud/*" --outfile ${join(rootfs, target)}`
      .cwd(root)
      .quiet();
}

export function goProgram(name: string, path: string): Files {
  return async (rootfs) => program(name, await buildGoProgram(join(root, path)))(rootfs);
}

/** The command `python`, with the client. */
export const PYTHON: Files = async (rootfs) =>
  $`${await installPythonClient()} ${import.meta.dir}/copy_python.py ${rootfs}`;

/** Holds a pod's namespaces. */
export const PAUSE_IMAGE = imageOf(
  "pause",
  [(rootfs) => cp(`${TEST_CONTAINER_TOOLS}/usr/bin/catatonit`, join(rootfs, "catatonit"))],
  ["/catatonit", "-P"],
);

/** The last stage of the Dockerfile. `writeBinary` stands in for the stage `build`. */
export function hedgerowImage(tag: string, writeBinary: (path: string) => Promise<unknown>): Image {
  return {
    name: `registry.example/hedgerow:${tag}`,
    async prepare(context) {
      await cp(join(root, "LICENSE"), join(context, "build/app/dist/licenses/LICENSE"));
      await writeBinary(join(context, "build/app/dist/hedgerow"));
      await mkdir(join(context, "build/data"));
      const lastStage = (await Bun.file(join(root, "Dockerfile")).text()).split(/^FROM .*/m).at(-1);
      return `FROM scratch AS build\nCOPY build /\n${await prepareBase(context)}${lastStage}`;
    },
  };
}

export const HEDGEROW_IMAGE = hedgerowImage(version, (path) => cp(BINARY, path));
