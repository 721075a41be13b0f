import { afterAll, beforeAll, expect, test } from "bun:test";
import { mkdir, symlink } from "node:fs/promises";
import { join } from "node:path";
import { CASES } from "../../kit/cluster-suite/cases.ts";
import { NETWORK_CASES, type NetworkTargets } from "../../kit/cluster-suite/network-cases.ts";
import { allOk } from "../../kit/cluster-suite/run-cases.ts";
import { SuiteCluster } from "../../kit/cluster-suite/suite-cluster.ts";
import { TRANSFER_CASES } from "../../kit/cluster-suite/transfer-cases.ts";
import { Project, TIMEOUT_MS } from "./package-kit.ts";

// The suite of `connect` on Node and Deno, with the package's generated files.

const ROOT = join(import.meta.dir, "../../..");
const NODES = (process.env.TEST_NODES ?? "node").split(":");
const DENOS = process.env.TEST_DENO?.split(":") ?? [];

let cluster: SuiteCluster;
let targets: NetworkTargets;
beforeAll(async () => {
  cluster = await SuiteCluster.start();
  targets = { urls: cluster.urls, secure: await cluster.addSecure() };
});
afterAll(() => cluster[Symbol.asyncDispose]());

/** Runs the suite in a project that has the package. Returns each case's result. */
async function runSuite(format: "esm" | "cjs", command: string, ...flags: string[]) {
  const project = await Project.create();
  const file = format === "esm" ? "suite.mjs" : "suite.cjs";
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
  return JSON.parse(await project.run(command, ...flags, file, JSON.stringify(targets)));
}

const ALL_OK = allOk({ ...CASES, ...TRANSFER_CASES, ...NETWORK_CASES });

for (const node of NODES) {
  const version = Bun.spawnSync([node, "--version"]).stdout.toString().trim();
  test.each([
    ["an ES module", "esm"],
    ["CommonJS", "cjs"],
  ] as const)(
    `on Node ${version} as %s all cases pass, and the process ends by itself`,
    async (_, format) => expect(await runSuite(format, node)).toEqual(ALL_OK),
    TIMEOUT_MS,
  );
}

for (const deno of DENOS) {
  test(
    "on Deno all cases pass, except that the option tls is refused",
    async () => {
      const flags = ["run", "--allow-all", "--node-modules-dir=manual"];
      expect(await runSuite("esm", "env", "DENO_NO_UPDATE_CHECK=1", deno, ...flags)).toEqual({
        ...ALL_OK,
        "with TLS a client needs the authority and a token": expect.stringContaining(
          "tls works only on Node and Bun",
        ),
      });
    },
    TIMEOUT_MS,
  );
}
