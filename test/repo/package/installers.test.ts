// The full package's command and `startNode` under other installers than those of install.test.ts, in their usual modes.
import { afterAll, beforeAll, expect, test } from "bun:test";
import { cp, mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { delimiter, dirname, join } from "node:path";
import { version } from "../../../package.json";
import { barePath } from "../../kit/bare-path.ts";
import { ROOT } from "../docs/manual.ts";
import { blockWith } from "../docs/shell.ts";
import { type Installer, installInstallers, npm, pnpm, yarn } from "./installers.ts";
import { pack, packClient, Project, TIMEOUT_MS } from "./package-kit.ts";

/** Takes a node from the first on the PATH, and one from the full package. The dashboard reads the package's files. */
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
let commands = "";
let packages: string[] = [];
beforeAll(async () => {
  tools = await mkdtemp(join(tmpdir(), "hedgerow-installers-"));
  commands = await installInstallers(tools);
  packages = [
    `hedgerow@file:${await pack(tools)}`,
    `hedgerow-client@file:${await packClient(tools)}`,
  ];
}, TIMEOUT_MS);
afterAll(() => rm(tools, { recursive: true, force: true }), TIMEOUT_MS);

test.each<[string, Installer]>([
  ["Yarn 4 with Plug'n'Play", yarn("pnp")],
  ["Yarn 4 with node_modules", yarn("node-modules")],
  ["pnpm", pnpm("--allow-build=protobufjs")],
  ["npm without scripts and optional packages", npm("--ignore-scripts", "--omit=optional")],
])(
  "under %s, without Bun, the command and a node for tests run",
  async (_, { add, exec, env }) => {
    const project = await Project.create();
    const bare = await barePath(project.folder, ["node", "npm", "sh", "sed", "dirname", "uname"]);
    const variables = {
      ...env,
      PATH: [commands, bare].join(delimiter),
      BARE_PATH: bare,
      XDG_CACHE_HOME: join(tools, "cache"),
      HEDGEROW_BINARY: "",
    };
    const run = async (...command: string[]) => {
      const { code, said } = await project.try(command, variables);
      expect(code, said).toBe(0);
      return said;
    };
    await run(...add, ...packages);

    expect(await run(...exec, "hedgerow", "--version")).toStartWith(`${version}\n`);
    expect(await run(...exec, "hedgerow", "--version")).toBe(`${version}\n`);
    const imports = {
      "app.mjs": 'import { startNode } from "hedgerow/testing";',
      "app.cjs": 'const { startNode } = require("hedgerow/testing");',
      "small.mjs": 'import { startNode } from "hedgerow-client/testing";',
    };
    for (const [name, line] of Object.entries(imports)) {
      await project.write(name, `${line}${PROGRAM}\nmain(startNode);`);
      expect(await run(...exec, "node", name)).toStartWith("hello 200\nhello 200\n");
    }
  },
  TIMEOUT_MS,
);

test.each(["pnpm", "yarn", "bun"])(
  "the manual's line for %s installs the command, and a later install succeeds",
  async (installer) => {
    const project = await Project.create();
    const block = blockWith("clients/node/README.md", "pnpm add", {
      "hedgerow@file:PATH": packages[0] as string,
    });
    const add = block.split("\n").find((line) => line.startsWith(installer));
    const script = `${add}; rm -rf node_modules; ${installer} install; ${installer} hedgerow --version`;
    const { code, said } = await project.try(["sh", "-ec", script], {
      ...yarn("pnp").env,
      PATH: [commands, dirname(process.execPath), process.env.PATH].join(delimiter),
      XDG_CACHE_HOME: join(tools, "cache"),
    });
    expect(code, said).toBe(0);
    expect(said.split("\n")).toContain(version);
  },
  TIMEOUT_MS,
);

// Each packs a git dependency by its own reading of "files". Yarn leaves out a nested folder that is named without `/**`.
test.each(["yarn", "pnpm", "npm"])(
  "%s packs the command and the client of the full package",
  async (installer) => {
    const project = await Project.create();
    for (const path of ["package.json", "lib", "clients/node"])
      await cp(join(ROOT, path), join(project.folder, path), { recursive: true });
    const PATH = [commands, process.env.PATH].join(delimiter);
    const { said } = await project.try([installer, "pack", "--dry-run"], {
      ...yarn("pnp").env,
      PATH,
    });
    for (const path of [
      "lib/hedgerow.js",
      "clients/node/package.json",
      "clients/node/lib/client.js",
    ])
      expect(said).toContain(path);
  },
  TIMEOUT_MS,
);
