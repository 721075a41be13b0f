// The wheel of the command for this machine. test/release tries the files of a whole release.
import { afterAll, beforeAll, expect, test } from "bun:test";
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { $ } from "bun";
import { version } from "../../package.json";
import { writeCommandWheel } from "../../scripts/release/command-wheel.ts";
import { licensesOf } from "../../scripts/release/licenses.ts";
import { TARGETS } from "../../scripts/release/targets.ts";
import { testFolder } from "../kit/cli/process-kit.ts";
import { installPythonClient } from "../kit/python.ts";
import { BINARY } from "../process/processes.ts";
import { UV } from "../repo/package/installers.ts";

const INSTALLERS = [UV, "pipx==1.22.0"];

const USES_NODE = `
import hedgerow.testing
with hedgerow.testing.start_node() as node:
    node.client.put("greeting", "hello")
    print(node.client.get("greeting").value)
`;

const TIMEOUT_MS = 300_000;

let tools = "";
let wheel = "";
let python = "";
beforeAll(async () => {
  tools = await mkdtemp(join(tmpdir(), "hedgerow-wheel-"));
  const target = TARGETS.find(({ platform }) => platform === `${process.platform}-${process.arch}`);
  if (target === undefined) throw new Error("no release is built for this machine");
  wheel = await writeCommandWheel(tools, target, await Bun.file(BINARY).bytes(), licensesOf([]));
  python = await installPythonClient();
  await $`${python} -m pip install --no-compile --target ${tools} ${INSTALLERS}`.quiet();
}, TIMEOUT_MS);
afterAll(() => rm(tools, { recursive: true, force: true }), TIMEOUT_MS);

test(
  "pip installs the command, and a node for tests finds it without the PATH",
  async () => {
    const folder = await testFolder();
    const prefix = join(folder, "prefix");
    await $`${python} -m pip install --no-index --prefix ${prefix} ${wheel}`.quiet();

    expect(await $`${prefix}/bin/hedgerow --version`.text()).toBe(`${version}\n`);
    const [PYTHONPATH = ""] = new Bun.Glob("lib*/*/site-packages").scanSync({
      cwd: prefix,
      absolute: true,
      onlyFiles: false,
    });
    const env = { PATH: "/missing", PYTHONPATH };
    expect(await $`${python} -c ${USES_NODE}`.env(env).text()).toBe("hello\n");
  },
  TIMEOUT_MS,
);

test.each([
  ["uv pip", ["bin/uv", "pip", "install", "--no-index", "--target"]],
  ["pip", ["-m", "pip", "install", "--no-index", "--target"]],
])(
  "after `%s install --target` a node for tests finds the command without the PATH",
  async (_, [first = "", ...words]) => {
    const folder = await testFolder();
    const command = first === "-m" ? [python, first] : [join(tools, first)];
    await $`${command} ${words} ${folder} ${wheel}`.env(installerVariables(folder)).quiet();
    const env = { PATH: "/missing", PYTHONPATH: folder };
    expect(await $`${python} -c ${USES_NODE}`.env(env).text()).toBe("hello\n");
  },
  TIMEOUT_MS,
);

test(
  "uv and pipx install the command as a tool, and uvx runs it",
  async () => {
    const folder = await testFolder();
    const run = (...command: string[]) => $`${command}`.env(installerVariables(folder)).text();
    const uv = join(tools, "bin/uv");
    await run(uv, "tool", "install", wheel);
    await run(python, "-m", "pipx", "install", wheel);
    const commands = [
      [join(folder, "uv-bin/hedgerow")],
      [join(folder, "pipx-bin/hedgerow")],
      [uv, "tool", "run", "--from", wheel, "hedgerow"],
    ];
    for (const command of commands) expect(await run(...command, "--version")).toBe(`${version}\n`);
  },
  TIMEOUT_MS,
);

/** Variables that keep the installers' files in this folder. */
function installerVariables(folder: string): Record<string, string | undefined> {
  return {
    ...process.env,
    PYTHONPATH: tools,
    UV_PYTHON: python,
    UV_OFFLINE: "1",
    UV_CACHE_DIR: join(folder, "uv-cache"),
    UV_TOOL_DIR: join(folder, "uv"),
    UV_TOOL_BIN_DIR: join(folder, "uv-bin"),
    PIPX_HOME: join(folder, "pipx"),
    PIPX_BIN_DIR: join(folder, "pipx-bin"),
    PIPX_MAN_DIR: join(folder, "pipx-man"),
  };
}
