// src/launcher/main.ts
import { existsSync as existsSync2 } from "node:fs";

// src/launcher/fetch-bun.ts
import { existsSync, mkdirSync, mkdtempSync, renameSync, rmSync as rmSync2, writeFileSync } from "node:fs";
import { homedir } from "node:os";
import { dirname, join as join2 } from "node:path";

// src/launcher/download-bun.ts
import { spawnSync } from "node:child_process";
import { createHash } from "node:crypto";
import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { gunzipSync } from "node:zlib";

// src/launcher/pinned-bun.ts
var PINNED_BUN = {
  version: "1.5.0",
  packages: {
    "darwin-arm64": {
      name: "@oven/bun-darwin-aarch64",
      integrity: "sha512-4TxAYZCfVYcbjWLSCJQHnSHy6MO+XcVeyntguKYiUZfuYsQAVb3M0urLb4e6GkUosL6r3hfbZUwvjKTiG3uNNQ=="
    },
    "darwin-x64": {
      name: "@oven/bun-darwin-x64",
      integrity: "sha512-89GflEv5byPV6J6z+Zxu0l6HOxoNp69bY1gDezNp9Cxjb1Oy+ZHf8+9XrOfEdPxgAItKGsQBzaJTGtHdFYEJRg=="
    },
    "linux-arm64": {
      name: "@oven/bun-linux-aarch64",
      integrity: "sha512-2wuCl4uzDRyEcce91YcO/znzgCJPHNQ4tWp8tA24hreFW0jVlOwochNZ4ikPQ7rLFuh13ZpnWj766m3JcrVYhQ=="
    },
    "linux-x64": {
      name: "@oven/bun-linux-x64",
      integrity: "sha512-D42dKQKqEJGGJ7ECSHkF8BV2M/nTP6ZJPr1p1ph3LHo79R4WPicLRDewd9O7yLRnExExNmr033YebWE8INHAPg=="
    }
  }
};
function isBunPlatform(platform) {
  return Object.hasOwn(PINNED_BUN.packages, platform);
}

// src/launcher/download-bun.ts
var TAR_BLOCK = 512;
function downloadBun(platform, folder) {
  const { name, integrity } = PINNED_BUN.packages[platform];
  const spec = `${name}@${PINNED_BUN.version}`;
  const flags = ["--prefer-offline", "--ignore-scripts", "--loglevel=error"];
  const npm = spawnSync("npm", ["pack", spec, ...flags, "--pack-destination", folder], {
    stdio: ["ignore", "ignore", "inherit"]
  });
  if (npm.error !== undefined)
    throw new Error(`npm does not start (${npm.error.message})`);
  const [file] = readdirSync(folder);
  if (npm.status !== 0 || file === undefined)
    throw new Error(`npm pack ${spec} ended with ${npm.status ?? npm.signal}`);
  const packed = readFileSync(join(folder, file));
  if (`sha512-${createHash("sha512").update(packed).digest("base64")}` !== integrity)
    throw new Error(`the registry's ${spec} does not have the pinned checksum`);
  return extractFile(gunzipSync(packed), "package/bin/bun");
}
function extractFile(tar, path) {
  for (let header = 0;header < tar.length; ) {
    const start = header + TAR_BLOCK;
    const [name] = tar.toString("utf8", header, header + 100).split("\x00");
    const size = Number.parseInt(tar.toString("utf8", header + 124, header + 136), 8);
    if (name === path)
      return tar.subarray(start, start + size);
    header = start + Math.ceil(size / TAR_BLOCK) * TAR_BLOCK;
  }
  throw new Error(`the package has no ${path}`);
}

// src/launcher/fetch-lock.ts
import { readlinkSync, rmSync, symlinkSync } from "node:fs";
var POLL_MS = 100;
var MAX_POLLS = 1200;
async function withFetchLock(path, work) {
  for (let polls = 0;polls < MAX_POLLS && !tryAcquire(path); polls++) {
    await new Promise((resolve) => setTimeout(resolve, POLL_MS));
  }
  try {
    work();
  } finally {
    rmSync(path, { force: true });
  }
}
function tryAcquire(path) {
  try {
    symlinkSync(`${process.pid}`, path);
    return true;
  } catch (error) {
    if (codeOf(error) !== "EEXIST")
      throw error;
  }
  try {
    process.kill(Number(readlinkSync(path)), 0);
  } catch (error) {
    if (codeOf(error) === "ESRCH")
      rmSync(path, { force: true });
  }
  return false;
}
function codeOf(error) {
  return error.code;
}

// src/launcher/fetch-bun.ts
function cachedBunPath(platform) {
  const cache = process.env.XDG_CACHE_HOME || join2(homedir(), ".cache");
  return join2(cache, "hedgerow", `bun-${PINNED_BUN.version}-${platform}`, "bun");
}
async function fetchBun(platform) {
  const path = cachedBunPath(platform);
  if (existsSync(path))
    return path;
  const folder = dirname(path);
  console.error(`hedgerow: fetching Bun ${PINNED_BUN.version} with npm, once, into ${folder}`);
  mkdirSync(folder, { recursive: true });
  await withFetchLock(join2(folder, "lock"), () => {
    if (!existsSync(path))
      install(platform, path);
  });
  return path;
}
function install(platform, path) {
  const staging = mkdtempSync(`${path}-`);
  try {
    const staged = join2(staging, "bun");
    writeFileSync(staged, downloadBun(platform, staging), { mode: 493, flush: true });
    renameSync(staged, path);
  } finally {
    rmSync2(staging, { recursive: true });
  }
}

// src/launcher/main.ts
var NOT_FOUND = 127;
function isMusl() {
  if (process.platform !== "linux")
    return false;
  const { header } = process.report.getReport();
  return header.glibcVersionRuntime === undefined;
}
async function findBun() {
  const platform = `${process.platform}-${process.arch}`;
  if (!isBunPlatform(platform))
    throw new Error(`none is pinned for ${platform}`);
  const cached = cachedBunPath(platform);
  if (existsSync2(cached))
    return cached;
  if (isMusl())
    throw new Error("the pinned one needs glibc");
  process.once("SIGINT", () => process.exit(NOT_FOUND));
  return fetchBun(platform);
}
try {
  console.log(await findBun());
} catch (error) {
  const fix = "install Bun 1.4 or later, or use the binary of a release";
  console.error(`hedgerow: cannot fetch Bun, ${error.message}: ${fix}`);
  process.exitCode = NOT_FOUND;
}
