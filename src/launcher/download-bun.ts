import { spawnSync } from "node:child_process";
import { createHash } from "node:crypto";
import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { gunzipSync } from "node:zlib";
import { hasNpmCache } from "./cache.ts";
import { type BunPlatform, PINNED_BUN } from "./pinned-bun.ts";

const TAR_BLOCK = 512;

/**
 * Returns the verified program. Downloads its package into an empty folder with npm, which knows the user's registry,
 * proxy and credentials. No script of the package runs.
 */
export function downloadBun(platform: BunPlatform, folder: string): Buffer {
  const { name, integrity } = PINNED_BUN.packages[platform];
  const spec = `${name}@${PINNED_BUN.version}`;
  const flags = ["--prefer-offline", "--ignore-scripts", "--loglevel=error"];
  if (!hasNpmCache()) flags.push("--cache", join(folder, "npm"));
  const npm = spawnSync("npm", ["pack", spec, ...flags, "--pack-destination", folder], {
    stdio: ["ignore", "ignore", "inherit"],
  });
  if (npm.error !== undefined) throw new Error(`npm does not start (${npm.error.message})`);
  const file = readdirSync(folder).find((name) => name.endsWith(".tgz"));
  if (npm.status !== 0 || file === undefined)
    throw new Error(`npm pack ${spec} ended with ${npm.status ?? npm.signal}`);
  const packed = readFileSync(join(folder, file));
  if (`sha512-${createHash("sha512").update(packed).digest("base64")}` !== integrity)
    throw new Error(`the registry's ${spec} does not have the pinned checksum`);
  return extractFile(gunzipSync(packed), "package/bin/bun");
}

function extractFile(tar: Buffer, path: string): Buffer {
  for (let header = 0; header < tar.length;) {
    const start = header + TAR_BLOCK;
    const [name] = tar.toString("utf8", header, header + 100).split("\0");
    const size = Number.parseInt(tar.toString("utf8", header + 124, header + 136), 8);
    if (name === path) return tar.subarray(start, start + size);
    header = start + Math.ceil(size / TAR_BLOCK) * TAR_BLOCK;
  }
  throw new Error(`the package has no ${path}`);
}
