import { accessSync, constants, statSync } from "node:fs";
import { delimiter, dirname, join, sep } from "node:path";
import { fileURLToPath } from "node:url";

/** Returns the program that runs `hedgerow`, with its first arguments. */
export function findCommand(env: NodeJS.ProcessEnv): [string, ...string[]] {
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
  // `npm test` and Yarn put this package's own command first on the PATH. Without Bun, a binary there saves a download.
  const hasBun = onPath("bun").length > 0;
  const isOwn = (path: string) =>
    path.includes(join("node_modules", ".bin")) || dirname(path) === yarnFolder;
  const path = onPath("hedgerow").find((each) => hasBun || !isOwn(each));
  if (path !== undefined) return [path];
  // Under Yarn's Plug'n'Play the command is in a zip file, which only Node can read.
  return "pnp" in process.versions ? [process.execPath, packageCommand()] : [packageCommand()];
}

/** Returns the path of this package's command. Bun runs this file as source, and Node as a bundle beside the command. */
function packageCommand(): string {
  const ownFile = /\/(testing|gen\/package)\/[^/]+$/;
  return fileURLToPath(import.meta.url.replace(ownFile, "/gen/package/hedgerow.js"));
}

function isProgram(path: string): boolean {
  try {
    accessSync(path, constants.X_OK);
    return statSync(path).isFile();
  } catch {
    return false;
  }
}
