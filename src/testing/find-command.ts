import { accessSync, constants, readFileSync, statSync } from "node:fs";
import { createRequire } from "node:module";
import { delimiter, dirname, join, sep } from "node:path";
import { fileURLToPath } from "node:url";

/** Under Yarn's Plug'n'Play packages are zip files, which only Node can find and read. */
const IS_PNP = "pnp" in process.versions;

/** A program with its first arguments. */
type Command = [string, ...string[]];

/** Returns the command that runs `hedgerow`. Throws if there is none. */
export function findCommand(env: NodeJS.ProcessEnv): Command {
  const { HEDGEROW_BINARY: given, PATH = "", BERRY_BIN_FOLDER: yarnFolder } = env;
  const onPath = (name: string) =>
    PATH.split(delimiter)
      .filter((folder) => folder !== "")
      .map((folder) => join(folder, name))
      .filter(isProgram);
  if (given) {
    const [path] = given.includes(sep) ? [given].filter(isProgram) : onPath(given);
    if (path !== undefined) return [path];
    const fix = "give the absolute path of the hedgerow binary";
    throw new Error(`HEDGEROW_BINARY=${given} is not a program: ${fix}`);
  }
  // `npm test` and Yarn put the full package's command first on the PATH. Without Bun, a binary there saves a download.
  const hasBun = onPath("bun").length > 0;
  const isOfPackage = (path: string) =>
    path.includes(join("node_modules", ".bin")) || dirname(path) === yarnFolder;
  const path = onPath("hedgerow").find((each) => hasBun || !isOfPackage(each));
  if (path !== undefined) return [path];
  const script = findPackageCommand();
  if (script !== undefined) return IS_PNP ? [process.execPath, script] : [script];
  throw new Error(
    "the command hedgerow is missing: install hedgerow-VERSION.tgz of a release as a development dependency, " +
      "put the binary on the PATH, or set HEDGEROW_BINARY to its path",
  );
}

/**
 * Returns the command of the full package `hedgerow`, which contains this file or is installed for it or for the current
 * folder. It reads the folders itself, since Bun's resolver may download a missing package from the registry.
 */
function findPackageCommand(): string | undefined {
  return [dirname(fileURLToPath(import.meta.url)), process.cwd(), ...pnpFolders()]
    .flatMap(withParents)
    .flatMap((folder) => [folder, join(folder, "node_modules/hedgerow")])
    .map(commandOfPackage)
    .find((command) => command !== undefined);
}

/** Under Plug'n'Play, a folder inside the full package if the current project depends on it. Otherwise none. */
function pnpFolders(): string[] {
  if (!IS_PNP) return [];
  try {
    return [dirname(createRequire(join(process.cwd(), "package.json")).resolve("hedgerow"))];
  } catch {
    return []; // the project does not depend on it
  }
}

function withParents(folder: string): string[] {
  const parent = dirname(folder);
  return parent === folder ? [folder] : [folder, ...withParents(parent)];
}

/** Returns the path of the package's command, if the folder is the full package. */
function commandOfPackage(folder: string): string | undefined {
  try {
    const { name, bin } = JSON.parse(readFileSync(join(folder, "package.json"), "utf8"));
    return name === "hedgerow" && bin?.hedgerow ? join(folder, bin.hedgerow) : undefined;
  } catch {
    return undefined; // the folder is no package
  }
}

function isProgram(path: string): boolean {
  try {
    accessSync(path, constants.X_OK);
    return statSync(path).isFile();
  } catch {
    return false;
  }
}
