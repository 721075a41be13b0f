import { afterAll, beforeAll, expect, test } from "bun:test";
import { mkdir, symlink } from "node:fs/promises";
import { join } from "node:path";
import { CASES } from "../../kit/cluster-suite/cases.ts";
import { NETWORK_CASES, type NetworkTargets } from "../../kit/cluster-suite/network-cases.ts";
import { allOk } from "../../kit/cluster-suite/run-cases.ts";
import { SuiteCluster } from "../../kit/cluster-suite/suite-cluster.ts";
import { Project } from "./package-kit.ts";

// The suite of `connect` on Node, with the package's generated files.

const ROOT = join(import.meta.dir, "../../..");
const NODES = (process.env.TEST_NODES ?? "node").split(":");

let cluster: SuiteCluster;
let targets: NetworkTargets;
beforeAll(async () => {
  cluster = await SuiteCluster.start();
  targets = { urls: cluster.urls, secure: await cluster.addSecure() };
});
afterAll(() => cluster[Symbol.asyncDispose]());

for (const node of NODES) {
  const version = Bun.spawnSync([node, "--version"]).stdout.toString().trim();
  test.each([
    ["an ES module", "esm", "suite.mjs"],
    ["CommonJS", "cjs", "suite.cjs"],
  ] as const)(
    `on Node ${version} as %s all cases pass, and the process ends by itself`,
    async (_, format, file) => {
      const project = await Project.create();
      await mkdir(join(project.folder, "node_modules"));
      await symlink(ROOT, join(project.folder, "node_modules/hedgerow"));
      await Bun.build({
        entrypoints: [join(ROOT, "test/kit/cluster-suite/node-program.ts")],
        external: ["hedgerow"],
        target: "node",
        format,
        outdir: project.folder,
        naming: file,
      });
      const printed = await project.run(node, file, JSON.stringify(targets));
      expect(JSON.parse(printed)).toEqual(allOk({ ...CASES, ...NETWORK_CASES }));
    },
    120_000,
  );
}
