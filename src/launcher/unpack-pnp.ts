// Yarn's Plug'n'Play keeps packages in zip files, which only Node can read. Bun needs folders named node_modules.
import { createHash } from "node:crypto";
import {
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  renameSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from "node:fs";
import Module from "node:module";
import { dirname, join, relative } from "node:path";
import { cachePath, withStaging } from "./cache.ts";

interface Locator {
  readonly name: string;
  readonly reference: string;
}

/** A package's version, or the name and version behind an alias. Null: an optional peer that is not installed. */
type Reference = string | [string, string] | null;

/** The used part of https://yarnpkg.com/advanced/pnpapi. */
interface PnpApi {
  findPackageLocator(path: string): Locator | null;
  getLocator(name: string, reference: NonNullable<Reference>): Locator;
  getPackageInformation(locator: Locator): {
    readonly packageLocation: string;
    readonly packageDependencies: ReadonlyMap<string, Reference>;
  };
}

interface Package {
  /** Yarn's folder of the package, usually inside a zip file. */
  readonly source: string;
  /** Folder in the copy that has the package, and links to its dependencies. */
  readonly modules: string;
  readonly name: string;
  readonly dependencies: Map<string, Package>;
}

/**
 * Returns a folder in which Bun can run the package. Under Plug'n'Play that is a copy in the user's cache, with all
 * dependencies, which is made at first use. Otherwise it is `folder`.
 */
export function unpackedPackage(folder: string): string {
  const api = (Module as { findPnpApi?(path: string): PnpApi | null }).findPnpApi?.(folder);
  const locator = api?.findPackageLocator(folder);
  if (!api || !locator) return folder;
  const packages = new Map<string, Package>();
  const own = collect(api, locator, packages);
  // Yarn's reference names a package's contents, by a version, a commit or a hash.
  const hash = createHash("sha256").update([...packages.keys()].join("\n"));
  const copy = cachePath(`yarn-${hash.digest("hex").slice(0, 16)}`);
  if (!existsSync(copy)) unpack([...packages.values()], copy);
  return join(copy, own.modules, own.name);
}

/** Adds a package and its installed dependencies to `packages`, by their names and references. */
function collect(api: PnpApi, locator: Locator, packages: Map<string, Package>): Package {
  const { name, reference } = locator;
  const known = packages.get(`${name}@${reference}`);
  if (known !== undefined) return known;
  const { packageLocation: source, packageDependencies } = api.getPackageInformation(locator);
  const modules = join(`${packages.size}`, "node_modules");
  const added: Package = { source, modules, name, dependencies: new Map() };
  packages.set(`${name}@${reference}`, added);
  for (const [alias, wanted] of packageDependencies) {
    if (wanted === null || alias === name) continue;
    const dependency = api.getLocator(alias, wanted);
    // Yarn also lists the optional packages for other platforms.
    if (existsSync(api.getPackageInformation(dependency).packageLocation))
      added.dependencies.set(alias, collect(api, dependency, packages));
  }
  return added;
}

function unpack(packages: readonly Package[], copy: string): void {
  withStaging(copy, (staging) => {
    console.error(`hedgerow: unpacking ${packages.length} packages for Bun, once, into ${copy}`);
    const root = join(staging, "packages");
    for (const { source, modules, name, dependencies } of packages) {
      copyFolder(source, join(root, modules, name));
      for (const [alias, dependency] of dependencies) {
        const link = join(root, modules, alias);
        mkdirSync(dirname(link), { recursive: true });
        symlinkSync(relative(dirname(link), join(root, dependency.modules, dependency.name)), link);
      }
    }
    try {
      renameSync(root, copy);
    } catch (error) {
      if (!existsSync(copy)) throw error; // otherwise another process was faster
    }
  });
}

/** `cpSync` cannot read Yarn's zip files. */
function copyFolder(from: string, to: string): void {
  mkdirSync(to, { recursive: true });
  for (const name of readdirSync(from)) {
    const source = join(from, name);
    if (statSync(source).isDirectory()) copyFolder(source, join(to, name));
    else writeFileSync(join(to, name), readFileSync(source));
  }
}
