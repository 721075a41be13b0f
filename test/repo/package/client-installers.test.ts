// hedgerow-client alone, under each installer and on each Node in TEST_NODES: its size, and the guides' programs.
import { afterAll, beforeAll, describe, expect, test } from "bun:test";
import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { delimiter, dirname, join } from "node:path";
import { $ } from "bun";
import { dependencies, devDependencies } from "../../../package.json";
import { TEST_TIMEOUT_FLAGS } from "../../../scripts/runner/part.ts";
import { temporaryFolder } from "../../kit/at-end.ts";
import { BINARY } from "../../process/processes.ts";
import { ROOT } from "../docs/manual.ts";
import { type Installer, installInstallers, npm, pnpm, yarn } from "./installers.ts";
import { CLIENT_LIMITS, packClient, Project, TIMEOUT_MS } from "./package-kit.ts";

const NODES = process.env.TEST_NODES?.split(":") ?? [Bun.which("node") ?? "node"];
/** Each installer, with the arguments for which `find` prints one line for each installed package. */
const INSTALLERS: [name: string, Installer, find: string[]][] = [
  ["npm", npm(), ["-regex", ".*/node_modules/\\(@[^/]+/\\)?[^/]+/package.json"]],
  ["pnpm", pnpm(), ["-regex", "./node_modules/.pnpm/[^/]+/node_modules"]],
  ["Yarn 4 with Plug'n'Play", yarn("pnp"), ["-name", "*.zip"]],
];
/** Selects the tests of test/repo/docs that run a guide's program on Node. */
const GUIDE_PROGRAMS = '^(README|docs/start|docs/guide/[\\w-]+)\\.md, ".*" in js: ';
/** Fewer tests mean that the pattern above no longer selects them. */
const MIN_GUIDE_TESTS = 15;
const TEST_NODE_PROGRAM = `
require("hedgerow-client/testing").startNode().then(async (node) => {
  await node.client.put("greeting", "hello");
  console.log((await node.client.get("greeting"))[0].value);
  await node.stop();
});`;

let tools = "";
let commands = "";
let file = "";
beforeAll(async () => {
  tools = await mkdtemp(join(tmpdir(), "hedgerow-installers-"));
  commands = await installInstallers(tools);
  file = await packClient(tools);
}, TIMEOUT_MS);
afterAll(() => rm(tools, { recursive: true, force: true }), TIMEOUT_MS);

/**
 * Runs the guides' tests with their programs inside the project, and returns their number. Only `node` gets the
 * installer's NODE_OPTIONS.
 */
async function runGuides(project: Project, node: string, nodeOptions: string): Promise<number> {
  const bin = await temporaryFolder();
  const script = `#!/bin/sh\nNODE_OPTIONS='${nodeOptions}' exec '${node}' "$@"\n`;
  await writeFile(join(bin, "node"), script, { mode: 0o755 });
  const PATH = [bin, process.env.PATH].join(delimiter);
  const flags = [...TEST_TIMEOUT_FLAGS, "-t", GUIDE_PROGRAMS];
  const { exitCode, stderr } = await $`${process.execPath} test ${flags} test/repo/docs`
    .cwd(ROOT)
    .env({ ...process.env, PATH, TEST_PROJECT: project.folder, NO_COLOR: "1" })
    .nothrow()
    .quiet();
  expect(exitCode, `${stderr}`).toBe(0);
  return Number(/^ *(\d+) pass$/m.exec(`${stderr}`)?.[1]);
}

describe.each(NODES)("on %s", (node) => {
  test.each(INSTALLERS)(
    "under %s the package stays within its limits, and runs a node for tests and the guides' programs",
    async (name, { add, exec, env }, find) => {
      const project = await Project.create();
      const variables = {
        ...env,
        PATH: [dirname(node), commands, process.env.PATH].join(delimiter),
        YARN_ENABLE_GLOBAL_CACHE: "0", // the packages then count as part of the project
        HEDGEROW_BINARY: BINARY,
      };
      const run = async (...command: string[]) => {
        const { code, said } = await project.try(command, variables);
        expect(code, said).toBe(0);
        return said;
      };
      await run(...add, `hedgerow-client@file:${file}`);

      const packages = (await run("find", ".", ...find)).trim().split("\n");
      const bytes = Number.parseInt(await run("du", "--summarize", "--block-size=1"), 10);
      console.log(`${name}: ${packages.length} packages, ${(bytes / 1e6).toFixed(1)} MB on disk`);
      expect(packages.join()).toContain("hedgerow-client");
      expect(packages.length, packages.join()).toBeLessThanOrEqual(CLIENT_LIMITS.packages);
      expect(bytes).toBeLessThanOrEqual(CLIENT_LIMITS.bytes);

      /** Returns a program's first line. The installer's own warnings may follow it. */
      const runScript = async (source: string) => {
        await project.write("script.cjs", source);
        return (await run(...exec, "node", "script.cjs")).split("\n")[0] ?? "";
      };
      expect(await runScript(TEST_NODE_PROGRAM)).toBe("hello");
      // The guides' programs import these, and Plug'n'Play resolves only declared packages.
      const socketIo = (["socket.io", "socket.io-adapter"] as const).map(
        (name) => `${name}@${devDependencies[name]}`,
      );
      await run(...add, `zod@${dependencies.zod}`, ...socketIo);
      const nodeOptions = await runScript('console.log(process.env.NODE_OPTIONS ?? "");');
      expect(await runGuides(project, node, nodeOptions)).toBeGreaterThanOrEqual(MIN_GUIDE_TESTS);
    },
    TIMEOUT_MS,
  );
});
