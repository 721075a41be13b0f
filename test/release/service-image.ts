// Builds and runs the image of a user's service. No base can be pulled, so a stand-in gets this machine's toolchains as mounts.
import { chmod, copyFile, mkdir, readlink, realpath, symlink } from "node:fs/promises";
import { dirname, join } from "node:path";
import { $ } from "bun";
import { testFolder } from "../kit/cli/process-kit.ts";
import { BASE_ENV, makeBase } from "../process/base-image.ts";
import { ImageBuilder } from "../process/image-builder.ts";
import type { LanguageName } from "./languages.ts";
import { NEWEST_NPM } from "./npms.ts";

const ISOLATION = ["--isolation", "chroot"];
const { PATH, SSL_CERT_FILE } = BASE_ENV;

/** The stand-in for a language's base image. */
interface Toolchain {
  /** The base's name in the manual's Dockerfile. */
  readonly image: string;
  /** Folders of this machine beside /usr. They are mounted at the same paths, and no build can change them. */
  readonly folders: readonly string[];
  /** The lines of the stand-in's own Dockerfile. */
  readonly lines: readonly string[];
}

const TOOLCHAINS: Readonly<Record<LanguageName, () => Promise<Toolchain>>> = {
  async Python() {
    const prefix = (await $`python3 -c ${"import sys; print(sys.base_prefix)"}`.text()).trim();
    const variables = `ENV PATH=/venv/bin:${PATH} PIP_CERT=${SSL_CERT_FILE}`;
    const lines = [`RUN ${prefix}/bin/python3 -m venv /venv`, variables];
    return { image: "docker.io/library/python:3.15-slim", folders: [prefix], lines };
  },
  async Node() {
    const bin = dirname(await realpath(NEWEST_NPM.programs[0] ?? ""));
    const lines = [`ENV PATH=${bin}:${PATH} NODE_EXTRA_CA_CERTS=${SSL_CERT_FILE}`];
    return { image: "docker.io/library/node:26-slim", folders: [dirname(bin)], lines };
  },
  async Go() {
    const goRoot = (await $`go env GOROOT`.text()).trim();
    const lines = [`ENV PATH=${goRoot}/bin:${PATH}`];
    return { image: "docker.io/library/golang:1.27", folders: [goRoot], lines };
  },
};

/** Makes a root file system that has its programs and libraries only while /usr is mounted. */
async function makeEmptySystem(root: string): Promise<void> {
  await chmod(root, 0o755);
  for (const folder of ["root", "tmp", dirname(SSL_CERT_FILE)])
    await mkdir(join(root, folder), { recursive: true });
  await copyFile(SSL_CERT_FILE, join(root, SSL_CERT_FILE));
  await Bun.write(join(root, "etc/passwd"), "root:x:0:0:root:/root:/bin/sh\n");
  for (const link of ["/bin", "/lib", ...(process.arch === "x64" ? ["/lib64"] : [])])
    await symlink(await readlink(link), join(root, link));
}

/** Builds the Dockerfile of a project's folder, with empty package caches. Then runs the image's command, and returns its stdout. */
export async function buildAndRun(language: LanguageName, project: string): Promise<string> {
  const folder = await testFolder();
  const builder = new ImageBuilder(folder);
  const { image, folders, lines } = await TOOLCHAINS[language]();
  const mounts = [...new Set(["/usr", ...folders])].map((path) => `--volume=${path}:${path}:ro`);
  const build = (name: string, context: string) =>
    builder.run("build", "--pull-never", ...ISOLATION, ...mounts, "-t", name, context);

  await builder.image("gcr.io/distroless/base-debian13:nonroot", makeBase);
  await builder.image("localhost/system", makeEmptySystem);
  await Bun.write(join(folder, "base/Dockerfile"), ["FROM localhost/system", ...lines].join("\n"));
  await build(image, join(folder, "base"));

  await build("service", project);
  const { Cmd } = await builder.configOf("service");
  const container = await builder.run("from", "--pull-never", "service");
  // buildah does not find a program of the PATH in a mounted folder, but env does.
  return builder.run("run", ...ISOLATION, ...mounts, container, "--", "/usr/bin/env", ...Cmd);
}
