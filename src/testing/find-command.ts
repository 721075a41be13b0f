import { accessSync, constants, statSync } from "node:fs";
import { delimiter, join, sep } from "node:path";
import { fileURLToPath } from "node:url";

/** Returns the program that runs `hedgerow`, with its first arguments. */
export function findCommand(env: NodeJS.ProcessEnv): [string, ...string[]] {
  const { HEDGEROW_BINARY: given, PATH = "" } = env;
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
  // `npm test` puts this package's own command first on the PATH. Without Bun, a binary on the PATH saves a download.
  const hasBun = onPath("bun").length > 0;
  const path = onPath("hedgerow").find(
    (each) => hasBun || !each.includes(join("node_modules", ".bin")),
  );
  return [path ?? packageCommand()];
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
