// The package's command and `startNode` under other installers than those of install.test.ts, in their usual modes.
import { afterAll, beforeAll, expect, test } from "bun:test";
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { delimiter, join } from "node:path";
import { $ } from "bun";
import { version } from "../../../package.json";
import { barePath } from "../../kit/bare-path.ts";
import { pack, Project, TIMEOUT_MS } from "./package-kit.ts";

const INSTALLERS = ["@yarnpkg/cli-dist@4.19.0", "pnpm@10.34.10"];

/** Takes a node from the first on the PATH, and one from the package itself. The dashboard reads the package's files. */
const PROGRAM = `
async function main(startNode) {
  for (const PATH of [process.env.PATH, process.env.BARE_PATH]) {
    process.env.PATH = PATH;
    const node = await startNode();
    await node.client.put("greeting", "hello");
    const [{ value }] = await node.client.get("greeting");
    console.log(value, (await fetch(node.address + "/dashboard/main.ts")).status);
    await node.stop();
  }
}`;

let tools = "";
let file = "";
beforeAll(async () => {
  tools = await mkdtemp(join(tmpdir(), "hedgerow-installers-"));
  await Bun.write(join(tools, "package.json"), "{}");
  await $`${process.execPath} add --prefer-offline ${INSTALLERS}`.cwd(tools).quiet();
  file = await pack(tools);
}, TIMEOUT_MS);
afterAll(() => rm(tools, { recursive: true, force: true }), TIMEOUT_MS);

interface Installer {
  readonly add: readonly string[];
  /** Runs a program with the project's packages. */
  readonly exec: readonly string[];
  readonly env?: Readonly<Record<string, string>>;
}

const yarn = (linker: string): Installer => ({
  add: ["yarn", "add"],
  exec: ["yarn", "exec"],
  env: { YARN_NODE_LINKER: linker, YARN_ENABLE_TELEMETRY: "0" },
});

test.each<[string, Installer]>([
  ["Yarn 4 with Plug'n'Play", yarn("pnp")],
  ["Yarn 4 with node_modules", yarn("node-modules")],
  ["pnpm", { add: ["pnpm", "add", "--prefer-offline"], exec: ["pnpm", "exec"] }],
  [
    "npm without scripts and optional packages",
    {
      add: ["npm", "install", "--prefer-offline", "--ignore-scripts", "--omit=optional"],
      exec: ["npm", "exec", "--no", "--"],
    },
  ],
])(
  "under %s, without Bun, the command and a node for tests run",
  async (_, { add, exec, env }) => {
    const project = await Project.create();
    const bare = await barePath(project.folder, ["node", "npm", "sh", "sed", "dirname", "uname"]);
    const variables = {
      ...env,
      PATH: [join(tools, "node_modules/.bin"), bare].join(delimiter),
      BARE_PATH: bare,
      XDG_CACHE_HOME: join(tools, "cache"),
      HEDGEROW_BINARY: "",
    };
    const run = async (...command: string[]) => {
      const { code, said } = await project.try(command, variables);
      expect(code, said).toBe(0);
      return said;
    };
    await run(...add, `hedgerow@file:${file}`);

    expect(await run(...exec, "hedgerow", "--version")).toStartWith(`${version}\n`);
    expect(await run(...exec, "hedgerow", "--version")).toBe(`${version}\n`);
    const imports = {
      "app.mjs": 'import { startNode } from "hedgerow/testing";',
      "app.cjs": 'const { startNode } = require("hedgerow/testing");',
    };
    for (const [name, line] of Object.entries(imports)) {
      await project.write(name, `${line}${PROGRAM}\nmain(startNode);`);
      expect(await run(...exec, "node", name)).toStartWith("hello 200\nhello 200\n");
    }
  },
  TIMEOUT_MS,
);
