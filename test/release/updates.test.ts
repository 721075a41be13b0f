// The other ways to install of the manual, typed again after a change that keeps the version. life.test.ts has the main way, with
// real builds. Here a script stands in for the binary.
import { expect, test } from "bun:test";
import { cp, rm } from "node:fs/promises";
import { join } from "node:path";
import { parseClientCopy, writeClientCopy } from "../../scripts/client-copy.ts";
import { versionOfBuild, writeCommandWheel } from "../../scripts/release/command-wheel.ts";
import { type Target, TARGETS } from "../../scripts/release/targets.ts";
import { testFolder } from "../kit/cli/process-kit.ts";
import { UV } from "../repo/package/installers.ts";
import { CHANGED_CLIENT, CHANGED_COMMAND, changePythonClient, pushChange } from "./changes.ts";
import { LANGUAGES } from "./languages.ts";
import { createOrigin, gitVariables, inEmptyProject } from "./newcomer.ts";
import { NEWEST_NPM, NPMS } from "./npms.ts";

const PAGE = "docs/operate/install.md";
const TIMEOUT_MS = 600_000;
const PLATFORM = `${process.platform}-${process.arch}`;
const TARGET = TARGETS.find(({ platform }) => platform === PLATFORM) as Target;
const IMPORT_CLIENT = 'python -c "import hedgerow"';
/** Has git and the programs that it needs. */
const SYSTEM_PATH = "/usr/bin:/bin";

const commandPrinting = (text: string) => Buffer.from(`#!/bin/sh\necho ${text}\n`);

/** Writes a copy of the Python client into a project, and returns its folder. */
function copyPythonClient(project: string): string {
  const copy = parseClientCopy(["python", project]);
  writeClientCopy(copy);
  return copy.folder;
}

test(
  "uv installs a changed client and command, and its lock file serves in another folder",
  async () => {
    const home = await testFolder();
    const project = await inEmptyProject(home, LANGUAGES.Python, NEWEST_NPM, {
      UV_PYTHON: join(home, "venv/bin/python"),
      UV_PYTHON_DOWNLOADS: "never",
      UV_CACHE_DIR: join(home, "uv-cache"),
      UV_TOOL_DIR: join(home, "uv-tools"),
      UV_TOOL_BIN_DIR: join(home, "venv/bin"),
    });
    const dist = join(home, "hedgerow/dist");
    const install = async (text: string) => {
      const binary = commandPrinting(text);
      await rm(dist, { recursive: true, force: true });
      await writeCommandWheel(dist, TARGET, binary, [], versionOfBuild(binary));
      await project.run(...project.readCommands(PAGE, "uv"));
    };
    await project.run(`pip install ${UV}`, "uv init --bare");
    const client = copyPythonClient(project.folder);
    await install("first");
    expect(await project.run(`uv run ${IMPORT_CLIENT}`, "hedgerow")).toBe("first\n");

    // As after a colleague's pull, only the changed file has a new time.
    await changePythonClient(client);
    expect(await project.run(`uv run ${IMPORT_CLIENT}`)).toBe(`${CHANGED_CLIENT}\n`);
    await install(CHANGED_COMMAND);
    expect(await project.run("hedgerow")).toBe(`${CHANGED_COMMAND}\n`);

    const other = await testFolder();
    for (const path of ["pyproject.toml", "uv.lock", "third_party"])
      await cp(join(project.folder, path), join(other, path), { recursive: true });
    await rm(client, { recursive: true });
    const output = await project.run(`cd ${other}`, `uv run --locked ${IMPORT_CLIENT}`);
    expect(output).toBe(`${CHANGED_CLIENT}\n`);
  },
  TIMEOUT_MS,
);

test(
  "pip installs a changed client and command from the files of a release",
  async () => {
    const home = await testFolder();
    const project = await inEmptyProject(home, LANGUAGES.Python, NEWEST_NPM);
    const client = copyPythonClient(home);
    const install = async (text: string) => {
      await writeCommandWheel(join(home, "release"), TARGET, commandPrinting(text), []);
      await project.run(`pip wheel --no-deps -w ../release ${client}`);
      await project.run(...project.readCommands(PAGE, "install for Python").slice(0, -1));
      return project.run(IMPORT_CLIENT, "hedgerow");
    };
    expect(await install("first")).toBe("first\n");
    await changePythonClient(client);
    expect(await install(CHANGED_COMMAND)).toBe(`${CHANGED_CLIENT}\n${CHANGED_COMMAND}\n`);
  },
  TIMEOUT_MS,
);

test(
  "pip installs a changed client from git",
  async () => {
    const home = await testFolder();
    const origin = await createOrigin(home);
    const variables = { ...gitVariables(origin), PATH: SYSTEM_PATH };
    const project = await inEmptyProject(home, LANGUAGES.Python, NEWEST_NPM, variables);
    const install = async () => {
      await project.run(...project.readCommands(PAGE, "git for Python"));
      return project.run(IMPORT_CLIENT);
    };
    expect(await install()).toBe("");
    await pushChange(origin, await testFolder());
    expect(await install()).toBe(`${CHANGED_CLIENT}\n`);
  },
  TIMEOUT_MS,
);

test.each([...NPMS])(
  "npm $version installs a changed client from git, and so does `npm ci`",
  async (npm) => {
    const home = await testFolder();
    const origin = await createOrigin(home);
    const variables = { ...gitVariables(origin), PATH: SYSTEM_PATH, npm_config_omit: "optional" };
    const project = await inEmptyProject(home, LANGUAGES.Node, npm, variables);
    const importClient = () =>
      project.run(`node --input-type=module -e 'import "hedgerow-client"'`);
    const lines = project.readCommands(PAGE, "git for Node");
    await project.run("npm init -y", ...lines);
    expect(await importClient()).toBe("");
    await pushChange(origin, await testFolder());
    await project.run(...lines, "npm ci");
    expect(await importClient()).toBe(`${CHANGED_CLIENT}\n`);
  },
  TIMEOUT_MS,
);
