// Other installers than Bun, in their usual modes.
import { join } from "node:path";
import { $ } from "bun";

/** Raise these versions, and that of `UV`, when an installer has a new release. */
const PACKAGES = ["@yarnpkg/cli-dist@4.19.0", "pnpm@12.31.0"];

/** As pip installs it. */
export const UV = "uv==0.14.0";

export interface Installer {
  readonly add: readonly string[];
  /** Runs a program with the project's packages. */
  readonly exec: readonly string[];
  readonly env?: Readonly<Record<string, string>>;
}

export function yarn(linker: "pnp" | "node-modules"): Installer {
  return {
    add: ["yarn", "add"],
    exec: ["yarn", "exec"],
    env: { YARN_NODE_LINKER: linker, YARN_ENABLE_TELEMETRY: "0" },
  };
}

export function pnpm(...flags: string[]): Installer {
  return { add: ["pnpm", "add", "--prefer-offline", ...flags], exec: ["pnpm", "exec"] };
}

export function npm(...flags: string[]): Installer {
  return {
    add: ["npm", "install", "--prefer-offline", ...flags],
    exec: ["npm", "exec", "--no", "--"],
  };
}

/** Installs Yarn and pnpm into an empty folder. Returns the folder of their commands. */
export async function installInstallers(folder: string): Promise<string> {
  await Bun.write(join(folder, "package.json"), "{}");
  // pnpm's own script puts its binary in place.
  await $`${process.execPath} add --prefer-offline --trust ${PACKAGES}`.cwd(folder).quiet();
  return join(folder, "node_modules/.bin");
}
