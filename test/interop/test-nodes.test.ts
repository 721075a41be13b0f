// The helpers that start a node for a user's test, under the real test runners.
import { afterAll, beforeAll, describe, expect, test } from "bun:test";
import { existsSync, readdirSync, readFileSync } from "node:fs";
import { mkdir, mkdtemp, rm, symlink, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { delimiter, join } from "node:path";
import { atEnd } from "../kit/at-end.ts";
import { isAlive, type Process } from "../kit/cli/process-kit.ts";
import { startProcess } from "../kit/cli/serve-kit.ts";
import { LONG } from "../kit/long.ts";
import { until } from "../kit/wait.ts";
import { BINARY } from "../process/processes.ts";
import { programsOf } from "../repo/docs/examples.ts";
import { installNpmPackages, type Runner, RUNNERS } from "./test-nodes/runners.ts";

/** The first test of a language installs or compiles its packages. */
const TIMEOUT_MS = 300_000;
/** A developer's settings, with which a node would not start. */
const VARIABLES = {
  HEDGEROW_STORE: "nonsense",
  HEDGEROW_HTTP_ADDR: "nonsense",
  HEDGEROW_BINARY: "",
};
/** Runs the program, and notes its process id in the working directory. */
const COMMAND = `#!/bin/sh\necho $$ >>pids\nexec '${BINARY}' "$@"\n`;

/** The short form has one runner for each language. */
const RUNNERS_TO_RUN = Object.entries<Runner>(RUNNERS).filter(
  ([name]) => LONG || ["pytest", "go test", "Vitest"].includes(name),
);

let project = "";
beforeAll(async () => {
  project = await mkdtemp(join(tmpdir(), "hedgerow-runners-"));
  await mkdir(join(project, "bin"));
  await writeFile(join(project, "bin/hedgerow"), COMMAND, { mode: 0o755 });
  await symlink(Bun.which("node") ?? "", join(project, "bin/node"));
  await installNpmPackages(project);
}, TIMEOUT_MS);
afterAll(() => rm(project, { recursive: true, force: true }));

/** For JavaScript it is the PATH of `npm test` on a machine without Bun: the package's own command comes first, and would fetch Bun. */
function pathFor(language: Runner["language"]): string {
  const bin = join(project, "bin");
  const folders =
    language === "js" ? [join(project, "node_modules/.bin"), bin, "/bin"] : [bin, process.env.PATH];
  return folders.join(delimiter);
}

/** Starts a command in a process group of its own. */
function startGroup(
  language: Runner["language"],
  command: readonly string[],
  folder: string,
  env = {},
): Process {
  const PATH = pathFor(language);
  const TMPDIR = join(folder, ".tmp");
  const group = startProcess(command, folder, { ...VARIABLES, PATH, TMPDIR, ...env }, ["setsid"]);
  atEnd(() => isAlive(-group.child.pid) && process.kill(-group.child.pid, "SIGKILL"));
  return group;
}

async function newFolder(): Promise<string> {
  const folder = await mkdtemp(join(project, "app-"));
  await mkdir(join(folder, ".tmp"));
  return folder;
}

/** The running nodes that were started in the folder, and the folders of their stores. Throws if none was started. */
function remainsIn(folder: string): string[] {
  const pids = readFileSync(join(folder, "pids"), "utf8").trim().split("\n");
  return [
    ...pids.filter((pid) => existsSync(`/proc/${pid}/exe`)), // a zombie has none
    ...readdirSync(join(folder, ".tmp")).filter((name) => name.startsWith("hedgerow-test-node-")),
  ];
}

async function expectPasses(runner: Runner, source: string): Promise<void> {
  const folder = await newFolder();
  const tests = startGroup(runner.language, await runner.prepare(folder, source), folder);
  expect(await tests.ended(), tests.stdout + tests.stderr).toBe(0);
  expect(remainsIn(folder)).toEqual([]);
}

describe.each(RUNNERS_TO_RUN)("%s", (_, runner) => {
  const cases = readFileSync(join(import.meta.dir, "test-nodes", runner.cases), "utf8");

  test(
    "the cases pass, and leave no node and no store",
    () => expectPasses(runner, cases),
    TIMEOUT_MS,
  );

  test(
    "after a SIGKILL of the tests' process group, the node stops and deletes its store",
    async () => {
      const folder = await newFolder();
      const command = [...(await runner.prepare(folder, cases)), runner.select, "hangs"];
      const tests = startGroup(runner.language, command, folder, { TEST_HANGS: "1" });
      const hangs = () => existsSync(join(folder, "hangs"));
      await until("a test hangs", () => hangs() || tests.child.exitCode !== null, TIMEOUT_MS / 2);
      expect(remainsIn(folder), tests.stdout + tests.stderr).toHaveLength(2);

      process.kill(-tests.child.pid, "SIGKILL");
      await until("nothing remains", () => remainsIn(folder).length === 0);
    },
    TIMEOUT_MS,
  );
});

test.each([
  ["Node", "node"],
  ["Bun", process.execPath],
])("a program on %s that never stops its node ends, and so does the node", async (_, runtime) => {
  const folder = await newFolder();
  const source = `require("hedgerow/testing").startNode().then((node) => node.client.put("a", "b")).then(() => console.log("written"));`;
  await writeFile(join(folder, "app.cjs"), source);
  const program = startGroup("js", [runtime, "app.cjs"], folder);
  expect([await program.ended(), program.stdout, program.stderr]).toEqual([0, "written\n", ""]);
  await until("nothing remains", () => remainsIn(folder).length === 0);
});

describe.each(["lost lock", "lost leadership", "alarms"])("the guide's program %j", (program) => {
  test.each([RUNNERS.pytest, RUNNERS["go test"], RUNNERS.Vitest])(
    "passes in $language",
    (runner) => {
      const block = programsOf("docs/guide/testing.md").find(
        ({ name, language }) => name === program && language === runner.language,
      );
      return expectPasses(runner, block?.source ?? "");
    },
    TIMEOUT_MS,
  );
});
