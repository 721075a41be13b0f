// src/launcher/node-main.ts
import { join as join3 } from "node:path";
import { fileURLToPath } from "node:url";

// src/launcher/exit-code.ts
var NOT_FOUND = 127;

// src/launcher/unpack-pnp.ts
import { createHash } from "node:crypto";
import {
  existsSync,
  mkdirSync as mkdirSync2,
  readdirSync,
  readFileSync,
  renameSync,
  statSync,
  symlinkSync,
  writeFileSync as writeFileSync2
} from "node:fs";
import Module from "node:module";
import { dirname as dirname2, join as join2, relative } from "node:path";

// src/launcher/cache.ts
import { accessSync, constants, mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { homedir } from "node:os";
import { dirname, join } from "node:path";
var UNWRITABLE = ["EACCES", "EDQUOT", "ENOENT", "ENOSPC", "ENOTDIR", "EPERM", "EROFS"];

class CacheError extends Error {
  constructor(problem) {
    super(`${problem}: set XDG_CACHE_HOME to a writable folder from which programs can run`);
  }
}
function cachePath(...names) {
  return join(process.env.XDG_CACHE_HOME || join(homeFolder(), ".cache"), "hedgerow", ...names);
}
function homeFolder() {
  try {
    return homedir();
  } catch {
    throw new CacheError("this user has no home folder");
  }
}
function withStaging(path, work) {
  try {
    mkdirSync(dirname(path), { recursive: true });
    const staging = mkdtempSync(`${path}-`);
    try {
      work(staging);
    } finally {
      rmSync(staging, { recursive: true });
    }
  } catch (error) {
    const { code = "", syscall } = error;
    if (syscall === undefined || !UNWRITABLE.includes(code))
      throw error;
    throw new CacheError(`cannot write to ${dirname(path)} (${code})`);
  }
}

// src/launcher/unpack-pnp.ts
function unpackedPackage(folder) {
  const api = Module.findPnpApi?.(folder);
  const locator = api?.findPackageLocator(folder);
  if (!api || !locator)
    return folder;
  const packages = new Map;
  const own = collect(api, locator, packages);
  const hash = createHash("sha256").update([...packages.keys()].join(`
`));
  const copy = cachePath(`yarn-${hash.digest("hex").slice(0, 16)}`);
  if (!existsSync(copy))
    unpack([...packages.values()], copy);
  return join2(copy, own.modules, own.name);
}
function collect(api, locator, packages) {
  const { name, reference } = locator;
  const known = packages.get(`${name}@${reference}`);
  if (known !== undefined)
    return known;
  const { packageLocation: source, packageDependencies } = api.getPackageInformation(locator);
  const modules = join2(`${packages.size}`, "node_modules");
  const added = { source, modules, name, dependencies: new Map };
  packages.set(`${name}@${reference}`, added);
  for (const [alias, wanted] of packageDependencies) {
    if (wanted === null || alias === name)
      continue;
    const dependency = api.getLocator(alias, wanted);
    if (existsSync(api.getPackageInformation(dependency).packageLocation))
      added.dependencies.set(alias, collect(api, dependency, packages));
  }
  return added;
}
function unpack(packages, copy) {
  withStaging(copy, (staging) => {
    console.error(`hedgerow: unpacking ${packages.length} packages for Bun, once, into ${copy}`);
    const root = join2(staging, "packages");
    for (const { source, modules, name, dependencies } of packages) {
      copyFolder(source, join2(root, modules, name));
      for (const [alias, dependency] of dependencies) {
        const link = join2(root, modules, alias);
        mkdirSync2(dirname2(link), { recursive: true });
        symlinkSync(relative(dirname2(link), join2(root, dependency.modules, dependency.name)), link);
      }
    }
    try {
      renameSync(root, copy);
    } catch (error) {
      if (!existsSync(copy))
        throw error;
    }
  });
}
function copyFolder(from, to) {
  mkdirSync2(to, { recursive: true });
  for (const name of readdirSync(from)) {
    const source = join2(from, name);
    if (statSync(source).isDirectory())
      copyFolder(source, join2(to, name));
    else
      writeFileSync2(join2(to, name), readFileSync(source));
  }
}

// src/launcher/node-main.ts
try {
  if (process.execve === undefined)
    throw new Error("use Node 26 or later, on Linux or macOS");
  const packageFolder = unpackedPackage(fileURLToPath(new URL("../", import.meta.url)));
  const command = join3(packageFolder, "lib/hedgerow.js");
  process.execve("/bin/sh", ["/bin/sh", command, ...process.argv.slice(2)], process.env);
} catch (error) {
  console.error(`hedgerow: ${error.message}`);
  process.exitCode = NOT_FOUND;
}
