import { accessSync, constants, statSync } from "node:fs";
import { delimiter, join, sep } from "node:path";

const HOW_TO_BUILD =
  "build it in a clone with `npx -y bun@1.5.0 install && npx -y bun@1.5.0 run build`, and set HEDGEROW_BINARY to the path of dist/hedgerow";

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
  // `npm test` puts this package's own command first on the PATH, but that command needs Bun.
  const hasBun = onPath("bun").length > 0;
  const path = onPath("hedgerow").find(
    (each) => hasBun || !each.includes(join("node_modules", ".bin")),
  );
  if (path !== undefined) return [path];
  throw new Error(`hedgerow is not on the PATH: ${HOW_TO_BUILD}`);
}

function isProgram(path: string): boolean {
  try {
    accessSync(path, constants.X_OK);
    return statSync(path).isFile();
  } catch {
    return false;
  }
}
